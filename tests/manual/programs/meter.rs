use kafka_view::events::{ChunkedEvents, Next};
use kafka_view::messages::produce::ProduceRequestView;
use kafka_view::records::{BatchEvent, RecordPart};
use kafka_view::relay::{MessageHead, Tap};
use kafka_view::Window;

struct Meter<'m> {
    window: Window<'m>,
    events: Option<ChunkedEvents<ProduceRequestView<'static>>>,
    /// The value bytes of the current batch, whose checksum is not verified yet.
    unverified: u64,
    is_batch_whole: bool,
    bytes: u64,
    /// The batches and requests that are damaged or unreadable.
    errors: u64,
}

impl<'m> Meter<'m> {
    fn new(buffer: &'m mut [u8]) -> Self {
        Meter { window: Window::new(buffer), events: None, unverified: 0, is_batch_whole: false, bytes: 0, errors: 0 }
    }
}

impl Tap for Meter<'_> {
    fn begin(&mut self, head: &MessageHead<'_>) {
        self.events = head.events(&mut self.window).map(ChunkedEvents::allow_large_records);
    }

    fn read(&mut self, piece: &[u8]) {
        let Some(events) = &mut self.events else { return };
        let result = events.feed(piece, &mut self.window, |_, next| match next {
            Next::Records(Ok(event)) => match event {
                BatchEvent::Begin(_) => {
                    self.unverified = 0;
                    self.is_batch_whole = true;
                }
                BatchEvent::Record(record) => self.unverified += record.value.map_or(0, <[u8]>::len) as u64,
                BatchEvent::Piece { part: RecordPart::Value, bytes, .. } => self.unverified += bytes.len() as u64,
                BatchEvent::End if self.is_batch_whole => self.bytes += self.unverified,
                _ => {}
            },
            Next::Records(Err(_)) => {
                self.errors += 1;
                self.is_batch_whole = false;
            }
            _ => {}
        });
        self.errors += u64::from(result.is_err());
    }
}

// A test needs no relay: build a head, and cut the body into pieces. A fuzz target or a benchmark does the same.
fn main() -> Result<(), Box<dyn std::error::Error>> {
    use kafka_view::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
    use kafka_view::records::{BatchSettings, NewRecord, RecordBatchBuilder};
    use kafka_view::{ApiKey, Encode};

    let (mut batch, mut body, mut buffer) = ([0; 1000], [0; 1000], [0; 128]);
    let mut builder = RecordBatchBuilder::new(&mut batch, BatchSettings::default())?;
    builder.push(&NewRecord { value: Some(&[7; 300]), ..Default::default() })?;
    let records = Some(builder.finish()?.as_bytes().into());
    let partitions = [PartitionProduceData { records, ..Default::default() }];
    let topics = [TopicProduceData { name: "jobs".into(), partition_data: (&partitions).into(), ..Default::default() }];
    let len = ProduceRequest::new(&topics).encode(9, &mut body)?;

    let mut meter = Meter::new(&mut buffer);
    meter.begin(&MessageHead::request(ApiKey::PRODUCE, 9, len));
    body[..len].chunks(7).for_each(|piece| meter.read(piece));
    assert_eq!((meter.bytes, meter.errors), (300, 0));
    Ok(())
}
