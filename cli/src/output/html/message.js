// The fields of a message.
//
// A selection is `{ row, from, to }`: a row, and all or some of its bytes in the message. It may also have `match`, the
// range in the row's source that a search has found, or `absent`, the name of a field that the message lacks.
// `isWeak` says that a search has found only the type, the description or the compressed bytes of the row, and `isPlace`
// that the query is its path or its offset. `cursor` is the byte that the grid scrolls to, if that is not the first one.

/** Whether a row is a batch, or a message of magic 0 or 1 that is not inside another. */
const isBatch = (row) => row.region === 'batch' && row.document !== undefined;

/** Whether a row is an element of an array, a batch, a record or a header of a record. */
const isElement = (row) => isBatch(row) || /^(records\/)?\d+$/.test(row.pointer);

/** Orders two selections of a message by their rows. The elements of a summary share its index. */
const compareRows = ({ row: one }, { row: other }) => one.index - other.index || one.from - other.from;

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
      // The number of children that are elements. Each has its index in the list as `number`.
      listed: 0,
      // One row stands for the end of a long list. This is the number of elements in it.
      unlisted: texts[name].startsWith('and ') ? parseInt(texts[name].slice(4)) : 0,
      searched: [name, kind, about, value],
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
    const summaries = this.rows.filter((row) => row.unlisted);
    /** The number of elements that have no rows. */
    this.unlisted = summaries.reduce((sum, row) => sum + row.unlisted, 0);
    for (const summary of summaries) summary.elements = Unlisted.of(summary);
    this.hasRecords = this.rows.some(({ kind }) => kind === 'records');
    this.mayHideBatches = this.hasRecords && summaries.some(({ kind }) => kind === 'batches' || kind === 'elements');
    this.lacksRecords = this.rows.some((row) => !row.source);
  }

  /** Gives each row its parent, its place among its siblings, the index after its last descendant, and its bytes. */
  #connectRows() {
    const open = [];
    for (const row of this.rows) {
      while (open.length > row.depth) open.pop().end = row.index;
      row.parent = open.at(-1);
      row.place = row.parent ? ++row.parent.children : 1;
      if (isElement(row)) row.number = row.parent.listed++;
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

  /** The selection of a match in a source: the field that contains it, or else its bytes if the grid has them. */
  found(source, match) {
    const row = source.around(match.from, match.to);
    // A match across decompressed records belongs to the row of the compressed bytes, which has other offsets.
    if (source !== row.source) return this.whole(row);
    if (row.isInner) return { ...this.whole(row), match };
    const isField = row.parent && !row.unlisted && row === source.at(match.from);
    return { ...(isField ? this.whole(row) : { row, ...match }), match, cursor: match.from };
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

  /**
   * Finds a query in the texts of the rows and in the bytes, and returns selections in the order of the rows. A field is
   * one match, and so is a record that the tree leaves out. In elements that cannot be told apart, each occurrence is one.
   * Each match in a summary takes one from `room.left`.
   */
  find(query, room) {
    const byRow = new Map();
    for (const source of [this.bytes, ...this.decompressed.values()]) {
      source.find(query, (match) => this.#addMatch(byRow, source, match, room));
    }
    for (const summary of this.rows.filter((row) => row.elements)) this.#addLabels(byRow, summary, query, room);
    const [isInWords, isInValue] = [query.isInWords, query.isInValue].map((isIn) => {
      const known = [];
      return (number) => (known[number] ??= isIn.call(query, this.texts[number]));
    });
    // The first row is the message as a whole, which has no line in the tree. Only its bytes can match.
    const found = byRow.get(this.rows[0]) ?? [];
    for (const row of this.rows.slice(1)) {
      const [name, kind, about, value] = row.searched;
      const selections = byRow.get(row);
      const isNamed = isInWords(name) || isInValue(value);
      if (selections && (row.unlisted || !isNamed)) found.push(...selections);
      else if (isNamed) found.push(this.whole(row));
      else if (isInWords(kind) || isInWords(about)) found.push({ ...this.whole(row), isWeak: true });
    }
    return found;
  }

  /** Adds a match to the selections of its row. Returns the offset from which another match would count. */
  #addMatch(byRow, source, match, room) {
    const first = source.at(match.from);
    const summary = first.unlisted ? first : first.summary;
    if (summary && --room.left < 0) return summary.to;
    const selection = this.found(source, match);
    const { row } = selection;
    // Codecs store new text as it is, so the compressed bytes often repeat a match in the records.
    selection.isWeak = this.decompressed.has(row.index);
    const listed = row.summary ?? row;
    if (!byRow.has(listed)) byRow.set(listed, []);
    const selections = byRow.get(listed);
    if (row.unlisted || selections.at(-1)?.row !== row) selections.push(selection);
    if (row.unlisted) return match.to;
    // In a field that has been found, only a match that reaches beyond its end can be new.
    const size = match.to - match.from;
    return Math.max(match.from + 1, first.children ? 0 : first.to - size + 1);
  }

  /** Adds the elements whose labels match to the selections of their summary, unless their bytes have matched. */
  #addLabels(byRow, summary, query, room) {
    const selections = byRow.get(summary) ?? [];
    const known = new Set(selections.map(({ row }) => row));
    for (const { row, isWeak } of summary.elements.find(query)) {
      if (known.has(row)) continue;
      if (--room.left < 0) break;
      selections.push({ ...this.whole(row), isWeak });
    }
    if (selections.length) byRow.set(summary, selections.sort(compareRows));
  }

  /** The best `Fit` among the texts in which `find` has found a query. */
  fitOf({ row, match, isWeak }, query) {
    const value = splitValue(row.value).value.replace(/^"(.*)"$/s, '$1');
    const labels = isWeak ? [row.kind, row.about] : [row.name, value];
    // One more character on each side tells whether the match is part of a longer word.
    const around = (content) => content.show(match.from - 1, match.to + 1);
    const contents = match ? Content.allOf(row).filter(({ from, to }) => from <= match.from && match.to <= to) : [];
    return Math.max(...[...labels, ...contents.map(around)].map((text) => query.fitOf(text)));
  }

  /** The texts in a selection. A match in a summary comes with the text around it. */
  contentsOf(selection) {
    const { row, from, to, match } = selection;
    if (this.isPart(selection) && !(match && row.unlisted)) return [new Content(row.source, from, to)];
    const contents = Content.allOf(row);
    // The headers of a record follow its value.
    const { to: end } = contents.at(-1);
    return match?.to > end ? [...contents, new Content(row.source, end, row.to)] : contents;
  }
}
