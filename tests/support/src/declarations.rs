//! Compares declarations with Kafka's schemas, and writes the lines that are missing in the syntax of `message!`.
//!
//! A schema has the form of `clients.json`: see [`from_kafka`].

use kafka_view::ApiKey;
use kafka_view::messages::Message;
use kafka_view::schema::{DefaultValue, FieldType, MessageKind};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

/// First and last version.
type Range = (i16, i16);

/// The structs that several fields of a message share.
type Common<'f> = BTreeMap<&'f str, &'f Value>;

/// Parses one of Kafka's own schema files: JSON with comments, with some other names.
pub fn from_kafka(text: &str) -> Value {
    fn rename(value: &mut Value) {
        for (kafka, name) in [
            ("validVersions", "versions"),
            ("flexibleVersions", "flexible"),
            ("nullableVersions", "nullable"),
            ("entityType", "entity"),
        ] {
            if let Some(found) = value.as_object_mut().unwrap().remove(kafka) {
                value[name] = found;
            }
        }
        // Some tagged fields have no other versions.
        if value["versions"].is_null() {
            value["versions"] = value["taggedVersions"].clone();
        }
        for list in ["fields", "commonStructs"] {
            value.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten().for_each(rename);
        }
    }
    let json: String = text.lines().filter(|line| !line.trim_start().starts_with("//")).collect();
    let mut schema = serde_json::from_str(&json).unwrap_or_else(|error| panic!("{error}: {text}"));
    rename(&mut schema);
    schema["in44"] = schema["versions"].clone();
    schema
}

/// Parses a range as Kafka writes it. `None` for `none`, and where there is none.
fn range(text: &Value) -> Option<Range> {
    let number = |text: &str| text.parse().unwrap_or_else(|_| panic!("{text:?} is no version"));
    Some(match text.as_str()? {
        "none" => return None,
        text => match (text.strip_suffix('+'), text.split_once('-')) {
            (Some(first), _) => (number(first), i16::MAX),
            (_, Some((first, last))) => (number(first), number(last)),
            _ => (number(text), number(text)),
        },
    })
}

fn within((first, last): Range, (least, most): Range) -> Option<Range> {
    Some((first.max(least), last.min(most))).filter(|(first, last)| first <= last)
}

/// The versions of the struct in a field, of which `versions` have the field's own struct.
fn inside(field: &Value, versions: Range) -> Range {
    range(&field["versions"]).and_then(|of| within(of, versions)).unwrap_or(versions)
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn common(schema: &Value) -> Common<'_> {
    list(&schema["commonStructs"]).iter().map(|of| (of["name"].as_str().unwrap(), of)).collect()
}

/// The type of a field, and the fields of its struct.
fn type_of<'f>(field: &'f Value, common: &Common<'f>) -> (&'f str, Option<&'f [Value]>) {
    let kind = match (field["name"].as_str().unwrap(), field["type"].as_str().unwrap()) {
        ("UnalignedRecords", "records") => "bytes", // pieces of batches
        (_, kind) => kind,
    };
    let shared = || common.get(kind.trim_start_matches("[]")).map(|of| list(&of["fields"]));
    (kind, field["fields"].as_array().map(Vec::as_slice).or_else(shared))
}

/// Declarations have tagged fields last, in the order of their tags.
fn in_order(fields: &[Value]) -> Vec<&Value> {
    let (mut tagged, plain): (Vec<_>, Vec<_>) = fields.iter().partition(|field| field["tag"].is_u64());
    tagged.sort_by_key(|field| field["tag"].as_u64());
    plain.into_iter().chain(tagged).collect()
}

/// The fields of a struct in a schema, reduced to what can be compared. Fields of other versions are left out.
fn expected(fields: &[Value], common: &Common<'_>, versions: Range) -> Vec<Value> {
    let expected = in_order(fields).into_iter().map(|field| {
        let versions = within(range(&field["versions"]).unwrap(), versions)?;
        let nullable = range(&field["nullable"]).and_then(|nullable| within(nullable, versions));
        let (kind, inner) = type_of(field, common);
        Some(json!({
            "name": field["name"], "type": kind, "versions": versions, "nullable": nullable, "tag": field["tag"],
            "default": default(&field["default"]), "ignorable": field["ignorable"] == true,
            "mapKey": field["mapKey"] == true, "entity": field["entity"], "classic": field["flexible"] == "none",
            "fields": inner.map(|fields| self::expected(fields, common, versions)),
        }))
    });
    expected.flatten().collect()
}

/// Parses a default, which Kafka writes as a number, as decimal or hex text, as `true`, or as `null`.
fn default(text: &Value) -> Value {
    match text {
        Value::Bool(true) => json!(1),
        Value::Number(number) if number.as_i64() != Some(0) => text.clone(),
        Value::String(text) => match text.as_str() {
            "null" => json!("null"),
            "true" => json!(1),
            "" | "0" | "false" => json!(0),
            text => {
                json!(text.strip_prefix("0x").map_or_else(|| text.parse(), |hex| i64::from_str_radix(hex, 16)).unwrap())
            }
        },
        _ => json!(0),
    }
}

/// The fields of a declared struct, in the form of [`expected`].
fn declared(message: Message, node: u8, versions: Range) -> Vec<Value> {
    let of = message.names().struct_info(node).unwrap();
    let cut = |(first, last): (i16, Option<i16>), versions| within((first, last.unwrap_or(i16::MAX)), versions);
    let declared = message.schema().fields(node).iter().zip(of.fields).map(|(field, info)| {
        let versions = cut(field.versions(), versions)?;
        let name_of = |node| message.names().struct_info(node).unwrap().name;
        let element = field.struct_id().map_or(field.field_type().name(), name_of);
        let default = match info.default {
            DefaultValue::Null => json!("null"),
            DefaultValue::Int(value) => json!(value),
            _ => json!(0),
        };
        Some(json!({
            "name": info.name, "type": format!("{}{element}", if field.is_array() { "[]" } else { "" }),
            "versions": versions, "nullable": field.nullable_versions().and_then(|nullable| cut(nullable, versions)),
            "tag": field.tag(), "default": default, "ignorable": info.is_ignorable, "mapKey": info.is_map_key,
            "entity": info.entity_type, "classic": field.field_type() == FieldType::ClassicString,
            "fields": field.struct_id().map(|node| self::declared(message, node, versions)),
        }))
    });
    declared.flatten().collect()
}

/// What a maintainer adds or changes so that the declaration of a message agrees with its schema. Empty if it does.
pub fn changes(schema: &Value) -> String {
    let name = schema["name"].as_str().unwrap();
    let Some(versions) = range(&schema["versions"]) else { return String::new() }; // removed from Kafka
    let declaration = Declaration::new(schema, versions);
    let Some(message) = Message::from_name(name) else { return declaration.whole() };
    let is_known = message.schema().has_version(versions.0) && message.schema().has_version(versions.1);
    let mut changes = Lines::default();
    if !is_known || declaration.head() != head(message, versions) {
        writeln!(changes.text, "    {}", declaration.head()).unwrap();
    }
    let (expected, declared) =
        (expected(list(&schema["fields"]), &declaration.common, versions), declared(message, 0, versions));
    declaration.compare(name, declaration.versions, list(&schema["fields"]), &expected, &declared, &mut changes);
    if changes.text.is_empty() { changes.text } else { format!("{name}\n{}", changes.text) }
}

/// The first line of a declaration after its names, within some versions.
fn head(message: Message, versions: Range) -> String {
    let schema = message.schema();
    let kind = match schema.kind {
        MessageKind::Request => "request",
        MessageKind::Response => "response",
        MessageKind::Header => "header",
        _ => "data",
    };
    let first = *schema.versions().start();
    head_of(kind, schema.api_key, (first, versions.1), schema.flexible_from(), message.names().listeners)
}

fn head_of(
    kind: &str,
    api_key: Option<ApiKey>,
    (first, last): Range,
    flexible_from: Option<i16>,
    listeners: &[&str],
) -> String {
    let key = api_key.map_or_else(String::new, |key| format!("key {}, ", key.0));
    let flexible = flexible_from.map_or("none".to_owned(), |first| format!("{first}.."));
    let listeners = if listeners.is_empty() { String::new() } else { format!(", listeners {}", listeners.join(" ")) };
    format!("{kind}: {key}versions {first}..={last}, flexible {flexible}{listeners}")
}

/// Lines of a declaration.
#[derive(Default)]
struct Lines {
    text: String,
    /// The structs in it. Several fields may share one.
    structs: BTreeSet<String>,
}

/// A schema, written as a declaration.
struct Declaration<'f> {
    schema: &'f Value,
    common: Common<'f>,
    /// The versions that the declaration has or gets.
    versions: Range,
}

impl<'f> Declaration<'f> {
    fn new(schema: &'f Value, (first, last): Range) -> Self {
        let ours = Message::from_name(schema["name"].as_str().unwrap()).map(|message| message.schema().versions());
        let first = ours.map_or(first, |ours| first.min(*ours.start()));
        Declaration { schema, common: common(schema), versions: (first, last) }
    }

    fn head(&self) -> String {
        // Only requests and responses have an API key. In stored records, `apiKey` is the type of the record.
        let kind = self.schema["type"].as_str().unwrap();
        let is_api = ["request", "response"].contains(&kind);
        let kind = if is_api || kind == "header" { kind } else { "data" };
        let key = self.schema["apiKey"].as_i64().filter(|_| is_api).map(|key| ApiKey(key.try_into().unwrap()));
        let listeners: Vec<_> = list(&self.schema["listeners"]).iter().map(|l| l.as_str().unwrap()).collect();
        head_of(kind, key, self.versions, range(&self.schema["flexible"]).map(|(first, _)| first), &listeners)
    }

    /// A new message.
    fn whole(&self) -> String {
        let name = self.schema["name"].as_str().unwrap();
        let head = self.head();
        let (kind, rest) = head.split_once(": ").unwrap();
        let mut structs = Lines::default();
        self.structs(list(&self.schema["fields"]), self.versions, &mut structs);
        let fields = self.body(list(&self.schema["fields"]), self.versions);
        format!("message! {{\n    {kind} {name}, {name}View, {name}Event: {rest} {fields}\n{}}}\n", structs.text)
    }

    /// Writes the lines of missing and different fields below the name of their struct, which `versions` have.
    fn compare(
        &self,
        of: &str,
        versions: Range,
        fields: &'f [Value],
        expected: &[Value],
        declared: &[Value],
        out: &mut Lines,
    ) {
        let find = |name: &Value, all: &[Value]| all.iter().find(|field| field["name"] == *name).cloned();
        // A declaration may say what a value identifies where the schema does not.
        let comparable = |mut field: Value, entity: &Value| {
            field["fields"] = Value::Null;
            field["entity"] = if entity.is_null() { Value::Null } else { field["entity"].take() };
            field
        };
        let mut lines = Vec::new();
        for field in in_order(fields) {
            let Some(expected) = find(&field["name"], expected) else { continue };
            let declared = find(&field["name"], declared);
            let entity = &expected["entity"];
            if declared.clone().map(|field| comparable(field, entity)) != Some(comparable(expected.clone(), entity)) {
                lines.push(self.line(field, versions));
            }
            let (kind, Some(inner)) = type_of(field, &self.common) else { continue };
            let versions_inside = inside(field, versions);
            match declared {
                Some(declared) if declared["type"] == expected["type"] => {
                    let name = kind.trim_start_matches("[]");
                    self.compare(
                        name,
                        versions_inside,
                        inner,
                        list(&expected["fields"]),
                        list(&declared["fields"]),
                        out,
                    );
                }
                _ => self.structs(std::slice::from_ref(field), versions, out),
            }
        }
        let names =
            |fields: &[Value]| fields.iter().map(|field| field["name"].to_string()).collect::<Vec<_>>().join(", ");
        if lines.is_empty() && names(expected) != names(declared) {
            writeln!(out.text, "    in {of}, the order is {}", names(expected)).unwrap();
        }
        if !lines.is_empty() && out.structs.insert(of.to_owned()) {
            write!(out.text, "    in {of}\n{}", aligned(&lines)).unwrap();
        }
    }

    /// Writes the structs that fields need.
    fn structs(&self, fields: &'f [Value], versions: Range, out: &mut Lines) {
        for field in fields {
            let (kind, Some(inner)) = type_of(field, &self.common) else { continue };
            let name = kind.trim_start_matches("[]");
            if out.structs.insert(name.to_owned()) {
                let versions = inside(field, versions);
                writeln!(out.text, "    struct {name}, {name}View {}", self.body(inner, versions)).unwrap();
                self.structs(inner, versions, out);
            }
        }
    }

    fn body(&self, fields: &[Value], versions: Range) -> String {
        let fields = in_order(fields);
        let (plain, tagged): (Vec<_>, Vec<_>) = fields.into_iter().partition(|field| !field["tag"].is_u64());
        let lines = |fields: Vec<&Value>| {
            aligned(&fields.into_iter().map(|field| self.line(field, versions)).collect::<Vec<_>>())
        };
        let tagged = if tagged.is_empty() { String::new() } else { format!(" tagged {{\n{}    }}", lines(tagged)) };
        format!("{{\n{}    }}{tagged}", lines(plain))
    }

    /// The columns of a field: Kafka's name with the tag, ours, and the rest.
    fn line(&self, field: &Value, surrounding: Range) -> [String; 3] {
        let name = field["name"].as_str().unwrap();
        let tag = field["tag"].as_u64().map_or_else(String::new, |tag| format!("{tag} => "));
        let versions = range(&field["versions"]).unwrap();
        let mut rest = self.declared_type(field);
        if let Some(nullable) = range(&field["nullable"]) {
            rest += " nullable";
            rest += &bounds(nullable, within(versions, surrounding).unwrap_or(versions))
                .map_or_else(String::new, |bounds| format!("({bounds})"));
        }
        rest += &bounds(versions, surrounding).map_or_else(String::new, |bounds| format!(" @({bounds})"));
        match default(&field["default"]) {
            Value::String(null) => rest += &format!(" = {null}"),
            Value::Number(n) if n.as_i64() != Some(0) && field["type"] == "bool" => rest += " = true",
            Value::Number(n) if n.as_i64() != Some(0) => rest += &format!(" = {n}"),
            _ => {}
        }
        if self.has_records(field) && field["type"] != "records" {
            rest += ", has_records";
        }
        for (flag, is_set) in [("ignorable", &field["ignorable"]), ("map_key", &field["mapKey"])] {
            if *is_set == true {
                rest += &format!(", {flag}");
            }
        }
        rest += &field["entity"].as_str().map_or_else(String::new, |entity| format!(", entity({entity})"));
        [format!("{tag}{name}"), format!("{}:", snake_case(name)), rest + ";"]
    }

    fn declared_type(&self, field: &Value) -> String {
        let (kind, inner) = type_of(field, &self.common);
        let element = kind.trim_start_matches("[]");
        let name = field["name"].as_str().unwrap();
        let declared = match element {
            _ if inner.is_some() => format!("{element}, {element}View"),
            "int16" if name.ends_with("ErrorCode") => "error_code".to_owned(),
            "int16" if name.ends_with("ApiKey") => "api_key".to_owned(),
            "string" if field["flexible"] == "none" => "classic_string".to_owned(),
            _ => element.to_owned(),
        };
        match (kind != element, inner.is_some()) {
            (true, _) => format!("[{declared}]"),
            (false, true) => format!("({declared})"),
            (false, false) => declared,
        }
    }

    fn has_records(&self, field: &Value) -> bool {
        let (kind, inner) = type_of(field, &self.common);
        kind == "records" || inner.into_iter().flatten().any(|field| self.has_records(field))
    }
}

/// The versions in a declaration. `None` if the surrounding struct implies them.
fn bounds((first, last): Range, (least, most): Range) -> Option<String> {
    match (first <= least, last >= most) {
        (true, true) => None,
        (true, false) => Some(format!("..={last}")),
        (false, true) => Some(format!("{first}..")),
        (false, false) => Some(format!("{first}..={last}")),
    }
}

fn aligned(lines: &[[String; 3]]) -> String {
    let width = |column: usize| lines.iter().map(|line| line[column].len()).max().unwrap_or(0);
    let (kafka, ours) = (width(0), width(1));
    lines.iter().map(|[name, field, rest]| format!("        {name:kafka$} {field:ours$} {rest}\n")).collect()
}

/// Our name of a field: `type` becomes `type_`.
fn snake_case(name: &str) -> String {
    let mut snake = String::new();
    for (i, c) in name.char_indices() {
        if c.is_ascii_uppercase() && i > 0 {
            snake.push('_');
        }
        snake.push(c.to_ascii_lowercase());
    }
    if snake == "type" { "type_".to_owned() } else { snake }
}

/// The row of a request in `src/api_key.rs`, if it is missing or different.
///
/// Since Kafka 4.5, a schema has the versions of the header. Before, they follow from `flexible`.
pub fn changed_row(request: &Value) -> Option<String> {
    let (Some("request"), Some(key)) = (request["type"].as_str(), request["apiKey"].as_i64()) else { return None };
    let (api, versions) = (ApiKey(key.try_into().unwrap()), range(&request["in44"]));
    let name = request["name"].as_str().unwrap().strip_suffix("Request").unwrap();
    let ours = api.versions().map(|ours| ours.into_inner());
    let headers: Vec<Range> = match request["headerVersions"].as_object() {
        Some(headers) => {
            let first = |versions: &String| range(&json!(versions)).unwrap().0;
            headers
                .iter()
                .map(|(versions, header)| (first(versions), header.as_str().unwrap().parse().unwrap()))
                .collect()
        }
        None if api == ApiKey::CONTROLLED_SHUTDOWN => vec![(0, 0), (1, 1), (3, 2)],
        None => [(0, 1)].into_iter().chain(range(&request["flexible"]).map(|(first, _)| (first, 2))).collect(),
    };
    // The first version with each header, or with a later one.
    let first = |header| headers.iter().filter(|(_, of)| *of >= header).map(|(first, _)| *first).min();
    let first: Vec<_> = (1..=3).map_while(first).collect();
    let header_of =
        |version| (1..).zip(&first).filter(|(_, first)| version >= **first).map(|(header, _)| header).last();
    let (Some((least, last)), Some(ours)) = (versions, ours) else {
        let is_same = versions.is_none() && api.kafka_versions().is_none();
        let (least, last) = versions.unwrap_or_default();
        return (!is_same).then(|| row(api, name, (least, last), versions, &first));
    };
    let is_same = api.name() == Some(name)
        && api.kafka_versions() == Some(least..=last)
        && (least..=last).all(|version| api.request_header_version(version) == Some(header_of(version).unwrap_or(0)));
    (!is_same).then(|| row(api, name, (ours.0.min(least), ours.1.max(last)), versions, &first))
}

fn row(api: ApiKey, name: &str, (first, last): Range, kafka: Option<Range>, headers: &[i16]) -> String {
    let kafka = kafka.map_or("None".to_owned(), |(first, last)| format!("Some({first}..={last})"));
    let constant = snake_case(name).to_uppercase();
    format!("    {} {constant} {name:?} {first}..={last}, {kafka}, {headers:?};\n", api.0)
}
