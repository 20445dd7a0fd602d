//! A TCP relay that records every connection.
//!
//! `relay PORT TARGET FOLDER [CUT]` forwards connections from 127.0.0.1:PORT to 127.0.0.1:TARGET. For connection NNN it
//! writes to FOLDER:
//!
//! - `NNN.c2s.bin` and `NNN.s2c.bin`: the bytes from client to server, and from server to client;
//! - `NNN.json`: when they arrived, as `{"chunks": [[direction, offset, length, microseconds], ..]}`;
//!   direction 0 is client to server.
//!
//! CUT closes connections, even in the middle of a message: `30000` closes the first one that gets that many bytes from the
//! server, and `8%` closes any at 8 of 100 chunks, in both directions. A chunk is what arrives at once.
//!
//! It needs only rustc, and is also used by `firmware/try`.

use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

/// The recording of a connection. Both directions share it, so that the chunks are in the order of their arrival.
struct Record {
    opened: Instant,
    files: [File; 2],
    lengths: [usize; 2],
    chunks: Vec<String>,
}

impl Record {
    fn new(folder: &Path, name: &str) -> io::Result<Self> {
        let file = |dir: &str| File::create(folder.join(format!("{name}.{dir}.bin")));
        let (files, chunks) = ([file("c2s")?, file("s2c")?], Vec::new());
        Ok(Record { opened: Instant::now(), files, lengths: [0; 2], chunks })
    }

    fn add(&mut self, dir: usize, bytes: &[u8]) -> io::Result<()> {
        let time = self.opened.elapsed().as_micros();
        self.chunks.push(format!("[{dir},{},{},{time}]", self.lengths[dir], bytes.len()));
        self.lengths[dir] += bytes.len();
        self.files[dir].write_all(bytes)
    }
}

/// Where to close a connection.
#[derive(Clone, Copy)]
enum Cut {
    Never,
    /// After this many bytes from the server.
    After(usize),
    /// At this share of the chunks. They are always the same ones, but a chunk depends on the time of its arrival.
    Percent(u64),
}

impl Cut {
    fn parse(text: &str) -> io::Result<Self> {
        match text.strip_suffix('%') {
            Some(percent) => percent.parse().map(Cut::Percent),
            None => text.parse().map(Cut::After),
        }
        .map_err(io::Error::other)
    }

    /// Returns how many bytes of a chunk to forward before the connection is closed, if it is.
    fn at(self, name: &str, dir: usize, forwarded: usize, chunk: usize) -> Option<usize> {
        match self {
            Cut::After(limit) if dir == 1 && forwarded + chunk >= limit => {
                static HAS_CUT: AtomicBool = AtomicBool::new(false);
                (!HAS_CUT.swap(true, Ordering::Relaxed)).then(|| limit - forwarded)
            }
            Cut::Percent(percent) => {
                let mut hasher = DefaultHasher::new();
                (name, dir, forwarded).hash(&mut hasher);
                let random = hasher.finish();
                // After the whole chunk, a request has its effect, but the response is lost.
                (random % 100 < percent).then_some((random / 100) as usize % (chunk + 1))
            }
            _ => None,
        }
    }
}

/// Forwards one direction until it ends or is cut.
fn forward(
    mut from: TcpStream,
    mut to: TcpStream,
    dir: usize,
    record: &Mutex<Record>,
    name: &str,
    cut: Cut,
) -> io::Result<()> {
    let mut forwarded = 0;
    let mut buffer = vec![0; 1 << 16];
    loop {
        let n = match from.read(&mut buffer) {
            Ok(0) | Err(_) => return to.shutdown(Shutdown::Write),
            Ok(n) => n,
        };
        let end = cut.at(name, dir, forwarded, n);
        let n = end.unwrap_or(n);
        forwarded += n;
        // Record the bytes before the other side can answer them.
        record.lock().expect("no thread panics").add(dir, &buffer[..n])?;
        to.write_all(&buffer[..n])?;
        if end.is_some() {
            return from.shutdown(Shutdown::Both).and(to.shutdown(Shutdown::Both));
        }
    }
}

fn relay(client: TcpStream, target: u16, folder: &Path, name: &str, cut: Cut) -> io::Result<()> {
    let server = TcpStream::connect(("127.0.0.1", target))?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let record = Mutex::new(Record::new(folder, name)?);
    std::thread::scope(|scope| {
        let (up, down) = ((client.try_clone()?, server.try_clone()?), (server, client));
        let record = &record;
        let upward = scope.spawn(move || forward(up.0, up.1, 0, record, name, cut));
        // When one side closes the connection, both directions end with an error that does not matter.
        let _ = forward(down.0, down.1, 1, record, name, cut);
        let _ = upward.join();
        Ok::<_, io::Error>(())
    })?;
    let chunks = record.into_inner().expect("no thread panics").chunks.join(",");
    std::fs::write(folder.join(format!("{name}.json")), format!("{{\"conn\":\"{name}\",\"chunks\":[{chunks}]}}\n"))
}

fn main() -> io::Result<()> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    let (port, target, folder, cut) = match &args[..] {
        [port, target, folder] => (port, target, folder, Cut::Never),
        [port, target, folder, cut] => (port, target, folder, Cut::parse(cut)?),
        _ => {
            eprintln!("usage: relay PORT TARGET FOLDER [CUT]");
            std::process::exit(2);
        }
    };
    let number = |text: &str| text.parse::<u16>().map_err(io::Error::other);
    let (listener, target) = (TcpListener::bind(("127.0.0.1", number(port)?))?, number(target)?);
    let folder = Arc::new(PathBuf::from(folder));
    for (i, client) in listener.incoming().enumerate() {
        let (client, folder) = (client?, Arc::clone(&folder));
        std::thread::spawn(move || {
            let name = format!("{:03}", i + 1);
            if let Err(error) = relay(client, target, &folder, &name, cut) {
                eprintln!("relay: connection {name}: {error}");
            }
        });
    }
    Ok(())
}
