// Witnesses that `record` cannot write, because a bound is sealed, or rustdoc omits a module. One per line.
const _: () = { fn f(x: kafka_view_client::adapters::FileStorage) -> impl std::os::fd::AsFd { x } }; // kafka_view_client::adapters::FileStorage: std
const _: () = { use kafka_view_client::owned::*; fn f(x: &mut GroupConsumer<Std>) -> Monitor { x.monitor() } }; // kafka_view_client::owned::GroupConsumer::monitor
const _: () = { use kafka_view_client::owned::*; fn f<H: FnMut(&kafka_view_client::share::Acknowledged<'_>)>(x: &mut ShareConsumer<Std, H>) -> Monitor { x.monitor() } }; // kafka_view_client::owned::ShareConsumer::monitor
const _: () = { use kafka_view_client::owned::*; fn f(x: &mut GroupConsumer<Tokio>) -> Monitor { x.monitor() } }; // kafka_view_client::owned::GroupConsumer::monitor
const _: () = { use kafka_view_client::owned::*; fn f<H: FnMut(&kafka_view_client::share::Acknowledged<'_>)>(x: &mut ShareConsumer<Tokio, H>) -> Monitor { x.monitor() } }; // kafka_view_client::owned::ShareConsumer::monitor
