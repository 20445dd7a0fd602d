//! The macros that declare the enums over record types, with a line for each type.
//!
//! A function that covers all types is `#[inline]`, so only crates that call it compile the code of those messages.

/// Implements `Store` for messages, each with its preamble.
macro_rules! stored {
    ($($name:ident $preamble:expr;)*) => { $(
        impl $crate::storage::Store for $name<'_> {
            const PREAMBLE: $crate::storage::Preamble = $preamble;
        }
    )* };
}

/// An enum over record types, with a variant for unknown ones.
macro_rules! open_enum {
    ($(#[doc = $about:literal])* $name:ident: $( $number:literal $variant:ident $view:ident $($version:ty)?; )*) => {
        $(#[doc = $about])*
        #[derive(Clone, Copy, PartialEq)]
        #[non_exhaustive]
        #[allow(clippy::large_enum_variant, reason = "there is no heap to put a large one on")]
        pub enum $name<'a> {
            $( #[doc = concat!("Record type ", $number, ".")] $variant($view<'a> $(, $version)?), )*
            /// A record type that Kafka 4.4 does not have, or a known one in an unknown version.
            Unknown {
                /// The record type.
                record_type: i16,
                /// All bytes, including those before the body.
                bytes: &'a [u8],
            },
        }

        impl $name<'_> {
            /// The record type.
            #[must_use]
            pub const fn record_type(&self) -> i16 {
                match self { $( Self::$variant(..) => $number, )* Self::Unknown { record_type, .. } => *record_type }
            }
        }

        impl core::fmt::Debug for $name<'_> {
            #[inline]
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                match self {
                    $( Self::$variant(view, ..) => f.debug_tuple(stringify!($variant)).field(view).finish(), )*
                    Self::Unknown { record_type, bytes } => {
                        let bytes = $crate::show::ByteCount(bytes.len());
                        $crate::show::debug_fields(f, "Unknown record_type bytes", &[record_type, &bytes])
                    }
                }
            }
        }
        #[cfg(feature = "defmt")]
        impl defmt::Format for $name<'_> {
            #[inline]
            fn format(&self, f: defmt::Formatter<'_>) {
                match self {
                    $( Self::$variant(view, ..) => defmt::write!(f, "{}({})", interned!($variant), view), )*
                    Self::Unknown { record_type, bytes } => {
                        defmt::write!(f, "Unknown {{ record_type: {}, {} bytes }}", record_type, bytes.len())
                    }
                }
            }
        }
    };
}

/// An enum over values, each with its version.
macro_rules! values_enum {
    ($(#[doc = $about:literal])* $name:ident: $( $number:literal $variant:ident $view:ident $value:ident; )*) => {
        open_enum! { $(#[doc = $about])* $name: $( $number $variant $view i16; )* }

        impl<'a> $name<'a> {
            /// Decodes the body, unless the record type or the version is unknown.
            #[inline]
            fn read(record_type: i16, version: i16, bytes: &'a [u8], start: usize) -> Result<Self, $crate::DecodeError> {
                match record_type {
                    $( $number if <$view<'_> as $crate::Decode<'_>>::SCHEMA.has_version(version) => {
                        super::body(bytes, start, version).map(|view| Self::$variant(view, version))
                    } )*
                    _ => Ok(Self::Unknown { record_type, bytes }),
                }
            }

            /// Writes the value into `buf` as brokers store it, and returns the number of bytes.
            ///
            /// # Errors
            /// The errors of [`Encode::encode`](crate::Encode::encode).
            #[inline]
            pub fn store(&self, buf: &mut [u8]) -> Result<usize, $crate::EncodeError> {
                match *self {
                    $( Self::$variant(view, version) => $crate::storage::Store::store(&$value::from(view), version, buf), )*
                    Self::Unknown { bytes, .. } => super::copy(bytes, buf),
                }
            }
        }
    };
}

/// The records of a topic with keys: an enum over its keys, and one over its values.
macro_rules! coordinator {
    ($(#[doc = $kabout:literal])* keys $key:ident;
     $(#[doc = $vabout:literal])* values $value:ident;
     $( $number:literal => $variant:ident: $k:ident $kview:ident, $v:ident $vview:ident; )*) => {
        open_enum! { $(#[doc = $kabout])* $key: $( $number $variant $kview; )* }
        values_enum! { $(#[doc = $vabout])* $value: $( $number $variant $vview $v; )* }
        stored! { $( $k $crate::storage::Preamble::Key($number); $v $crate::storage::Preamble::Value; )* }

        impl<'a> $key<'a> {
            /// Decodes the key of a record: an int16 record type and the body.
            ///
            /// # Errors
            /// The errors of [`Decode::decode`](crate::Decode::decode), but bytes that end too early are
            /// [`InvalidLength`](crate::DecodeErrorKind::InvalidLength), because a key cannot grow.
            #[inline]
            pub fn decode(bytes: &'a [u8]) -> Result<Self, $crate::DecodeError> {
                let (record_type, _) = super::split_int16(bytes)?;
                match record_type {
                    $( $number => {
                        let version = *<$kview<'_> as $crate::Decode<'_>>::SCHEMA.versions().start();
                        super::body(bytes, 2, version).map(Self::$variant)
                    } )*
                    _ => Ok(Self::Unknown { record_type, bytes }),
                }
            }

            /// Decodes the value of the record with this key: an int16 version and the body. A null value has nothing
            /// to decode: it deletes what the key identifies.
            ///
            /// # Errors
            /// The errors of [`decode`](Self::decode).
            #[inline]
            pub fn value<'v>(&self, bytes: &'v [u8]) -> Result<$value<'v>, $crate::DecodeError> {
                if let Self::Unknown { record_type, .. } = *self {
                    return Ok($value::Unknown { record_type, bytes });
                }
                let (version, _) = super::split_int16(bytes)?;
                $value::read(self.record_type(), version, bytes, 2)
            }

            /// Writes the key into `buf` as brokers store it, and returns the number of bytes.
            ///
            /// # Errors
            /// The errors of [`Encode::encode`](crate::Encode::encode).
            #[inline]
            pub fn store(&self, buf: &mut [u8]) -> Result<usize, $crate::EncodeError> {
                match *self {
                    $( Self::$variant(view) => $crate::storage::Store::store(&$k::from(view), 0, buf), )*
                    Self::Unknown { bytes, .. } => super::copy(bytes, buf),
                }
            }
        }

        pub(super) const fn names(record_type: i16) -> Option<[&'static str; 2]> {
            match record_type { $( $number => Some([stringify!($k), stringify!($v)]), )* _ => None }
        }
    };
}

/// The records of a topic without keys: an enum over its values.
macro_rules! framed {
    ($(#[doc = $about:literal])* records $name:ident;
     $( $number:literal => $variant:ident: $v:ident $view:ident; )*) => {
        values_enum! { $(#[doc = $about])* $name: $( $number $variant $view $v; )* }
        stored! { $( $v $crate::storage::Preamble::Frame($number); )* }

        impl<'a> $name<'a> {
            /// Decodes the value of a record: three unsigned varints, which are the frame version (1), the record type
            /// and the version, and then the body.
            ///
            /// # Errors
            /// The errors of [`Decode::decode`](crate::Decode::decode), but bytes that end too early are
            /// [`InvalidLength`](crate::DecodeErrorKind::InvalidLength), because a value cannot grow. A frame version
            /// other than 1 is [`UnsupportedVersion`](crate::DecodeErrorKind::UnsupportedVersion).
            #[inline]
            pub fn decode(bytes: &'a [u8]) -> Result<Self, $crate::DecodeError> {
                let (record_type, version, body_start) = super::frame(bytes)?;
                Self::read(record_type, version, bytes, body_start)
            }
        }

        pub(super) const fn names(record_type: i16) -> Option<&'static str> {
            match record_type { $( $number => Some(stringify!($v)), )* _ => None }
        }
    };
}
