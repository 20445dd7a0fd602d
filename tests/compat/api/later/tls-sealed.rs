// Witnesses that `record` cannot write, because rustdoc leaves a bound out of the automatic traits. One per line.
const _: () = { fn f<'a, 'any, C>(x: Box<kafka_view_tls::TlsStream<'a, C>>) -> Box<impl ?Sized + std::marker::Unpin> where C: kafka_view_client::adapters::Connector, <C as kafka_view_client::adapters::Connector>::Stream: std::marker::Unpin { x } }; // kafka_view_tls::TlsStream: std
