// The bytes that rows describe.

/** The bytes of a message, or the decompressed records of a batch. The first one has the offset `start`. */
class Bytes {
  #values;
  #owners;
  #masked;

  /** `rows` are those of the whole message. `outer` is the row around the bytes. */
  constructor(base64, start, rows, outer) {
    // Searching a string is much faster than searching an array.
    this.binary = atob(base64);
    this.start = start;
    this.end = start + this.binary.length;
    this.rows = rows;
    this.#values = Uint8Array.from(this.binary, (character) => character.charCodeAt(0));
    this.#owners = new Uint32Array(this.binary.length).fill(outer.index);
    this.#masked = new Uint8Array(this.binary.length);
  }

  /** Assigns some bytes to a row. Inner rows come later and replace those around them. */
  assign(row) {
    this.#owners.fill(row.index, row.from - this.start, row.to - this.start);
  }

  mask(from, to) {
    this.#masked.fill(1, from - this.start, to - this.start);
  }

  hasMask(from, to) {
    return this.#masked.subarray(from - this.start, to - this.start).includes(1);
  }

  slice(from, to) {
    return this.#values.subarray(from - this.start, to - this.start);
  }

  view(from, to) {
    const { buffer, byteOffset, length } = this.slice(from, to);
    return new DataView(buffer, byteOffset, length);
  }

  /** Bytes in hex for display. Masked bytes are marked, so that they do not look like data. */
  show(from, to) {
    const show = (byte, i) => (this.#masked[from - this.start + i] ? '**' : hex(byte));
    return Array.from(this.slice(from, to), show).join(' ');
  }

  /** The innermost row of a byte. */
  at(offset) {
    const row = this.rows[this.#owners[offset - this.start]];
    return row.elements?.at(offset) ?? row;
  }

  /** The innermost row that contains a range of bytes. */
  around(from, to) {
    let row = this.at(from);
    while (row.parent && row.source === this && to > row.to) row = row.parent;
    return row;
  }

  /** The signed varint at an offset, and the offset of its end. */
  varint(at) {
    let zigzag = 0;
    let end = at;
    let byte = 0x80;
    for (let weight = 1; byte >= 0x80 && end < at + 10; weight *= 0x80) {
      byte = this.#values[end - this.start];
      zigzag += (byte & 0x7f) * weight;
      end++;
    }
    return { value: zigzag % 2 ? -(zigzag + 1) / 2 : zigzag / 2, end };
  }

  /** The range of the bytes whose length is the varint at an offset. Null is an empty range. */
  sized(at) {
    const { value, end } = this.varint(at);
    return { from: end, to: end + Math.max(0, value) };
  }

  /** The offset delta, and the ranges of the key and the value, of the valid record at an offset. */
  record(at) {
    const attributesAt = this.sized(at).from;
    const timestampDelta = this.varint(attributesAt + 1);
    const offsetDelta = this.varint(timestampDelta.end);
    const key = this.sized(offsetDelta.end);
    return { offsetDelta: offsetDelta.value, key, value: this.sized(key.to) };
  }

  /** Calls `found` with each range that matches a query. It returns the offset at which the search continues. */
  find({ pattern }, found) {
    pattern.lastIndex = 0;
    for (let match = pattern.exec(this.binary); match; match = pattern.exec(this.binary)) {
      const from = this.start + match.index;
      pattern.lastIndex = found({ from, to: from + match[0].length }) - this.start;
    }
  }
}
