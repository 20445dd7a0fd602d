//! Lists and classifies the files in the folder of a partition.

use super::files::{cannot_read, name};
use crate::error::Error;
use std::io;
use std::path::{Path, PathBuf};

/// A kind of file that a broker keeps for a partition or a log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// A log segment, or a snapshot of the metadata log.
    Batches,
    Index(IndexKind),
    /// A text file, such as `partition.metadata`.
    Text,
}

/// A file that describes a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum IndexKind {
    Offsets,
    Times,
    Transactions,
    Producers,
}

/// The text files in the folder of a partition, and in the log directory around it.
const TEXT_FILES: [&str; 10] = [
    ".kafka_cleanshutdown",
    ".lock",
    "cleaner-offset-checkpoint",
    "leader-epoch-checkpoint",
    "log-start-offset-checkpoint",
    "meta.properties",
    "partition.metadata",
    "quorum-state",
    "recovery-point-offset-checkpoint",
    "replication-offset-checkpoint",
];

/// Classifies a file by its name, as Kafka does.
pub(crate) fn kind(path: &str) -> Option<Kind> {
    let name = Path::new(path).file_name()?.to_str()?;
    // A broker writes a text file under a temporary name first.
    if TEXT_FILES.contains(&name.strip_suffix(".tmp").unwrap_or(name)) {
        return Some(Kind::Text);
    }
    // Retention and compaction add a suffix while they work.
    let name = [".deleted", ".cleaned", ".swap", ".part"].iter().find_map(|it| name.strip_suffix(it)).unwrap_or(name);
    Some(match name.rsplit_once('.')?.1 {
        "log" | "checkpoint" => Kind::Batches,
        "index" => Kind::Index(IndexKind::Offsets),
        "timeindex" => Kind::Index(IndexKind::Times),
        "txnindex" => Kind::Index(IndexKind::Transactions),
        "snapshot" => Kind::Index(IndexKind::Producers),
        _ => return None,
    })
}

/// The offset that a file's name begins with.
pub(crate) fn base_offset(path: &str) -> Option<i64> {
    Path::new(path).file_name()?.to_str()?.split(['.', '-', ' ']).next()?.parse().ok()
}

/// The segment that an offset or time index belongs to.
pub(crate) fn segment_of(index: &str) -> PathBuf {
    let name = Path::new(index).file_name().unwrap_or_default().to_string_lossy();
    Path::new(index).with_file_name(name.replace(".index", ".log").replace(".timeindex", ".log"))
}

/// Returns the segments and indexes in a folder, in the order of their offsets.
pub(crate) fn list(folder: &str) -> Result<Vec<String>, Error> {
    let entries = std::fs::read_dir(folder).and_then(Iterator::collect::<io::Result<Vec<_>>>);
    let paths = entries.map_err(|error| cannot_read(folder, &error))?.into_iter().map(|entry| entry.path());
    let mut files: Vec<_> =
        paths.filter(|path| !path.is_dir()).map(|path| path.to_string_lossy().into_owned()).collect();
    files.retain(|file| kind(file).is_some() && base_offset(file).is_some());
    files.sort_by_cached_key(|file| (base_offset(file), kind(file), file.clone()));
    if files.is_empty() {
        return Err(Error::input(format_args!(
            "{} has no log segments: name the folder of a partition, such as orders-0",
            name(folder)
        )));
    }
    Ok(files)
}
