//! Converts batches and records to JSON, in the two formats that programs rely on: `records --json` and `json --lines`.

use super::json::{Json, Object};
use crate::value::snake_case;
use kafka_view::compression::Codec;
use kafka_view::records::{ControlRecordView, ControlType, Record, RecordBatch, RecordHeaders, TimestampType};
use serde_json::{Map, Value, json};
use std::io::{self, Write};

/// A format of the JSON.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    /// `records --json`: names in snake_case, and the same fields for every record format.
    Log,
    /// `json --lines`: names in camelCase, and only the fields that the record format has on the wire.
    Wire,
}

impl Shape {
    /// The fields of a batch, in order.
    fn fields(self, magic: i8) -> impl Iterator<Item = &'static str> {
        let fields = match (self, magic) {
            (Shape::Log, _) => {
                "magic size baseOffset lastOffset lastOffsetDelta partitionLeaderEpoch codec timestampType \
                 transactional control deleteHorizon baseTimestamp maxTimestamp producerId producerEpoch \
                 baseSequence crc count"
            }
            (_, 0 | 1) => "magic offset size crc crcOk attributes codec timestampType timestamp nextOffset",
            _ => {
                "magic baseOffset batchLength partitionLeaderEpoch crc crcOk attributes lastOffsetDelta \
                 baseTimestamp maxTimestamp producerId producerEpoch baseSequence recordCount codec timestampType \
                 transactional control deleteHorizon nextOffset"
            }
        };
        fields.split(' ')
    }
}

/// Writes a batch with its records, as `records --json` prints it and a web page copies it. It takes the records one by
/// one, because a small compressed batch may hold millions.
pub(crate) struct BatchWriter<'b> {
    batch: &'b RecordBatch<'b>,
    is_begun: bool,
}

impl<'b> BatchWriter<'b> {
    pub(crate) fn new(batch: &'b RecordBatch<'b>) -> Self {
        BatchWriter { batch, is_begun: false }
    }

    /// Writes the next record. The members of `decoded` replace or follow the record's own.
    pub(crate) fn record<'a>(
        &mut self,
        record: &Record<'a>,
        decoded: Object<'a>,
        out: &mut dyn Write,
    ) -> io::Result<()> {
        if self.is_begun {
            write!(out, ",")?;
        } else {
            self.begin(Some(record.offset), out)?;
        }
        let mut json = record_json(record, self.batch.is_control(), Shape::Log);
        json.append(decoded);
        Json::from(json).write(out)
    }

    /// Ends the batch, with its error if it has one.
    pub(crate) fn end(mut self, error: Option<&str>, out: &mut dyn Write) -> io::Result<()> {
        if !self.is_begun {
            self.begin(None, out)?;
        }
        match error {
            Some(error) => write!(out, "],\"error\":{}}}", Json::of(error)),
            None => write!(out, "]}}"),
        }
    }

    /// Writes the header, which waits for the offset of the first record: an old compressed message states only the last one.
    fn begin(&mut self, first_offset: Option<i64>, out: &mut dyn Write) -> io::Result<()> {
        self.is_begun = true;
        let header = Value::from(header_json(self.batch, first_offset, Shape::Log)).to_string();
        write!(out, "{},\"records\":[", header.strip_suffix('}').unwrap_or(&header))
    }
}

/// A batch without its records, for `json --lines`. `is_intact` is the result of verifying its checksum.
pub(crate) fn wire_batch_json(batch: &RecordBatch<'_>, is_intact: bool) -> Map<String, Value> {
    let mut json = header_json(batch, None, Shape::Wire);
    // This replaces the null from `header_json`, so the order of the keys does not change.
    json.insert("crcOk".to_owned(), is_intact.into());
    json
}

fn header_json(batch: &RecordBatch<'_>, first_offset: Option<i64>, shape: Shape) -> Map<String, Value> {
    let is_old = batch.magic() < 2;
    let base_offset = first_offset.filter(|_| is_old).unwrap_or(batch.base_offset());
    let value = |field| match field {
        "magic" => batch.magic().into(),
        "size" if shape == Shape::Log => batch.size().into(),
        "size" | "batchLength" => batch.batch_length().into(),
        "baseOffset" | "offset" => base_offset.into(),
        "lastOffset" => batch.last_offset().into(),
        "nextOffset" => batch.next_offset().into(),
        "lastOffsetDelta" if is_old => batch.last_offset().wrapping_sub(base_offset).into(),
        "lastOffsetDelta" => batch.last_offset_delta().into(),
        "partitionLeaderEpoch" => batch.partition_leader_epoch().into(),
        "crc" => batch.crc().into(),
        "attributes" => batch.attributes().into(),
        "codec" => match batch.codec() {
            Codec::Unknown(id) => id.into(),
            codec => codec.to_string().into(),
        },
        "timestampType" => match (batch.timestamp_type(), shape) {
            (TimestampType::Create, _) => "create".into(),
            (TimestampType::LogAppend, Shape::Log) => "append".into(),
            (TimestampType::LogAppend, _) => "logAppend".into(),
            _ => "none".into(),
        },
        "transactional" => batch.is_transactional().into(),
        "control" => batch.is_control().into(),
        "deleteHorizon" => batch.delete_horizon().into(),
        "baseTimestamp" if is_old => Value::Null,
        "baseTimestamp" => batch.base_timestamp().into(),
        "maxTimestamp" | "timestamp" => batch.max_timestamp().into(),
        "producerId" => batch.producer_id().into(),
        "producerEpoch" => batch.producer_epoch().into(),
        "baseSequence" => batch.base_sequence().into(),
        "count" | "recordCount" => batch.records_count().into(),
        _ => Value::Null,
    };
    let name = |field: &str| if shape == Shape::Log { snake_case(field) } else { field.to_owned() };
    shape.fields(batch.magic()).map(|field| (name(field), value(field))).collect()
}

/// A record. `is_control` means that its batch holds control records.
pub(crate) fn record_json<'a>(record: &Record<'a>, is_control: bool, shape: Shape) -> Object<'a> {
    let mut json = Object::from_iter([
        ("offset", Json::of(record.offset)),
        ("timestamp", Json::of(record.timestamp)),
        ("key", Json::hex(record.key)),
        ("value", Json::hex(record.value)),
        ("headers", headers_json(record.headers)),
    ]);
    if let Some(sequence) = record.sequence {
        json.put("sequence", Json::of(sequence));
    }
    match (is_control, shape) {
        (false, _) => {}
        (true, Shape::Log) => json.put("control_type", Json::of(control_type(record))),
        (true, Shape::Wire) => json.put("controlRecord", Json::of(control_json(record))),
    }
    json
}

/// `[[key, value], ..]`
fn headers_json(headers: RecordHeaders<'_>) -> Json<'_> {
    Json::list(move |add| {
        for header in headers.iter() {
            add(Json::list(|add| {
                add(Json::Hex(header.key.as_bytes()));
                add(Json::hex(header.value));
            }));
        }
    })
}

/// Kafka's name for the type of a control record.
pub(super) fn control_type(record: &Record<'_>) -> &'static str {
    match ControlType::of_key(record.key) {
        Ok((control_type, _)) => control_type.name().unwrap_or("UNKNOWN"),
        Err(_) => "UNREADABLE",
    }
}

/// The content of a control record.
pub(crate) fn control_json(record: &Record<'_>) -> Value {
    let Ok((control_type, version)) = ControlType::of_key(record.key) else {
        return json!({ "error": "control-key-too-short" });
    };
    let name = control_type.name().unwrap_or("UNKNOWN");
    let mut json = json!({ "version": version, "typeId": control_type.0, "type": name });
    if let (Value::Object(fields), Ok(ControlRecordView::Abort(marker) | ControlRecordView::Commit(marker))) =
        (&mut json, record.control())
    {
        fields.insert("coordinatorEpoch".to_owned(), marker.coordinator_epoch.into());
    }
    json
}
