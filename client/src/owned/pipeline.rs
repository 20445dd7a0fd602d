//! A consume-transform-produce loop with at-least-once delivery.
//!
//! [`CommitSchedule`] has the rules for flushing and committing. This file has the public methods, in blocking and async form.

use super::commit_schedule::{CommitSchedule, PipelineError};
use super::error_style::ErrorStyle;
use super::group::GroupConsumer;
use super::producer::{BlockingCalls, Producer};
#[cfg(feature = "tokio")]
use super::runtime::Tokio;
#[cfg(feature = "tokio")]
use super::waiting::box_future;
#[cfg(feature = "std")]
use super::{
    error::{ClientError, ErrorFacts, ResendMethod},
    explain::Explain,
    group::take_record,
    runtime::{HostNetwork, Std},
    settings::{ApplySettings, ClientSettings},
};
#[cfg(feature = "tokio")]
use crate::adapters::TokioNetwork;
use crate::adapters::{Blocking, Network, block_on};
use crate::error::{Error, Invalid};
use crate::group::{ConsumeError, DEFAULT_AUTO_COMMIT_MS, Fetched, GroupConfig};
use crate::producer::{Delivery, ProduceError, ProducerConfig, Record};
use crate::time::{NEVER, millis};
use core::fmt;
use core::time::Duration;
#[cfg(feature = "tokio")]
use tokio::io::{AsyncRead, AsyncWrite};

/// A group consumer and a producer that are driven together. It commits an input only after its outputs are stored.
/// [`Client::pipeline`](crate::Client::pipeline) creates it.
///
/// ```no_run
/// let mut pipeline = kafka_view_client::Client::new("localhost:9092").pipeline("shouters", &["words"])?;
/// loop {
///     let (word, output) = pipeline.recv()?;
///     output.send("shouts", word.key, &word.value.unwrap_or_default().to_ascii_uppercase())?;
/// }
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
///
/// An input can have any number of outputs, and counts as finished when you ask for the next input. The pipeline flushes its
/// producer whenever it runs out of inputs. It flushes and commits every [`auto_commit_ms`](GroupConfig::auto_commit_ms), and
/// before it gives up a partition. Since these commits never include an unfinished input, `auto_commit_ms: None` does not turn
/// them off, but selects the default interval. After a crash, the inputs since the last commit are delivered again, so their
/// outputs can be stored twice.
///
/// The consumer sends no heartbeats while the producer waits. If such a wait outlasts the group's session timeout, the member
/// loses its partitions and joins again.
///
/// On tokio, every call can be canceled. If the last call on an input's [`Output`] is canceled, the input is delivered again.
pub struct Pipeline<N: 'static> {
    consumer: GroupConsumer<N>,
    output: Output<N>,
    schedule: CommitSchedule,
}

/// Accepts the outputs for one input of a [`Pipeline`].
pub struct Output<N: 'static> {
    producer: Producer<N>,
    /// Whether a send has started and not returned. If this is set between calls, the last send was canceled.
    has_unfinished_send: bool,
}

/// An input record, and where to send its outputs.
type InputAndOutput<'a, N> = (Fetched<'a>, &'a mut Output<N>);

/// Calls an async method of `CommitSchedule`, and passes it both clients. The second argument selects the form: with `block_on`
/// the macro blocks and yields the result, and with `box_future` it yields a future.
macro_rules! run_schedule {
    ($pipeline:ident, block_on, $($call:tt)+) => {{
        $pipeline.consumer.allow_blocking();
        run_schedule!(@run $pipeline, block_on, $($call)+)
    }};
    ($pipeline:ident, box_future, $($call:tt)+) => {
        run_schedule!(@run $pipeline, box_future, $($call)+)
    };
    (@run $pipeline:ident, $run:ident, $method:ident($($argument:expr)?)) => {{
        $pipeline.rewind_if_send_was_canceled();
        let Pipeline { consumer, output: Output { producer, .. }, schedule } = &mut *$pipeline;
        consumer.with(|consumer| producer.with_local(|producer| $run(schedule.$method(consumer, producer $(, $argument)?))))
    }};
}

impl<N: Network> Pipeline<N> {
    /// Creates the consumer and the producer, each with `memory_len` bytes of memory. They can use different clusters.
    ///
    /// # Errors
    ///
    /// A setting is invalid, or `memory_len` is too small.
    pub fn new(
        input_network: N,
        input: &GroupConfig<'_>,
        output_network: N,
        output: &ProducerConfig<'_>,
        memory_len: usize,
    ) -> Result<Self, Error> {
        let interval_ms = input.auto_commit_ms.unwrap_or(DEFAULT_AUTO_COMMIT_MS);
        if interval_ms == 0 {
            return Err(Invalid::Timeout.into());
        }
        // With a delivery handler, only `flush` reports lost records. Without one, `Output::send` could return that error
        // instead, and the commit schedule would never see it.
        let ignore: fn(&mut Delivery<'_, '_>) = |_| ();
        Ok(Pipeline {
            consumer: GroupConsumer::new(input_network, &GroupConfig { auto_commit_ms: None, ..*input }, memory_len)?,
            output: Output {
                producer: Producer::for_pipeline(output_network, output, memory_len, ignore)?,
                has_unfinished_send: false,
            },
            schedule: CommitSchedule::new(interval_ms),
        })
    }

    /// Skips the inputs that a [`ConsumeError::Unreadable`] reports, and continues after them.
    ///
    /// If the cause [`is_configuration`](crate::consumer::Unreadable::is_configuration), the records are intact, so correct the
    /// configuration instead.
    pub fn skip(&mut self, error: &ConsumeError) {
        self.consumer.skip(error);
    }

    /// The consumer, for example to ask for the details of an error.
    #[must_use]
    pub fn consumer(&self) -> &GroupConsumer<N> {
        &self.consumer
    }

    /// The producer, for example to ask for the details of an error.
    #[must_use]
    pub fn producer(&self) -> &Producer<N> {
        &self.output.producer
    }

    /// If the last send was canceled, rewinds the consumer, so that the current input is delivered again and not marked as
    /// finished.
    fn rewind_if_send_was_canceled(&mut self) {
        if self.output.has_unfinished_send {
            self.output.has_unfinished_send = false;
            self.consumer.with(|consumer| consumer.machine.rewind_to_unfinished_record());
        }
    }

    fn has_input(&mut self) -> bool {
        self.rewind_if_send_was_canceled();
        self.consumer.with(|consumer| self.schedule.has_input(consumer))
    }
}

/// Generates the methods that wait, in their blocking or their async form. The `Report` is the way in which they return
/// errors: `Briefly`, `WithExplanation`, or a `BlockingReport`.
macro_rules! pipeline_methods {
    (
        $(#[$doc:meta])*
        impl $(<$parameter:ident: $bound:path $(, $more:path)*>)? for $network:ty $(where [$($condition:tt)*])?,
        $Report:ident<$Error:ty, $OutputError:ty>, $run:ident $(, $async:ident . $await:ident)?
    ) => {
        $(#[$doc])*
        impl $(<$parameter: $bound $(+ $more)*>)? Pipeline<$network> $(where $($condition)*)? {
            /// Marks the previous input as finished, and waits for the next. It keeps waiting during outages and rebalances.
            pub $($async)? fn recv(&mut self) -> Result<InputAndOutput<'_, $network>, $Error> {
                loop {
                    let has_input = self.has_input() || run_schedule!(self, $run, wait_for_input(NEVER))$(.$await)?.map_err(|error| $Report::error(self, error))?;
                    if has_input {
                        return $Report::take_input(self);
                    }
                }
            }

            /// Same as `recv`, but returns `None` if no input arrives within `timeout`. A flush or commit can exceed the timeout.
            pub $($async)? fn recv_timeout(&mut self, timeout: Duration) -> Result<Option<InputAndOutput<'_, $network>>, $Error> {
                let has_input = self.has_input() || run_schedule!(self, $run, wait_for_input(millis(timeout)))$(.$await)?.map_err(|error| $Report::error(self, error))?;
                if has_input { $Report::take_input(self).map(Some) } else { Ok(None) }
            }

            /// Marks the latest input as finished, waits until all outputs are stored, and commits.
            pub $($async)? fn commit(&mut self) -> Result<(), $Error> {
                run_schedule!(self, $run, commit())$(.$await)?.map_err(|error| $Report::error(self, error))
            }

            /// Flushes, commits the finished inputs, and leaves the group. To commit the latest input too, call `commit` first.
            pub $($async)? fn close(&mut self) -> Result<(), $Error> {
                run_schedule!(self, $run, close())$(.$await)?.map_err(|error| $Report::error(self, error))
            }
        }

        $(#[$doc])*
        impl $(<$parameter: $bound $(+ $more)*>)? Output<$network> $(where $($condition)*)? {
            /// Queues a record with a key and a value, as `send_record` does.
            pub $($async)? fn send(&mut self, topic: &str, key: Option<&[u8]>, value: &[u8]) -> Result<(), $OutputError> {
                let mut record = Record::new(topic, value);
                record.key = key;
                self.send_record(&record)$(.$await)?
            }

            /// Queues a record. After an error, repeat the call or `close` the pipeline. If you ask for the next input instead,
            /// the current input counts as finished without this output.
            pub $($async)? fn send_record(&mut self, record: &Record<'_>) -> Result<(), $OutputError> {
                self.has_unfinished_send = true;
                let result = self.producer.send_record(record)$(.$await)?;
                self.has_unfinished_send = false;
                result
            }
        }
    };
}

pipeline_methods! {
    /// The blocking methods. For a pipeline from [`Client`](crate::Client), every `N::Error` is a
    /// [`ClientError`](crate::ClientError).
    #[allow(private_bounds, reason = "they hold for `Std` and for every `Blocking` network")]
    impl<N: BlockingReport> for N where [Producer<N>: BlockingCalls<N>],
    N<N::Error<PipelineError>, N::Error<ProduceError>>, block_on
}

#[cfg(feature = "tokio")]
pipeline_methods! {
    /// The async methods, for a pipeline from [`Client::tokio`](crate::Client::tokio).
    impl for Tokio, WithExplanation<ClientError, ClientError>, box_future, async.await
}

#[cfg(feature = "tokio")]
pipeline_methods! {
    /// The async methods, on a `TokioNetwork` of your own.
    impl<S: AsyncRead, AsyncWrite, Unpin, Send> for TokioNetwork<S>, Briefly<PipelineError, ProduceError>, box_future, async.await
}

#[cfg(feature = "std")]
impl Pipeline<Std> {
    /// Runs the checks of [`GroupConsumer`]'s `ready`, and joins the group. The producer has the same settings.
    pub fn ready(&mut self) -> Result<(), ClientError> {
        self.consumer.ready()
    }

    /// Explains the latest failure that the producer or else the consumer is retrying, such as an outage.
    #[must_use]
    pub fn last_failure(&self) -> Option<ClientError> {
        self.output.producer.last_failure().or_else(|| self.consumer.last_failure())
    }
}

#[cfg(feature = "tokio")]
impl Pipeline<Tokio> {
    /// Runs the checks of [`GroupConsumer`]'s `ready`, and joins the group. The producer has the same settings.
    pub async fn ready(&mut self) -> Result<(), ClientError> {
        self.consumer.ready().await
    }

    /// Explains the latest failure that the producer or else the consumer is retrying, such as an outage.
    #[must_use]
    pub fn last_failure(&self) -> Option<ClientError> {
        self.output.producer.last_failure().or_else(|| self.consumer.last_failure())
    }
}

#[cfg(feature = "std")]
impl<N: HostNetwork> ApplySettings for Pipeline<N> {
    fn apply_settings(&mut self, settings: &ClientSettings) {
        self.consumer.apply_settings(settings);
        self.output.producer.apply_settings(settings);
    }
}

/// Returns a pipeline's errors as they are.
struct Briefly;

impl Briefly {
    fn error<N>(_: &Pipeline<N>, error: PipelineError) -> PipelineError {
        error
    }

    fn take_input<N: Network>(pipeline: &mut Pipeline<N>) -> Result<InputAndOutput<'_, N>, PipelineError> {
        let input = pipeline.consumer.with(|consumer| consumer.machine.take_record())?;
        Ok((input, &mut pipeline.output))
    }
}

/// Returns a pipeline's errors as `ClientError`s.
#[cfg(feature = "std")]
struct WithExplanation;

#[cfg(feature = "std")]
impl WithExplanation {
    fn error<N: HostNetwork>(pipeline: &Pipeline<N>, error: PipelineError) -> ClientError {
        match error {
            PipelineError::Consume(error) => pipeline.consumer.with_ref(|consumer| consumer.explain(error)),
            PipelineError::Produce(error) => {
                let error = pipeline.output.producer.with_local_ref(|producer| producer.explain(error));
                let facts = ErrorFacts { resend_method: ResendMethod::NewPipeline, ..error.facts().clone() };
                ClientError::new(error.kind(), facts)
            }
        }
    }

    fn take_input<N: HostNetwork>(pipeline: &mut Pipeline<N>) -> Result<InputAndOutput<'_, N>, ClientError> {
        let input = pipeline.consumer.with(|consumer| take_record(consumer))?;
        Ok((input, &mut pipeline.output))
    }
}

/// Chooses between `Briefly` and `WithExplanation` for the blocking methods, which share one `impl` block like those of the
/// other clients.
trait BlockingReport: Network + ErrorStyle + Sized {
    fn error(pipeline: &Pipeline<Self>, error: PipelineError) -> Self::Error<PipelineError>;

    fn take_input(pipeline: &mut Pipeline<Self>) -> Result<InputAndOutput<'_, Self>, Self::Error<PipelineError>>;
}

impl<N: Network + Blocking> BlockingReport for N {
    fn error(pipeline: &Pipeline<N>, error: PipelineError) -> PipelineError {
        Briefly::error(pipeline, error)
    }

    fn take_input(pipeline: &mut Pipeline<N>) -> Result<InputAndOutput<'_, N>, PipelineError> {
        Briefly::take_input(pipeline)
    }
}

#[cfg(feature = "std")]
impl BlockingReport for Std {
    fn error(pipeline: &Pipeline<Std>, error: PipelineError) -> ClientError {
        WithExplanation::error(pipeline, error)
    }

    fn take_input(pipeline: &mut Pipeline<Std>) -> Result<InputAndOutput<'_, Std>, ClientError> {
        WithExplanation::take_input(pipeline)
    }
}

impl<N> fmt::Debug for Pipeline<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pipeline").finish_non_exhaustive()
    }
}

impl<N> fmt::Debug for Output<N> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Output").finish_non_exhaustive()
    }
}
