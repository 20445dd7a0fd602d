//! A topic's open `outbox` file, which notices when an operator deletes, replaces or overwrites it.

use kafka_view_client::adapters::FileStorage;
use kafka_view_client::outbox::{Geometry, Storage};
use std::fs::{File, Metadata};
use std::io;
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

/// Enough of a write to include the checksum of its first entry.
const WITNESS_LEN: usize = 32;

/// The storage of a topic's outbox. It refuses to write into contents that are no longer its own.
pub struct OutboxFile {
    storage: FileStorage,
    path: PathBuf,
    id: FileId,
    witness: Witness,
}

/// What has become of an open file.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum FileState {
    Current,
    /// The file has been deleted, moved away or emptied.
    Gone,
    /// The path names another file. The open one is intact.
    Replaced,
    /// Another program has written into the file, as `cp` does.
    Overwritten,
    /// The path cannot be followed, for example for lack of a permission. The file may still be there.
    Unreadable(io::ErrorKind),
}

/// The device and the inode.
pub type FileId = (u64, u64);

pub fn file_id(file: &Metadata) -> FileId {
    (file.dev(), file.ino())
}

/// Something about the file that overwriting would change.
enum Witness {
    /// The time of the last modification, until the gateway's first write.
    Modified(SystemTime),
    /// The first bytes of the gateway's latest write.
    Written { position: u64, bytes: Vec<u8> },
}

pub fn is_missing(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory)
}

impl OutboxFile {
    pub fn open(path: PathBuf, size: u64) -> io::Result<Self> {
        let storage = FileStorage::open(&path, size)?;
        let metadata = metadata_of(&storage)?;
        let witness = Witness::Modified(metadata.modified()?);
        Ok(OutboxFile { storage, path, id: file_id(&metadata), witness })
    }

    /// Changes the path at which the file is expected.
    pub fn set_path(&mut self, path: PathBuf) {
        self.path = path;
    }

    pub fn size(&self) -> u64 {
        self.storage.size()
    }

    pub fn state(&self) -> FileState {
        match id_and_len(&self.path) {
            Ok((id, _)) if id != self.id => FileState::Replaced,
            Err(error) if !is_missing(&error) => FileState::Unreadable(error.kind()),
            Ok((_, 0)) | Err(_) => FileState::Gone,
            Ok(_) if self.is_overwritten() => FileState::Overwritten,
            Ok(_) => FileState::Current,
        }
    }

    /// A file that cannot be read is left to fail in the outbox's next call.
    fn is_overwritten(&self) -> bool {
        match &self.witness {
            Witness::Modified(time) => {
                metadata_of(&self.storage).and_then(|now| now.modified()).is_ok_and(|now| now != *time)
            }
            Witness::Written { position, bytes } => {
                let mut found = [0; WITNESS_LEN];
                let result = rustix::io::pread(&self.storage, &mut found[..], *position);
                result.is_ok_and(|len| len < bytes.len() || !found.starts_with(bytes))
            }
        }
    }
}

impl Storage for OutboxFile {
    type Error = io::Error;

    fn geometry(&self) -> Geometry {
        self.storage.geometry()
    }

    async fn read(&mut self, sector: u32, offset: u32, bytes: &mut [u8]) -> io::Result<()> {
        self.storage.read(sector, offset, bytes).await
    }

    async fn write(&mut self, sector: u32, offset: u32, bytes: &[u8]) -> io::Result<()> {
        if self.is_overwritten() {
            return Err(io::Error::other("another program has written to the file"));
        }
        self.storage.write(sector, offset, bytes).await?;
        let position = u64::from(sector) * FileStorage::SECTOR_LEN + u64::from(offset);
        self.witness = Witness::Written { position, bytes: bytes.get(..WITNESS_LEN).unwrap_or(bytes).into() };
        Ok(())
    }

    async fn erase(&mut self, sector: u32) -> io::Result<()> {
        self.storage.erase(sector).await
    }

    /// A file without a name is no failure here, because its backlog may have to be rescued. Check the [`state`](Self::state)
    /// before confirming a record.
    async fn sync(&mut self) -> io::Result<()> {
        match self.storage.sync().await {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }
}

fn metadata_of(storage: &FileStorage) -> io::Result<Metadata> {
    File::from(storage.as_fd().try_clone_to_owned()?).metadata()
}

/// On Linux this does not ask for the file's times, because that would slow down the next write.
fn id_and_len(path: &Path) -> io::Result<(FileId, u64)> {
    #[cfg(target_os = "linux")]
    {
        use rustix::fs::{AtFlags, CWD, StatxFlags, makedev, statx};
        if let Ok(file) = statx(CWD, path, AtFlags::empty(), StatxFlags::INO | StatxFlags::SIZE) {
            return Ok(((makedev(file.stx_dev_major, file.stx_dev_minor), file.stx_ino), file.stx_size));
        }
    }
    path.metadata().map(|file| (file_id(&file), file.len()))
}
