use kafka_view::events::Next;
use kafka_view::messages::share_fetch::{ShareFetchResponseEvent as Event, ShareFetchResponseView};
use kafka_view::{ChunkedEvents, ErrorCode, ReadError, Window};
use std::io::{ErrorKind, Read};

fn inspect_chunks(mut socket: impl Read, body_len: usize, version: i16) -> Result<(), Box<dyn std::error::Error>> {
    let mut events = ChunkedEvents::<ShareFetchResponseView>::new(body_len, version)?.allow_large_records();
    let mut memory = [0; 512];
    let mut window = Window::new(&mut memory);
    loop {
        match events.next(&mut window)? {
            Next::More => match socket.read(window.space()) {
                Ok(0) => return Err("truncated".into()),
                Ok(n) => window.filled(n),
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error.into()),
            },
            Next::Event(Event::ShareFetchResponse(part)) => report("the request", part.error_code()),
            Next::Event(Event::PartitionData(part)) => {
                report("fetching", part.error_code());
                report("acknowledging", part.acknowledge_error_code());
            }
            Next::Records(Ok(event)) => println!("{event:?}"),
            Next::Records(Err(ReadError::Decode(error))) if error.is_incomplete() => {} // truncated by max_bytes
            Next::Records(Err(error)) => eprintln!("{error}"), // other batches and partitions may follow
            Next::End => return Ok(()),
            _ => {}
        }
    }
}

fn report(action: &str, code: Option<ErrorCode>) {
    if let Some(code) = code.filter(|code| !code.is_ok()) {
        eprintln!("{action} failed with {code}");
    }
}
