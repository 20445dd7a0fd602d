//! A structure-aware mutator, for fuzzing your own handler of requests or responses.
//!
//! Nearly every random change to a message breaks a length or a checksum, so a plain fuzzer rarely gets past the decoder.
//! [`mutate`] changes a field instead, and encodes the message again. Call it from `libfuzzer_sys::fuzz_mutator!`;
//! `docs/fuzzing.md` in the repository has a complete target.

mod acquired;
mod batch;
mod changes;
mod random;
mod tree;

use crate::ApiKey;
use crate::message::Encode;
use crate::messages::Message;
use crate::messages::api_versions::ApiVersionsResponseView;
use crate::messages::header::{RequestHeader, RequestHeaderView, ResponseHeader};
use crate::schema::{MessageKind, Names};
use crate::window::fill;
use crate::wire::debug_bounded;
use alloc::vec::Vec;
use core::fmt;
use random::Random;
use tree::{Layout, NewArrays, Node};

/// How many changes are tried before giving up on one that fits.
const ATTEMPTS: usize = 16;

/// A tree finds its fields by their addresses, also after a change of version. A constant may have several addresses.
static REQUEST_HEADER_NAMES: &Names = RequestHeader::NAMES;

/// What a fuzz target takes: the content of a frame, which is a header and a body without the four-byte length.
#[derive(Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Input<'a> {
    /// A request of one of these APIs, in any version. [`ApiKey::ALL`] lists all APIs.
    Request(&'a [ApiKey]),
    /// A response of this API, in this version. Unlike a request, a response states neither.
    Response(ApiKey, i16),
}

impl fmt::Debug for Input<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        debug_bounded(f, &|f| match self {
            Input::Request(api_keys) => write!(f, "Request({api_keys:?})"),
            Input::Response(api_key, version) => write!(f, "Response({api_key:?}, {version})"),
        })
    }
}

/// Changes the message in `data[..size]`, and returns its new size, which is at most `max_size`.
///
/// One call changes a number, a string or a null; adds or removes array elements or a tagged field; changes a record's key,
/// value or headers; gives a batch another codec that this build [can compress with](crate::compression::Codec::can_compress); or
/// moves a request to another version or API. The result decodes, and its record batches have correct checksums. It depends only
/// on the arguments.
///
/// Batches usually have ascending offsets, and the acquired ranges of a ShareFetch response usually cover them. Overlapping batches
/// and invalid ranges occur too.
///
/// If the input does not decode, the mutator starts from a minimal message with one element in each array. It returns 0 if
/// not even an empty message fits, or if `input` names no API and version that the library knows. A fuzzer may never guess the
/// names of your groups and topics, so put one message with those names into its corpus.
///
/// `mutate_bytes` changes the content of a single field, and has the signature of `libfuzzer_sys::fuzzer_mutate`. Pass that
/// function, so that fields get the words of the fuzzer's dictionary, and the values that your code compares them with.
///
/// ```
/// use kafka_view::messages::{header::RequestHeaderView, produce::ProduceRequestView};
/// use kafka_view::mutator::{Input, mutate};
/// use kafka_view::{ApiKey, Decode};
///
/// fn invert(bytes: &mut [u8], size: usize, _max_size: usize) -> usize {
///     bytes.iter_mut().for_each(|byte| *byte = !*byte);
///     size
/// }
///
/// let mut data = [0; 512];
/// let mut size = 0;
/// for seed in 0..100 {
///     size = mutate(Input::Request(&[ApiKey::PRODUCE]), &mut data, size, 512, seed, invert);
///     let (header, body) = RequestHeaderView::split(&data[..size])?;
///     ProduceRequestView::decode(body, header.request_api_version)?;
/// }
/// # Ok::<(), kafka_view::DecodeError>(())
/// ```
pub fn mutate(
    input: Input<'_>,
    data: &mut [u8],
    size: usize,
    max_size: usize,
    seed: u32,
    mut mutate_bytes: impl FnMut(&mut [u8], usize, usize) -> usize,
) -> usize {
    let mut random = Random::new(seed, &mut mutate_bytes);
    let old = data.get(..size).unwrap_or(data);
    let new = mutated(input, old, max_size.min(data.len()), &mut random).unwrap_or_default();
    fill(data, &new);
    new.len()
}

fn mutated(input: Input<'_>, bytes: &[u8], max_size: usize, random: &mut Random<'_>) -> Option<Vec<u8>> {
    let if_it_fits = |frame: Frame| frame.encode().filter(|bytes| bytes.len() <= max_size);
    let original = Frame::decode(input, bytes).or_else(|| Frame::minimal(input, NewArrays::OneElement, random))?;
    (0..ATTEMPTS)
        .find_map(|_| if_it_fits(original.clone().changed(input, random)?))
        .or_else(|| if_it_fits(original))
        .or_else(|| (0..ATTEMPTS).find_map(|_| if_it_fits(Frame::minimal(input, NewArrays::Empty, random)?)))
}

/// The content of a frame.
#[derive(Clone)]
struct Frame {
    layouts: Layouts,
    header: Node,
    body: Node,
}

#[derive(Clone, Copy)]
struct Layouts {
    api_key: ApiKey,
    header: Layout,
    body: Layout,
}

impl Layouts {
    fn request(api_key: ApiKey, version: i16) -> Option<Self> {
        let header =
            Layout::new(RequestHeader::SCHEMA, REQUEST_HEADER_NAMES, api_key.request_header_version(version)?)?;
        let message = Message::of(api_key, MessageKind::Request)?;
        Some(Layouts { api_key, header, body: Layout::new(message.schema(), message.names(), version)? })
    }

    fn response(api_key: ApiKey, version: i16) -> Option<Self> {
        let header =
            Layout::new(ResponseHeader::SCHEMA, ResponseHeader::NAMES, api_key.response_header_version(version)?)?;
        let message = Message::of(api_key, MessageKind::Response)?;
        Some(Layouts { api_key, header, body: Layout::new(message.schema(), message.names(), version)? })
    }

    /// Picks one of these APIs that the library knows, and one of its versions.
    fn any_request(api_keys: &[ApiKey], random: &mut Random<'_>) -> Option<Self> {
        let (api_key, versions) = random.pick(api_keys.iter().filter_map(|key| Some((*key, key.versions()?))))?;
        Self::request(api_key, random.pick(versions)?)
    }
}

impl Frame {
    /// Fits a header and a body to these layouts.
    fn new(layouts: Layouts, mut header: Node, mut body: Node, arrays: NewArrays) -> Self {
        layouts.header.complete(&mut header, arrays);
        layouts.body.complete(&mut body, arrays);
        Frame { layouts, header, body }
    }

    fn decode(input: Input<'_>, bytes: &[u8]) -> Option<Self> {
        let layouts = match input {
            Input::Request(api_keys) => {
                let request =
                    RequestHeaderView::preamble(bytes).ok().filter(|request| api_keys.contains(&request.api_key))?;
                Layouts::request(request.api_key, request.api_version)?
            }
            Input::Response(api_key, version) => Layouts::response(api_key, version)?,
        };
        let (header, rest) = layouts.header.decode(bytes)?;
        let (body, _trailing_bytes) = layouts.body.decode(rest)?;
        Some(Self::new(layouts, header, body, NewArrays::OneElement))
    }

    fn minimal(input: Input<'_>, arrays: NewArrays, random: &mut Random<'_>) -> Option<Self> {
        let layouts = match input {
            Input::Request(api_keys) => Layouts::any_request(api_keys, random)?,
            Input::Response(api_key, version) => Layouts::response(api_key, version)?,
        };
        Some(Self::new(layouts, layouts.header.blank_message(), layouts.body.blank_message(), arrays))
    }

    fn changed(mut self, input: Input<'_>, random: &mut Random<'_>) -> Option<Self> {
        match (random.below(32), input) {
            (0, Input::Request([_, _, ..])) => return Self::minimal(input, NewArrays::OneElement, random),
            (1, Input::Request(_)) => self.layouts = Layouts::any_request(&[self.layouts.api_key], random)?,
            (2, _) => changes::change_message(&mut self.header, self.layouts.header, random),
            _ => changes::change_message(&mut self.body, self.layouts.body, random),
        }
        Some(Self::new(self.layouts, self.header, self.body, NewArrays::OneElement))
    }

    fn encode(&self) -> Option<Vec<u8>> {
        let Layouts { api_key, header, body } = self.layouts;
        let mut bytes = Vec::with_capacity(1024); // so that most messages take one pass
        let body_start = header.append(&self.header, &mut bytes).ok()?;
        body.append(&self.body, &mut bytes).ok()?;
        if body.schema.kind == MessageKind::Request {
            // The header starts with the body's API and version, whatever its tree says.
            fill(&mut bytes, [api_key.0.to_be_bytes(), body.version.to_be_bytes()].as_flattened());
        } else if api_key == ApiKey::API_VERSIONS {
            // One error code makes clients read the response as version 0.
            let read_as = ApiVersionsResponseView::answered_version(bytes.get(body_start..)?, body.version);
            return (read_as == body.version).then_some(bytes);
        }
        Some(bytes)
    }
}
