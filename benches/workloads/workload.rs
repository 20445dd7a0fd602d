//! A workload: one operation on a message, done in one way.

use super::allocations;
use kafka_view::Encode;
use std::hint::black_box;

pub struct Workload {
    /// What the operation does, the same for all ways.
    pub name: String,
    /// The name of the implementation. `benches/README.md` explains these names.
    pub way: &'static str,
    input: Vec<u8>,
    output: Vec<u8>,
    run: Operation,
}

/// Reads the input, writes the output, or both. The result is the same for all ways.
type Operation = Box<dyn Fn(&[u8], &mut Vec<u8>) -> u64>;

impl Workload {
    /// An operation that reads.
    pub fn read(
        name: impl Into<String>,
        way: &'static str,
        input: &[u8],
        run: impl Fn(&[u8]) -> u64 + 'static,
    ) -> Self {
        Workload::transform(name, way, input, 0, move |input, _| run(input))
    }

    /// An operation that writes at most `len` bytes and returns how many.
    pub fn write(
        name: impl Into<String>,
        way: &'static str,
        len: usize,
        run: impl Fn(&mut [u8]) -> usize + 'static,
    ) -> Self {
        Workload::transform(name, way, &[], len, move |_, output| run(output) as u64)
    }

    /// An operation that appends `len` bytes to an empty `Vec` with enough capacity.
    pub fn append(
        name: impl Into<String>,
        way: &'static str,
        len: usize,
        run: impl Fn(&mut Vec<u8>) + 'static,
    ) -> Self {
        Workload::with_vec(name, way, &[], len, move |_, output| {
            output.clear();
            run(output);
            output.len() as u64
        })
    }

    /// An operation that reads, and writes at most `len` bytes.
    pub fn transform(
        name: impl Into<String>,
        way: &'static str,
        input: &[u8],
        len: usize,
        run: impl Fn(&[u8], &mut [u8]) -> u64 + 'static,
    ) -> Self {
        Workload::with_vec(name, way, input, len, move |input, output| run(input, output))
    }

    /// Same as [`transform`](Self::transform), for an encoder that needs a `Vec`. It has to leave `len` bytes in it.
    pub fn with_vec(
        name: impl Into<String>,
        way: &'static str,
        input: &[u8],
        len: usize,
        run: impl Fn(&[u8], &mut Vec<u8>) -> u64 + 'static,
    ) -> Self {
        Workload { name: name.into(), way, input: input.to_vec(), output: vec![0; len], run: Box::new(run) }
    }

    /// The number of bytes that an operation reads or writes, whichever is larger.
    pub fn len(&self) -> usize {
        self.input.len().max(self.output.len())
    }

    /// Calls `run` while the operation writes into `shared` in place of its own buffer.
    pub fn with_output<T>(&mut self, shared: &mut Vec<u8>, run: impl FnOnce(&mut Self) -> T) -> T {
        shared.resize(self.output.len(), 0);
        std::mem::swap(&mut self.output, shared);
        let result = run(self);
        std::mem::swap(&mut self.output, shared);
        result
    }

    fn operation(&mut self) -> u64 {
        (self.run)(black_box(&self.input), black_box(&mut self.output))
    }

    /// Runs the operation once. Callgrind counts only in functions with this name.
    #[inline(never)]
    pub fn measured_operation(&mut self) -> u64 {
        self.operation()
    }

    /// A checksum of the result and the output. It must be the same for all ways of a workload.
    pub fn checksum(&mut self) -> u64 {
        self.output.fill(0);
        let result = self.operation();
        let crc = allocations::forbid(|| kafka_view::records::crc32c(&self.output));
        result.wrapping_add(crc.into())
    }

    /// Counts how often one operation allocates.
    pub fn allocations(&mut self) -> usize {
        allocations::during(|| self.operation())
    }
}

/// Encodes a message.
pub fn encoded(message: &impl Encode, version: i16) -> Vec<u8> {
    let mut bytes = vec![0; allocations::forbid(|| message.encoded_len(version)).unwrap()];
    allocations::forbid(|| message.encode(version, &mut bytes)).unwrap();
    bytes
}

/// Keeps values for as long as the program runs, so that operations can borrow them.
pub fn leak<T>(values: impl IntoIterator<Item = T>) -> &'static [T] {
    Vec::from_iter(values).leak()
}
