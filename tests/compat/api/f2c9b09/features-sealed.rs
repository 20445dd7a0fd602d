// Witnesses that `record` cannot write, because a bound is sealed. One per line.
const _: () = { use kafka_view::messages::share_fetch::*; fn f(x: &mut kafka_view::ArrayWriter<'_, '_, PartitionDataView<'static>>, y: PartitionData<'_>) { x.push(y) } }; // ArrayWriter::push
const _: () = { use kafka_view::messages::share_fetch::*; fn f() { let x = kafka_view::array_from_fn(|_: &mut kafka_view::ArrayWriter<'_, '_, PartitionDataView<'static>>| ()); let _: kafka_view::Items<'_, PartitionData<'_>, PartitionDataView<'_>> = (&x).into(); } }; // Items: From<&ArrayFromFn>
const _: () = { fn f() { let x = kafka_view::array_from_iter(0..3); let _: kafka_view::Items<'_, i32, i32> = (&x).into(); } }; // Items: From<&ArrayFromIter>
