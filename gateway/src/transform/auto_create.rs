//! Keeps Metadata requests from creating topics.
//!
//! Versions 0 to 3 always allow it. They go upstream as version 4, and the response returns in the client's version.

use crate::failure::Failure;
use crate::fields::{self, field};
use crate::policy::FIRST_WITH_AUTO_CREATE_FLAG as FIRST_WITH_FLAG;
use kafka_view::messages::header::RequestHeaderView;
use kafka_view::messages::metadata::{MetadataRequest, MetadataRequestView, MetadataResponse};
use kafka_view::{Decode, frame};

/// Clears the flag in a whole request. Returns a frame to send instead if the request needs a newer version for that.
pub fn forbid(content: &mut [u8]) -> Result<Option<Vec<u8>>, Failure> {
    let (header, body) = RequestHeaderView::split(content)?;
    if header.request_api_version >= FIRST_WITH_FLAG {
        fields::change(content, field!(MetadataRequest.allow_auto_topic_creation), |_| 0)?;
        return Ok(None);
    }
    let (request, _) = MetadataRequestView::decode_prefix(body, header.request_api_version)?;
    // A request for all topics or none creates nothing, and its response can stream.
    if request.topics.is_none_or(|topics| topics.is_empty()) {
        return Ok(None);
    }
    let (request, mut frame) = (MetadataRequest { allow_auto_topic_creation: false, ..request.into() }, Vec::new());
    frame::append_request(&request, FIRST_WITH_FLAG, header.correlation_id, header.client_id, &mut frame)?;
    Ok(Some(frame))
}

/// The response to such a frame, in the client's version.
pub fn downgrade(content: &[u8], version: i16) -> Result<Vec<u8>, Failure> {
    let (correlation_id, response) = frame::decode_response::<MetadataRequest>(content, FIRST_WITH_FLAG)?;
    let mut frame = Vec::new();
    frame::append_response(&MetadataResponse::from(response), version, correlation_id, &mut frame)?;
    Ok(frame)
}
