// Witnesses that `record` cannot write, because a bound is sealed. One per line.
const _: () = { const fn f(x: &kafka_view::Part<kafka_view::messages::share_fetch::PartitionDataView<'_>>) -> bool { x.is_start() } }; // Part::is_start
const _: () = { const fn f(x: &kafka_view::Part<kafka_view::messages::share_fetch::PartitionDataView<'_>>) -> bool { x.is_end() } }; // Part::is_end
const _: () = { fn f<'a>(x: &kafka_view::Part<kafka_view::messages::share_fetch::PartitionDataView<'a>>) -> Option<kafka_view::messages::share_fetch::PartitionDataView<'a>> { x.whole() } }; // Part::whole
const _: () = { fn f<'a>(x: &kafka_view::Part<kafka_view::messages::share_fetch::PartitionDataView<'a>>) -> Option<kafka_view::TaggedFields<'a>> { x.unknown_tagged_fields() } }; // Part::unknown_tagged_fields
const _: () = { fn f(x: kafka_view::Part<kafka_view::messages::share_fetch::PartitionDataView<'_>>) -> impl std::fmt::Debug + defmt::Format + kafka_view::Visit { x } }; // Part: traits
const _: () = { fn f(x: kafka_view::ElementPlace<'_, '_, kafka_view::messages::share_fetch::PartitionDataView<'_>>, y: kafka_view::messages::share_fetch::PartitionData<'_>) -> kafka_view::WrittenElement { x.write(y) } }; // ElementPlace::write
const _: () = { fn f(x: &mut kafka_view::rewrite::Array<'_, '_>, y: &kafka_view::messages::share_fetch::PartitionData<'_>) { x.push(y); x.push(&1_i32) } }; // rewrite::Array::push
const _: () = { fn f<'x>(x: kafka_view::events::EventOf<'x, kafka_view::messages::share_fetch::ShareFetchResponseView<'static>>) -> kafka_view::messages::share_fetch::ShareFetchResponseEvent<'x> { x } }; // events::EventOf
// Witnesses that `record` cannot write, because a bound is sealed. One per line.
const _: () = { use kafka_view::messages::share_fetch::*; fn f(x: &mut kafka_view::ArrayWriter<'_, '_, PartitionDataView<'static>>, y: PartitionData<'_>) { x.push(y) } }; // ArrayWriter::push
const _: () = { use kafka_view::messages::share_fetch::*; fn f() { let x = kafka_view::array_from_fn(|_: &mut kafka_view::ArrayWriter<'_, '_, PartitionDataView<'static>>| ()); let _: kafka_view::Items<'_, PartitionData<'_>, PartitionDataView<'_>> = (&x).into(); } }; // Items: From<&ArrayFromFn>
const _: () = { fn f() { let x = kafka_view::array_from_iter(0..3); let _: kafka_view::Items<'_, i32, i32> = (&x).into(); } }; // Items: From<&ArrayFromIter>
