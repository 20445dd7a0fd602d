//! Regular expressions that brokers evaluate over all names, confined to the names of a tenant.

/// The longest string that Kafka reads.
const MAX_LEN: usize = i16::MAX as usize;

/// The deepest nesting of groups to follow.
const MAX_DEPTH: usize = 1000;

const QUANTIFIERS: [char; 4] = ['*', '+', '?', '{'];

/// Puts the prefix before a regular expression in RE2's syntax, which has to match a whole name.
///
/// `None` if the expression could match names without the prefix, or if that is unclear.
pub fn confine(prefix: &str, pattern: &str) -> Option<String> {
    if pattern.len() > MAX_LEN {
        return None;
    }
    Some(format!("\\Q{prefix}\\E(?:{})", without_anchors(pattern)?)).filter(|confined| confined.len() <= MAX_LEN)
}

/// The expression that `confine` was called with, without its `^` anchors.
pub fn reveal<'p>(prefix: &str, pattern: &'p str) -> Option<&'p str> {
    pattern.strip_prefix("\\Q")?.strip_prefix(prefix)?.strip_prefix("\\E(?:")?.strip_suffix(')')
}

/// Undoes `confine` where a text quotes an expression. `edit` changes the text around the quotations.
pub fn reveal_in_text(prefix: &str, text: &str, edit: impl Fn(&str) -> String) -> String {
    let start = format!("\\Q{prefix}\\E(?:");
    let mut pieces = text.split(&start);
    let mut revealed = edit(pieces.next().unwrap_or_default());
    for piece in pieces {
        // The quotation may be cut short.
        let (pattern, rest) = split_group(piece).unwrap_or((piece, ""));
        revealed.extend([pattern, &edit(rest)]);
    }
    revealed
}

/// Splits a text that starts inside a group at the group's `)`.
fn split_group(text: &str) -> Option<(&str, &str)> {
    let (mut rest, mut depth) = (text, 0_usize);
    loop {
        let (token, after) = split_token(rest)?;
        match token {
            ")" if depth == 0 => return Some((text.strip_suffix(rest)?, after)),
            ")" => depth -= 1,
            _ => depth += usize::from(token.starts_with('(') && !token.ends_with(')')),
        }
        rest = after;
    }
}

/// A group that has not been closed.
struct Group {
    /// Whether nothing can match before it.
    is_at_start: bool,
    /// The number of anchors before it.
    anchors: usize,
}

/// Removes each `^` at the start of an alternative, as in librdkafka's `(^a.*)|(^b.*)`. After the prefix it would never match, and it adds
/// nothing to a match of the whole name.
///
/// `None` if there is any other anchor, or if the expression would not stay inside a group around it.
fn without_anchors(pattern: &str) -> Option<String> {
    let (mut kept, mut groups) = (String::new(), Vec::<Group>::new());
    let (mut rest, mut is_at_start, mut anchors) = (pattern, true, 0);
    while !rest.is_empty() {
        let token;
        (token, rest) = split_token(rest)?;
        match token {
            "^" if is_at_start && !rest.starts_with(QUANTIFIERS) => {
                anchors += 1;
                continue;
            }
            "^" => return None,
            "|" => is_at_start = groups.last().is_none_or(|group| group.is_at_start),
            ")" => {
                // A repetition would reach the anchor again, later in the name.
                if groups.pop()?.anchors < anchors && rest.starts_with(QUANTIFIERS) {
                    return None;
                }
                is_at_start = false;
            }
            _ if !token.starts_with('(') => is_at_start = false,
            _ if token.ends_with(')') => {} // only sets flags
            _ if groups.len() == MAX_DEPTH => return None,
            _ => groups.push(Group { is_at_start, anchors }),
        }
        kept.push_str(token);
    }
    groups.is_empty().then_some(kept)
}

/// Splits off a character, an escape, a class, flags such as `(?i)`, or the start of a group such as `(?:`.
fn split_token(pattern: &str) -> Option<(&str, &str)> {
    let mut chars = pattern.chars();
    let rest = match (chars.next()?, chars.as_str()) {
        ('\\', _) => match chars.next()? {
            // A quotation would need its own rules, and an anchor would refer to the whole name.
            'Q' | 'E' | 'A' | 'C' => return None,
            _ => chars.as_str(),
        },
        ('[', class) => skip_class(class)?,
        ('(', group) => {
            let after_flags = group.strip_prefix('?').map(|flags| flags.trim_start_matches(['i', 'm', 's', 'U', '-']));
            after_flags.and_then(|rest| rest.strip_prefix([':', ')'])).unwrap_or(group)
        }
        (_, rest) => rest,
    };
    pattern.split_at_checked(pattern.len() - rest.len())
}

/// Returns what follows a character class. `class` starts after its `[`.
fn skip_class(class: &str) -> Option<&str> {
    let class = class.strip_prefix('^').unwrap_or(class);
    // In the first place, a bracket or a hyphen is a literal.
    let mut chars = class.strip_prefix([']', '-']).unwrap_or(class).chars();
    loop {
        match chars.next()? {
            ']' => return Some(chars.as_str()),
            '\\' if !matches!(chars.next()?, 'Q' | 'E') => {}
            '\\' => return None,
            // At the end of a range, the bracket of `[:alpha:]` is a literal, and the other one ends the class.
            '-' if chars.as_str().starts_with('[') => return None,
            '[' => chars = skip_posix_class(chars.as_str())?.chars(),
            _ => {}
        }
    }
}

/// The same for `[:alpha:]` or `[:^alpha:]` inside a class. RE2 rejects unknown names.
fn skip_posix_class(class: &str) -> Option<&str> {
    let name = class.strip_prefix(':')?;
    name.strip_prefix('^').unwrap_or(name).trim_start_matches(|char: char| char.is_ascii_lowercase()).strip_prefix(":]")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expressions_stay_inside() {
        for (pattern, confined) in [
            ("orders-.*", "\\Qa.\\E(?:orders-.*)"),
            ("^(x|y)[0-9)]+$", "\\Qa.\\E(?:(x|y)[0-9)]+$)"),
            ("a|b\\)", "\\Qa.\\E(?:a|b\\))"),
            ("[]a)]", "\\Qa.\\E(?:[]a)])"),
        ] {
            assert_eq!(confine("a.", pattern).as_deref(), Some(confined));
            assert_eq!(reveal("a.", confined), Some(pattern.trim_start_matches('^')));
        }
    }

    #[test]
    fn anchors_at_the_start_of_alternatives_are_removed() {
        for (pattern, expected) in [
            ("(^orders.*)", "(orders.*)"),
            ("(^a.*)|(^b.*)", "(a.*)|(b.*)"),
            ("(^[[:alpha:]]+)", "([[:alpha:]]+)"),
            ("^[-[:^digit:]a-c[:upper:])^-]", "[-[:^digit:]a-c[:upper:])^-]"),
            ("a|^b", "a|b"),
            ("(?i)(?:^a|(^b))[^c]\\^", "(?i)(?:a|(b))[^c]\\^"),
            ("(^(a|b)+)", "((a|b)+)"),
        ] {
            assert_eq!(reveal("a.", &confine("a.", pattern).unwrap()), Some(expected));
        }
    }

    #[test]
    fn expressions_that_could_get_out_are_refused() {
        for pattern in [
            ")|(?:.*",
            "(",
            ")",
            "a)|(b",
            "[",
            "[a",
            "[^]",
            "[[:alpha:]",
            "[+-[:alpha:])|(.*]",
            "[--[:alpha:])|(.*]",
            "[[:a])|(.*:]]",
            "[[:alpha:](])|.*",
            "\\",
            "\\Qa",
            "[\\]",
            "a^b",
            "a(b|^c)",
            "(a)^b",
            "((^a)b)*",
            "(^?i)",
            "^*",
            "(?i))|(.*",
            "\\Aa",
            "[]",
            "(?:a))|(.*(",
        ] {
            assert_eq!(confine("a.", pattern), None, "{pattern}");
        }
    }
}
