//! Finds messages by name, and names the types and fields of messages.

use crate::error::Error;
use kafka_view::ApiKey;
use kafka_view::messages::Message;
use kafka_view::schema::{Field, FieldInfo, FieldType, MessageKind};
use std::borrow::Cow;

/// Finds a message by its name.
///
/// # Errors
/// Fails if no message has this name.
pub fn message(name: &str) -> Result<Message, Error> {
    if let Some(message) = Message::from_name(name) {
        return Ok(message);
    }
    let of_api: Vec<_> = messages(name)?.iter().map(|message| message.name()).collect();
    Err(Error::Usage(format!("{name} is an API: use {}", of_api.join(" or "))))
}

/// Finds a message by its name, or both messages of an API by the API's name.
///
/// # Errors
/// Fails if neither a message nor an API has this name.
pub fn messages(name: &str) -> Result<Vec<Message>, Error> {
    if let Some(message) = Message::from_name(name) {
        return Ok(vec![message]);
    }
    let kinds = [MessageKind::Request, MessageKind::Response];
    let api_name = kinds.iter().find_map(|kind| name.strip_suffix(&format!("{kind:?}"))).unwrap_or(name);
    let Some(api) = ApiKey::from_name(api_name) else { return Err(unknown(name)) };
    let of_api: Vec<_> = kinds.iter().filter_map(|&kind| Message::of(api, kind)).collect();
    if of_api.is_empty() {
        return Err(Error::Usage(format!("the messages of API {} ({api_name}) are not supported", api.0)));
    }
    Ok(of_api)
}

/// Finds the request or the response of an API. The name may be the API's or the message's.
///
/// # Errors
/// Fails if there is no such request or response.
pub fn of_kind(name: &str, kind: MessageKind) -> Result<Message, Error> {
    let all = messages(name)?;
    let is_stored = all.iter().any(|message| message.schema().kind == MessageKind::Data);
    let hint = if is_stored { format!("; `explain --as {name}` reads it") } else { String::new() };
    let found = all.into_iter().find(|message| message.schema().kind == kind);
    found.ok_or_else(|| Error::Usage(format!("{name} is not a {}{hint}", format!("{kind:?}").to_lowercase())))
}

/// Checks that a message has a version.
///
/// # Errors
/// Fails if the message does not have this version.
pub fn check_version(message: Message, version: i16) -> Result<(), Error> {
    if message.schema().has_version(version) {
        return Ok(());
    }
    let (name, versions) = (message.name(), message.schema().versions());
    let (first, last) = (versions.start(), versions.end());
    Err(Error::Usage(if first == last {
        format!("{name} has only version {first}, not {version}")
    } else {
        format!("{name} has versions {first} to {last}, not {version}")
    }))
}

fn unknown(name: &str) -> Error {
    let names = Message::all().map(Message::name).chain(ApiKey::ALL.iter().filter_map(|api| api.name()));
    let likeness = |known: &str| strsim::jaro_winkler(&known.to_lowercase(), &name.to_lowercase());
    let nearest = names.map(|known| (likeness(known), known)).max_by(|a, b| a.0.total_cmp(&b.0));
    let hint = match nearest {
        Some((likeness, known)) if likeness > 0.85 => format!("did you mean {known}?"),
        _ => "`kafka-view apis` lists the APIs".to_owned(),
    };
    Error::Usage(format!("there is no message \"{}\"; {hint}", name.escape_debug()))
}

/// The fields of a struct of a message, with their names and docs.
pub(crate) fn fields(message: Message, node: u8) -> impl Iterator<Item = (&'static Field, &'static FieldInfo)> {
    message.schema().fields(node).iter().zip(message.names().struct_info(node).map_or(&[][..], |of| of.fields))
}

/// A field's name in JSON: Kafka's name with a lower-case first letter.
#[must_use]
pub fn camel_case(name: &str) -> String {
    let mut name = name.to_owned();
    if let Some(first) = name.get_mut(..1) {
        first.make_ascii_lowercase();
    }
    name
}

/// Whether `key` is the [`camel_case`] of a field's name.
pub(crate) fn is_camel_case_of(key: &str, name: &str) -> bool {
    key.get(1..) == name.get(1..) && key.bytes().next() == name.bytes().next().map(|first| first.to_ascii_lowercase())
}

/// Kafka's name for a field's type. A string that has a 16-bit length even in flexible versions is a `nullable_string`.
pub(crate) fn type_name(message: Message, field: &Field) -> String {
    let element = match field.struct_id().and_then(|node| message.names().struct_info(node)) {
        Some(of) => of.name,
        None if field.field_type() == FieldType::ClassicString => "nullable_string",
        None => field.field_type().name(),
    };
    format!("{}{element}", if field.is_array() { "[]" } else { "" })
}

/// `Metadata`, or `API 999` for an unknown API.
pub(crate) fn api_name(api: ApiKey) -> String {
    api.name().map_or_else(|| format!("API {}", api.0), str::to_owned)
}

/// `Metadata v13`, or `API 999 v1` for an unknown API.
pub(crate) fn api_and_version(api: ApiKey, version: i16) -> String {
    let name = api.name().map_or_else(|| api_name(api).into(), Cow::Borrowed);
    [&name, " v", &version.to_string()].concat()
}
