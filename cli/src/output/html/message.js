// The fields of a message.
//
// A selection is `{ row, from, to }`: a row, and all or some of its bytes in the message. It may also have `match`, the
// offset of a text that was found in decompressed records, or `absent`, the name of a field that the message lacks.

/** The bytes and fields of a message, from `data` in data.rs. Offsets count from the start of the input. */
class Message {
  constructor({ start, bytes, masked, texts, rows, decompressed, documents, damaged }) {
    this.texts = texts;
    this.rows = rows.map(([depth, name, kind, value, about, region, from, size, isInner, pointer], index) => ({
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
      pointer: texts[pointer],
      document: documents[index],
      children: 0,
      searched: [name, value],
    }));
    for (const index of damaged) this.rows[index].isDamaged = true;
    this.bytes = new Bytes(bytes, start, this.rows, this.rows[0]);
    for (const [from, to] of masked) this.bytes.mask(from, to);
    /** The decompressed records that the page has, by the index of the row with their compressed bytes. */
    this.decompressed = new Map();
    for (const [index, base64] of Object.entries(decompressed)) {
      this.decompressed.set(Number(index), new Bytes(base64, 0, this.rows, this.rows[index]));
    }
    this.digits = Math.max(4, hex(this.bytes.end).length);
    this.#connectRows();
  }

  /** Gives each row its parent, its place among its siblings, the index after its last descendant, and its bytes. */
  #connectRows() {
    const open = [];
    for (const row of this.rows) {
      while (open.length > row.depth) open.pop().end = row.index;
      row.parent = open.at(-1);
      row.place = row.parent ? ++row.parent.children : 1;
      row.source = row.isInner ? this.decompressed.get(this.outer(row).index) : this.bytes;
      row.source?.assign(row);
      open.push(row);
    }
    for (const row of open) row.end = this.rows.length;
    let leaves = 0;
    for (const row of this.rows) if (!row.children && row.to > row.from) row.isOdd = leaves++ % 2 === 1;
  }

  /** The row itself, or the compressed records around it. */
  outer(row) {
    return row.isInner ? this.outer(row.parent) : row;
  }

  /** The selection of a whole row. */
  whole(row) {
    const { from, to } = this.outer(row);
    return { row, from, to };
  }

  /** Whether a selection has only some bytes of its row. */
  isPart({ row, from, to }) {
    const whole = this.whole(row);
    return from !== whole.from || to !== whole.to;
  }

  /** The selection of some bytes. */
  range(from, to) {
    return { row: this.bytes.around(from, to), from, to };
  }

  /** The rows around a row and the row itself, without the message as a whole. */
  path(row) {
    return row.parent ? [...this.path(row.parent), row] : [];
  }

  childrenOf(row) {
    const children = [];
    for (let at = row.index + 1; at < row.end; at = this.rows[at].end) children.push(this.rows[at]);
    return children;
  }

  /** Finds a query in names, values and bytes, and returns selections in the order of the rows. Each row is found once. */
  find(query) {
    const lower = query.toLowerCase();
    const isHit = this.texts.map((text) => text.toLowerCase().includes(lower));
    const isFound = ({ searched: [name, value] }) => isHit[name] || isHit[value];
    const found = this.rows.map((row) => (isFound(row) ? this.whole(row) : undefined));
    this.bytes.find(query, (from, to) => {
      const row = this.bytes.around(from, to);
      found[row.index] ??= { row, from, to };
    });
    for (const records of this.decompressed.values()) {
      records.find(query, (from, to) => {
        const row = records.around(from, to);
        found[row.index] ??= { ...this.whole(row), match: from };
      });
    }
    return found.filter(Boolean);
  }
}
