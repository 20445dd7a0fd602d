// Reads the bytes of a selection as text. The tree shows only the beginning of a value.

/** The number of bytes in an excerpt, and the number of those that precede a match. */
const EXCERPT = 160;
const BEFORE_MATCH = 24;

/** Control characters, which could disguise a text, and the replacement of invalid UTF-8. Lines and tabs are allowed. */
const UNPRINTABLE = /(?![\n\t]|\r\n)[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}\uFFFD]/gu;

const decodeUtf8 = (bytes, options) => new TextDecoder('utf-8', { ignoreBOM: true, ...options }).decode(bytes);
const printable = (bytes) => decodeUtf8(bytes).replace(UNPRINTABLE, '·');

/** Some bytes of a source, which is a `Bytes`, as text. */
class Content {
  constructor(source, from, to) {
    Object.assign(this, { source, from, to });
  }

  /** The value of a row without its length, or else all its bytes. A record and its headers have a key and a value. */
  static allOf({ source, from, to, kind, region, value }) {
    const last = (size) => new Content(source, to - Math.max(0, size), to);
    const of = (range) => new Content(source, range.from, range.to);
    if (kind === 'header') {
      const key = source.sized(from);
      return [of(key), of(source.sized(key.to))];
    }
    if (kind === 'record') {
      const record = source.record(from);
      return record.key.from < record.key.to ? [of(record.key), of(record.value)] : [of(record.value)];
    }
    const [, isCompact, length] = /len(\+1)?=(-?\d+)$/.exec(splitValue(value).prefix) ?? [];
    if (length) return [last(isCompact ? length - 1 : Number(length))];
    // The tree does not show the int32 before a key or value of magic 0 or 1.
    return [last(to - from - (kind === 'bytes' && region === 'record' ? 4 : 0))];
  }

  /** The exact text, or undefined if the bytes are not UTF-8. */
  get exact() {
    try {
      return decodeUtf8(this.source.slice(this.from, this.to), { fatal: true });
    } catch {
      return undefined;
    }
  }

  /** The printable text between two offsets. Each character belongs to the range that has its first byte. */
  show(from, to) {
    return printable(this.source.slice(this.#boundary(from), this.#boundary(to)));
  }

  /** The beginning of the text, or the part around a match in it. */
  excerpt(match) {
    const isInside = match && match.to > this.from && match.from < this.to;
    const from = Math.max(this.from, isInside ? match.from - BEFORE_MATCH : 0);
    const to = from + EXCERPT;
    return `${from > this.from ? '…' : ''}${this.show(from, to)}${to < this.to ? '…' : ''}`;
  }

  /** The first offset from `at` on that is not inside a character, which has at most three more bytes. */
  #boundary(at) {
    if (at <= this.from) return this.from;
    const end = Math.min(at + 3, this.to);
    const first = this.source.slice(Math.min(at, end), end).findIndex((byte) => byte >> 6 !== 2);
    return first < 0 ? end : at + first;
  }
}
