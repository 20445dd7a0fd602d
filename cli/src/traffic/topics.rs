//! Learns the names of topics, because newer messages contain only topic IDs.

use super::cache::Cache;
use crate::inspect::rows::Row;
use crate::value::parse_uuid;
use crate::value::quoted;
use kafka_view::messages::Message;
use kafka_view::schema::{Entity, Event, Step, Value};
use kafka_view::{Str, Uuid};

/// The names of topics by topic ID.
#[derive(Debug, Default)]
pub struct Topics {
    names: Cache<Uuid, String>,
    /// The names or IDs of topics to look for.
    wanted: Vec<String>,
    /// Those that can be read as IDs.
    wanted_ids: Vec<Uuid>,
}

impl Topics {
    /// Looks for messages with one of these topics, given by name or ID.
    pub(super) fn looking_for(wanted: &[String]) -> Self {
        let wanted_ids = wanted.iter().filter_map(|wanted| parse_uuid(wanted)).collect();
        Topics { names: Cache::default(), wanted: wanted.to_vec(), wanted_ids }
    }

    /// Whether a topic is looked for by its name.
    pub(super) fn wants_a_name(&self) -> bool {
        self.wanted.len() > self.wanted_ids.len()
    }

    /// Says so if names were forgotten.
    pub(crate) fn limit_note(&self) -> Option<String> {
        self.names.limit_note("names of topics", "some topics are known only by their IDs")
    }

    fn is_wanted(&self, name: &str) -> bool {
        self.wanted.iter().any(|wanted| wanted == name)
    }

    /// Starts to read a message. Any struct that has both the name and the ID of a topic supplies the name: most of them
    /// are in Metadata responses.
    pub(super) fn learn(&mut self) -> Learning<'_> {
        Learning { topics: self, open: Vec::new(), has_wanted: false }
    }

    /// The name of the topic in quotes, if the row has a known topic ID.
    pub(crate) fn name_for(&self, row: &Row) -> Option<String> {
        let id = parse_uuid(row.value.as_deref().filter(|_| row.name == TOPIC_ID)?)?;
        self.names.peek(&id).map(|name| quoted(name.as_bytes()))
    }
}

/// Kafka's name for fields with a topic ID.
const TOPIC_ID: &str = "TopicId";

/// A topic that a message mentions by its ID only.
pub(super) struct Topic {
    pub(super) id: Uuid,
    pub(super) name: Option<String>,
}

/// Reads the topics of a message.
pub(super) struct Learning<'t> {
    topics: &'t mut Topics,
    /// The topic ID and name in each open struct, outermost first.
    open: Vec<(Option<Uuid>, Option<String>)>,
    /// Whether the message has one of the wanted topics.
    pub(super) has_wanted: bool,
}

impl Learning<'_> {
    /// Takes the next step through the message. Returns a topic when the struct with its ID ends.
    pub(super) fn add(&mut self, message: Message, step: &Step<'_>) -> Option<Topic> {
        match step.event {
            Event::BeginStruct { .. } => self.open.push((None, None)),
            Event::EndStruct { .. } => {
                let (Some(id), name) = self.open.pop()? else { return None };
                let Some(name) = name else {
                    let name = self.topics.names.get(&id).cloned();
                    self.has_wanted |= name.as_ref().is_some_and(|name| self.topics.is_wanted(name));
                    return Some(Topic { id, name });
                };
                let owned = name.capacity();
                self.topics.names.put(id, name, owned);
            }
            Event::Value(Value::Uuid(id)) if id != Uuid::ZERO => {
                let (_, name) = message.names().field(step.field?)?;
                if let (TOPIC_ID, Some((open, _))) = (name, self.open.last_mut()) {
                    *open = Some(id);
                    self.has_wanted |= self.topics.wanted_ids.contains(&id);
                }
            }
            Event::Value(Value::String(name)) if is_topic(message, step) && !name.is_empty() => {
                let name = Str::to_string(&name);
                self.has_wanted |= self.topics.is_wanted(&name);
                if let Some((_, open)) = self.open.last_mut() {
                    *open = Some(name);
                }
            }
            _ => {}
        }
        None
    }
}

/// Whether a step is about the name of a topic.
fn is_topic(message: Message, step: &Step<'_>) -> bool {
    let field = step.field.and_then(|field| message.schema().field(field));
    field.is_some_and(|field| field.entity() == Some(Entity::TopicName))
}
