//! `Debug` prints only the length of a field that may hold a credential, and programs still get its value.

use crate::support::tree::Node;
use crate::support::values::{self, Filling};
use kafka_view::events::Next;
use kafka_view::messages::Message;
use kafka_view::messages::incremental_alter_configs::*;
use kafka_view::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateRequestView};
use kafka_view::rewrite::Piece;
use kafka_view::schema::{Entity, Event, Field, FieldInfo, FieldType, Secret, Select, Value, Walk};
use kafka_view::storage::{Topic, cluster_metadata::MetadataRecord};
use kafka_view::{ChunkedEvents, Decode, Encode, Events, Str, Visit, Visitor, Window};
use test_support::any_message::AnyMessage;

const SECRET: &str = "hunter2";

fn fields(message: Message) -> impl Iterator<Item = (&'static Field, &'static FieldInfo)> {
    let of = move |id| message.schema().fields(id).iter().zip(message.names().struct_info(id).unwrap().fields);
    message.schema().struct_ids().flat_map(of)
}

/// Whether the text has the start of the secret, as text, in hex or in decimal.
fn leaks(text: &str) -> bool {
    ["hunt", "68 75 6e 74", "68756e74", "104, 117, 110, 116"].iter().any(|form| text.contains(form))
}

/// A new Kafka release may add a field with credentials.
#[test]
fn every_bytes_field_and_config_value_is_classified() {
    let public = "assignment clienthostaddress custommetadata memberassignment membermetadata metadata metrics \
                  requestprincipal subscription userdata";
    for message in Message::all() {
        for (field, info) in fields(message) {
            let case = format!("{}.{}", message.name(), info.name);
            let is_public = public.split(' ').any(|name| name.eq_ignore_ascii_case(info.name));
            let is_config = field.field_type() == FieldType::String && info.name.eq_ignore_ascii_case("value");
            assert_eq!(
                info.secret.is_some(),
                is_config || (field.field_type() == FieldType::Bytes && !is_public),
                "{case}"
            );
            assert_eq!(info.secret == Some(Secret::ConfigValue), is_config, "{case}");
            assert!(info.secret.is_none() || (!field.is_array() && field.entity().is_none()), "{case}");
        }
    }
}

/// Puts the secret into all secret fields of a struct, and returns their number.
fn plant(message: Message, struct_id: u8, node: &mut Node<'_>) -> usize {
    let values = match node {
        Node::Struct { fields, .. } => fields,
        Node::Array(items) => return items.iter_mut().map(|item| plant(message, struct_id, item)).sum(),
        _ => return 0,
    };
    let mut count = 0;
    for (field, info) in
        message.schema().fields(struct_id).iter().zip(message.names().struct_info(struct_id).unwrap().fields)
    {
        match (values.get_mut(info.name), field.struct_id()) {
            (Some(inner), Some(inner_id)) => count += plant(message, inner_id, inner),
            (Some(Node::String(value) | Node::Bytes(value)), None) if info.secret.is_some() => {
                *value = SECRET.into();
                count += 1;
            }
            _ => {}
        }
    }
    count
}

#[test]
fn no_view_value_event_or_step_prints_a_secret() {
    let mut messages = 0;
    for message in Message::all().filter(|message| fields(*message).any(|(_, info)| info.secret.is_some())) {
        let schema = message.schema();
        let version = *schema.versions().end();
        let mut tree =
            values::filled(message, version, Filling { text: "t", bytes: b"b", len: 1, tagged_defaults: false });
        let planted = plant(message, 0, &mut tree);
        let body = tree.encode(message, version).unwrap();

        let mut shown = Vec::new();
        AnyMessage::from(message).debug(&body, version, &mut |value| shown.push(format!("{value:?}"))).unwrap();
        assert!(shown.iter().any(|text| text.contains("[7 bytes]")), "{message:?}");
        let mut found = 0;
        for step in Walk::new(schema, &body, version).unwrap().map(Result::unwrap) {
            shown.push(format!("{step:?} {step:#?} {:?} {:?}", step.event, step.debug_value()));
            let has_secret = [Value::from(SECRET), SECRET.as_bytes().into()].map(Event::Value).contains(&step.event);
            assert_eq!(step.is_secret, has_secret, "{message:?}");
            found += usize::from(has_secret);
        }
        assert!(found == planted && found > 0, "{message:?}");
        let strings =
            Select::new(schema, &body, version, &[Entity::STRINGS, &[Entity::UncheckedTopicId]].concat()).unwrap();
        shown.extend(strings.map(|field| format!("{field:?}")));
        assert_eq!(shown.iter().find(|text| leaks(text)), None, "{message:?}");
        messages += 1;
    }
    assert!(messages >= 20, "{messages}");
}

#[test]
fn raw_bytes_print_only_their_length() {
    let mut body = Vec::new();
    SaslAuthenticateRequest { auth_bytes: SECRET.as_bytes(), ..Default::default() }.append_to(2, &mut body).unwrap();
    let mut shown = format!("{:?} {:?}", Events::<SaslAuthenticateRequestView<'_>>::new(&body, 2), Piece::Send(&body));

    let mut events = ChunkedEvents::<SaslAuthenticateRequestView<'_>>::new(body.len(), 2).unwrap();
    let mut window = Window::new(&mut body);
    window.filled(window.capacity());
    loop {
        match events.next(&mut window).unwrap() {
            Next::End => break,
            next => shown += &format!("{next:?}"),
        }
    }
    assert!(shown.contains("Bytes { bytes: [7 bytes], left: 0 }"), "{shown}");

    // A config record, and one of a type that a later release may add.
    for record in [b"\x01\x04\0\x04\x01\x02k\x08hunter2\0", b"\x01\x63\0\x04\x01\x02k\x08hunter2\0"] {
        shown += &format!("{:?}", Topic::ClusterMetadata.value(None, record).unwrap());
        shown += &format!("{:?}", MetadataRecord::decode(record).unwrap());
    }
    assert!(!leaks(&shown), "{shown}");
}

fn alter_password() -> Vec<u8> {
    let configs =
        [AlterableConfig { name: "ssl.key.password".into(), value: Some(SECRET.into()), ..Default::default() }];
    let resources = [AlterConfigsResource { configs: (&configs).into(), ..Default::default() }];
    let mut body = Vec::new();
    IncrementalAlterConfigsRequest { resources: (&resources).into(), ..Default::default() }
        .append_to(1, &mut body)
        .unwrap();
    body
}

#[test]
fn a_logger_still_prints_other_strings() {
    let body = alter_password();
    let steps = Walk::new(IncrementalAlterConfigsRequest::SCHEMA, &body, 1).unwrap().map(Result::unwrap);
    let strings: Vec<_> = steps.filter(|step| matches!(step.event, Event::Value(Value::String(_)))).collect();
    let shown: Vec<_> = strings.iter().map(|step| format!("{:?}", step.debug_value().unwrap())).collect();
    assert_eq!(shown, [r#"String("")"#, r#"String("ssl.key.password")"#, "String([7 bytes])"]);
    assert!(format!("{:?}", strings[1]).starts_with(r#"Step { event: Value(String("ssl.key.password")), field: "#));

    let view = IncrementalAlterConfigsRequestView::decode(&body, 1).unwrap();
    assert!(format!("{view:?}").contains(r#"name: "ssl.key.password", config_operation: 0, value: Some([7 bytes])"#));
}

#[test]
fn a_visitor_gets_the_secret_after_a_warning() {
    struct Calls(Vec<String>);
    impl Visitor for Calls {
        fn secret(&mut self, kind: Secret) {
            self.0.push(format!("{kind:?}"));
        }
        fn string(&mut self, value: Str<'_>) {
            self.0.push(value.to_string());
        }
    }
    let mut calls = Calls(Vec::new());
    IncrementalAlterConfigsRequestView::decode(&alter_password(), 1).unwrap().visit(1, &mut calls);
    assert_eq!(calls.0, ["", "ssl.key.password", "ConfigValue", SECRET]);
}
