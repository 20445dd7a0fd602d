'use strict';
// Creates elements, and formats the texts in them.
//
// The script of a page consists of the files that `SCRIPT` in html.rs lists. This one comes first.

/** Creates an element with attributes, listeners such as `onclick`, and children. Skips attributes that are undefined. */
function element(name, attributes, ...children) {
  const created = document.createElement(name);
  for (const [key, value] of Object.entries(attributes)) {
    if (key.startsWith('on')) created.addEventListener(key.slice(2), value);
    else if (value !== undefined) created.setAttribute(key, value);
  }
  created.append(...children);
  return created;
}

const hex = (number, digits = 2) => number.toString(16).padStart(digits, '0');
const count = (number, one) => `${number.toLocaleString('en')} ${one}${number === 1 ? '' : 's'}`;
/** A byte as a character: a dot unless it is printable ASCII. */
const graphic = (byte) => (byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·');

/** The nodes of a description, in which backticks enclose code. */
function prose(text) {
  return text.split(/`([^`]+)`/).map((part, i) => (i % 2 ? element('code', {}, part) : part));
}

/** The nodes of a text in which a line may end between the words of long names, such as `Topics.LeaderEpoch`. */
function breakable(text) {
  const words = (name) => name.split(/(?<=[a-z\d])(?=[A-Z])|(?<=[_.])(?=[A-Za-z])/);
  const withBreaks = (name) => words(name).flatMap((word, i) => (i ? [element('wbr', {}), word] : [word]));
  return text.split(/([\w.]{15,})/).flatMap((part, i) => (i % 2 ? withBreaks(part) : [part]));
}

/** Formats the texts that are directly in the selected elements, with `prose` or `breakable`. */
function formatTexts(selector, format) {
  for (const parent of document.querySelectorAll(selector)) {
    const texts = Array.from(parent.childNodes).filter((node) => node instanceof Text);
    for (const text of texts) text.replaceWith(...format(text.data));
  }
}

/** Splits the text `"k5" (varint len=2)` into the value and its prefix. */
function splitValue(text) {
  const parts = /^(.*) \(((?:compact,|int16|int32|varint) (?:len(?:\+1)?=-?\d+|n\+1))\)$/s.exec(text);
  return parts ? { value: parts[1], prefix: parts[2] } : { value: text, prefix: '' };
}
