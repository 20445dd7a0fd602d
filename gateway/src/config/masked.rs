//! Keeps credentials that were typed in the wrong place out of error messages.

/// What a message shows in the place of a secret.
pub const MASK: &str = "***";

/// A value without what may be a credential: the `user:password` before an `@`, and everything after an `=`, as in a query
/// string or a JAAS line.
pub fn masked(text: &str) -> String {
    let (at_sign, equals) = (text.rfind('@'), text.find('='));
    let (start, end) = (at_sign.unwrap_or(0), equals.map_or(text.len(), |at| at + 1));
    let mask = |at: Option<usize>| at.map_or("", |_| MASK);
    match text.get(start..end) {
        Some(shown) if !shown.is_empty() || text.is_empty() => [mask(at_sign), shown, mask(equals)].concat(),
        // The `=` comes first, so either sign may be part of a secret.
        _ => MASK.into(),
    }
}

/// A message of the TOML reader in one line. It names only the type of a misplaced value, as in `login = "user:password"`.
pub fn toml_message(error: &toml::de::Error) -> String {
    let message = error.message().replace('\n', " ");
    let mismatch = message.strip_prefix("invalid type: ").and_then(|rest| rest.rsplit_once(", expected "));
    match mismatch.and_then(|(found, expected)| Some((found.split_once(['"', '`'])?.0.trim_end(), expected))) {
        Some((found, expected)) => format!("invalid type: {found}, expected {expected}"),
        None => message,
    }
}
