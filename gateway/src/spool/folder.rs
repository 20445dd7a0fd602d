//! The paths and files of a topic's folder, and the check that the disk has room for them.

use super::outbox_file::{FileId, OutboxFile, file_id, is_missing};
use crate::config::{Config, SpoolTopic, is_topic_name};
use bytesize::ByteSize;
use kafka_view_client::adapters::{FileStorage, block_on};
use kafka_view_client::outbox::{Contents, OutboxError, Status};
use rustix::fs::{Access, access, statvfs};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, DirBuilder, File, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf};
use tracing::warn;

/// What [`Contents`] needs for any file.
pub const CONTENTS_BUFFER_LEN: usize = FileStorage::SECTOR_LEN as usize + 4;

/// The folder of a topic. It is named after the topic's name in the cluster.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct TopicFolder(PathBuf);

#[derive(PartialEq)]
pub struct OutboxVersion {
    id: FileId,
    changed_at: (i64, i64),
}

#[derive(Debug, thiserror::Error)]
pub enum DiskError {
    #[error("spool.dir {dir}: {1}", dir = .0.display())]
    Io(PathBuf, io::Error),
    #[error(
        "spool.dir {}: the disk is too small: new files need {}, and {} are free. Lower size or refused_size of the topics",
        dir.display(), ByteSize(*needed), ByteSize(*free)
    )]
    TooSmall { dir: PathBuf, needed: u64, free: u64 },
    #[error("spool.dir {}: the gateway expands neither ~ nor variables: write the full path", .0.display())]
    Unexpanded(PathBuf),
}

impl TopicFolder {
    pub fn new(dir: &Path, topic: &str) -> Self {
        TopicFolder(dir.join(topic))
    }

    /// The topics that have an outbox in a spool's `dir`. A folder that cannot be read only causes a warning, because it must not
    /// stop the other topics.
    pub fn topics_in(dir: &Path) -> Vec<String> {
        let mut topics = Vec::new();
        for entry in warn_if_unreadable(dir, fs::read_dir(dir)).into_iter().flatten() {
            let Some(entry) = warn_if_unreadable(dir, entry) else { break };
            let name = entry.file_name();
            let Some(topic) = name.to_str().filter(|name| is_topic_name(name)) else { continue };
            let folder = TopicFolder::new(dir, topic);
            if warn_if_unreadable(folder.path(), folder.try_has_outbox()) == Some(true) {
                topics.push(topic.to_owned());
            }
        }
        topics
    }

    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Whether both are the same topic's folder in the same place, perhaps under different paths.
    pub fn is_same_as(&self, other: &TopicFolder) -> bool {
        self.0.file_name() == other.0.file_name() && is_same_dir(&self.0, &other.0)
    }

    /// The spool's `dir`.
    pub fn spool_dir(&self) -> &Path {
        self.0.parent().unwrap_or(&self.0)
    }

    pub fn refused_path(&self) -> PathBuf {
        self.0.join("refused")
    }

    /// Whether the folder has refused records, or the backlog of a replaced outbox.
    pub fn has_records_set_aside(&self) -> io::Result<bool> {
        for entry in fs::read_dir(&self.0)? {
            if entry?.path().file_stem().is_some_and(|name| name == "refused" || name == "replaced") {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// An unused name for the backlog of a replaced outbox, if the new outbox cannot take it.
    pub fn new_replaced_path(&self) -> PathBuf {
        let mut path = self.0.join("replaced");
        let mut number = 1;
        while path.exists() {
            number += 1;
            path.set_extension(number.to_string());
        }
        path
    }

    pub fn outbox_path(&self) -> PathBuf {
        self.0.join("outbox")
    }

    /// The outbox's file, which is elsewhere if the operator has made `outbox` a symbolic link.
    fn resolved_outbox_path(&self) -> PathBuf {
        fs::canonicalize(self.outbox_path()).unwrap_or_else(|_| self.outbox_path())
    }

    /// The file to which the outbox is copied when its size changes.
    fn resized_path(&self) -> PathBuf {
        let mut path = self.resolved_outbox_path().into_os_string();
        path.push(".resized");
        path.into()
    }

    pub fn has_outbox(&self) -> bool {
        FileStorage::is_created(self.outbox_path())
    }

    /// Like `has_outbox`, but fails if the folder cannot be searched.
    pub fn try_has_outbox(&self) -> io::Result<bool> {
        match self.outbox_path().metadata() {
            Ok(_) => Ok(self.has_outbox()),
            Err(error) if is_missing(&error) => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// A value that changes when the outbox's file is written to or replaced.
    pub fn outbox_version(&self) -> Option<OutboxVersion> {
        let file = self.outbox_path().metadata().ok()?;
        Some(OutboxVersion { id: file_id(&file), changed_at: (file.ctime(), file.ctime_nsec()) })
    }

    /// Whether the backlog belongs to a topic other than `topic`, as in a backup folder named `readings.bak`. Forwarding such a
    /// backlog would duplicate its records.
    pub fn holds_other_topics_records(&self, topic: &str) -> Result<bool, OutboxError<io::Error>> {
        let mut buffer = vec![0; CONTENTS_BUFFER_LEN];
        let mut contents = block_on(self.open_contents(&mut buffer))?;
        let first = block_on(contents.next_record())?;
        Ok(first.is_some_and(|record| record.topic != topic))
    }

    /// The status of the outbox's file, unless the file is open, incomplete or unreadable.
    pub async fn read_status(&self) -> Option<Status> {
        if !self.has_outbox() {
            return None;
        }
        let mut buffer = vec![0; CONTENTS_BUFFER_LEN];
        Some(self.open_contents(&mut buffer).await.ok()?.status())
    }

    /// Opens the outbox's file for reading. The caller has checked that the file is complete.
    async fn open_contents<'b>(
        &self,
        buffer: &'b mut [u8],
    ) -> Result<Contents<'b, FileStorage>, OutboxError<io::Error>> {
        // The size 0 keeps a file that has just vanished from being created.
        let storage = FileStorage::open(self.outbox_path(), 0).map_err(OutboxError::Storage)?;
        Box::pin(Contents::open(storage, buffer)).await
    }

    /// The disk space held by files that a crash left behind while the outbox was being created. The next attempt reuses that
    /// space.
    fn crash_leftover_len(&self) -> u64 {
        [self.outbox_path(), self.legacy_leftover_path()]
            .iter()
            .flat_map(fs::metadata)
            .map(|file| file.blocks() * 512)
            .sum()
    }

    /// A half-created outbox, which a crash may have left in an existing folder.
    fn legacy_leftover_path(&self) -> PathBuf {
        self.0.join("outbox.creating")
    }

    /// Opens the outbox. If there is none, it creates one of `size` bytes.
    pub fn open_or_create_outbox(&self, size: u64) -> io::Result<OutboxFile> {
        create_dir_durably(&self.0)
            .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", self.0.display())))?;
        remove_if_present(&self.legacy_leftover_path())?;
        FileStorage::check_room_for(&self.outbox_path(), size)?;
        OutboxFile::open(self.outbox_path(), size)
    }

    /// Creates a blank file that is to replace the outbox, with the same owner and mode. The caller holds the outbox's lock.
    pub fn create_resized(&self, size: u64) -> io::Result<FileStorage> {
        self.remove_resized()?;
        FileStorage::check_room_for(&self.resized_path(), size)?;
        create_with_same_permissions(&self.resized_path(), &self.outbox_path().metadata()?)?;
        FileStorage::open(self.resized_path(), size)
    }

    pub fn remove_resized(&self) -> io::Result<()> {
        // An existing folder may have this half-created file from a crash.
        remove_if_present(&self.0.join("outbox.resized.creating"))?;
        remove_if_present(&self.resized_path())
    }

    /// Renames the resized copy over the outbox.
    pub fn replace_outbox_with_resized(&self) -> io::Result<()> {
        fs::rename(self.resized_path(), self.resolved_outbox_path())?;
        self.sync_outbox_dir()
    }

    /// Syncs the directory that contains the outbox's file, so that the file's creation or renaming survives a power cut.
    pub fn sync_outbox_dir(&self) -> io::Result<()> {
        File::open(self.resolved_outbox_path().parent().unwrap_or(&self.0))?.sync_all()
    }
}

/// Returns what was read in `dir`. A path that does not exist hides no backlog, so it causes no warning.
fn warn_if_unreadable<T>(dir: &Path, result: io::Result<T>) -> Option<T> {
    match result {
        Ok(value) => Some(value),
        Err(error) if is_missing(&error) => None,
        Err(error) => {
            warn!(dir = %dir.display(), "the spool cannot search a folder for a backlog: {error}");
            None
        }
    }
}

/// Whether two paths lead to the same directory now, or will once it has been created.
fn is_same_dir(a: &Path, b: &Path) -> bool {
    let (Ok(a), Ok(b)) = (std::path::absolute(a), std::path::absolute(b)) else { return a == b };
    for (a, b) in a.ancestors().zip(b.ancestors()) {
        if a == b {
            return true;
        }
        if let (Ok(a), Ok(b)) = (a.metadata(), b.metadata()) {
            return file_id(&a) == file_id(&b);
        }
        if a.file_name() != b.file_name() {
            return false;
        }
    }
    false
}

fn remove_if_present(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// Creates an empty file with the mode of another, and with its owner and group as far as the process may set them.
fn create_with_same_permissions(path: &Path, other: &fs::Metadata) -> io::Result<()> {
    let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
    let own = file.metadata()?;
    if (own.uid(), own.gid()) != (other.uid(), other.gid()) {
        // Only root can give a file away, but a member of the group can keep the group.
        let group = fchown(&file, None, Some(other.gid()));
        let owner = fchown(&file, Some(other.uid()), None);
        if let Err(error) = group.and(owner) {
            warn!(file = %path.display(), "the resized outbox cannot keep its owner: {error}");
        }
    }
    // A file system without modes, such as FAT, refuses to change them.
    if own.mode() != other.mode() {
        file.set_permissions(other.permissions())?;
    }
    Ok(())
}

/// Creates a folder and its parents, and syncs them. A power cut must not lose a folder with confirmed records.
fn create_dir_durably(path: &Path) -> io::Result<()> {
    let Some(parent) = path.parent().filter(|_| !path.is_dir()) else { return Ok(()) };
    let parent = if parent.as_os_str().is_empty() { Path::new(".") } else { parent };
    create_dir_durably(parent)?;
    // The worker of another topic may be creating the same folder.
    DirBuilder::new().recursive(true).mode(0o700).create(path)?;
    File::open(parent)?.sync_all()
}

/// Checks that the gateway can write to the spools' folders, and that their disks have room for the files that are missing.
pub fn check_disks(config: &Config) -> Result<(), DiskError> {
    let mut needed_by_disk = BTreeMap::<u64, u64>::new();
    let mut seen = BTreeSet::new();
    for listener in &config.listeners {
        let Some(spool) = &listener.spool else { continue };
        let dir = spool.path();
        if spool.expects_expansion() {
            // A folder that is literally named with `~` or a variable may already hold an outbox. The path is then accepted,
            // so that the backlog can drain.
            if TopicFolder::topics_in(&dir).is_empty() {
                return Err(DiskError::Unexpanded(spool.dir.clone()));
            }
            let path = std::path::absolute(&dir).map_err(|error| DiskError::Io(dir.clone(), error))?;
            warn!(
                "spool.dir is not expanded, so the spool is in {}: move it while the gateway is stopped",
                path.display()
            );
        }
        let existing = dir.ancestors().find(|path| path.exists()).unwrap_or(Path::new("."));
        let (disk, free) = device_and_free_bytes(existing).map_err(|error| DiskError::Io(dir.clone(), error))?;
        let needed = needed_by_disk.entry(disk).or_default();
        for (name, &SpoolTopic { size, refused_size, .. }) in listener.spooled_topics() {
            let folder = TopicFolder::new(&dir, &name);
            // Topics that have an outbox are not counted. A full disk must not prevent the start that could drain their backlog.
            if folder.has_outbox() {
                continue;
            }
            let missing_len = size.saturating_sub(folder.crash_leftover_len());
            let is_new = seen.insert(folder);
            if is_new {
                *needed = needed.saturating_add(missing_len).saturating_add(refused_size);
            }
        }
        if *needed > free {
            return Err(DiskError::TooSmall { dir, needed: *needed, free });
        }
    }
    Ok(())
}

/// Checks that a folder is writable, and returns its device ID and free bytes.
fn device_and_free_bytes(folder: &Path) -> io::Result<(u64, u64)> {
    let metadata = folder.metadata()?;
    if !metadata.is_dir() {
        return Err(io::Error::new(ErrorKind::NotADirectory, format!("{} is not a folder", folder.display())));
    }
    access(folder, Access::WRITE_OK | Access::EXEC_OK)?;
    let disk = statvfs(folder)?;
    Ok((metadata.dev(), disk.f_bavail.saturating_mul(disk.f_frsize)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::{PermissionsExt, chown, symlink};

    #[test]
    fn a_file_that_cannot_fit_is_not_begun() {
        let dir = std::env::temp_dir().join(format!("kafka-view-huge-spool-{}", std::process::id()));
        let folder = TopicFolder::new(&dir, "readings");
        let error = folder.open_or_create_outbox(u64::MAX).err().unwrap();
        assert_eq!((error.kind(), folder.outbox_path().exists()), (ErrorKind::StorageFull, false));
        folder.open_or_create_outbox(FileStorage::MIN_LEN).unwrap();
        assert_eq!(folder.open_or_create_outbox(u64::MAX).unwrap().size(), FileStorage::MIN_LEN);
        fs::remove_dir_all(dir).unwrap();
    }

    #[test]
    fn a_folder_that_cannot_be_listed_does_not_count_as_empty() {
        let dir = std::env::temp_dir().join(format!("kafka-view-unlisted-spool-{}", std::process::id()));
        let folder = TopicFolder::new(&dir, "readings");
        assert_eq!(folder.has_records_set_aside().unwrap_err().kind(), ErrorKind::NotFound);
        fs::create_dir_all(folder.path()).unwrap();
        assert!(!folder.has_records_set_aside().unwrap());
        File::create(folder.refused_path()).unwrap();
        assert!(folder.has_records_set_aside().unwrap());
        fs::remove_dir_all(dir).unwrap();
    }

    #[test]
    fn a_file_that_cannot_be_read_does_not_count_as_the_topics_own() {
        let dir = std::env::temp_dir().join(format!("kafka-view-locked-spool-{}", std::process::id()));
        let folder = TopicFolder::new(&dir, "readings");
        let _locked = folder.open_or_create_outbox(FileStorage::MIN_LEN).unwrap();
        let result = folder.holds_other_topics_records("readings");
        assert!(matches!(result, Err(OutboxError::Storage(error)) if error.kind() == ErrorKind::WouldBlock));

        // An empty outbox has no foreign records.
        fs::remove_file(folder.outbox_path()).unwrap();
        File::create(folder.outbox_path()).unwrap().set_len(FileStorage::MIN_LEN).unwrap();
        assert!(!folder.holds_other_topics_records("readings").unwrap());
        fs::remove_dir_all(dir).unwrap();
    }

    #[test]
    fn a_new_size_keeps_the_link_the_owner_and_the_mode() {
        let dir = std::env::temp_dir().join(format!("kafka-view-linked-spool-{}", std::process::id()));
        let folder = TopicFolder::new(&dir, "readings");
        let target = dir.join("elsewhere");
        fs::create_dir_all(folder.path()).unwrap();
        symlink(&target, folder.outbox_path()).unwrap();
        let file = File::create(&target).unwrap();
        file.set_permissions(PermissionsExt::from_mode(0o640)).unwrap();
        // Only root can give a file away.
        let _ = chown(&target, Some(1234), Some(5678));
        let access = || target.metadata().map(|file| (file.uid(), file.gid(), file.mode())).unwrap();
        let prepared = access();
        // A crash during the creation leaves this size.
        file.set_len(FileStorage::MIN_LEN + 1).unwrap();
        assert!(!folder.has_outbox());

        let _old = folder.open_or_create_outbox(FileStorage::MIN_LEN).unwrap();
        let new_size = FileStorage::MIN_LEN + FileStorage::SECTOR_LEN;
        folder.create_resized(new_size).unwrap();
        folder.replace_outbox_with_resized().unwrap();
        assert!(folder.outbox_path().is_symlink() && folder.has_outbox());
        assert_eq!((target.metadata().unwrap().len(), access()), (new_size, prepared));
        fs::remove_dir_all(dir).unwrap();
    }
}
