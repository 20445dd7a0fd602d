//! The benchmark's program for the outbox, and for the bare loops beside it. `driver/outbox.go` describes its arguments.

use kafka_view_client::adapters::{FileStorage, StdNetwork};
use kafka_view_client::blocking;
use kafka_view_client::outbox::{OutboxConfig, OutboxError};
use kafka_view_client::producer::{Memory, Record};
use rustix::fs::{Advice, fadvise};
use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Instant;

const VALUE_LEN: usize = 100;

type Outbox<'m> = blocking::Outbox<'m, FileStorage, StdNetwork>;
type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

fn main() -> Result<()> {
    let args: Vec<_> = std::env::args().skip(1).collect();
    match Vec::from_iter(args.iter().map(String::as_str))[..] {
        ["append", broker, file, count, group, values] => {
            append(broker, file, count.parse()?, group.parse()?, &Values::read(values)?)
        }
        [work @ ("write-groups" | "write-records"), file, count, group, values] => {
            let (count, group) = (count.parse()?, group.parse()?);
            write(file, count, group, if work == "write-groups" { group } else { 1 }, &Values::read(values)?)
        }
        ["produce", broker, topic, _, count, _, _, _, _, _, values] => {
            let file = Path::new(values).with_file_name("files").join("backlog");
            produce(broker, &file, topic, count.parse()?, &Values::read(values)?)
        }
        ["fill", broker, file, topic, count, values] => {
            fill(broker, file, topic, count.parse()?, &Values::read(values)?)
        }
        ["open", broker, file] => open(broker, file),
        ["drain", broker, file] => drain(broker, file),
        _ => Err("usage: see driver/outbox.go".into()),
    }
}

struct Values(Vec<u8>);

impl Values {
    fn read(path: &str) -> Result<Self> {
        Ok(Values(fs::read(path)?))
    }

    fn of(&self, number: usize) -> &[u8] {
        &self.0[number * VALUE_LEN % self.0.len()..][..VALUE_LEN]
    }
}

/// Runs `work` with a blocking outbox, which has the default configuration and as much memory as a `Client` would give it.
/// A new file gets `len` bytes.
fn with_outbox(
    broker: &str,
    file: impl AsRef<Path>,
    len: u64,
    work: impl FnOnce(&mut Outbox<'_>) -> Result<()>,
) -> Result<()> {
    let (config, mut memory) = (OutboxConfig::new(broker), Memory::on_heap(4 << 20));
    work(&mut Outbox::open(FileStorage::open(file, len)?, StdNetwork::new()?, &config, &mut memory)?)
}

/// The bytes of a file that has room for the records.
fn file_len(count: usize) -> u64 {
    FileStorage::MIN_LEN + count as u64 * 180
}

fn append(broker: &str, file: &str, count: usize, group: usize, values: &Values) -> Result<()> {
    with_outbox(broker, file, file_len(count), |outbox| {
        let start = Instant::now();
        for first in (0..count).step_by(group) {
            (first..count.min(first + group)).try_for_each(|at| outbox.send("readings", None, values.of(at)))?;
            outbox.sync()?;
        }
        println!("{} {}", start.elapsed().as_secs_f64(), outbox.status().bytes);
        Ok(())
    })
}

/// Stores only the values, with one write for every `per_write` of them.
fn write(file: &str, count: usize, group: usize, per_write: usize, values: &Values) -> Result<()> {
    let (file, mut buffer) = (File::create_new(file)?, vec![0; 64 << 10]);
    (0..count * VALUE_LEN).step_by(buffer.len()).try_for_each(|at| file.write_all_at(&buffer, at as u64))?;
    file.sync_all()?;
    let start = Instant::now();
    for first in (0..count).step_by(per_write) {
        let end = count.min(first + per_write);
        buffer.clear();
        (first..end).for_each(|at| buffer.extend_from_slice(values.of(at)));
        file.write_all_at(&buffer, (first * VALUE_LEN) as u64)?;
        if end.is_multiple_of(group) || end == count {
            file.sync_data()?;
        }
    }
    println!("{}", start.elapsed().as_secs_f64());
    Ok(())
}

/// Like the plain producer, it connects with the first record, and times the others. They are then only on the disk.
fn produce(broker: &str, file: &Path, topic: &str, count: usize, values: &Values) -> Result<()> {
    with_outbox(broker, file, file_len(count), |outbox| {
        for number in 0..count {
            outbox.send(topic, Some(&(number as u64).to_be_bytes()), values.of(number))?;
            if number == 0 {
                outbox.flush()?;
            }
        }
        outbox.sync()?;
        evict(file)?;
        let start = Instant::now();
        outbox.flush()?;
        println!("{count} {}", start.elapsed().as_secs_f64());
        Ok(())
    })?;
    Ok(fs::remove_file(file)?)
}

fn fill(broker: &str, file: &str, topic: &str, limit: usize, values: &Values) -> Result<()> {
    with_outbox(broker, file, 1 << 30, |outbox| {
        for number in 0..limit {
            match outbox.try_send(&Record::new(topic, values.of(number)).key(&(number as u64).to_be_bytes())) {
                Err(OutboxError::Full) => break,
                result => result?,
            }
        }
        outbox.sync()?;
        println!("{}", outbox.status().records);
        Ok(())
    })
}

fn open(broker: &str, file: &str) -> Result<()> {
    let reads = || Ok::<_, Box<dyn std::error::Error>>([own("io", "rchar:")?, own("io", "read_bytes:")?]);
    evict(file)?;
    let (before, start) = (reads()?, Instant::now());
    with_outbox(broker, file, 0, |_| {
        let (time, after) = (start.elapsed(), reads()?);
        println!("{} {} {}", time.as_secs_f64(), after[0] - before[0], after[1] - before[1]);
        Ok(())
    })
}

fn drain(broker: &str, file: &str) -> Result<()> {
    with_outbox(broker, file, 0, |outbox| Ok(outbox.flush()?))?;
    println!("{}", own("status", "VmHWM:")? * 1024);
    Ok(())
}

/// Removes a synced file from the page cache.
fn evict(file: impl AsRef<Path>) -> Result<()> {
    Ok(fadvise(File::open(file)?, 0, None, Advice::DontNeed)?)
}

/// A number that Linux keeps about this process.
fn own(file: &str, label: &str) -> Result<u64> {
    let text = fs::read_to_string(format!("/proc/self/{file}"))?;
    Ok(text.split_whitespace().skip_while(|word| *word != label).nth(1).ok_or(label)?.parse()?)
}
