//! The body of a message as a sequence of fields, so that one function can describe how to write it and how to read it.

/// Passes over the fields of a body, without the library. Each method returns the value of the next field.
///
/// A [`BodyWriter`](super::BodyWriter) chooses that value, and a [`BodyReader`](super::BodyReader) parses it.
pub trait Body<'a> {
    fn bool(&mut self) -> bool;
    fn int8(&mut self) -> i8;
    fn int32(&mut self) -> i32;
    fn int64(&mut self) -> i64;
    fn error_code(&mut self) -> i16;
    fn uuid(&mut self) -> [u8; 16];
    fn string(&mut self) -> &'a [u8];
    fn nullable_string(&mut self) -> Option<&'a [u8]>;
    /// The length of an array.
    fn count(&mut self) -> usize;
    fn nullable_count(&mut self) -> Option<usize>;
    /// Ends a struct, and returns its unknown tagged fields.
    fn tags(&mut self) -> Vec<(u32, &'a [u8])>;
}
