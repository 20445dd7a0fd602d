//! `records`: shows a records field, the segments and indexes of a partition, or an outbox.

use super::secrets::SecretOptions;
use crate::error::Error;
use crate::input::folder::{self, IndexKind, Kind};
use crate::input::outbox::{self, Image, Search};
use crate::input::{self, Form, Reading};
use crate::inspect::index::Index;
use crate::inspect::secrets::Mask;
use crate::inspect::shape::begins_with_batch;
use crate::limits;
use crate::output;
use crate::output::records::{self, Options, Source};
use crate::output::text::Text;
use crate::value::safe;
use clap::{Args, ValueEnum};
use kafka_view::storage::Topic;
use std::fs::File;
use std::io::{BufRead, Cursor, Write};
use std::path::Path;

/// Arguments of `records`.
#[derive(Debug, Args)]
pub(crate) struct Records {
    /// Show the records of each batch
    #[arg(long)]
    pub records: bool,
    /// Print each batch, with its records, or each record of an outbox, as a line of JSON
    #[arg(long)]
    pub json: bool,
    /// Check all records and offsets, and treat bytes after the last batch as an error
    #[arg(long)]
    pub verify: bool,
    /// Decode the keys and values of an internal topic
    #[arg(long = "as", value_name = "TOPIC")]
    pub topic: Option<TopicArg>,
    /// The input is text: hex, a dump, a byte list, an escaped string or base64
    #[arg(long)]
    pub hex: bool,
    /// A file, a flash dump, the folder of a partition, or - for standard input
    pub input: String,
    /// More files
    pub more: Vec<String>,
    /// The form of the input, if --hex does not detect the right one
    #[arg(long, value_name = "FORM")]
    pub from: Option<Form>,
    #[command(flatten)]
    pub secrets: SecretOptions,
}

/// An internal topic.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum TopicArg {
    /// `__consumer_offsets`: groups and their committed offsets
    ConsumerOffsets,
    /// `__share_group_state`: the progress of share groups
    ShareState,
    /// `__transaction_state`: transactions
    TransactionState,
    /// `__cluster_metadata` and its snapshots
    ClusterMetadata,
    /// `__remote_log_metadata`: segments in remote storage
    RemoteLog,
}

impl From<TopicArg> for Topic {
    fn from(topic: TopicArg) -> Self {
        match topic {
            TopicArg::ConsumerOffsets => Topic::ConsumerOffsets,
            TopicArg::ShareState => Topic::ShareGroupState,
            TopicArg::TransactionState => Topic::TransactionState,
            TopicArg::ClusterMetadata => Topic::ClusterMetadata,
            TopicArg::RemoteLog => Topic::RemoteLogMetadata,
        }
    }
}

/// Runs the command. Notes that are not part of the output go to `notes`.
pub(crate) fn run(
    args: &Records,
    stdin: &mut dyn BufRead,
    text: &mut Text<'_>,
    notes: &mut dyn Write,
) -> Result<(), Error> {
    let topic = args.topic.map(Into::into);
    let records = args.records || topic.is_some();
    let options = Options { records, json: args.json, verify: args.verify, topic };
    let reading = Reading { fits: &begins_with_batch, ..Reading::frames(Form::chosen(args.from, args.hex)) };
    let mut files = Files { options, reading, mask: Mask::new(args.secrets.into()), next_offset: None };
    let inputs = || [&args.input].into_iter().chain(&args.more);
    input::check_standard_input(inputs().map(Some))?;
    let is_folder = |input: &str| input != "-" && Path::new(input).is_dir();
    let result = if args.more.is_empty() && !is_folder(&args.input) {
        files.print(&args.input, false, stdin, text, notes)
    } else {
        // A damaged file does not hide the others.
        let mut errors = Vec::new();
        for input in inputs() {
            match if is_folder(input) { folder::list(input) } else { Ok(vec![input.clone()]) } {
                Ok(paths) => errors.extend(files.print_all(&paths, stdin, text, notes)?),
                Err(error) => errors.push(error.to_string()),
            }
        }
        Error::result_of(errors)
    };
    files.mask.report(notes)?;
    result
}

/// Prints files of any kind.
struct Files<'a> {
    options: Options,
    reading: Reading<'a>,
    mask: Mask,
    /// The offset after the previous segment of the partition.
    next_offset: Option<i64>,
}

impl Files<'_> {
    /// Prints the files of one partition under their names, and returns their errors.
    fn print_all(
        &mut self,
        paths: &[String],
        stdin: &mut dyn BufRead,
        text: &mut Text<'_>,
        notes: &mut dyn Write,
    ) -> Result<Vec<String>, Error> {
        self.next_offset = None;
        let mut errors = Vec::new();
        for path in paths {
            let name = input::name(path);
            if !self.options.json {
                text.title(&name)?;
            }
            match self.print(path, true, stdin, text, notes) {
                Err(Error::Input(found)) => {
                    errors.extend(
                        found.into_iter().map(|it| if it.contains(&*name) { it } else { format!("{name}: {it}") }),
                    );
                }
                other => other?,
            }
            if !self.options.json {
                writeln!(text.out)?;
            }
        }
        Ok(errors)
    }

    fn print(
        &mut self,
        path: &str,
        is_one_of_many: bool,
        stdin: &mut dyn BufRead,
        text: &mut Text<'_>,
        notes: &mut dyn Write,
    ) -> Result<(), Error> {
        let cannot_read = |error| input::cannot_read(path, &error);
        let kind = folder::kind(path);
        let (mut file, size) = input::open(path, stdin)?;
        if kind == Some(Kind::Text) {
            return Ok(writeln!(notes, "kafka-view: note: {} is a text file without records", safe(path))?);
        }
        input::recognize(path, &mut file, self.reading)?;
        let mut search = Search::NotFound;
        if matches!(self.reading.form, None | Some(Form::Binary)) {
            // Only a regular file has a size.
            search = if size > 0 { Image::of_file(path) } else { Image::of_pipe(&mut file) }.map_err(cannot_read)?;
            if let Search::Found(image) = &search {
                return self.print_outboxes(path, is_one_of_many, image, text, notes);
            }
        }
        let is_text = match self.reading.form {
            None => size <= limits::INPUT.most as u64 && input::is_text(file.fill_buf().map_err(cannot_read)?),
            Some(form) => form != Form::Binary,
        };
        if is_text {
            let content = input::read_to_end(path, &mut file, size, limits::INPUT)?;
            file = Box::new(Cursor::new(input::to_bytes(path, content, self.reading, notes)?));
            search = Image::of_pipe(&mut file).map_err(cannot_read)?;
            if let Search::Found(image) = &search {
                return self.print_outboxes(path, is_one_of_many, image, text, notes);
            }
        }
        if let Some(Kind::Index(kind)) = kind {
            // People also call a copy of the metadata log a snapshot.
            if !begins_with_batch(file.fill_buf().map_err(cannot_read)?) {
                let bytes = input::read_to_end(path, &mut file, size, limits::INPUT)?;
                return self.print_index(path, kind, &bytes, text, notes);
            }
        }
        // Snapshots and the leftovers of compaction overlap the segments.
        let next_offset = if path.ends_with(".log") { &mut self.next_offset } else { &mut None };
        let source = Source { file: is_one_of_many.then_some(path), mask: &self.mask, next_offset };
        let bar = input::progress_bar(size, text.width.is_some());
        let printed =
            records::print(source, &mut file, self.options, text, notes, |position| bar.set_position(position));
        bar.finish_and_clear();
        // What is not a valid segment may be a dump.
        if let (Err(Error::Input(_)), Search::NotWithin(searched)) = (&printed, search) {
            limits::report([outbox::limit_note(searched)], notes)?;
        }
        printed
    }

    fn print_outboxes(
        &self,
        path: &str,
        is_one_of_many: bool,
        image: &Image,
        text: &mut Text<'_>,
        notes: &mut dyn Write,
    ) -> Result<(), Error> {
        if self.options.topic.is_some() {
            let name = input::name(path);
            return Err(Error::input(format_args!(
                "{name} is an outbox, but --as decodes the log of an internal topic"
            )));
        }
        let source = Source { file: is_one_of_many.then_some(path), mask: &self.mask, next_offset: &mut None };
        output::outbox::print(image, &source, self.options, text, notes)
    }

    fn print_index(
        &self,
        path: &str,
        kind: IndexKind,
        bytes: &[u8],
        text: &mut Text<'_>,
        notes: &mut dyn Write,
    ) -> Result<(), Error> {
        let base = folder::base_offset(path);
        let mut index = Index::read(kind, base.unwrap_or(0), bytes);
        if matches!(kind, IndexKind::Offsets | IndexKind::Times) {
            let segment = folder::segment_of(path);
            if base.is_none() {
                writeln!(
                    notes,
                    "kafka-view: note: the name {} has no base offset, so offsets are relative",
                    safe(path)
                )?;
            } else if segment.is_file() {
                let compared = File::open(&segment).and_then(|segment| index.compare(segment));
                compared.map_err(|error| input::cannot_read(&segment.to_string_lossy(), &error))?;
            } else if self.options.verify {
                writeln!(notes, "kafka-view: note: {} has no segment beside it to compare with", safe(path))?;
            }
        }
        if self.options.json {
            output::index::json(&index, path, text.out)?;
        } else {
            output::index::table(&index, text)?;
        }
        index.faults.into_result()
    }
}
