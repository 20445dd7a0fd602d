// One row, the summary, stands for the end of a long list. Records, their headers and batches state their own lengths, so
// the script can tell them apart, and makes a row for each one that the reader reaches.

/** How to see records that a page does not have. The page always has the bytes of their batch. */
const PRINT_RECORDS =
  'To print the records, copy their batch as hex, and pass it to `kafka-view records --json --hex -`.';

/** A batch of any magic begins with an int64 offset and an int32 length. So does a message inside a compressed one. */
const LOG_OVERHEAD = 12;
const MAGIC_AT = 16;

function endOfBatch(source, at) {
  const bytes = source.view(at, at + LOG_OVERHEAD);
  return bytes.byteLength < LOG_OVERHEAD ? Infinity : at + LOG_OVERHEAD + bytes.getUint32(8);
}

function describeBatch(source, from, to) {
  const [magic] = source.slice(from + MAGIC_AT, to);
  if (magic === undefined) return { name: 'RecordBatch', kind: 'cut' };
  const value = `offset ${source.view(from, to).getBigInt64(0)}`;
  return { name: magic < 2 ? 'Message' : 'RecordBatch', kind: `v${magic}`, value };
}

function describeRecord(source, from, to, { parent, isInner }) {
  const batch = isInner ? parent.parent : parent;
  const baseOffset = source.rows[batch.index + 1].value;
  const offset = BigInt(baseOffset) + BigInt(source.record(from).offsetDelta);
  return { name: 'Record', kind: 'record', value: `offset ${offset}` };
}

/** For each type of summary: where the element at an offset ends, and how its row differs from the summary. */
const ELEMENT_FORMATS = new Map([
  ['records', { end: (source, at) => source.sized(at).to, describe: describeRecord }],
  [
    'headers',
    {
      end: (source, at) => source.sized(source.sized(at).to).to,
      describe: () => ({ name: 'header', kind: 'header' }),
    },
  ],
  ['messages', { end: endOfBatch, describe: describeBatch }],
  [
    'batches',
    {
      end: endOfBatch,
      describe: (...span) => ({ ...describeBatch(...span), pointer: '', document: null, about: PRINT_RECORDS }),
    },
  ],
]);

/** The number of elements whose labels a search reads as one text. */
const LABELS_PER_BLOCK = 1000;

/** The elements that a summary stands for. Their rows have the summary's index, and are not among the message's rows. */
class Unlisted {
  #summary;
  #format;
  #starts;
  #rows = new Map();
  #blocks = [];

  /** Returns undefined if the elements cannot be told apart. */
  static of(summary) {
    return summary.source && ELEMENT_FORMATS.has(summary.kind) ? new Unlisted(summary) : undefined;
  }

  constructor(summary) {
    this.#summary = summary;
    this.#format = ELEMENT_FORMATS.get(summary.kind);
    /** The index of the first one in the list. */
    this.first = summary.parent.listed;
  }

  /** The row of the element that contains a byte. */
  at(offset) {
    const starts = this.#findStarts();
    let low = 0;
    let high = starts.length - 1;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (starts[middle] <= offset) low = middle;
      else high = middle - 1;
    }
    return this.get(this.first + low);
  }

  /** The row of the element with an index in the list, if it is one of these. */
  get(number) {
    const starts = this.#findStarts();
    const place = number - this.first;
    if (place < 0 || place >= starts.length) return undefined;
    if (!this.#rows.has(number)) this.#rows.set(number, this.#makeRow(number));
    return this.#rows.get(number);
  }

  /**
   * Yields each row whose name, value or type matches a query, and whether only its type does. There may be millions of
   * elements, so their labels are kept as long texts, and only the blocks whose text matches are examined.
   */
  *find(query) {
    const end = this.first + this.#findStarts().length;
    for (let block = 0, first = this.first; first < end; block++, first += LABELS_PER_BLOCK) {
      const length = Math.min(LABELS_PER_BLOCK, end - first);
      const labels = () => Array.from({ length }, (_, i) => this.#describe(first + i));
      this.#blocks[block] ??= labels()
        .map(({ name, kind, value }) => `${name}\n${kind}\n${value}`)
        .join('\n');
      if (!query.isInWords(this.#blocks[block])) continue;
      for (const [i, { name, kind, value }] of labels().entries()) {
        const isNamed = query.isInWords(name) || query.isInValue(value);
        if (isNamed || query.isInWords(kind)) yield { row: this.get(first + i), isWeak: !isNamed };
      }
    }
  }

  #findStarts() {
    if (!this.#starts) {
      const { source, from, to } = this.#summary;
      this.#starts = [];
      for (let at = from; at < to; at = this.#format.end(source, at)) this.#starts.push(at);
    }
    return this.#starts;
  }

  /** The bytes of an element, and how its row differs from the summary. */
  #describe(number) {
    const summary = this.#summary;
    const from = this.#starts[number - this.first];
    const to = this.#starts[number - this.first + 1] ?? summary.to;
    const described = this.#format.describe(summary.source, from, to, summary);
    return { from, to, value: '', ...described, name: `${described.name}[${number}]` };
  }

  #makeRow(number) {
    const summary = this.#summary;
    const { index, end, depth, place, parent, region, source, isInner } = summary;
    return {
      summary,
      index,
      end,
      depth,
      place,
      parent,
      region,
      source,
      isInner,
      number,
      about: 'The tree leaves out its fields, because the list is long.',
      pointer: isBatch(parent) ? `records/${number}` : String(number),
      children: 0,
      isOdd: number % 2 === 1,
      ...this.#describe(number),
    };
  }
}

/** Tells the reader how to see the elements that a summary stands for. */
function adviceOn(message, summary) {
  if (summary.elements) {
    return `To see one, search for a text in it, or for a name such as \`${summary.elements.at(summary.from).name}\`.`;
  }
  if (!summary.source) return PRINT_RECORDS;
  const records = ' Pass their records to `kafka-view records --json --from base64 -`.';
  return `\`kafka-view json\` prints all elements of the list.${message.hasRecords ? records : ''}`;
}
