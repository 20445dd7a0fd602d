'use strict';
// The bytes and fields of a message.
//
// The script of a page consists of message.js, lines.js, schema.js, view.js and page.js, in this order.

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
/** Bytes as a string with one character each. */
const binary = (bytes) => Array.from(bytes, (byte) => String.fromCharCode(byte)).join('');
const camelCase = (name) => name[0].toLowerCase() + name.slice(1).replace(/_(.)/g, (_, letter) => letter.toUpperCase());

/** Splits the text `"k5" (varint len=2)` into the value, its prefix, and the length of its content. */
function splitValue(text) {
  const parts = /^(.*) \(((?:compact,|int16|int32|varint) (?:len(\+1)?=(-?\d+)|n\+1))\)$/s.exec(text);
  if (!parts) return { value: text, prefix: '', length: 0 };
  return { value: parts[1], prefix: parts[2], length: Number(parts[4]) - (parts[3] ? 1 : 0) };
}

/** Splits the numbers from `first` to `last` where `key` changes, into pairs of a start and an end. */
function runs(first, last, key) {
  const found = [];
  for (let at = first, previous; at < last; at++) {
    const current = key(at);
    if (current !== previous) found.push([at, at]);
    found.at(-1)[1] = at + 1;
    previous = current;
  }
  return found;
}

/** The bytes and fields of a message. Offsets count from the start of the input. */
class Message {
  constructor({ start, bytes, texts, rows }) {
    this.start = start;
    // Searching a string is much faster than searching an array.
    this.binary = atob(bytes);
    this.bytes = Uint8Array.from(this.binary, (character) => character.charCodeAt(0));
    this.end = start + this.bytes.length;
    this.texts = texts;
    this.rows = rows.map(([depth, name, kind, value, about, region, from, size, isInner], index) => ({
      index,
      depth,
      name: texts[name],
      kind: texts[kind],
      value: texts[value],
      about: texts[about],
      region: texts[region],
      // The offsets of an inner row count from the start of the decompressed records.
      from,
      to: from + size,
      isInner: isInner === 1,
      children: 0,
      searched: [name, value],
    }));
    // The innermost row of each byte. Inner rows come later and replace those around them.
    this.rowOfByte = new Uint32Array(this.bytes.length);
    const open = [];
    for (const row of this.rows) {
      while (open.length > row.depth) open.pop().end = row.index;
      row.parent = open.at(-1);
      row.place = row.parent ? ++row.parent.children : 1;
      open.push(row);
      if (!row.isInner) this.rowOfByte.fill(row.index, row.from - start, row.to - start);
    }
    for (const row of open) row.end = this.rows.length;
    let leaves = 0;
    for (const row of this.rows) if (!row.children && row.to > row.from) row.isOdd = leaves++ % 2 === 1;
  }

  slice(from, to) {
    return this.bytes.subarray(from - this.start, to - this.start);
  }

  at(offset) {
    return this.rows[this.rowOfByte[offset - this.start]];
  }

  /** The bytes of a row. Those of decompressed records are the compressed ones around them. */
  span(row) {
    while (row.isInner) row = row.parent;
    return { from: row.from, to: row.to };
  }

  /** The innermost row that contains a range of bytes. */
  around(from, to) {
    let row = this.at(from);
    while (row.parent && to > row.to) row = row.parent;
    return row;
  }

  /** The rows around a row and the row itself, without the message as a whole. */
  path(row) {
    return row.parent ? [...this.path(row.parent), row] : [];
  }

  /** The name of a field in links, such as `Responses.Partitions.Records`. All elements of an array have the same. */
  nameOf(row) {
    const names = this.path(row).map(({ name }) => name);
    return (names.length > 1 ? names.slice(1) : names).filter((name) => !name.endsWith(']')).join('.');
  }

  childrenOf(row) {
    const children = [];
    for (let at = row.index + 1; at < row.end; at = this.rows[at].end) children.push(this.rows[at]);
    return children;
  }

  /** A field as JSON. A body looks as `kafka-view json` prints it. */
  json(row, indent = '\n') {
    const inner = `${indent}  `;
    const list = (items) => (items.length ? inner + items.join(`,${inner}`) + indent : '');
    const children = this.childrenOf(row);
    const { value, length } = splitValue(row.value);
    if (row.kind.startsWith('[]') && children.length) {
      return `[${list(children.slice(1).map((child) => this.json(child, inner)))}]`;
    }
    if (row.kind === 'struct' || value === 'struct' || (children.length && row.kind !== 'records')) {
      const fields = children.flatMap((child) => (child.name === 'tagged_fields' ? this.childrenOf(child) : [child]));
      const named = fields.filter(({ name }) => !/^(length|marker|tagged_fields|tag \d+)$/.test(name));
      return `{${list(named.map((child) => `${JSON.stringify(camelCase(child.name))}: ${this.json(child, inner)}`))}}`;
    }
    if (value === 'null' || /^(u?int|var|bool|float)/.test(row.kind)) {
      const number = value.split(' ')[0];
      // JSON has no such numbers.
      return /NaN|inf/.test(number) ? JSON.stringify(number.replace('inf', 'Infinity')) : number;
    }
    if (row.isInner || !/^(nullable_)?(string|bytes|records|uuid)$/.test(row.kind))
      return JSON.stringify(value || row.name);
    const content = row.kind === 'records' ? this.slice(children[0].to, row.to) : this.slice(row.to - length, row.to);
    if (row.kind === 'uuid') {
      const text = btoa(binary(this.slice(row.from, row.to)));
      return JSON.stringify(text.replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', ''));
    }
    const isText = row.kind.endsWith('string') || (row.region === 'record' && value.startsWith('"'));
    return JSON.stringify(isText ? new TextDecoder().decode(content) : btoa(binary(content)));
  }

  /** Finds a text in names and values, and the bytes that equal it as text or as hex. Each row is found once. */
  find(query) {
    const lower = query.toLowerCase();
    const isHit = this.texts.map((text) => text.toLowerCase().includes(lower));
    const isFound = ({ searched: [name, value] }) => isHit[name] || isHit[value];
    const found = this.rows.map((row) => (isFound(row) ? { row } : undefined));
    const patterns = [binary(new TextEncoder().encode(query))];
    if (/^(0x)?([0-9a-f]{2} ?)+$/i.test(query)) {
      const pairs = query.replace(/^0x| /gi, '').match(/../g);
      patterns.push(binary(pairs.map((pair) => parseInt(pair, 16))));
    }
    for (const pattern of patterns.filter(({ length }) => length > 1)) {
      for (let at = this.binary.indexOf(pattern); at >= 0; at = this.binary.indexOf(pattern, at + 1)) {
        const [from, to] = [this.start + at, this.start + at + pattern.length];
        const row = this.around(from, to);
        found[row.index] ??= { row, from, to };
      }
    }
    return found.filter(Boolean);
  }
}
