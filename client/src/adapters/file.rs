//! A file as the storage of an outbox.
//!
//! The file is filled with zeros when it is created, and never changes its size afterwards. An `flock` keeps other outboxes out.

use super::network::Blocking;
use crate::outbox::{Geometry, Medium, Storage};
use kafka_view::escape::Escaped;
use rustix::fs::{FlockOperation, flock, statvfs};
use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::Path;
use std::{format, vec};

/// A sector is large enough for the largest record that a broker accepts by default.
const SECTOR_LEN: u32 = 2 << 20;

/// The size of the chunks in which a new file is filled with zeros, and in which an unfinished file is checked.
const ZERO_FILL_CHUNK_LEN: usize = 64 << 10;

/// A locked file of fixed size, as the storage of an outbox. Its calls block, also in an async outbox.
///
/// Like SQLite and PostgreSQL, it appends within blocks that have been synced, and relies on the device not to damage their
/// other bytes in a power cut.
///
/// Dropping it unlocks the file for every process that has inherited it, so open it after `fork`.
#[derive(Debug)]
pub struct FileStorage {
    file: File,
    sectors: u32,
    /// Whether the page cache may contain bytes that are not on the disk. This is possible after opening the file, and after a
    /// failed write or sync. On Linux and Android, the next successful sync drops the file's cached pages.
    has_doubtful_cache: bool,
    /// Whether the kernel may read ahead.
    #[cfg_attr(
        not(any(target_os = "linux", target_os = "android")),
        allow(dead_code, reason = "it is only advised there")
    )]
    reads_ahead: bool,
}

impl FileStorage {
    /// The bytes of a sector. The size of a file is a multiple of it.
    pub const SECTOR_LEN: u64 = SECTOR_LEN as u64;

    /// The smallest size: four sectors, of which two hold records.
    pub const MIN_LEN: u64 = 4 * Self::SECTOR_LEN;

    /// Opens and locks a file. If the file is missing or empty, this creates it with `len` bytes, rounded down to whole sectors.
    /// An existing outbox keeps its size. An empty file is filled in place, so it keeps its owner, mode and links.
    ///
    /// Creating writes all bytes once. On a file system that overwrites in place, such as ext4, the outbox then needs no
    /// more space, and a sync writes no metadata. On a copy-on-write one, such as btrfs or ZFS, any write can still fail
    /// when the disk is full.
    ///
    /// # Errors
    ///
    /// The file cannot be opened or created, another outbox has locked it ([`ErrorKind::WouldBlock`]), or its size is not
    /// that of an outbox. Each error names the file.
    pub fn open(path: impl AsRef<Path>, len: u64) -> io::Result<Self> {
        let path = path.as_ref();
        Self::open_or_create(path, len)
            .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", Escaped(path.display()))))
    }

    fn open_or_create(path: &Path, new_len: u64) -> io::Result<Self> {
        let is_new = !path.try_exists()?;
        let file = open_locked(path)?;
        if is_creation_unfinished(&file)? {
            // The path may be a symbolic link.
            let target = fs::canonicalize(path)?;
            if let Err(error) = fill_with_zeros(&file, &target, new_len) {
                let _ = if is_new { fs::remove_file(target) } else { file.set_len(0) };
                return Err(error);
            }
        }
        let len = file.metadata()?.len();
        match u32::try_from(len / Self::SECTOR_LEN) {
            Ok(sectors) if len >= Self::MIN_LEN && len % Self::SECTOR_LEN == 0 => {
                Ok(FileStorage { file, sectors, has_doubtful_cache: true, reads_ahead: true })
            }
            _ => Err(io::Error::new(ErrorKind::InvalidData, format!("a file of {len} bytes is not an outbox"))),
        }
    }

    /// Whether the file has been created: it exists, is not empty, and no crash has interrupted its creation.
    #[must_use]
    pub fn is_created(path: impl AsRef<Path>) -> bool {
        path.as_ref().metadata().is_ok_and(|file| !is_unfinished_len(file.len()))
    }

    /// Fails if a file has yet to be created, and its disk lacks `len` bytes. An attempt would fill the disk before it failed.
    #[doc(hidden)]
    pub fn check_room_for(path: &Path, len: u64) -> io::Result<()> {
        if Self::is_created(path) {
            return Ok(());
        }
        let free_len = match path.metadata() {
            Ok(unfinished) => free_len_of_disk(path)?.saturating_add(unfinished.blocks() * 512),
            // The link may lead to another disk.
            Err(_) if path.is_symlink() => return Ok(()),
            Err(_) => free_len_of_disk(path.parent().unwrap_or(path))?,
        };
        if free_len < len {
            let message = format!("{} needs {} MiB, which is more than the disk has free", path.display(), len >> 20);
            return Err(io::Error::new(ErrorKind::StorageFull, message));
        }
        Ok(())
    }

    /// The bytes of the file.
    #[must_use]
    pub fn size(&self) -> u64 {
        file_position(self.sectors, 0)
    }

    /// Returns the result of a write or sync unchanged. After a failure, it notes that the page cache may differ from the disk.
    fn mark_cache_doubtful_on_error(&mut self, result: io::Result<()>) -> io::Result<()> {
        self.has_doubtful_cache |= result.is_err();
        result
    }
}

/// The position in the file of an offset in a sector.
fn file_position(sector: u32, offset: u32) -> u64 {
    u64::from(sector) * FileStorage::SECTOR_LEN + u64::from(offset)
}

fn free_len_of_disk(path: &Path) -> io::Result<u64> {
    let disk = statvfs(path)?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}

fn is_deleted(file: &File) -> io::Result<bool> {
    // `statx` can ask for the link count alone, whereas `metadata` also reads the timestamps. Once they have been read, Linux
    // updates the inode at the next write, which slows a small sync by a third.
    #[cfg(target_os = "linux")]
    if let Ok(found) = rustix::fs::statx(file, "", rustix::fs::AtFlags::EMPTY_PATH, rustix::fs::StatxFlags::NLINK) {
        return Ok(found.stx_nlink == 0);
    }
    Ok(file.metadata()?.nlink() == 0)
}

/// Opens or creates a file, and locks it.
fn open_locked(path: &Path) -> io::Result<File> {
    loop {
        let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).mode(0o600).open(path)?;
        flock(&file, FlockOperation::NonBlockingLockExclusive).map_err(|error| match io::Error::from(error) {
            error if error.kind() == ErrorKind::WouldBlock => {
                io::Error::new(error.kind(), "another outbox is using it")
            }
            error => error,
        })?;
        let locked = file.metadata()?;
        if !locked.is_file() {
            return Err(io::Error::new(ErrorKind::InvalidInput, "it is not a regular file"));
        }
        // The lock's previous holder may have deleted or replaced the file since it was opened here. In that case, try again.
        if fs::metadata(path).is_ok_and(|current| (current.dev(), current.ino()) == (locked.dev(), locked.ino())) {
            return Ok(file);
        }
    }
}

/// Whether a file of `len` bytes is empty, or has the extra byte that marks an unfinished creation.
fn is_unfinished_len(len: u64) -> bool {
    let has_extra_byte = len > FileStorage::MIN_LEN && len % FileStorage::SECTOR_LEN == 1;
    len == 0 || has_extra_byte
}

/// Whether a file is empty, or a crash has interrupted its creation.
fn is_creation_unfinished(file: &File) -> io::Result<bool> {
    if !is_unfinished_len(file.metadata()?.len()) {
        return Ok(false);
    }
    let mut chunk = vec![0; ZERO_FILL_CHUNK_LEN];
    let mut position = 0;
    loop {
        let len = file.read_at(&mut chunk, position)?;
        if len == 0 {
            return Ok(true);
        }
        if chunk.iter().take(len).any(|byte| *byte != 0) {
            return Ok(false);
        }
        position += len as u64;
    }
}

/// Fills a new file with zeros, and syncs the file and its directory. Until the zeros are durable, the file is one byte too long,
/// which marks it as unfinished. So a crash cannot leave a sparse file that passes for an outbox.
fn fill_with_zeros(file: &File, path: &Path, len: u64) -> io::Result<()> {
    if len < FileStorage::MIN_LEN {
        let message = format!("an outbox needs at least {} bytes, not {len}", FileStorage::MIN_LEN);
        return Err(io::Error::new(ErrorKind::InvalidInput, message));
    }
    let len = len - len % FileStorage::SECTOR_LEN;
    file.set_len(len + 1)?;
    file.sync_all()?;
    File::open(path.parent().unwrap_or(path))?.sync_all()?;
    let zeros = vec![0; ZERO_FILL_CHUNK_LEN];
    for position in (0..len).step_by(ZERO_FILL_CHUNK_LEN) {
        file.write_all_at(&zeros, position)?;
    }
    file.sync_all()?;
    file.set_len(len)?;
    file.sync_all()
}

impl Storage for FileStorage {
    type Error = io::Error;

    fn geometry(&self) -> Geometry {
        Geometry::new(Medium::Disk, self.sectors, SECTOR_LEN, 1)
    }

    async fn read(&mut self, sector: u32, offset: u32, bytes: &mut [u8]) -> io::Result<()> {
        // Turn read-ahead off for small reads. One sector's last header is adjacent to the next sector's first header, so the
        // kernel would mistake reading the headers for a sequential scan.
        #[cfg(any(target_os = "linux", target_os = "android"))]
        if self.reads_ahead != (bytes.len() > 4096) {
            self.reads_ahead = !self.reads_ahead;
            let advice = if self.reads_ahead { rustix::fs::Advice::Normal } else { rustix::fs::Advice::Random };
            let _ = rustix::fs::fadvise(&self.file, 0, None, advice);
        }
        self.file.read_exact_at(bytes, file_position(sector, offset))
    }

    async fn write(&mut self, sector: u32, offset: u32, bytes: &[u8]) -> io::Result<()> {
        // Prefetch the sector at its first write, because a partial write to an uncached page has to wait until the page is read.
        #[cfg(any(target_os = "linux", target_os = "android"))]
        if offset == 0 {
            let len = core::num::NonZeroU64::new(Self::SECTOR_LEN);
            let _ = rustix::fs::fadvise(&self.file, file_position(sector, 0), len, rustix::fs::Advice::WillNeed);
        }
        self.mark_cache_doubtful_on_error(self.file.write_all_at(bytes, file_position(sector, offset)))
    }

    async fn erase(&mut self, _: u32) -> io::Result<()> {
        Ok(())
    }

    async fn sync(&mut self) -> io::Result<()> {
        self.mark_cache_doubtful_on_error(self.file.sync_data())?;
        if is_deleted(&self.file)? {
            return Err(io::Error::new(ErrorKind::NotFound, "the outbox's file has been deleted"));
        }
        // Linux marks the pages of a failed sync as clean and keeps them, so the next sync succeeds without writing them.
        // Dropping the cached pages makes later reads return what is really on the disk.
        #[cfg(any(target_os = "linux", target_os = "android"))]
        if self.has_doubtful_cache {
            rustix::fs::fadvise(&self.file, 0, None, rustix::fs::Advice::DontNeed)?;
        }
        self.has_doubtful_cache = false;
        Ok(())
    }
}

impl Blocking for FileStorage {}

impl Drop for FileStorage {
    fn drop(&mut self) {
        // Closing is not enough. A child process that another thread is starting shares the lock until it calls `exec`.
        let _ = flock(&self.file, FlockOperation::Unlock);
    }
}

impl AsFd for FileStorage {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.file.as_fd()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::block_on;
    use std::os::unix::fs::{PermissionsExt, chown, symlink};
    use std::path::PathBuf;
    use std::string::ToString;

    fn folder(name: &str) -> PathBuf {
        let folder = std::env::temp_dir().join(format!("kafka-view-{name}-{}", std::process::id()));
        fs::create_dir(&folder).unwrap();
        folder
    }

    #[test]
    fn a_file_has_one_user_and_keeps_its_size_and_bytes_until_it_is_deleted() {
        let folder = folder("file");
        let path = folder.join("outbox");
        let mut bytes = [0; 4];
        // A crash during the creation of a larger file leaves this.
        File::create(&path).unwrap().set_len(2 * FileStorage::MIN_LEN + 1).unwrap();
        let mut storage = FileStorage::open(&path, FileStorage::MIN_LEN + 1).unwrap();
        block_on(storage.write(3, 1, b"abc")).unwrap();
        block_on(storage.sync()).unwrap();
        assert_eq!(FileStorage::open(&path, FileStorage::MIN_LEN).unwrap_err().kind(), ErrorKind::WouldBlock);
        drop(storage);
        let mut storage = FileStorage::open(&path, 1 << 30).unwrap();
        block_on(storage.read(3, 0, &mut bytes)).unwrap();
        assert_eq!((storage.size(), &bytes), (FileStorage::MIN_LEN, b"\0abc"));
        assert!(fs::read(&path).unwrap().starts_with(&[0; 5]) && fs::read_dir(&folder).unwrap().count() == 1);
        fs::remove_dir_all(folder).unwrap();
        assert_eq!(block_on(storage.sync()).unwrap_err().kind(), ErrorKind::NotFound);
    }

    #[test]
    fn a_descriptor_that_a_child_process_inherits_does_not_keep_the_lock() {
        let folder = folder("inherited-file");
        let path = folder.join("outbox");
        let storage = FileStorage::open(&path, FileStorage::MIN_LEN).unwrap();
        let _inherited = storage.file.try_clone().unwrap();
        drop(storage);
        FileStorage::open(&path, FileStorage::MIN_LEN).unwrap();
        fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    fn a_prepared_file_and_its_link_outlast_a_failed_and_a_successful_creation() {
        let folder = folder("prepared-file");
        let link = folder.join("link");
        let target = folder.join("target");
        symlink("target", &link).unwrap();
        FileStorage::open(&link, 1).unwrap_err();
        assert!(link.is_symlink() && !target.exists());

        File::create(&target).unwrap().set_permissions(PermissionsExt::from_mode(0o664)).unwrap();
        // Only root can give a file away.
        let _ = chown(&target, Some(1234), Some(5678));
        let identity = || link.metadata().map(|file| (file.ino(), file.uid(), file.gid(), file.mode())).unwrap();
        let prepared = identity();
        FileStorage::open(&link, 1).unwrap_err();
        FileStorage::open(&target, 1).unwrap_err();
        assert_eq!(identity(), prepared);
        assert_eq!(FileStorage::open(&link, FileStorage::MIN_LEN).unwrap().size(), FileStorage::MIN_LEN);
        assert!(link.is_symlink() && identity() == prepared);
        fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    fn other_content_with_the_size_of_an_unfinished_file_is_kept() {
        let folder = folder("unfinished-file");
        let path = folder.join("outbox");
        File::create(&path).unwrap().write_all_at(b"!", FileStorage::MIN_LEN).unwrap();
        assert_eq!(FileStorage::open(&path, FileStorage::MIN_LEN).unwrap_err().kind(), ErrorKind::InvalidData);
        assert!(fs::read(&path).unwrap().ends_with(b"\0!"));
        fs::remove_dir_all(folder).unwrap();
    }

    #[test]
    fn a_failure_names_the_file_and_changes_nothing() {
        let folder = folder("refused-file");
        fs::write(folder.join("notes"), "text").unwrap();
        for (name, reason) in
            [("notes", "4 bytes is not an outbox"), ("new", "at least 8388608 bytes"), ("no/such", "")]
        {
            let error = FileStorage::open(folder.join(name), 1 << 20).unwrap_err().to_string();
            assert!(error.contains(name) && error.contains(reason), "{error}");
        }
        assert!(fs::read(folder.join("notes")).unwrap() == b"text" && fs::read_dir(&folder).unwrap().count() == 1);
        fs::remove_dir_all(folder).unwrap();
    }
}
