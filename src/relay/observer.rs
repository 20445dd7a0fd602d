//! The taps that turn the events of passing messages into reports.

mod acknowledgements;
mod metadata;
mod observation;
mod offset_fetch;
mod requests;
mod responses;
mod share_acknowledge;
mod share_fetch;
mod stream;

pub(super) use observation::Observation;
pub(super) use requests::RequestBody;
pub use requests::RequestObserver;
pub(super) use responses::ResponseBody;
pub use responses::ResponseObserver;
