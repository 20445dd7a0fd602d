//! The direction from a client to the cluster.

use crate::failure::Failure;
use crate::fields::{self, field};
use crate::policy;
use crate::policy::guard::Denied;
use crate::policy::refuse;
use crate::session::admit::NotAdmitted;
use crate::session::principal::Principal;
use crate::session::{IN_FLIGHT, Pending, Reply, START, Session, content, content_mut};
use crate::sync::lock;
use crate::tenant::configs::DEAD_LETTER_TOPIC;
use crate::transform::addresses;
use crate::transform::compress;
use crate::transport::buffer::{Buffer, Writer};
use crate::transport::connection::Input;
use crate::transport::memory::DEFAULT_BUFFER_LEN;
use crate::upstream::cache;
use kafka_view::compression::Codec;
use kafka_view::frame::{self, FrameKind, PREFIX};
use kafka_view::in_flight::{Sent, gets_response};
use kafka_view::messages::api_versions::ApiVersionsResponse;
use kafka_view::messages::fetch::FetchRequest;
use kafka_view::messages::header::{RequestHeaderView, RequestPreamble};
use kafka_view::messages::metadata::MetadataRequest;
use kafka_view::{ApiKey, ErrorCode};
use std::sync::atomic::Ordering;
use std::time::Instant;
use tracing::debug;

/// The last version of Fetch that has names of topics.
const MAX_FETCH_WITH_NAMES: i16 = 12;

/// Messages up to this length are compressed at once. For others, another thread is worth it.
const MAX_INLINE_COMPRESSION: usize = 16 << 10;

impl Session<'_> {
    /// Relays requests until the client closes the connection, or the gateway ends.
    pub async fn requests(&self, mut buffer: Buffer, mut from: Input, to: &mut Writer<'_>) -> Result<(), Failure> {
        let result = self.relay_requests(&mut buffer, &mut from, to).await;
        if result.as_ref().is_err_and(Failure::is_about_message) {
            // Earlier requests still get their responses. One that was cut short gets none.
            let unanswered = usize::from(self.is_forwarding.load(Ordering::Relaxed));
            let _ = buffer.wait(self.send_in_turn(unanswered, &[])).await;
        }
        result
    }

    async fn relay_requests(&self, buffer: &mut Buffer, from: &mut Input, to: &mut Writer<'_>) -> Result<(), Failure> {
        while self.next_request(buffer, from).await? {
            if self.link.get().is_some_and(|link| link.is_misrouted()) {
                // The node has moved, or it was unknown and another one has answered. The client connects again.
                return Ok(());
            }
            let kind = lock(&self.in_flight).request_kind();
            let len = self.begin(buffer, from, || kind, START).await?;
            if kind == FrameKind::Raw && !starts_request(content(buffer, len)) {
                match self.register(content(buffer, len), len, Reply::Relay)? {
                    Sent::Token => buffer.copy(len, from, to).await?,
                    _ => return Err(Failure::Protocol("the client sent an invalid SASL token".into())),
                }
                continue;
            }
            self.requests.fetch_add(1, Ordering::Relaxed);
            self.request(buffer, len, from, to).await?;
        }
        Ok(())
    }

    /// Waits for the next request, for responses to earlier ones, and for the end of a pause. `false` if none will come.
    async fn next_request(&self, buffer: &mut Buffer, from: &mut Input) -> Result<bool, Failure> {
        let next = async {
            if !buffer.next(from).await? {
                return Ok(false);
            }
            // The gateway may ask something itself before it sends the request on.
            self.in_flight_at_most(IN_FLIGHT - 2).await;
            loop {
                let until = *lock(&self.paused_until);
                if until <= Instant::now() {
                    return Ok(true);
                }
                tokio::time::sleep_until(until.into()).await;
            }
        };
        tokio::select! {
            has_more = next => has_more,
            () = self.listener.shared.process.stopped() => Ok(false),
        }
    }

    /// Answers requests as long as this needs no broker. `false` if the client has closed the connection.
    pub async fn answer_alone(&self, buffer: &mut Buffer, from: &mut Input) -> Result<bool, Failure> {
        if self.listener.cache.is_none() {
            return Ok(true);
        }
        loop {
            let len = self.begin(buffer, from, || FrameKind::Request, START).await?;
            let key = self.cache_key(content(buffer, len), len);
            if !self.answer_again(buffer, len, key.as_ref()).await? {
                return Ok(true);
            }
            self.requests.fetch_add(1, Ordering::Relaxed);
            let patience = self.listener.shared.limits.stall();
            if !tokio::time::timeout(patience, self.next_request(buffer, from)).await.unwrap_or(Ok(false))? {
                return Ok(false);
            }
        }
    }

    /// Answers a request from the cache, if the answer is there.
    async fn answer_again(&self, buffer: &mut Buffer, len: usize, key: Option<&cache::Key>) -> Result<bool, Failure> {
        let (Some(cache), Some(key)) = (&self.listener.cache, key) else { return Ok(false) };
        let request = RequestHeaderView::preamble(content(buffer, len))?;
        let Some(answer) = cache.answer(key, request.correlation_id) else { return Ok(false) };
        self.listener.metrics.saved_bytes.inc_by((len + answer.len()) as u64);
        buffer.consume(len);
        self.answer(buffer, request, len, &answer, None).await?;
        Ok(true)
    }

    /// The key of the answer in the cache. `None` if the answer must not be shared.
    fn cache_key(&self, content: &[u8], len: usize) -> Option<cache::Key> {
        let (header, body) = RequestHeaderView::split(content).ok()?;
        let (api, version) = (header.request_api_key, header.request_api_version);
        let is_good = self.listener.cache.is_some()
            && matches!(api, ApiKey::METADATA | ApiKey::API_VERSIONS)
            && content.len() + PREFIX == len
            && body.len() <= cache::MAX_BODY
            && policy::is_offered(&self.listener.config, api, version);
        if !is_good {
            return None;
        }
        let user = match &*lock(&self.principal) {
            Principal::Nobody => None,
            Principal::User(credentials) => Some(*credentials),
            _ => return None,
        };
        Some(cache::Key { node: self.node, user, api, version, body: body.to_vec() })
    }

    async fn request(
        &self,
        buffer: &mut Buffer,
        mut len: usize,
        from: &mut Input,
        to: &mut Writer<'_>,
    ) -> Result<(), Failure> {
        let request = RequestHeaderView::preamble(content(buffer, len))?;
        let RequestPreamble { api_key: api, api_version: version, .. } = request;
        if !policy::is_offered(&self.listener.config, api, version) {
            if api != ApiKey::API_VERSIONS {
                let reason = format!("the client uses {api} version {version}, which this listener does not allow");
                return Err(Failure::Protocol(reason));
            }
            // The client asks again in a version that the gateway knows.
            let mut answer = Vec::new();
            frame::append_response(&ApiVersionsResponse::refusal(), 0, request.correlation_id, &mut answer)?;
            buffer.skip(len, from).await?;
            return self.answer(buffer, request, len, &answer, Some(ErrorCode::UNSUPPORTED_VERSION)).await;
        }
        if !is_clear(content(buffer, len)) {
            buffer.fill(from, len.min(DEFAULT_BUFFER_LEN)).await?;
        }
        if gets_response(content(buffer, len)).is_none() {
            return Err(Failure::Protocol("the start of a Produce request is invalid".into()));
        }
        let admitted = match self.admit(buffer, len, request, from, to).await {
            Ok(admitted) => admitted,
            Err(NotAdmitted::Denied(Denied::Refused(code))) => {
                return self.refuse(buffer, len, request, code, from).await;
            }
            Err(NotAdmitted::Denied(denied)) => return Err(denied.failure(request)),
            Err(NotAdmitted::Failed(failure)) => return Err(failure),
        };
        let key = self.cache_key(content(buffer, len), len);
        if self.answer_again(buffer, len, key.as_ref()).await? {
            return Ok(());
        }
        if let (ApiKey::FETCH | ApiKey::SHARE_FETCH, Some([_, received])) = (api, self.listener.quotas().as_deref()) {
            // Otherwise, one response could hold up others for long.
            limit_fetch(buffer, len, received.burst(), from).await?;
        }
        let mut reply = key.map_or(Reply::Relay, Reply::Keep);
        match api {
            ApiKey::SASL_HANDSHAKE => {
                let (_, body) = RequestHeaderView::split(content(buffer, len))?;
                lock(&self.principal).handshake(body, version);
            }
            ApiKey::SASL_AUTHENTICATE => {
                let (_, body) = RequestHeaderView::split(content(buffer, len))?;
                reply = lock(&self.principal).authenticate(body, version).map_or(Reply::Relay, Reply::Login);
            }
            ApiKey::METADATA if self.listener.config.read_only => {
                fields::change(content_mut(buffer, len), field!(MetadataRequest.allow_auto_topic_creation), |_| 0)?;
            }
            ApiKey::PRODUCE if len <= self.listener.shared.limits.buffer => {
                if let Some(compression) = self.listener.config.compress {
                    len = self.compress(buffer, len, compression.codec(), from).await?;
                }
            }
            // Up to this version, names of topics are between the records, so the response has to be seen whole. A batch that is larger
            // than the limit comes with others up to the limit.
            ApiKey::FETCH if self.listener.tenant.is_some() && version <= MAX_FETCH_WITH_NAMES => {
                let limit = i64::try_from(self.listener.shared.limits.buffer / 2).unwrap_or(i64::MAX);
                limit_fetch(buffer, len, limit, from).await?;
            }
            ApiKey::DESCRIBE_CONFIGS if self.listener.tenant.is_none() => {
                let (_, body) = RequestHeaderView::split(content(buffer, len))?;
                if addresses::asks_for_broker(version, body) {
                    reply = Reply::HideAddresses;
                }
            }
            _ => {}
        }
        if let (ApiKey::PRODUCE, Some([sent, _])) = (api, self.listener.quotas().as_deref()) {
            buffer.wait(self.count(sent, len)).await?;
        }
        match self.register(content(buffer, len), len, reply)? {
            Sent::Request(_) => self.is_forwarding.store(true, Ordering::Relaxed),
            Sent::OneWay(_) => {
                self.listener.metrics.sent_one_way(api, len);
                debug!(%api, version, request = len, "sent without a response");
            }
            // Only logins have frames without a header, and this one starts like a request.
            Sent::Token => return Err(Failure::Protocol("the header of a request is invalid".into())),
        }
        self.forward(admitted, buffer, len, from, to).await?;
        self.is_forwarding.store(false, Ordering::Relaxed);
        Ok(())
    }

    /// Compresses the batches of a Produce request of `len` bytes. Returns its new length.
    async fn compress(
        &self,
        buffer: &mut Buffer,
        len: usize,
        codec: Codec,
        from: &mut Input,
    ) -> Result<usize, Failure> {
        buffer.fill(from, len).await?;
        // If the pool has nothing to spare, only a request that shrinks enough is compressed.
        let memory = buffer.scratch(2 * len);
        let limit = if memory.is_ok() { len } else { buffer.room() / 2 };
        let shorter = match len <= MAX_INLINE_COMPRESSION {
            true => compress::request(content(buffer, len), codec, limit),
            false => buffer.work(move |frame| compress::request(frame.get(PREFIX..)?, codec, limit)).await?,
        };
        let Some(shorter) = shorter else { return Ok(len) };
        self.listener.metrics.saved_bytes.inc_by((len - shorter.len()) as u64);
        buffer.shorten(&shorter);
        Ok(shorter.len())
    }

    /// Answers a request with an error.
    async fn refuse(
        &self,
        buffer: &mut Buffer,
        len: usize,
        request: RequestPreamble,
        code: ErrorCode,
        from: &mut Input,
    ) -> Result<(), Failure> {
        let api = request.api_key;
        let wants_answer = gets_response(content(buffer, len)) != Some(false);
        let reason = match code {
            ErrorCode::INVALID_REGULAR_EXPRESSION => "The gateway cannot confine this regular expression.".into(),
            ErrorCode::INVALID_REQUEST => "A string is too long for Kafka to write.".into(),
            ErrorCode::UNKNOWN_TOPIC_ID => "There is no topic with this ID.".into(),
            ErrorCode::POLICY_VIOLATION => format!("A tenant cannot set {DEAD_LETTER_TOPIC}."),
            _ => format!("The gateway does not allow this {api} request."),
        };
        let answer = if api == ApiKey::PRODUCE {
            // It may be larger than memory, but its names are not.
            let room = buffer.reserve().await?;
            let (_, body) = RequestHeaderView::split(content(buffer, len))?;
            let skipped = PREFIX + content(buffer, len).len() - body.len();
            let mut refusal = refuse::ProduceRefusal::new(request.api_version, len - skipped, room)?;
            buffer.read(from, skipped, |window| Ok(refusal.next(window)?)).await?;
            if !wants_answer {
                self.listener.metrics.sent_one_way(api, len);
                debug!(%api, version = request.api_version, request = len, "refused without a response: {code}");
                return Ok(());
            }
            build_answer(buffer, len, |_, out| refusal.write(request, code, &reason, out)).await?
        } else {
            buffer.fill(from, len).await?;
            let answer = build_answer(buffer, len, |content, out| refuse::write(content, code, &reason, out)).await?;
            buffer.consume(len);
            answer
        };
        self.answer(buffer, request, len, &answer, Some(code)).await
    }

    /// Answers a request of `len` bytes instead of the cluster, after the responses to the requests before it.
    async fn answer(
        &self,
        buffer: &mut Buffer,
        request: RequestPreamble,
        len: usize,
        answer: &[u8],
        error: Option<ErrorCode>,
    ) -> Result<(), Failure> {
        let since = Instant::now();
        buffer.keep_for_answer(answer.len());
        buffer.wait(self.send_in_turn(0, answer)).await?;
        self.note(request.api_key, request.api_version, since, (len, answer.len()), error, "gateway");
        Ok(())
    }

    /// Sends bytes to the client after the responses to all requests in flight but the last `unanswered`.
    async fn send_in_turn(&self, unanswered: usize, bytes: &[u8]) -> Result<(), Failure> {
        self.in_flight_at_most(unanswered).await;
        self.to_client.lock().await.write(bytes).await
    }

    /// Remembers a request of `len` bytes until its response comes. `next_request` has waited until there is room.
    pub fn register(&self, frame: &[u8], len: usize, reply: Reply) -> Result<Sent, Failure> {
        Ok(lock(&self.in_flight).request_with(frame, Pending { reply, since: Instant::now(), len })?)
    }
}

/// Lowers the size limit in a Fetch or ShareFetch request of `len` bytes, once the field has arrived.
async fn limit_fetch(buffer: &mut Buffer, len: usize, limit: i64, from: &mut Input) -> Result<(), Failure> {
    loop {
        match fields::change(content_mut(buffer, len), field!(FetchRequest.max_bytes), |bytes| bytes.min(limit)) {
            Err(error) if error.is_incomplete() && buffer.bytes().len() < len => buffer.more(from).await?,
            result => return Ok(result?),
        }
    }
}

/// Builds an answer in reserved memory. `write` gets the content of a request of `len` bytes, and works like [`refuse::write`].
async fn build_answer(
    buffer: &mut Buffer,
    len: usize,
    write: impl Fn(&[u8], &mut [u8]) -> Result<usize, refuse::Error>,
) -> Result<Vec<u8>, Failure> {
    let needed = write(content(buffer, len), &mut [])?;
    buffer.reserve_answer(needed).await?;
    let mut answer = vec![0; needed];
    write(content(buffer, len), &mut answer)?;
    Ok(answer)
}

/// Whether enough of a request is there to decide about it. The client, or its transaction, may have a long ID.
fn is_clear(content: &[u8]) -> bool {
    /// The fields that decide come within these bytes of the body.
    const MIN_BODY: usize = 1 << 10;
    RequestHeaderView::split(content).is_ok_and(|(_, body)| body.len() >= MIN_BODY) && gets_response(content).is_some()
}

/// Whether a frame starts like a request, although its header may be invalid. No SASL token does: those of PLAIN start with a 0 and a
/// name, and others with a letter or a larger number.
fn starts_request(content: &[u8]) -> bool {
    matches!(content, [0, _, 0, version, ..] if *version < b' ')
}
