//! The headers of requests and responses.

use crate::schema::{Names, Schema};
use crate::wire::{Read, Reader, Write, Writer};
use crate::{ApiKey, Decode, DecodeError, DecodeErrorKind, Encode, Str};

message! {
    /// Comes before the body of every request.
    ///
    /// [`RequestHeaderView::split`] finds the version of the header. [`RequestHeaderView::preamble`] reads what all
    /// versions share, and [`RequestHeaderView::of_any_version`] also the client ID.
    header RequestHeader, RequestHeaderView, RequestHeaderEvent: versions 0..=3, flexible 2.. {
        /// The API of the request.
        RequestApiKey     request_api_key:     api_key;
        /// The version of the request and of its response.
        RequestApiVersion request_api_version: int16;
        /// A number that the response repeats.
        CorrelationId     correlation_id:      int32;
        /// The name of the client. Its length has 16 bits even in flexible versions, so that every broker can read it.
        ClientId          client_id:           classic_string nullable @(1..);
    } tagged {
        /// Identifies the running client. Since header 3, only the first request of a connection has this and the client ID (KIP-1313).
        0 => ClientInstanceId client_instance_id: uuid @(3..);
    }
}

message! {
    /// Comes before the body of every response.
    header ResponseHeader, ResponseHeaderView, ResponseHeaderEvent: versions 0..=1, flexible 1.. {
        /// The correlation ID of the request.
        CorrelationId correlation_id: int32;
    }
}

/// The first eight bytes of a request, which are the same in every version of the header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "defmt", derive(defmt::Format))]
pub struct RequestPreamble {
    /// The API of the request.
    pub api_key: ApiKey,
    /// The version of the request.
    pub api_version: i16,
    /// A number that the response repeats.
    pub correlation_id: i32,
}

/// The header of a request without tagged fields. Every client writes one. With [`RequestHeader`], each would have 400 bytes
/// of flash for the client instance ID.
pub(crate) struct PlainRequestHeader<'a> {
    pub(crate) preamble: RequestPreamble,
    /// Not written in header 0.
    pub(crate) client_id: Option<Str<'a>>,
}

impl Write for PlainRequestHeader<'_> {
    fn write(&self, w: &mut Writer<'_>) {
        let RequestPreamble { api_key, api_version, correlation_id } = self.preamble;
        api_key.write(w);
        api_version.write(w);
        correlation_id.write(w);
        if w.version >= 1 {
            w.classic(|w| w.nullable(&self.client_id, true));
        }
        if w.flexible {
            w.uvarint(0);
        }
    }
}

impl Encode for PlainRequestHeader<'_> {
    const SCHEMA: &'static Schema = RequestHeader::SCHEMA;
    const NAMES: &'static Names = RequestHeader::NAMES;
}

/// Moves over the header of a request. Returns the body, or `None` if the header is invalid or has an unknown version. It takes
/// less flash than [`RequestHeaderView::split`].
pub(crate) fn skip_request_header(bytes: &[u8], header_version: Option<i16>) -> Option<&[u8]> {
    let mut r = RequestHeaderView::SCHEMA.reader(bytes, header_version?).ok()?;
    read_preamble(&mut r);
    if r.version >= 1 {
        r.classic(|r| Str::read_nullable(r, true));
    }
    r.unknown_tagged();
    r.check().ok().map(|_| r.rest())
}

fn read_preamble(r: &mut Reader<'_>) -> RequestPreamble {
    RequestPreamble { api_key: ApiKey::read(r), api_version: i16::read(r), correlation_id: i32::read(r) }
}

impl<'a> RequestHeaderView<'a> {
    /// Reads the start of a request of any API and version, known or not.
    ///
    /// # Errors
    /// [`Incomplete`](DecodeErrorKind::Incomplete) if there are less than eight bytes.
    pub fn preamble(bytes: &[u8]) -> Result<RequestPreamble, DecodeError> {
        let mut r = Self::SCHEMA.reader(bytes, 0)?;
        let preamble = read_preamble(&mut r);
        r.check().map(|_| preamble)
    }

    /// Reads the header of a request of any API and version, known or not.
    ///
    /// Without the version of the request, the version of its header is unknown, and so is the start of the body. But the
    /// client ID has the same place in all headers since version 1. The tagged fields after it are read if there are any,
    /// as in every version that Kafka has added since 2.4.
    ///
    /// ```
    /// use kafka_view::{ApiKey, messages::header::RequestHeaderView};
    ///
    /// let request = b"\0\x2f\0\x63\0\0\0\x07\0\x03cli\0\x02g"; // OffsetDelete version 99
    /// assert!(RequestHeaderView::split(request).is_err());
    /// let header = RequestHeaderView::of_any_version(request)?;
    /// assert_eq!((header.request_api_key, header.request_api_version), (ApiKey::OFFSET_DELETE, 99));
    /// assert!(header.client_id.is_some_and(|id| id == "cli"));
    /// # Ok::<(), kafka_view::DecodeError>(())
    /// ```
    ///
    /// # Errors
    /// Those of [`Decode::decode_prefix`].
    pub fn of_any_version(bytes: &'a [u8]) -> Result<Self, DecodeError> {
        let preamble = Self::preamble(bytes)?;
        let header = if preamble.api_key.has_version(preamble.api_version) {
            Self::split(bytes)
        } else {
            let newest = *Self::SCHEMA.versions().end();
            Self::decode_prefix(bytes, newest).or_else(|_| Self::decode_prefix(bytes, 1))
        };
        header.map(|(header, _)| header)
    }

    /// Splits the content of a request's frame into header and body.
    ///
    /// ApiVersions requests are split in every version, known or not, because a broker has to answer them (KIP-511). So
    /// check the version before you decode the body: [`messages::api_versions`](crate::messages::api_versions#answer-a-newer-client)
    /// shows how to answer.
    ///
    /// ```
    /// use kafka_view::{ApiKey, messages::header::RequestHeaderView};
    ///
    /// let request = b"\0\x09\0\x09\0\0\0\x07\0\x03cli\0\x01\0\0";
    /// let (header, body) = RequestHeaderView::split(request)?;
    /// assert_eq!(header.request_api_key, ApiKey::OFFSET_FETCH);
    /// assert!(header.client_id.is_some_and(|id| id == "cli"));
    /// assert_eq!(body, [1, 0, 0]);
    /// # Ok::<(), kafka_view::DecodeError>(())
    /// ```
    ///
    /// # Errors
    /// [`UnsupportedVersion`](DecodeErrorKind::UnsupportedVersion) if the API or its version is unknown, because the
    /// version of the header is then unknown, too: use [`of_any_version`](Self::of_any_version). Otherwise those of
    /// [`Decode::decode_prefix`].
    pub fn split(bytes: &'a [u8]) -> Result<(Self, &'a [u8]), DecodeError> {
        let preamble = Self::preamble(bytes)?;
        let version = preamble.api_key.request_header_version(preamble.api_version);
        Self::decode_prefix(bytes, version.ok_or(DecodeError::new(DecodeErrorKind::UnsupportedVersion, 0))?)
    }
}

impl<'a> ResponseHeaderView<'a> {
    /// Splits the content of a response's frame into header and body. `api_key` and `api_version` are those of the request.
    ///
    /// # Errors
    /// [`UnsupportedVersion`](DecodeErrorKind::UnsupportedVersion) if the API or its version is unknown. Otherwise those of
    /// [`Decode::decode_prefix`].
    pub fn split(bytes: &'a [u8], api_key: ApiKey, api_version: i16) -> Result<(Self, &'a [u8]), DecodeError> {
        let version = api_key.response_header_version(api_version);
        Self::decode_prefix(bytes, version.ok_or(DecodeError::new(DecodeErrorKind::UnsupportedVersion, 0))?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Uuid;

    /// The bytes of a request's header in this version, and the length.
    fn header(api: ApiKey, api_version: i16, header_version: i16, client_instance_id: Uuid) -> ([u8; 64], usize) {
        let header = RequestHeader {
            request_api_key: api,
            request_api_version: api_version,
            client_id: Some("cli".into()),
            client_instance_id,
            ..Default::default()
        };
        let mut buf = [0; 64];
        let n = header.encode(header_version, &mut buf).unwrap();
        (buf, n)
    }

    #[test]
    fn header_3_has_the_client_instance_id_as_tag_0() {
        let id = Uuid([7; 16]);
        let (buf, n) = header(ApiKey::OFFSET_DELETE, 1, 3, id);
        assert_eq!(buf[..16], *b"\0\x2f\0\x01\0\0\0\0\0\x03cli\x01\0\x10");
        assert_eq!((&buf[16..n], n), (&id.0[..], 32));
        assert_eq!(RequestHeaderView::of_any_version(&buf[..n]).unwrap().client_instance_id, id);
        // In header 2, it is an unknown tagged field.
        let (older, _) = RequestHeaderView::decode_prefix(&buf[..n], 2).unwrap();
        assert_eq!((older.client_instance_id, older.unknown_tagged_fields().iter().count()), (Uuid::ZERO, 1));
        // Later requests of the connection do not have it.
        let (buf, n) = header(ApiKey::OFFSET_DELETE, 1, 3, Uuid::ZERO);
        assert_eq!(buf[..n], header(ApiKey::OFFSET_DELETE, 1, 2, Uuid::ZERO).0[..n]);
    }

    /// What is written and skipped by hand agrees with the declaration.
    #[test]
    fn plain_headers_are_headers() {
        for version in RequestHeader::SCHEMA.versions() {
            for client_id in [None, Some(""), Some("cli")] {
                let preamble = RequestPreamble { api_key: ApiKey::FETCH, api_version: 12, correlation_id: 7 };
                let client_id = if version == 0 { Some("") } else { client_id }.map(Str::from);
                let plain = PlainRequestHeader { preamble, client_id };
                let declared = RequestHeader {
                    request_api_key: ApiKey::FETCH,
                    request_api_version: 12,
                    correlation_id: 7,
                    client_id,
                    ..Default::default()
                };
                let (mut one, mut other) = ([9; 32], [9; 32]);
                let n = plain.encode(version, &mut one).unwrap();
                assert_eq!((declared.encode(version, &mut other), one), (Ok(n), other));
                assert_eq!(RequestHeaderView::preamble(&one), Ok(preamble));
                for len in 0..=32 {
                    let split = RequestHeaderView::decode_prefix(&one[..len], version).map(|(_, body)| body);
                    assert_eq!(skip_request_header(&one[..len], Some(version)), split.ok());
                }
            }
        }
        assert_eq!(skip_request_header(&[0; 32], None), None);
    }

    #[test]
    fn every_header_since_1_has_a_readable_client_id() {
        for (api, version) in [(ApiKey::FETCH, 99), (ApiKey(999), 0), (ApiKey::API_VERSIONS, 99), (ApiKey::FETCH, 18)] {
            let newest = *RequestHeaderView::SCHEMA.versions().end();
            for header_version in if version == 18 { 2..=2 } else { 1..=newest } {
                let (mut buf, n) = header(api, version, header_version, Uuid::ZERO);
                buf[n..].fill(0xff); // a body that is no tag section
                let read = RequestHeaderView::of_any_version(&buf).unwrap();
                assert_eq!((read.request_api_key, read.request_api_version), (api, version));
                assert!(read.client_id.unwrap() == "cli");
                assert!(RequestHeaderView::of_any_version(&buf[..12]).unwrap_err().is_incomplete());
            }
        }
        // In a header without a client ID, it has the default.
        let old = b"\0\x07\0\0\0\0\0\x05\0\0\0\x01";
        assert_eq!(RequestHeaderView::of_any_version(old).unwrap().client_id, Some("".into()));
    }

    /// A broker answers ApiVersions requests of any version, and refuses others.
    #[test]
    fn only_api_versions_is_split_in_unknown_versions() {
        for &api in ApiKey::ALL {
            let (buf, n) = header(api, 99, 2, Uuid::ZERO);
            let split = RequestHeaderView::split(&buf[..n]);
            assert_eq!(split.is_ok(), api == ApiKey::API_VERSIONS, "{api}");
        }
    }
}
