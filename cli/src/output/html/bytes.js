// The bytes that rows describe.

/** Bytes as a string with one character per byte. */
const binary = (bytes) => Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
const lowerAscii = (text) => text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());

/** The bytes of a message, or the decompressed records of a batch. The first one has the offset `start`. */
class Bytes {
  #values;
  #owners;
  #masked;
  #lower;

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

  /** Bytes in hex for display. Masked bytes are marked, so that they do not look like data. */
  show(from, to) {
    const show = (byte, i) => (this.#masked[from - this.start + i] ? '**' : hex(byte));
    return Array.from(this.slice(from, to), show).join(' ');
  }

  /** The innermost row of a byte. */
  at(offset) {
    return this.rows[this.#owners[offset - this.start]];
  }

  /** The innermost row that contains a range of bytes. */
  around(from, to) {
    let row = this.at(from);
    while (row.parent && row.source === this && to > row.to) row = row.parent;
    return row;
  }

  /** Calls `found` with each range that equals a query as text, in either case, or as hex. */
  find(query, found) {
    const search = (content, pattern) => {
      if (pattern.length < 2) return;
      for (let at = content.indexOf(pattern); at >= 0; at = content.indexOf(pattern, at + 1)) {
        found(this.start + at, this.start + at + pattern.length);
      }
    };
    this.#lower ??= lowerAscii(this.binary);
    search(this.#lower, lowerAscii(binary(new TextEncoder().encode(query))));
    if (/^(0x)?([0-9a-f]{2} ?)+$/i.test(query)) {
      const pairs = query.replace(/^0x| /gi, '').match(/../g);
      search(this.binary, binary(pairs.map((pair) => parseInt(pair, 16))));
    }
  }
}
