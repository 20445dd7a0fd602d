//! Decodes sequences of frames or batches.
//!
//! An answer begins with its error, so a first pass checks the bytes. A second pass converts them while the answer is written.

use super::answer::Answer;
use super::with_header::WithHeader;
use crate::error::Fault;
use crate::inspect::budget::Budget;
use crate::inspect::payload::{Payload, each_record};
use crate::inspect::secrets::Mask;
use crate::output::batch_json::{Shape, record_json, wire_batch_json};
use crate::output::json::{AddElement, Json, Object};
use kafka_view::frame::{self, FrameKind};
use kafka_view::in_flight::{InFlight, Sent};
use kafka_view::records::{Batches, RecordBatch};

/// The first error in a sequence.
struct Stop {
    fault: Box<Fault>,
    /// The size of the valid values before it.
    consumed: usize,
}

fn answer<'a>(key: &'static str, values: Json<'a>, checked: Result<(), Stop>) -> Answer<'a> {
    let json = Object::from_iter([(key, values)]).into();
    match checked {
        Ok(()) => Answer::of(json, 0),
        Err(Stop { fault, consumed }) => Answer::Partial { fault: *fault, json, consumed },
    }
}

/// What a stream of frames contains.
#[derive(Clone, Copy)]
pub(super) enum Framing {
    /// Frames of at most `limit` bytes, whose content is returned in hex.
    Opaque { kind: FrameKind, limit: usize },
    /// What a client sends to authenticate: requests and raw tokens.
    Sasl,
}

/// Splits a stream into frames.
pub(super) fn frames<'a>(framing: Framing, bytes: &'a [u8], mask: &'a Mask) -> Answer<'a> {
    let checked = each_frame(framing, bytes, mask, &mut |_| {});
    // The second pass ends with the same error.
    answer("frames", Json::list(move |add| _ = each_frame(framing, bytes, mask, add)), checked)
}

fn each_frame(framing: Framing, bytes: &[u8], mask: &Mask, add: &mut AddElement<'_>) -> Result<(), Stop> {
    let mut in_flight = InFlight::<1>::new();
    let mut rest = bytes;
    while !rest.is_empty() {
        let consumed = bytes.len() - rest.len();
        let stop = |fault: Fault| Stop { fault: fault.shifted(consumed as u64).into(), consumed };
        let split = match framing {
            Framing::Opaque { kind, limit } => frame::split(rest, kind, limit),
            Framing::Sasl => frame::split(rest, in_flight.request_kind(), usize::MAX),
        };
        let (content, next) = split.map_err(|error| stop(error.into()))?;
        match framing {
            Framing::Opaque { kind: FrameKind::Request, .. } => add(Json::Hex(content)),
            // Nothing says what a response or a raw frame contains.
            Framing::Opaque { .. } => add(Json::Hex(&mask.unknown(content))),
            Framing::Sasl => {
                let frame = sasl_frame(&mut in_flight, content);
                add(frame.map_err(|fault| stop(fault.shifted(frame::PREFIX as u64)))?.into());
            }
        }
        rest = next;
    }
    Ok(())
}

fn sasl_frame<'a>(in_flight: &mut InFlight<1>, content: &'a [u8]) -> Result<Object<'a>, Fault> {
    // No responses arrive here, so drop the last request.
    in_flight.forget_oldest();
    if in_flight.request(content) == Ok(Sent::Token) {
        return Ok(Object::from_iter([("rawToken", Json::Hex(content))]));
    }
    WithHeader::request(content).map(WithHeader::into_parts)
}

/// What checking a batch has found.
struct Verdict {
    is_intact: bool,
    /// The number of records before the first error.
    records: usize,
}

/// Decodes a records field: all batches and records, including their checksums. An invalid batch is part of the answer
/// if its header can be read. `limit` is the maximum decompressed size of a batch.
pub(super) fn batches<'a>(bytes: &'a [u8], limit: usize, mask: &'a Mask) -> Answer<'a> {
    let mut verdicts = Vec::new();
    let checked = check_batches(bytes, &Budget::with_limit(limit, bytes.len()), &mut verdicts);
    let batches = Json::list(move |add| {
        let budget = Budget::with_limit(limit, bytes.len());
        for (batch, verdict) in Batches::new(bytes).map_while(Result::ok).zip(&verdicts) {
            let mut json = Object::from(wire_batch_json(&batch, verdict.is_intact));
            json.put("records", Json::list(|add| add_records(&batch, verdict, &budget, mask, add)));
            add(json.into());
        }
    });
    answer("batches", batches, checked)
}

fn check_batches(bytes: &[u8], budget: &Budget, verdicts: &mut Vec<Verdict>) -> Result<(), Stop> {
    let mut batches = Batches::new(bytes);
    loop {
        let consumed = batches.consumed();
        let Some(batch) = batches.next() else { return Ok(()) };
        let batch = batch.map_err(|error| Stop { fault: Box::new(error.into()), consumed })?;
        let verified = batch.verify_crc();
        let mut records = 0;
        let read = verified.map_err(Fault::from).and_then(|()| each_record(&batch, budget, |_| records += 1));
        verdicts.push(Verdict { is_intact: verified.is_ok(), records });
        read.map_err(|fault| Stop { fault: fault.into(), consumed })?;
    }
}

fn add_records(batch: &RecordBatch<'_>, verdict: &Verdict, budget: &Budget, mask: &Mask, add: &mut AddElement<'_>) {
    if !verdict.is_intact {
        return;
    }
    for record in Payload::of(batch, budget).records().take(verdict.records) {
        mask.record(&record, None, |record| add(record_json(record, batch.is_control(), Shape::Wire).into()));
    }
}
