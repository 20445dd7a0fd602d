//! Values of any message, generated from its table.

use super::cases::one_of;
use super::tree::Node;
use kafka_view::messages::Message;
use kafka_view::schema::{Field, FieldInfo, FieldType};
use kafka_view::{TaggedField, Uuid};
use proptest::collection::{btree_map, vec};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};
use std::collections::BTreeMap;

/// Any value of a message in a version.
pub fn any(message: Message, version: i16) -> impl Strategy<Value = Node<'static>> {
    let lean = |lean| Of { message, version, lean }.structure(0);
    prop_oneof![3 => lean(Lean::Any), 1 => lean(Lean::Nulls), 1 => lean(Lean::Full)]
}

/// Tries up to `cases` values of every message and version, or the number in `PROPTEST_CASES`.
pub fn every_message<S: Strategy>(
    cases: u32,
    given: impl Fn(Message, i16) -> S,
    test: impl Fn(Message, i16, S::Value),
) {
    let cases = std::env::var("PROPTEST_CASES").map_or(cases.div_ceil(one_of(8)), |cases| cases.parse().unwrap());
    let mut tried = 0;
    for message in Message::all() {
        for version in message.schema().versions() {
            let rng_seed = RngSeed::Fixed(tried.into());
            // A failure is printed, not kept in a file.
            let mut runner =
                TestRunner::new(Config { cases, rng_seed, failure_persistence: None, ..Config::default() });
            let result = runner.run(&given(message, version), |value| {
                test(message, version, value);
                Ok(())
            });
            result.unwrap_or_else(|error| panic!("{message:?} {version}: {error}"));
            tried += cases;
        }
    }
    assert!(tried >= 750 * cases, "{tried}");
}

/// The body of any value, in six copies with one changed byte each. An empty body has no copies.
pub fn changed_bodies(message: Message, version: i16) -> impl Strategy<Value = Vec<Vec<u8>>> {
    let changes = proptest::arbitrary::any::<[(prop::sample::Index, u8); 6]>();
    (any(message, version), changes).prop_map(move |(node, changes)| {
        let body = node.encode(message, version).unwrap();
        let changed = |(at, byte): (prop::sample::Index, u8)| {
            let mut bytes = body.clone();
            let at = at.index(bytes.len());
            // Often a neighbour of the old byte, which changes a length, a count or a tag by one.
            bytes[at] = if byte % 4 == 0 { bytes[at].wrapping_add(byte / 4 % 3).wrapping_sub(1) } else { byte };
            bytes
        };
        changes.into_iter().filter(|_| !body.is_empty()).map(changed).collect()
    })
}

/// The content of a value in which nothing is null or left out, and every array has elements.
#[derive(Clone, Copy)]
pub struct Filling<'f> {
    pub text: &'f str,
    pub bytes: &'f [u8],
    /// The length of arrays, except for arrays in nested structs.
    pub len: usize,
    /// Whether a struct in a tagged field has only its defaults and an unknown tag.
    pub tagged_defaults: bool,
}

pub fn filled(message: Message, version: i16, with: Filling<'_>) -> Node<'static> {
    let unknown = || match message.schema().is_flexible(version) {
        true => vec![TaggedField { tag: 1000, bytes: POOL }],
        false => Vec::new(),
    };
    fn structure(
        of: (Message, i16),
        node: u8,
        with: Filling<'_>,
        unknown: &dyn Fn() -> Vec<TaggedField<'static>>,
    ) -> Node<'static> {
        let fields = fields(of.0, node).filter(|(field, _)| field.is_in(of.1)).map(|(field, info)| {
            let one = || match (field.struct_id(), field.field_type()) {
                (Some(_), _) if with.tagged_defaults && field.tag().is_some() => {
                    Node::Struct { fields: BTreeMap::new(), unknown: unknown() }
                }
                (Some(node), _) => structure(of, node, Filling { len: 1, ..with }, unknown),
                (_, FieldType::Bool) => Node::Bool(true),
                (_, FieldType::Float64) => Node::Float(f64::NAN),
                (_, FieldType::Uuid) => Node::Uuid(Uuid([0x1b; 16])),
                (_, FieldType::String | FieldType::ClassicString) => Node::String(with.text.as_bytes().to_vec()),
                (_, FieldType::Bytes | FieldType::Records) => Node::Bytes(with.bytes.to_owned()),
                (_, of) => Node::Int(range(of).1),
            };
            let value = if field.is_array() { Node::Array((0..with.len).map(|_| one()).collect()) } else { one() };
            (info.name, value)
        });
        Node::Struct { fields: fields.collect(), unknown: unknown() }
    }
    structure((message, version), 0, with, &unknown)
}

/// Which values are preferred.
#[derive(Clone, Copy, PartialEq)]
enum Lean {
    Any,
    /// Every nullable field is null, and every array of structs has one element.
    Nulls,
    /// No field is null, no array of structs is empty, and every tagged field is present.
    Full,
}

/// A message in a version.
#[derive(Clone, Copy)]
struct Of {
    message: Message,
    version: i16,
    lean: Lean,
}

fn fields(message: Message, node: u8) -> impl Iterator<Item = (&'static Field, &'static FieldInfo)> {
    message.schema().fields(node).iter().zip(message.names().struct_info(node).unwrap().fields)
}

impl Of {
    fn structure(self, node: u8) -> BoxedStrategy<Node<'static>> {
        let mut some = Vec::new();
        for (field, info) in fields(self.message, node).filter(|(field, _)| field.is_in(self.version)) {
            let value = self.field(field).prop_map(move |value| Some((info.name, value))).boxed();
            // Only tagged fields are left out. Other defaults may not be allowed in the version.
            let may_go = field.tag().is_some() && self.lean != Lean::Full;
            some.push(if may_go { prop_oneof![Just(None), value].boxed() } else { value });
        }
        let fields = some.prop_map(|fields| fields.into_iter().flatten().collect::<BTreeMap<_, _>>());
        (fields, self.unknown(node)).prop_map(|(fields, unknown)| Node::Struct { fields, unknown }).boxed()
    }

    fn field(self, field: &'static Field) -> BoxedStrategy<Node<'static>> {
        let value = if field.is_array() { self.array(field) } else { self.value(field) };
        match (field.is_nullable_in(self.version), self.lean) {
            (false, _) | (true, Lean::Full) => value,
            (true, Lean::Nulls) => Just(Node::Null).boxed(),
            (true, Lean::Any) => prop_oneof![1 => Just(Node::Null), 3 => value].boxed(),
        }
    }

    fn array(self, field: &'static Field) -> BoxedStrategy<Node<'static>> {
        let element = self.value(field);
        let of = |element, len| vec(element, len).prop_map(Node::Array);
        match (field.struct_id().is_some(), self.lean) {
            (true, Lean::Nulls) => of(element, 1..=1).boxed(),
            (true, Lean::Full) => of(element, 1..=2).boxed(),
            (true, Lean::Any) => of(element, 0..=2).boxed(),
            // Also around the length at which a count takes another byte.
            (false, _) => prop_oneof![15 => of(element.clone(), 0..=3), 1 => of(element, 126..=128)].boxed(),
        }
    }

    /// A value that is not null, or an element of an array.
    fn value(self, field: &'static Field) -> BoxedStrategy<Node<'static>> {
        if let Some(node) = field.struct_id() {
            return self.structure(node);
        }
        match field.field_type() {
            FieldType::Bool => any_bool().prop_map(Node::Bool).boxed(),
            FieldType::Float64 => float().prop_map(Node::Float).boxed(),
            FieldType::Uuid => {
                let uuids = prop_oneof![Just([0; 16]), Just([0xff; 16]), proptest::array::uniform16(any_byte())];
                uuids.prop_map(|bytes| Node::Uuid(Uuid(bytes))).boxed()
            }
            FieldType::String | FieldType::ClassicString => {
                text().prop_map(|text| Node::String(text.into_bytes())).boxed()
            }
            FieldType::Bytes | FieldType::Records => blob().prop_map(Node::Bytes).boxed(),
            of => {
                let (least, most) = range(of);
                let numbers = prop_oneof![Just(least), Just(most), Just(0), Just(1), Just(most.min(127)), least..=most];
                let minus_one = Just((-1).max(least));
                prop_oneof![5 => numbers, 1 => minus_one].prop_map(Node::Int).boxed()
            }
        }
    }

    /// Tagged fields with numbers that the struct does not know in any version, in ascending order.
    fn unknown(self, node: u8) -> BoxedStrategy<Vec<TaggedField<'static>>> {
        if !self.message.schema().is_flexible(self.version) {
            return Just(Vec::new()).boxed();
        }
        let known: Vec<_> = fields(self.message, node).filter_map(|(field, _)| field.tag()).collect();
        // Also around the number at which a tag takes another byte, and the largest tag that Kafka writes.
        let tags = prop_oneof![0..20u32, 126..=128u32, 16382..=16384u32, Just(i32::MAX as u32 - 1)];
        let tags = tags.prop_filter("known", move |tag| !known.contains(tag));
        let bytes = (0..8usize, prop_oneof![8 => 0..6usize, 1 => 126..=128usize]).prop_map(|(at, n)| &POOL[at..][..n]);
        let of = |len| {
            let listed = |map: BTreeMap<_, _>| map.into_iter().map(|(tag, bytes)| TaggedField { tag, bytes }).collect();
            btree_map(tags.clone(), bytes.clone(), len).prop_map(listed).boxed()
        };
        prop_oneof![6 => Just(Vec::new()), 3 => of(1..=2), 1 => of(8..=20)].boxed()
    }
}

/// The content of unknown tagged fields is taken from here.
static POOL: &[u8] = &[0x80; 136];

fn any_bool() -> impl Strategy<Value = bool> {
    proptest::bool::ANY
}

fn any_byte() -> impl Strategy<Value = u8> + Clone {
    proptest::num::u8::ANY
}

/// The range of an integer type.
fn range(of: FieldType) -> (i64, i64) {
    match of {
        FieldType::Int8 => (i8::MIN.into(), i8::MAX.into()),
        FieldType::Int16 | FieldType::ErrorCode | FieldType::ApiKey => (i16::MIN.into(), i16::MAX.into()),
        FieldType::Uint16 => (0, u16::MAX.into()),
        FieldType::Int32 => (i32::MIN.into(), i32::MAX.into()),
        FieldType::Uint32 => (0, u32::MAX.into()),
        _ => (i64::MIN, i64::MAX),
    }
}

fn float() -> impl Strategy<Value = f64> {
    let odd = [0.0, -0.0, f64::NAN, f64::INFINITY, f64::NEG_INFINITY, f64::MIN, f64::MAX, f64::MIN_POSITIVE, 5e-324];
    // JSON has only one NaN.
    let any = proptest::num::f64::ANY.prop_map(|f| if f.is_nan() { f64::NAN } else { f });
    prop_oneof![proptest::sample::select(odd.to_vec()), any]
}

/// Text: empty, with any characters, around the lengths at which the length field takes another byte, and the longest.
fn text() -> impl Strategy<Value = String> {
    let chars =
        prop_oneof![Just('a'), Just('\0'), Just('"'), Just('é'), Just('\u{ffff}'), Just('😀'), proptest::char::any()];
    let short = vec(chars, 0..6).prop_map(|chars| chars.into_iter().collect());
    let long =
        prop_oneof![60 => 125..=129usize, 3 => 16381..=16385usize, 1 => Just(32767usize)].prop_map(|n| "x".repeat(n));
    prop_oneof![1 => Just(String::new()), 40 => short, 4 => long]
}

fn blob() -> impl Strategy<Value = Vec<u8>> {
    let long = prop_oneof![60 => 125..=129usize, 3 => 16381..=16385usize, 1 => 40_000..40_002usize]
        .prop_map(|n| vec![0xff; n]);
    prop_oneof![1 => Just(Vec::new()), 40 => vec(any_byte(), 0..6), 4 => long]
}
