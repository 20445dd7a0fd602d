//! Reads `sasl.jaas.config`, which looks like `a.b.LoginModule required name="value" other=value;`.

use core::iter::Peekable;
use core::str::Chars;
use std::string::String;
use std::vec::Vec;

const SYNTAX: &str = r#"must be like `MODULE required username="…" password="…";`"#;

/// It holds a secret, so it has no `Debug`.
#[derive(Clone, Default)]
pub(super) struct Jaas {
    /// The class, without its package.
    pub module: String,
    pub username: Option<String>,
    pub password: Option<String>,
}

enum Token {
    Text(String),
    Equals,
    End,
}

impl Jaas {
    pub fn parse(text: &str) -> Result<Self, &'static str> {
        let tokens = tokens(text).ok_or(SYNTAX)?;
        let [Token::Text(module), Token::Text(flag), options @ .., Token::End] = tokens.as_slice() else {
            return Err(SYNTAX);
        };
        if !["required", "requisite", "sufficient", "optional"].iter().any(|known| flag.eq_ignore_ascii_case(known)) {
            return Err(SYNTAX);
        }
        let mut jaas = Jaas { module: module.rsplit('.').next().unwrap_or_default().into(), ..Jaas::default() };
        for option in options.chunks(3) {
            let [Token::Text(name), Token::Equals, Token::Text(value)] = option else { return Err(SYNTAX) };
            let place = match name.as_str() {
                "username" => &mut jaas.username,
                "password" => &mut jaas.password,
                _ => return Err("only the options username and password are supported"),
            };
            if place.replace(value.clone()).is_some() {
                return Err("an option is given twice");
            }
        }
        Ok(jaas)
    }
}

fn tokens(text: &str) -> Option<Vec<Token>> {
    let (mut chars, mut tokens) = (text.chars().peekable(), Vec::new());
    while let Some(first) = chars.next() {
        tokens.push(match first {
            '=' => Token::Equals,
            ';' => Token::End,
            '"' | '\'' => Token::Text(quoted(&mut chars, first)?),
            _ if first.is_whitespace() => continue,
            _ => {
                let rest =
                    core::iter::from_fn(|| chars.next_if(|next| !next.is_whitespace() && !"=;\"'".contains(*next)));
                Token::Text(core::iter::once(first).chain(rest).collect())
            }
        });
    }
    Some(tokens)
}

/// Reads up to the closing `quote`, with the escapes of Java's `StreamTokenizer`.
fn quoted(chars: &mut Peekable<Chars<'_>>, quote: char) -> Option<String> {
    let mut text = String::new();
    loop {
        text.push(match chars.next()? {
            '\\' => match chars.next()? {
                'a' => '\x07',
                'b' => '\x08',
                'f' => '\x0c',
                'n' => '\n',
                'r' => '\r',
                't' => '\t',
                'v' => '\x0b',
                first @ '0'..='7' => {
                    let rest = core::iter::from_fn(|| chars.next_if(|next| next.is_digit(8)));
                    let digits = core::iter::once(first).chain(rest.take(if first <= '3' { 2 } else { 1 }));
                    char::from(u8::from_str_radix(&String::from_iter(digits), 8).ok()?)
                }
                other => other,
            },
            end if end == quote => return Some(text),
            other => other,
        });
    }
}
