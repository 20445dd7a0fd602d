// Decides what a search matches. Case never matters.

/** Removes the separators between words, so that `delivery_count`, `delivery count` and `DeliveryCount` are one name. */
const joinWords = (text) => text.replace(/(?<=[a-z])[\s_-]+(?=[a-z])/g, '');

/** The text in the search box. */
class Query {
  constructor(text) {
    this.lower = text.toLowerCase();
    this.name = joinWords(this.lower);
    /** Matches a string with one character per byte, if the bytes are the query in UTF-8 or the query is their hex. */
    this.pattern = new RegExp([...hexPatterns(text), textPattern(text)].join('|'), 'g');
    this.path = parsePath(text);
    this.offset = parseOffset(text);
  }

  /** Whether a value from a message contains the query, with the same separators. */
  isInValue(text) {
    return text.toLowerCase().includes(this.lower);
  }

  /** Whether a name or a description contains the query, or a name that has its words. */
  isInWords(text) {
    const lower = text.toLowerCase().replaceAll('`', '');
    return lower.includes(this.lower) || lower.replaceAll('_', '').includes(this.name);
  }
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
