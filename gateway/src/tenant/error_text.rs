//! Removes the prefix from the names in an error message, and leaves the other words alone.

use super::pattern;
use crate::policy::request::Request;
use kafka_view::DecodeError;
use kafka_view::schema::{Entity, Value};
use std::hash::{DefaultHasher, Hasher};

/// How the dotted and hyphenated terms in Kafka's messages start: settings, classes and compounds.
const TERMS: &str = "cleanup client compression consumer default delete errors file flush follower group in index java kafka \
    leader local log max message metadata min non num offsets org producer remote replica retention segment server share \
    streams topic transaction transactional unclean";

/// Maximum number of a request's names to remember. A response to a longer list has each name beside its error.
const MAX_NAMES: usize = 16;

/// Whether a word of Kafka's own may start with the prefix, as "producer" starts with `prod`, and "log.dirs" with `log.`.
pub fn is_ambiguous(prefix: &str) -> bool {
    match prefix.split_once(['.', '-', '_']) {
        // Capitals may start a constant, such as NOT_CONTROLLER.
        Some((first, _)) => TERMS.split(' ').any(|term| term == first) || !first.contains(char::is_lowercase),
        None => true,
    }
}

/// The hash of a name's first word, without the prefix. Group IDs can be long, and can contain spaces.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Name(u64);

impl Name {
    pub fn new(name: &[u8]) -> Self {
        let mut word = name.split(|byte| !is_in_word(char::from(*byte))).next().unwrap_or_default();
        // A dot may end the sentence.
        while let [start @ .., b'.'] = word {
            word = start;
        }
        let mut hasher = DefaultHasher::new();
        hasher.write(word);
        Name(hasher.finish())
    }

    /// The first names in a request.
    pub fn all_in(request: &Request<'_>) -> Result<Vec<Self>, DecodeError> {
        let mut names = Vec::new();
        for field in request.select(Entity::RENAMING)?.take(MAX_NAMES) {
            if let Value::String(name) = field?.value {
                names.push(Name::new(name.as_bytes()));
            }
        }
        Ok(names)
    }
}

/// The text as the tenant sees it. With an ambiguous prefix, a word is a name only if `is_known` or its context says so.
pub fn without_prefix(prefix: &str, text: &str, is_known: impl Fn(Name) -> bool) -> String {
    let is_ambiguous = is_ambiguous(prefix);
    pattern::reveal_in_text(prefix, text, |text| {
        let mut result = String::new();
        for word in text.split_inclusive(|char| !is_in_word(char)) {
            let is_name = |rest: &&str| {
                !is_ambiguous
                    || is_known(Name::new(rest.as_bytes()))
                    || is_partition(rest)
                    || result.ends_with("topic: ")
            };
            let word = word.strip_prefix(prefix).filter(is_name).unwrap_or(word);
            result.push_str(word);
        }
        result
    })
}

/// Whether a word has the form `orders-0`.
fn is_partition(word: &str) -> bool {
    let word = word.trim_end_matches(|char: char| !char.is_ascii_alphanumeric());
    word.rsplit_once('-').is_some_and(|(_, index)| index.parse::<u32>().is_ok())
}

fn is_in_word(char: char) -> bool {
    char.is_ascii_alphanumeric() || "._-".contains(char)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_names_change() {
        let known = ["orders", "my group", "v1."].map(|name| Name::new(name.as_bytes()));
        // `@` marks where the cluster has the prefix.
        for (prefix, text) in [
            ("prod", "The producer of '@orders' is too old for @orders."),
            ("prod", "Group @my group not found, nor @v1."),
            ("prod", "Cannot produce to partition @by-id-12."),
            ("prod", "It collides with existing topic: @x.y"),
            ("a", "Topic '@orders' already exists at a broker"),
            ("1", "@orders has 12 partitions"),
            ("NOT_", "@orders: NOT_CONTROLLER"),
            ("min.", "Invalid min.insync.replicas for @orders"),
            ("non-", "@orders is non-empty"),
            ("a.", "Missing: [@x,@a.y], says kafka.a.z über „@x“"),
            ("blue_", "Missing: @x"),
        ] {
            let hidden = without_prefix(prefix, &text.replace('@', prefix), |name| known.contains(&name));
            assert_eq!(hidden, text.replace('@', ""));
        }
    }

    #[test]
    fn a_quoted_expression_is_the_tenants() {
        for pattern in ["*x", "(?i)(x|[)])\\)", "a.*", "x|a.b"] {
            let text = |pattern: &str| format!("Cannot compile `{pattern}` (again: {pattern}).");
            let confined = pattern::confine("a.", pattern).unwrap();
            assert_eq!(without_prefix("a.", &text(&confined), |_| false), text(pattern));
        }
        assert_eq!(without_prefix("a.", "in \\Qa.\\E(?:(x", |_| false), "in (x");
    }
}
