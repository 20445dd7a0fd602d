// Decides what a search matches. Case never matters.

/** Removes the separators between words, so that `delivery_count`, `delivery count` and `DeliveryCount` are one name. */
const joinWords = (text) => text.replace(/(?<=[a-z])[\s_-]+(?=[a-z])/g, '');

/** How well a text fits a query. `offset 12` is a PART of `offset 120`, WORDS of `at offset 12`, and the WHOLE of `offset 12`. */
const Fit = { PART: 0, WORDS: 1, WHOLE: 2 };

/** A character that continues a word or a number. An ellipsis may have cut one off. */
const IN_WORD = '[\\p{L}\\p{N}_…]';

/** The text in the search box. */
class Query {
  #words;
  #wholeWords;
  #wholeText;

  constructor(text) {
    this.lower = text.toLowerCase();
    this.name = joinWords(this.lower);
    /** Matches a string with one character per byte, if the bytes are the query in UTF-8 or the query is their hex. */
    this.pattern = new RegExp([...hexPatterns(text), textPattern(text)].join('|'), 'g');
    this.path = parsePath(text);
    this.offset = parseOffset(text);
    const words = wordsPattern(this.lower);
    this.#words = new RegExp(words, 'u');
    this.#wholeWords = new RegExp(`(?<!${IN_WORD})${words}(?!${IN_WORD})`, 'u');
    this.#wholeText = new RegExp(`^${words}$`, 'u');
  }

  /** Whether a value from a message contains the query, with the same separators. */
  isInValue(text) {
    return text.toLowerCase().includes(this.lower);
  }

  /** Whether a name or a description contains the words of the query, whatever separates them. */
  isInWords(text) {
    return this.#words.test(plain(text));
  }

  /** The `Fit` of a text. It is `PART` for a text that lacks the query. */
  fitOf(text) {
    const lower = plain(text);
    if (this.#wholeText.test(lower)) return Fit.WHOLE;
    return this.#wholeWords.test(lower) ? Fit.WORDS : Fit.PART;
  }
}

const plain = (text) => text.toLowerCase().replaceAll('`', '');

/**
 * A pattern for the words and numbers of a query. Any separator or none may be between two of them, so that `kip 709`,
 * `kip709` and `KIP-709` are the same. Within a word, it allows only the underscores of a name: `isr` is not in `is read`.
 */
function wordsPattern(lower) {
  const escape = (word) => word.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replace(/(?<=[a-z\d])(?=[a-z\d])/g, '_?');
  // A second separator before a number is its sign.
  const withNumbers = (part) => part.split(/(?<=[a-z])[\s_-]?(?=\d)/).map(escape).join('[\\s_-]?');
  return lower.split(/(?<=[a-z\d])[\s_-]+(?=[a-z])/).map(withNumbers).join('[\\s_-]*');
}

function textPattern(text) {
  const encoder = new TextEncoder();
  const inUtf8 = (form) => Array.from(encoder.encode(form), (byte) => `\\x${hex(byte)}`).join('');
  const inAnyCase = (character) => [...new Set([character, character.toLowerCase(), character.toUpperCase()])];
  return Array.from(text, (character) => `(?:${inAnyCase(character).map(inUtf8).join('|')})`).join('');
}

/** One pattern if the text is hex, and otherwise none. */
function hexPatterns(text) {
  const isHex = /^(0x)?([0-9a-f]{2} *)+$/i.test(text);
  return isHex ? [text.replace(/^0x| /gi, '').replace(/../g, '\\x$&')] : [];
}
