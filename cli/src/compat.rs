//! The names of release `701ee05`, as aliases and forwarders. `docs/compatibility.md` lists what has no alias.
//!
//! Each module here is re-exported by the public module of the same name, and `root` by the crate.
#![allow(deprecated, missing_docs, clippy::missing_errors_doc, reason = "each item names its replacement")]

use crate::error::Fault;
use crate::inspect::StartsWith;
use crate::traffic::Conversation;

pub mod root {
    pub use crate::inspect::rows;

    #[deprecated = "use `explain::explain`, which has its own budget"]
    pub mod codecs {
        pub type Budget = crate::inspect::budget::Budget;
    }

    #[deprecated = "use `execute` with `Explain::strict`"]
    pub mod strict {
        use crate::error::Faults;
        use crate::inspect::{Explained, budget::Budget};

        #[must_use]
        pub fn check(budget: &Budget, input: &[u8], explained: &Explained) -> Vec<String> {
            let mut found = Faults::default();
            crate::inspect::strict::check(budget, input, explained, &mut found);
            found.into_texts()
        }
    }
}

pub mod apis {
    use std::io::{self, Write};

    #[deprecated = "use `execute` with `Command::Apis`"]
    pub fn print(out: &mut dyn Write) -> io::Result<()> {
        crate::commands::apis::run(false, out)
    }

    #[deprecated = "use `execute` with `Command::Apis`"]
    pub fn print_json(out: &mut dyn Write) -> io::Result<()> {
        crate::commands::apis::run(true, out)
    }
}

pub mod explain {
    pub use crate::inspect::StartsWith as Front;
}

pub mod input {
    use crate::error::Error;
    use crate::input::{files, paste};
    use std::io::Read;

    #[deprecated = "use `std::fs::read`"]
    pub fn read(input: &str, stdin: &mut dyn Read) -> Result<Vec<u8>, Error> {
        files::read(input, stdin)
    }

    #[deprecated = "use `std::fs::read` and the crate `hex`"]
    pub fn read_bytes(input: &str, hex: bool, stdin: &mut dyn Read) -> Result<Vec<u8>, Error> {
        let content = read(input, stdin)?;
        if hex { unhex(&content) } else { Ok(content) }
    }

    #[deprecated = "use the crate `hex`"]
    pub fn unhex(text: &[u8]) -> Result<Vec<u8>, Error> {
        paste::plain_hex(text).map_err(Error::input)
    }
}

pub mod json {
    pub use crate::output::json::decode as decode_by_table;

    #[deprecated = "use `error::Fault`"]
    pub type JsonError = crate::error::Fault;
}

pub mod schema {
    pub use crate::output::schema::{kind, to_lines};
}

impl StartsWith {
    #[doc(hidden)]
    #[deprecated = "use `StartsWith::Body`"]
    #[allow(non_upper_case_globals, reason = "it was a variant")]
    pub const Nothing: Self = Self::Body;
}

impl Conversation<'_> {
    #[doc(hidden)]
    #[deprecated = "use `forgotten`"]
    #[must_use]
    pub const fn given_up(&self) -> usize {
        self.forgotten()
    }
}

impl Fault {
    #[doc(hidden)]
    #[deprecated = "use `report`"]
    #[must_use]
    pub fn lines(&self, input: &[u8]) -> Vec<String> {
        self.report(input).lines().map(str::to_owned).collect()
    }
}
