//! Bounded `Debug` and `defmt::Format` output, which never contains whole payloads or secrets, and padded `Display` output.
//!
//! `defmt` output interns every name, so that the text stays on the host. `defmt::intern!` takes only literals, so macros intern
//! an identifier by deriving `Format` for a local type that contains it.

use core::fmt::{self, Write as _};
use core::str::SplitAsciiWhitespace;

/// Implements `Debug` and `defmt::Format` for a struct from a list of `name: value`, or only `name` for a field.
///
/// A derived `Debug` prints payloads in full, and for more than five fields it contains a panic. A generic type comes after its
/// parameters: `show!([T] Name<'_, T>, ..)`. With `#[inline]`, only crates that print a type compile the code for it.
macro_rules! show {
    ($([$($parameter:tt)+])? $name:ident $(<$($argument:tt),+>)?, |$this:ident| { $($field:ident: $value:expr),+ $(,)? }) => {
        impl $(<$($parameter)+>)? core::fmt::Debug for $name $(<$($argument),+>)? {
            #[inline]
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                let $this = self;
                $crate::show::debug_fields(f, stringify!($name $($field)+), &[$(&$value),+])
            }
        }

        #[cfg(feature = "defmt")]
        impl $(<$($parameter)+>)? defmt::Format for $name $(<$($argument),+>)? {
            #[inline]
            #[allow(non_camel_case_types, reason = "each field's type parameter has the field's name")]
            fn format(&self, f: defmt::Formatter<'_>) {
                #[derive(defmt::Format)]
                #[allow(clippy::struct_field_names, reason = "they are the names to print")]
                struct $name<$($field),+> { $($field: $field),+ }

                let $this = self;
                $crate::show::format_value(f, &$name { $($field: &$value),+ });
            }
        }
    };
    ($([$($parameter:tt)+])? $name:ident $(<$($argument:tt),+>)?, |$this:ident| { $($field:ident $(: $value:expr)?),+ $(,)? }) => {
        show!($([$($parameter)+])? $name $(<$($argument),+>)?, |$this| { $($field: show!(@ $this.$field $(, $value)?)),+ });
    };
    (@ $field:expr) => { $field };
    (@ $field:expr, $value:expr) => { $value };
}

/// Implements `Debug` and `defmt::Format` for an enum of the variant `Send(&[u8])` and the listed ones, which have no fields. The
/// bytes may hold a credential, so only their length is printed.
macro_rules! show_step {
    ($name:ident: $($variant:ident),+) => {
        impl core::fmt::Debug for $name<'_> {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                match self {
                    $name::Send(bytes) => write!(f, "Send({:?})", $crate::show::ByteCount(bytes.len())),
                    $($name::$variant => f.write_str(stringify!($variant)),)+
                }
            }
        }

        #[cfg(feature = "defmt")]
        impl defmt::Format for $name<'_> {
            fn format(&self, f: defmt::Formatter<'_>) {
                match self {
                    $name::Send(bytes) => defmt::write!(f, "Send({})", $crate::show::ByteCount(bytes.len())),
                    $($name::$variant => $crate::show::format_value(f, &interned!($variant)),)+
                }
            }
        }
    };
}

/// A value that `defmt` prints as this identifier.
#[cfg(feature = "defmt")]
macro_rules! interned {
    ($name:ident) => {{
        #[derive(defmt::Format)]
        struct $name;
        $name
    }};
}

/// Implements text and conversions for a number that may have a name. The type supplies `name` and `interned_name`.
macro_rules! named_number {
    ($number:ident) => {
        impl core::fmt::Debug for $number {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                match self.name() {
                    Some(name) => write!(f, "{}({} {name})", stringify!($number), self.0),
                    None => write!(f, "{}({})", stringify!($number), self.0),
                }
            }
        }

        impl core::fmt::Display for $number {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                match self.name() {
                    Some(name) => f.pad(name),
                    None => core::fmt::Display::fmt(&self.0, f),
                }
            }
        }

        #[cfg(feature = "defmt")]
        impl defmt::Format for $number {
            fn format(&self, f: defmt::Formatter<'_>) {
                let type_name = interned!($number);
                match self.interned_name() {
                    Some(name) => defmt::write!(f, "{}({=i16} {})", type_name, self.0, name),
                    None => defmt::write!(f, "{}({=i16})", type_name, self.0),
                }
            }
        }

        impl From<i16> for $number {
            fn from(number: i16) -> Self {
                Self(number)
            }
        }

        impl From<$number> for i16 {
            fn from(number: $number) -> Self {
                number.0
            }
        }
    };
}

/// Logs a value. Unlike `Format::format`, this also works for a type that derives `Format`.
#[cfg(feature = "defmt")]
pub(crate) fn format_value(f: defmt::Formatter<'_>, value: &impl defmt::Format) {
    defmt::write!(f, "{}", value);
}

/// Logs a field that is not the last one of its struct.
#[cfg(feature = "defmt")]
pub(crate) fn format_field(f: defmt::Formatter<'_>, name: &impl defmt::Format, value: &impl defmt::Format) {
    defmt::write!(f, " {}: {},", name, value);
}

/// Prints a struct, up to the limit. `names` has its name and those of its fields, with spaces between them.
pub(crate) fn debug_fields(f: &mut fmt::Formatter<'_>, names: &str, values: &[&dyn fmt::Debug]) -> fmt::Result {
    debug_struct(f, names, |shown, names| {
        for (name, value) in names.zip(values) {
            shown.field(name, value);
        }
    })
}

/// Prints a struct with the fields that `add_fields` adds, up to the limit. It gets the names of the fields.
pub(crate) fn debug_struct(
    f: &mut fmt::Formatter<'_>,
    names: &str,
    add_fields: impl Fn(&mut fmt::DebugStruct<'_, '_>, SplitAsciiWhitespace<'_>),
) -> fmt::Result {
    debug_bounded(f, &|f| {
        let mut names = names.split_ascii_whitespace();
        let mut shown = f.debug_struct(names.next().unwrap_or_default());
        add_fields(&mut shown, names);
        shown.finish()
    })
}

type Print<'p> = dyn Fn(&mut fmt::Formatter<'_>) -> fmt::Result + 'p;

/// Calls a [`Print`] with a formatter of its own.
struct Printed<'p>(&'p Print<'p>);

impl fmt::Display for Printed<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0(f)
    }
}

/// Applies width, fill, alignment and precision to what `print` writes, as [`fmt::Formatter::pad`] does to a `str`.
pub(crate) fn padded(f: &mut fmt::Formatter<'_>, print: &Print<'_>) -> fmt::Result {
    /// Counts the first `limit` characters, and passes them on if there is a formatter.
    struct Truncated<'f, 'g> {
        f: Option<&'f mut fmt::Formatter<'g>>,
        count: usize,
        limit: usize,
    }
    impl fmt::Write for Truncated<'_, '_> {
        fn write_str(&mut self, s: &str) -> fmt::Result {
            for c in s.chars().take(self.limit.saturating_sub(self.count)) {
                self.count = self.count.saturating_add(1);
                self.f.as_mut().map_or(Ok(()), |f| f.write_char(c))?;
            }
            Ok(())
        }
    }
    if f.width().is_none() && f.precision().is_none() {
        return print(f);
    }
    let (fill, limit) = (f.fill(), f.precision().unwrap_or(usize::MAX));
    let mut counter = Truncated { f: None, count: 0, limit };
    write!(counter, "{}", Printed(print))?;
    let gap = f.width().unwrap_or(0).saturating_sub(counter.count);
    let before = match f.align() {
        Some(fmt::Alignment::Right) => gap,
        Some(fmt::Alignment::Center) => gap / 2,
        Some(fmt::Alignment::Left) | None => 0,
    };
    (0..before).try_for_each(|_| f.write_char(fill))?;
    write!(Truncated { f: Some(f), count: 0, limit }, "{}", Printed(print))?;
    (before..gap).try_for_each(|_| f.write_char(fill))
}

/// The maximum number of bytes that `Debug` prints.
const DEBUG_LIMIT: usize = 4096;

/// Calls `print`, and replaces everything beyond the limit with `..`.
pub(crate) fn debug_bounded(f: &mut fmt::Formatter<'_>, print: &Print<'_>) -> fmt::Result {
    struct Bounded<'f, 'g> {
        f: &'f mut fmt::Formatter<'g>,
        left: usize,
        error: fmt::Result,
    }
    impl fmt::Write for Bounded<'_, '_> {
        fn write_str(&mut self, s: &str) -> fmt::Result {
            // A cut inside a character moves to its start.
            let kept = if s.len() <= self.left { Some(s) } else { (0..=self.left).rev().find_map(|end| s.get(..end)) };
            let kept = kept.unwrap_or("");
            self.left = self.left.saturating_sub(s.len());
            self.error = self.f.write_str(kept);
            // An error stops the formatting, instead of walking over a million elements in vain.
            if kept.len() == s.len() { self.error } else { Err(fmt::Error) }
        }
    }
    let mut bounded = Bounded { f, left: DEBUG_LIMIT, error: Ok(()) };
    if write!(bounded, "{}", Printed(print)).is_ok() {
        return Ok(());
    }
    bounded.error?;
    f.write_str("..")
}

/// Prints the number of bytes, and the first ones in hex.
pub(crate) struct DebugBytes<'a>(pub &'a [u8]);

impl fmt::Debug for DebugBytes<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SHOWN: usize = 32;
        write!(f, "[{} bytes", self.0.len())?;
        for (i, byte) in self.0.iter().take(SHOWN).enumerate() {
            write!(f, "{}{byte:02x}", if i == 0 { ": " } else { " " })?;
        }
        f.write_str(if self.0.len() > SHOWN { " ..]" } else { "]" })
    }
}

/// Prints the length of bytes that may hold a credential.
pub(crate) struct ByteCount(pub usize);

impl fmt::Debug for ByteCount {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{} bytes]", self.0)
    }
}

/// Prints a float as its bits, because printing it in decimal contains a panic.
pub(crate) struct DebugFloat(pub f64);

impl fmt::Debug for DebugFloat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "f64::from_bits({:#018x})", self.0.to_bits())
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for DebugBytes<'_> {
    fn format(&self, f: defmt::Formatter<'_>) {
        ByteCount(self.0.len()).format(f);
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for ByteCount {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "{=usize} bytes", self.0);
    }
}

#[cfg(feature = "defmt")]
impl defmt::Format for DebugFloat {
    fn format(&self, f: defmt::Formatter<'_>) {
        defmt::write!(f, "{=f64}", self.0);
    }
}
