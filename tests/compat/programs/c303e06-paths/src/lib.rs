//! Names the owned clients' methods by their paths. A second method of the same name would make these ambiguous.

#[cfg(not(feature = "tokio"))]
pub mod blocking {
    use kafka_view_client::Error;
    use kafka_view_client::adapters::{Blocking, Network, StdNetwork};
    use kafka_view_client::owned::{Consumer, GroupConsumer, Output, Pipeline, PipelineError, Producer, ShareConsumer};
    use kafka_view_client::producer::ProduceError;

    pub fn flush_all<N: Network + Blocking>(producers: &mut [Producer<N>]) -> Result<(), ProduceError> {
        producers.iter_mut().try_for_each(Producer::flush)
    }

    pub fn commit(consumer: &mut Consumer<StdNetwork>) -> Result<(), Error> {
        Consumer::commit(consumer)
    }

    pub fn leave(member: &mut GroupConsumer<StdNetwork>, worker: &mut ShareConsumer<StdNetwork>) -> Result<(), Error> {
        GroupConsumer::close(member)?;
        ShareConsumer::close(worker)
    }

    pub fn copy_one<N: Network + Blocking>(pipeline: &mut Pipeline<N>) -> Result<(), PipelineError> {
        let (_, output) = Pipeline::recv(pipeline)?;
        Output::send(output, "copies", None, b"")?;
        Pipeline::commit(pipeline)
    }
}

#[cfg(feature = "tokio")]
pub mod on_tokio {
    use kafka_view_client::Error;
    use kafka_view_client::adapters::TokioNetwork;
    use kafka_view_client::owned::{Queued, ShareConsumer, SharedProducer};
    use kafka_view_client::producer::ProduceError;
    use kafka_view_client::share::{AcknowledgeType, ConsumeError};

    pub fn serve(worker: &mut ShareConsumer<TokioNetwork>) -> impl Future<Output = Result<(), ConsumeError>> + Send {
        ShareConsumer::serve(worker, 8, std::future::pending::<()>(), |_| async { AcknowledgeType::ACCEPT })
    }

    pub fn send(producer: &SharedProducer) -> impl Future<Output = Result<Queued, Error>> + Send {
        SharedProducer::send(producer, "orders", None, b"")
    }

    pub async fn finish(producer: &SharedProducer) -> Result<(), ProduceError> {
        SharedProducer::flush(producer).await?;
        SharedProducer::close(producer).await
    }
}
