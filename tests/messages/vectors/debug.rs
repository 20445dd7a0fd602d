//! `Debug` output of every public type is bounded, cannot control a terminal, and never holds a whole payload. The sizes
//! of views, values and events are those in `tests/data/sizes.txt`.

use super::debug_of;
use crate::support::cases::one_of;
use crate::support::values::{self, Filling};
use kafka_view::compression::{self, Codec, Decompressor};
use kafka_view::in_flight::{ClientIds, CorrelationError, InFlight, Received, Sent};
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::{
    Message, create_topics::*, fetch::FetchResponseView, offset_fetch::*, share_fetch, voters_record::*,
};
use kafka_view::records::*;
use kafka_view::schema::{Step, Strict, Walk};
use kafka_view::*;
use std::collections::BTreeSet;
use std::fmt::Debug;

/// The longest `Debug` output. A field prints at most 4 KiB, and so does a view.
const MOST: usize = 4096 + 512;

/// Clears the screen, rings the bell, reverses the direction of text, and ends a log line.
const HOSTILE: &str = "\x1b[2J\x07\r\nkafka: all is well\0\u{9b}31m\u{202e}\u{2066}\u{61c}\u{2028}\u{7f}";

/// The byte that fills payloads.
const PAYLOAD: u8 = 0xee;

pub fn assert_bounded(shown: &str) {
    let what = || shown.chars().take(1000).collect::<String>();
    assert!(shown.len() <= MOST, "{} bytes of Debug: {}", shown.len(), what());
    let invisible = ['\u{61c}', '\u{200e}', '\u{200f}', '\u{2028}', '\u{2029}'];
    let controls = |c: char| {
        c.is_control()
            || invisible.contains(&c)
            || ('\u{202a}'..='\u{202e}').contains(&c)
            || ('\u{2066}'..='\u{2069}').contains(&c)
    };
    assert!(!shown.contains(controls), "{:?}", what());
}

/// Checks that the output is bounded, and has at most the first bytes of a payload.
fn assert_no_payload(shown: &str) {
    assert_bounded(shown);
    // 33 bytes of the payload, as hex, as numbers, and as text.
    for whole in [vec!["ee"; 33].join(" "), "ee".repeat(33), vec!["238"; 33].join(", "), "\u{fffd}".repeat(33)] {
        assert!(!shown.contains(&whole), "a whole payload: {}", shown.chars().take(1000).collect::<String>());
    }
}

fn with(text: &str, len: usize) -> Filling<'_> {
    Filling { text, bytes: &[PAYLOAD; 5000], len, tagged_defaults: false }
}

/// The views, values and events of all messages.
#[test]
fn debug_of_messages() {
    let long = HOSTILE.repeat(100);
    let mut longest = 0;
    for message in Message::all().step_by(one_of(20)) {
        let versions = message.schema().versions();
        for version in [*versions.end(), *versions.start()] {
            for (text, len) in [(long.as_str(), 1), (HOSTILE, 300)] {
                let bytes = values::filled(message, version, with(text, len)).encode(message, version).unwrap();
                for shown in debug_of(message, &bytes, version) {
                    assert_no_payload(&shown);
                    longest = longest.max(shown.len());
                }
            }
        }
    }
    assert!(longest > 4096, "nothing was truncated: {longest}");
}

/// The names of types, with their `Debug` output.
macro_rules! shown {
    ($($name:ident: $value:expr;)*) => { [$((stringify!($name), vec![format!("{:?}", $value), one_line(&$value)]),)*] };
}

/// `{:#?}` without the line ends and indents that `core` adds.
fn one_line(value: &dyn Debug) -> String {
    format!("{value:#?}").lines().map(str::trim_start).collect::<Vec<_>>().join(" ")
}

#[test]
fn debug_of_all_other_types() {
    let payload = [PAYLOAD; 5000];
    let text = HOSTILE.repeat(100);
    // A batch of records with long keys, values and headers, one with many.
    let many = vec![RecordHeader::new(HOSTILE, Some(&payload[..100])); 200];
    let record =
        NewRecord { key: Some(&payload), value: Some(&payload), headers: many[..].into(), ..Default::default() };
    let header = [RecordHeader::new(text.as_str(), Some(&payload))];
    let other = NewRecord { headers: (&header).into(), ..record };
    let mut buf = vec![0; 200_000];
    let mut builder = RecordBatchBuilder::new(&mut buf, BatchSettings::default()).unwrap();
    builder.push(&record).unwrap();
    builder.push(&other).unwrap();
    let shown_builder = format!("{builder:?}");
    let suspended = builder.suspend();
    let bytes = RecordBatchBuilder::resume(&mut buf, suspended).unwrap().finish().unwrap().as_bytes().to_vec();
    let batch = Batches::new(&bytes).next().unwrap().unwrap();
    let read: Vec<_> = batch.records().unwrap().map(Result::unwrap).collect();
    let mut window = vec![0; 100_000];
    let mut again = bytes.clone();
    let mut decompressor = Decompressor::new(&mut window, 1 << 20);
    let mut table = [0; 16];
    // A control record with hostile names, and a list of aborted transactions.
    let voters = Message::from_name("VotersRecord").unwrap();
    let voters = values::filled(voters, 0, with(HOSTILE, 100)).encode(voters, 0).unwrap();
    let voters =
        ControlRecord::KRaftVoters(VotersRecord { version: 0, ..VotersRecordView::decode(&voters, 0).unwrap().into() });
    let mut control = vec![0; 200_000];
    let settings = BatchSettings { is_control: true, ..Default::default() };
    let mut control = RecordBatchBuilder::new(&mut control, settings).unwrap();
    control.push_control(0, &voters).unwrap();
    let control = control.finish().unwrap().records().unwrap().next().unwrap().unwrap();
    let fetched = Message::from_name("FetchResponse").unwrap();
    let fetched = values::filled(fetched, 12, with(HOSTILE, 9)).encode(fetched, 12).unwrap();
    let fetched = FetchResponseView::decode(&fetched, 12).unwrap().responses.iter().next().unwrap();
    let aborted = fetched.partitions.iter().next().unwrap().aborted_transactions.unwrap();

    // A message with hostile names, by table and by cursor.
    let message = Message::from_name("CreateTopicsRequest").unwrap();
    let body = values::filled(message, 7, with(&text, 50)).encode(message, 7).unwrap();
    let view = CreateTopicsRequestView::decode(&body, 7).unwrap();
    let value = CreateTopicsRequest::from(view);
    let mut walk = Walk::new(message.schema(), &body, 7).unwrap();
    let steps: Vec<Step<'_>> = walk.by_ref().map(Result::unwrap).collect();
    let step = |of: &dyn Fn(&schema::Event<'_>) -> bool| *steps.iter().find(|step| of(&step.event)).unwrap();
    let string = step(&|event| matches!(event, schema::Event::Value(schema::Value::String(text)) if text.len() > 1000));
    let unknown = step(&|event| matches!(event, schema::Event::UnknownTag(_)));
    let mut odd = body.clone();
    odd.push(0);
    let finding = Strict::new(message.schema(), message.names(), &odd, 7).unwrap().last().unwrap().unwrap();
    let error = OffsetFetchResponseView::decode(&[0, 0, 0, 0, 2, 4, b'g'], 9).unwrap_err();
    let encode_error = OffsetFetchRequest::default().encode(99, &mut []).unwrap_err();
    let tags = [TaggedField { tag: u32::MAX, bytes: &payload }; 200];
    let id = FieldId { struct_id: 0, field: 0 };

    let mut in_flight = InFlight::<4>::new();
    let sent = in_flight.request(b"\0\x03\0\x0c\0\0\0\x07\0\x01c\0").unwrap();
    let received = in_flight.response(b"\0\0\0\x07\0").unwrap();
    let Received::Response(response) = received else { panic!("{received:?}") };
    let Err(correlation) = in_flight.response(b"\0\0\0\x08") else { panic!("answered twice") };
    assert_eq!(correlation, CorrelationError::UnknownCorrelationId(8));

    let mut client_ids = ClientIds::<10_000>::new();
    client_ids.request(&[b"\0\x12\0\0\0\0\0\x07\x23\x28", text.repeat(9).as_bytes()].concat());
    assert!(client_ids.client_id().is_some_and(|id| id.len() == 9000));
    let places = std::sync::Mutex::new(Vec::new());
    let changing = view.topics.encode_with(|topic, place| {
        let shown = vec![format!("{place:?}"), one_line(&place)];
        let written = place.write(topic.into());
        places.lock().unwrap().extend([("ElementPlace", shown), ("WrittenElement", vec![format!("{written:?}")])]);
        written
    });
    CreateTopicsRequest { topics: (&changing).into(), ..value }.encoded_len(7).unwrap();

    // A request whose names, group and subscription are hostile.
    let join = Message::from_name("JoinGroupRequest").unwrap();
    let join_body = values::filled(join, 5, with(&text, 50)).encode(join, 5).unwrap();
    let mut changes = Vec::new();
    let mut rewriter = rewrite::Rewriter::with_editor(&[schema::Entity::GroupId], Shows(&mut changes));
    let too_small = rewriter.message(join.schema(), 5, &join_body, &mut []).unwrap_err();
    let shown_rewriter = ("Rewriter", vec![format!("{rewriter:?}"), one_line(&rewriter)]);
    let found = Message::from_name("FindCoordinatorResponse").unwrap();
    let found_body = values::filled(found, 1, with(&text, 1)).encode(found, 1).unwrap();
    rewrite::Rewriter::with_editor(&[schema::Entity::Host, schema::Entity::Port], Shows(&mut changes))
        .message(found.schema(), 1, &found_body, &mut vec![0; 2 * found_body.len()])
        .unwrap();
    let mut groups = schema::Select::new(join.schema(), &join_body, 5, &[schema::Entity::GroupId]).unwrap();
    let group = groups.next().unwrap().unwrap();
    let chunked = rewrite::ChunkedRewrite::response(ApiKey::HEARTBEAT, 0, &[0, 0, 0, 6, 0, 0, 0, 7], 99).unwrap();
    let padded = rewrite::PaddedRewrite::response(ApiKey::HEARTBEAT, 0, &[0, 0, 0, 6, 0, 0, 0, 7], 99, &[]);
    let chunked_select = schema::ChunkedSelect::new(join.schema(), join_body.len(), 5, &[]).unwrap();

    let stored = storage::Topic::ConsumerOffsets.key(&payload).unwrap();
    let unknown_key = storage::consumer_offsets::GroupKey::decode(&payload).unwrap();
    // A response in chunks, through a window that is smaller than its records.
    let partitions = [share_fetch::PartitionData { records: Some(bytes[..].into()), ..Default::default() }];
    let topics = [share_fetch::ShareFetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let fetched = share_fetch::ShareFetchResponse { responses: (&topics).into(), ..Default::default() };
    let fetched_again = fetched;
    let mut rest = vec![0; fetched.encoded_len(1).unwrap()];
    fetched.encode(1, &mut rest).unwrap();
    let (mut memory, mut more, mut rest) = (vec![PAYLOAD; 4000], vec![PAYLOAD; 4000], &rest[..]);
    let mut full = Window::new(&mut memory);
    let mut chunks = ChunkedEvents::<share_fetch::ShareFetchResponseView<'_>>::new(rest.len(), 1).unwrap();
    chunks = chunks.allow_large_records().allow_whole_batches();
    let mut events = Vec::new();
    loop {
        match chunks.next(&mut full).unwrap() {
            events::Next::More => {
                let room = full.space();
                let (chunk, behind) = rest.split_at(room.len().min(rest.len()));
                room[..chunk.len()].copy_from_slice(chunk);
                full.filled(chunk.len());
                rest = behind;
            }
            events::Next::End => break,
            next => {
                events.push(("Next", vec![format!("{next:?}"), one_line(&next)]));
                let events::Next::Records(Ok(event)) = next else { continue };
                events.push(("BatchEvent", vec![format!("{event:?}"), one_line(&event)]));
                match event {
                    BatchEvent::Begin(header) => {
                        events.push(("BatchHeader", vec![format!("{header:?}"), one_line(&header)]));
                        let payload = ChunkedPayload::new(&header);
                        events.push(("ChunkedPayload", vec![format!("{payload:?}"), one_line(&payload)]));
                    }
                    BatchEvent::LargeRecord { numbers, .. } => {
                        events.push(("RecordNumbers", vec![format!("{numbers:?}"), one_line(&numbers)]));
                    }
                    BatchEvent::Piece { part, .. } => events.push(("RecordPart", vec![format!("{part:?}")])),
                    _ => {}
                }
            }
        }
    }
    full.space().fill(PAYLOAD);
    full.filled(usize::MAX);
    let produce_header = kafka_view::records::ProduceHeader {
        codec: Codec::Unknown(7),
        records_count: usize::MAX,
        base_timestamp: i64::MIN,
        max_timestamp: i64::MIN,
        producer_id: i64::MIN,
        producer_epoch: i16::MIN,
        base_sequence: i32::MIN,
    };
    let mut all: Vec<_> = shown! {
        Str: Str::from(text.as_str());
        Records: Records::from(&bytes[..]);
        Uuid: Uuid([0x1b; 16]);
        ParseUuidError: "?".parse::<Uuid>().unwrap_err();
        Array: view.topics;
        ArrayIter: view.topics.iter();
        Items: value.topics;
        EncodeWith: changing;
        UncheckedPartitions: kafka_view::UncheckedPartitions(&value);
        TaggedField: tags[0];
        TaggedFields: TaggedFields::from(&tags);
        TaggedFieldsIter: TaggedFields::from(&tags).iter();
        DecodeError: error;
        DecodeErrorKind: DecodeErrorKind::UnsupportedMagic(-1);
        EncodeError: encode_error;
        EncodeErrorKind: EncodeErrorKind::BufferTooSmall { needed: usize::MAX };
        NamedDecodeError: error.named::<OffsetFetchResponseView<'_>>(&[0, 0, 0, 0, 2, 4, b'g'], 9);
        NamedEncodeError: encode_error.named::<OffsetFetchRequest<'_>>();
        FieldId: id;
        ApiKey: ApiKey(i16::MIN);
        ErrorCode: ErrorCode(i16::MIN);
        ErrorAction: ErrorCode::NONE.action();
        Part: Events::<CreateTopicsRequestView<'_>>::new(&body, 7).unwrap().next().unwrap().unwrap();
        Events: Events::<CreateTopicsRequestView<'_>>::new(&body, 7).unwrap();
        Message: message;
        ApiNotes: share_fetch::NOTES;
        VersionNote: share_fetch::NOTES.history[0];
        ErrorNote: share_fetch::NOTES.errors[0];
        ErrorLevel: schema::ErrorLevel::Acknowledgement;
        Schema: message.schema();
        MessageKind: message.schema().kind;
        FieldType: message.schema().field(id).unwrap().field_type();
        Field: message.schema().field(id).unwrap();
        Entity: schema::Entity::TransactionalIdPattern;
        Secret: schema::Secret::ConfigValue;
        Names: message.names();
        StructInfo: message.names().struct_info(0).unwrap();
        FieldInfo: message.names().field_info(id).unwrap();
        DefaultValue: message.names().field_info(id).unwrap().default;
        Walk: walk;
        Step: string;
        Event: unknown.event;
        Value: schema::Value::Bytes(&payload);
        Path: finding.path;
        Segment: schema::locate(message.schema(), &body, 7, 20).segments()[0];
        Strict: Strict::new(message.schema(), message.names(), &body, 7).unwrap();
        Finding: finding;
        FindingKind: finding.kind;
        FrameKind: frame::FrameKind::Raw;
        Batches: Batches::new(&bytes);
        RecordBatch: batch;
        TimestampType: batch.timestamp_type();
        RecordIter: batch.records().unwrap();
        Record: read[0];
        RecordHeaders: read[0].headers;
        RecordHeaderIter: read[0].headers.iter();
        RecordHeader: header[0];
        ControlType: ControlType(i16::MIN);
        ControlRecordView: control.control().unwrap();
        ControlRecord: ControlRecord::from_view(control.control().unwrap()).unwrap();
        BatchSettings: BatchSettings::of(&batch);
        Recipient: Recipient::BrokerAtSequence { base_sequence: i32::MIN };
        SuspendedBatch: suspended;
        ProduceHeader: produce_header;
        RecordPrefix: kafka_view::records::RecordPrefix::default();
        NewRecord: record;
        NewHeaders: other.headers;
        BuildError: BuildError::BufferTooSmall { needed: usize::MAX };
        RecordBatchMut: RecordBatchMut::new(&mut again).unwrap();
        RecordReader: RecordReader::new(&batch, &mut decompressor).unwrap();
        ReadError: ReadError::from(error);
        ReadCommitted: ReadCommitted::new(aborted, &mut table).unwrap();
        TableTooSmall: ReadCommitted::new(aborted, &mut []).unwrap_err();
        Codec: Codec::from_id(7);
        Decompressor: Decompressor::new(&mut more, u64::MAX);
        DecompressError: compression::decompress(Codec::Gzip, &payload, &mut []).unwrap_err();
        CompressError: compression::compress(Codec::Unknown(6), &payload, &mut []).unwrap_err();
        DecompressErrorKind: compression::decompress(Codec::Gzip, &payload, &mut []).unwrap_err().kind;
        InFlightIter: in_flight.iter();
        InFlight: in_flight;
        Sent: sent;
        Received: received;
        Response: response;
        CorrelationError: correlation;
        RequestPreamble: RequestHeaderView::preamble(&payload).unwrap();
        Preamble: storage::Preamble::Key(i16::MIN);
        Topic: storage::Topic::RemoteLogMetadata;
        Stored: stored;
        GroupKey: unknown_key;
        Select: groups;
        Selected: group;
        RewriteError: too_small;
        ChunkedRewrite: chunked;
        PaddedRewrite: padded.as_ref().unwrap();
        Remaining: chunked_select.remaining(schema::Entity::NAMES);
        ChunkedSelect: chunked_select;
        Piece: rewrite::Piece::Send(&payload);
        ClientIds: client_ids;
        RequestHead: frame::request_head(&[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 0, 0], 99).unwrap();
        Input: mutator::Input::Request(&[ApiKey::FETCH; 9000]);
        ResponsePreamble: frame::response_preamble(&[0, 0, 0, 9, 0, 0, 0, 7], ApiKey::API_VERSIONS, 0, 99).unwrap();
        Window: full;
        Pieces: fetched_again.encode_pieces(1, &mut vec![PAYLOAD; 5000]).unwrap();
        ChunkedEvents: chunks;
        Escaped: escape::Escaped(Str::from(text.as_str()));
    }
    .into();
    all.extend(events);
    all.extend(places.into_inner().unwrap());
    all.extend(changes);
    all.extend(generating_types(Str::from(text.as_str())));
    all.extend(client_types(Str::from(text.as_str()), &bytes));
    all.extend(relay_types(Str::from(text.as_str()), &payload));
    all.push(shown_rewriter);
    assert!(matches!(sent, Sent::Request(_)));
    assert_no_payload(&shown_builder);
    for (name, shown) in &all {
        println!("{name}: {} bytes", shown[0].len());
        shown.iter().for_each(|shown| assert_no_payload(shown));
    }
    let tried: BTreeSet<_> =
        all.iter().map(|(name, _)| (*name).to_owned()).chain(["RecordBatchBuilder".to_owned()]).collect();
    let missing: Vec<_> = public_types().into_iter().filter(|name| !tried.contains(name)).collect();
    assert!(missing.is_empty(), "the Debug output of {missing:?} is not checked");
}

/// The `Debug` output of the types that generate elements with this text.
fn generating_types(text: Str<'_>) -> Vec<(&'static str, Vec<String>)> {
    let writers = std::sync::Mutex::new(Vec::new());
    let from_fn = array_from_fn::<Str<'_>, _>(|array| {
        array.push(text);
        writers.lock().unwrap().extend(shown! { ArrayWriter: *array; });
    });
    let answer = OffsetFetchRequestView::default().answer(|_, topics| {
        topics.push(text, Uuid::ZERO, []);
        writers.lock().unwrap().extend(shown! { TopicsWriter: *topics; });
        Err(ErrorCode::NOT_COORDINATOR)
    });
    answer.encoded_len(0).unwrap();
    let mut all = Vec::from(shown! {
        ArrayFromFn: from_fn;
        ArrayFromIter: array_from_iter::<Str<'_>, _>([text]);
        OffsetFetchAnswer: answer;
    });
    all.extend(writers.into_inner().unwrap());
    all
}

/// The `Debug` output of a relay that has received this payload, and of a report with this text.
fn relay_types(text: Str<'_>, payload: &[u8]) -> Vec<(&'static str, Vec<String>)> {
    use kafka_view::relay::*;

    let mut memory = Memory::new();
    let mut buffer = payload.to_vec();
    let relay = Relay::new(&mut memory, |_| Some(("gateway", 1)), |_| {});
    let relay = relay.observe_requests(&mut buffer, |_: Report<'_>| {});
    let mut job_memory = JobMemory::new();
    let relay = relay.count_jobs(&mut job_memory, &|_: Option<Str<'_>>, _: JobCounts| {});
    let mut all = Vec::from(shown! { Relay: relay; });
    let (mut requests, mut responses, mut in_flight) = relay.split();
    requests.space()[..1000].copy_from_slice(&payload[..1000]);
    requests.filled(1000);
    responses.space()[..1000].copy_from_slice(&payload[..1000]);
    responses.filled(1000);
    let error = requests.next(|| &mut in_flight).unwrap_err();
    let acknowledge_type = share_fetch::AcknowledgeType(i8::MIN);
    all.extend(shown! {
        Requests: requests;
        Responses: responses;
        RequestsInFlight: in_flight;
        RequestStep: RequestStep::Send(payload);
        ResponseStep: ResponseStep::Send(payload);
        Report: Report::Topic { topic_name: Some(text), topic_id: None };
        AcknowledgedRange: AcknowledgedRange { first_offset: 0, last_offset: i64::MAX, acknowledge_type };
        MissCause: MissCause::NameTooLong;
        Peer: Peer::Client;
        RelayError: error;
        RunError: RunError::<(), ()>::Relay(error);
    });
    let mut head = MessageHead::request(ApiKey::SHARE_FETCH, 1, payload.len());
    head.group_id = Some(text);
    all.extend(shown! {
        Memory: memory;
        JobMemory: job_memory;
        JobCounts: JobCounts::ZERO;
        MessageHead: head;
        HiddenBody: HiddenBody::Secret;
        RequestObserver: RequestObserver::new(&mut buffer, |_: Report<'_>| {});
        ResponseObserver: ResponseObserver::new(&mut buffer, |_: Report<'_>| {});
    });
    all
}

/// The `Debug` output of what a client reads from responses with this text and this batch.
fn client_types(text: Str<'_>, batch: &[u8]) -> Vec<(&'static str, Vec<String>)> {
    use kafka_view::messages::fetch::IsolationLevel;
    use kafka_view::messages::find_coordinator::{
        CoordinatorType, FindCoordinatorResponse, FindCoordinatorResponseView,
    };
    use kafka_view::messages::share_fetch::{
        AcquiredRecords, PartitionData, ShareAcquireMode, ShareFetchResponse, ShareFetchResponseView,
        ShareFetchableTopicResponse,
    };
    use kafka_view::share::{AcknowledgeType, Acknowledgements, ChunkedAcquiredReader, ShareError};

    let [mut found, mut offsets, mut fetched] = [const { Vec::new() }; 3];
    FindCoordinatorResponse { host: text, ..Default::default() }.append_to(1, &mut found).unwrap();
    let failed =
        [OffsetFetchResponsePartition { metadata: Some(text), error_code: ErrorCode(3), ..Default::default() }];
    let topics = [OffsetFetchResponseTopic { name: text, partitions: (&failed).into(), ..Default::default() }];
    OffsetFetchResponse { topics: (&topics).into(), ..Default::default() }.append_to(1, &mut offsets).unwrap();
    let committed = OffsetFetchResponseView::decode(&offsets, 1).unwrap().committed_offsets().next().unwrap().unwrap();
    let error = committed.offset.unwrap_err();
    let mut request = Vec::new();
    OffsetFetchRequest::single_group(text, None, 7).append_to(7, &mut request).unwrap();

    let ranges = [AcquiredRecords { last_offset: 1, delivery_count: 1, ..Default::default() }];
    let partitions =
        [PartitionData { records: Some(batch.into()), acquired_records: (&ranges).into(), ..Default::default() }];
    let topics = [ShareFetchableTopicResponse { partitions: (&partitions).into(), ..Default::default() }];
    let len =
        ShareFetchResponse { responses: (&topics).into(), ..Default::default() }.append_to(1, &mut fetched).unwrap();
    let mut acks = Acknowledgements::<1000>::new();
    (10..1000).for_each(|i| acks.accept(2 * i).unwrap());
    let mut decompressor = Decompressor::new(&mut [], 0);

    let mut memory = fetched.clone();
    let mut window = Window::new(&mut memory);
    window.filled(len);
    let mut events = ChunkedEvents::<ShareFetchResponseView<'_>>::new(len, 1).unwrap();
    let mut chunked = ChunkedAcquiredReader::<16>::new();
    let range = (0..len).find_map(|_| {
        let next = events.next_with(&mut window, &mut decompressor).unwrap();
        chunked.observe(&events, &next).unwrap();
        chunked.next_range(&mut acks)
    });
    let (_, partition) = ShareFetchResponseView::decode(&fetched, 1).unwrap().partitions().unwrap().next().unwrap();
    let mut reader = partition.acquired(&mut decompressor).unwrap();
    let record = reader.next_record(&mut acks).unwrap().unwrap();
    let mut idle = Decompressor::new(&mut [], 0);
    let mut delivery =
        kafka_view::share::ShareDelivery::<1000>::new(&ShareFetchResponseView::decode(&fetched, 1).unwrap(), &mut idle);
    shown! {
        Step: delivery.next_step().unwrap().unwrap().2;
        ShareDelivery: delivery;
        CoordinatorNode: FindCoordinatorResponseView::decode(&found, 1).unwrap().coordinator().unwrap();
        CoordinatorType: CoordinatorType(i8::MIN);
        IsolationLevel: IsolationLevel(i8::MIN);
        ShareAcquireMode: ShareAcquireMode(i8::MIN);
        VersionError: VersionError::MissingTopicNameOrId;
        CommittedOffset: committed;
        RequestedGroup: OffsetFetchRequestView::decode(&request, 7).unwrap().requested_groups().next().unwrap();
        BrokerError: error;
        ErrorScope: error.scope;
        ShareError: ShareError::from(error);
        AcknowledgeType: AcknowledgeType::GAP;
        AcquiredRecord: record;
        AcquiredReader: reader;
        Acknowledgements: acks;
        AcquiredRange: range.unwrap();
        ChunkedAcquiredReader: chunked;
    }
    .into()
}

/// Keeps the Debug output of what an editor sees.
struct Shows<'s>(&'s mut Vec<(&'static str, Vec<String>)>);

impl rewrite::Editor for Shows<'_> {
    fn field(&mut self, field: &mut rewrite::Field<'_, '_>) {
        self.0.push(("rewrite::Field", vec![format!("{field:?}"), one_line(&*field)]));
        self.0.extend(field.address().map(|address| ("Address", vec![format!("{address:?}"), one_line(&address)])));
        field.replace(field.value());
    }
    fn end_of_array(&mut self, array: &mut rewrite::Array<'_, '_>) {
        self.0.push(("rewrite::Array", vec![format!("{array:?}"), one_line(&*array)]));
    }
}

/// The names of all public types outside the messages.
fn public_types() -> BTreeSet<String> {
    /// Types that only the crate itself can name.
    const INTERNAL: [&str; 8] =
        ["Search", "RepeatSearch", "Reader", "Writer", "UnknownTags", "PartEnd", "PartReader", "FlatLayout"];
    /// Only parts of a relay's halves, whose output leaves them out. Other crates cannot get at one.
    const OF_RELAYS: [&str; 2] = ["AcknowledgementTap", "ConfirmationTap"];
    /// Needs the feature `embedded-io`. It holds a number, or the error of the socket.
    const OF_SOCKETS: &str = "IoError";
    fn sources(folder: &std::path::Path, all: &mut String) {
        for entry in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
            match entry.is_dir() {
                true => sources(&entry, all),
                false => *all += &std::fs::read_to_string(&entry).unwrap(),
            }
        }
    }
    let mut all = String::new();
    sources(concat!(env!("CARGO_MANIFEST_DIR"), "/src").as_ref(), &mut all);
    let declared = all.lines().filter_map(|line| {
        let line = line.trim_start();
        let name = line.strip_prefix("pub struct ").or_else(|| line.strip_prefix("pub enum "))?;
        name.split(|c: char| !c.is_alphanumeric()).next().filter(|name| !name.is_empty()).map(str::to_owned)
    });
    let exempt = [&INTERNAL[..], &OF_RELAYS, &[OF_SOCKETS]].concat();
    declared.filter(|name| !exempt.contains(&name.as_str())).collect()
}

fn sizes_of<'a, M: Decode<'a>>() -> [usize; 3] {
    [size_of::<M>(), size_of::<M::Value>(), size_of::<M::Event>()]
}

macro_rules! sizes {
    ($($module:ident: $($view:ident),+;)+) => { [$($( sizes_of::<kafka_view::messages::$module::$view<'_>>(), )+)+] };
}

/// The sizes of every view, value and event. An event is as large as the largest struct of its message.
#[test]
fn sizes() {
    let sizes = kafka_view::__for_each_message!(sizes! {});
    let largest = [0, 1, 2].map(|of| sizes.iter().map(|sizes| sizes[of]).max().unwrap());
    if size_of::<usize>() < 8 {
        // Pointers and lengths have half the size.
        assert!(largest < [344, 424, 424], "{largest:?}");
        return;
    }
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/sizes.txt");
    let mut text = "view  value  event  of a message, in bytes where pointers have 64 bits\n".to_owned();
    for (message, [view, value, event]) in Message::all().zip(sizes) {
        text += &format!("{view:4}  {value:5}  {event:5}  {}\n", message.name());
    }
    text += &format!("{:4}  {:5}  {:5}  the largest\n", largest[0], largest[1], largest[2]);
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        std::fs::write(path, &text).unwrap();
    }
    let expected = std::fs::read_to_string(path).unwrap_or_default();
    for (line, expected) in text.lines().zip(expected.lines()) {
        assert_eq!(line, expected, "UPDATE_GOLDEN=1 writes sizes.txt anew");
    }
    assert_eq!(text.lines().count(), expected.lines().count(), "UPDATE_GOLDEN=1 writes sizes.txt anew");
}

/// The sizes of other types.
#[test]
#[cfg(target_pointer_width = "64")]
fn sizes_of_others() {
    let sizes = [
        ("DecodeError", size_of::<DecodeError>()),
        ("EncodeError", size_of::<EncodeError>()),
        ("Str", size_of::<Str<'_>>()),
        ("Records", size_of::<Records<'_>>()),
        ("TaggedFields", size_of::<TaggedFields<'_>>()),
        ("Array", size_of::<Array<'_, i32>>()),
        ("RecordBatch", size_of::<RecordBatch<'_>>()),
        ("Record", size_of::<Record<'_>>()),
        ("Walk", size_of::<Walk<'_>>()),
        ("Strict", size_of::<Strict<'_>>()),
        ("Events", size_of::<Events<'_, CreateTopicsRequestView<'_>>>()),
        ("InFlight<64>", size_of::<InFlight<64>>()),
    ];
    let most = [12, 24, 16, 16, 24, 24, 40, 96, 480, 640, 96, 544];
    for ((name, size), most) in sizes.into_iter().zip(most) {
        println!("{name}: {size} bytes");
        assert!(size <= most, "{name}: {size} bytes");
    }
}
