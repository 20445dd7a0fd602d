//! Reads `sasl.jaas.config`, which looks like `a.b.LoginModule required name="value" other=value;`.

use core::iter::Peekable;
use core::str::Chars;
use std::string::String;
use std::vec::Vec;

const SYNTAX_ERROR: &str = r#"must be like `MODULE required username="…" password="…";`"#;

/// The login module and its credentials. It holds a secret, so it has no `Debug`.
#[derive(Clone, Default)]
pub(super) struct JaasConfig {
    /// The class, without its package.
    pub module: String,
    pub username: Option<String>,
    pub password: Option<String>,
}

/// A word, a quoted string, or a punctuation mark.
enum JaasToken {
    Text(String),
    Equals,
    Semicolon,
}

impl JaasConfig {
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        let tokens = tokenize(text).ok_or(SYNTAX_ERROR)?;
        let [JaasToken::Text(module), JaasToken::Text(flag), options @ .., JaasToken::Semicolon] = tokens.as_slice()
        else {
            return Err(SYNTAX_ERROR);
        };
        if !["required", "requisite", "sufficient", "optional"].iter().any(|known| flag.eq_ignore_ascii_case(known)) {
            return Err(SYNTAX_ERROR);
        }
        let mut jaas =
            JaasConfig { module: module.rsplit('.').next().unwrap_or_default().into(), ..JaasConfig::default() };
        for option in options.chunks(3) {
            let [JaasToken::Text(name), JaasToken::Equals, JaasToken::Text(value)] = option else {
                return Err(SYNTAX_ERROR);
            };
            let field = match name.as_str() {
                "username" => &mut jaas.username,
                "password" => &mut jaas.password,
                _ => return Err("only the options username and password are supported"),
            };
            if field.is_some() {
                return Err("an option is given twice");
            }
            *field = Some(value.clone());
        }
        Ok(jaas)
    }
}

/// Splits a JAAS configuration into tokens. Returns `None` if a quoted string has no closing quote.
fn tokenize(text: &str) -> Option<Vec<JaasToken>> {
    let mut chars = text.chars().peekable();
    let mut tokens = Vec::new();
    while let Some(first) = chars.next() {
        let token = match first {
            '=' => JaasToken::Equals,
            ';' => JaasToken::Semicolon,
            '"' | '\'' => JaasToken::Text(read_quoted(&mut chars, first)?),
            _ if first.is_whitespace() => continue,
            _ => JaasToken::Text(read_word(&mut chars, first)),
        };
        tokens.push(token);
    }
    Some(tokens)
}

/// Reads the rest of an unquoted word that starts with `first`.
fn read_word(chars: &mut Peekable<Chars<'_>>, first: char) -> String {
    let mut word = String::from(first);
    while let Some(next) = chars.next_if(|next| !next.is_whitespace() && !"=;\"'".contains(*next)) {
        word.push(next);
    }
    word
}

/// Reads up to the closing `quote`.
fn read_quoted(chars: &mut Peekable<Chars<'_>>, quote: char) -> Option<String> {
    let mut text = String::new();
    loop {
        match chars.next()? {
            '\\' => text.push(read_escape(chars)?),
            end if end == quote => return Some(text),
            other => text.push(other),
        }
    }
}

/// Reads what follows a backslash, as Java's `StreamTokenizer` does.
fn read_escape(chars: &mut Peekable<Chars<'_>>) -> Option<char> {
    let escaped = match chars.next()? {
        'a' => '\x07',
        'b' => '\x08',
        'f' => '\x0c',
        'n' => '\n',
        'r' => '\r',
        't' => '\t',
        'v' => '\x0b',
        first @ '0'..='7' => {
            // An octal escape has as many digits as fit into a byte.
            let max_digits = if first <= '3' { 3 } else { 2 };
            let mut digits = String::from(first);
            while digits.len() < max_digits {
                let Some(digit) = chars.next_if(|next| next.is_digit(8)) else { break };
                digits.push(digit);
            }
            char::from(u8::from_str_radix(&digits, 8).ok()?)
        }
        other => other,
    };
    Some(escaped)
}
