// Finds the places that the command's errors name: the path of a field, or an offset.

/** A name and its index, if it has one: `partitions`, `partitions[0]` or `batch 0`. */
const PATH_STEP = /^([a-z]\w*)(?:\[(\d+)\]|(?<=^batch|^record) (\d+))?$/;

/** An offset as errors print it. One in decompressed records comes with the offset of their batch. */
const ERROR_OFFSET = /^(?:at )?byte (\d+)( of the decompressed records(?: of the batch at byte (\d+))?)?$/i;

/** Kafka's schemas, the command's JSON and the library spell a name in different ways. They have the same key. */
const keyOf = (name) => name.toLowerCase().replaceAll('_', '');

/** The steps of a path such as `responses[0].partitions[0].records, batch 0, record 1, value`. Other texts have none. */
function parsePath(text) {
  const parts = text.toLowerCase().replace(/^\./, '').split(/\.|, ?/);
  const matches = parts.map((part) => PATH_STEP.exec(part));
  if (matches.includes(null)) return [];
  const steps = matches.map(([, name, inBrackets, afterSpace]) => {
    const index = inBrackets ?? afterSpace;
    return { key: keyOf(name), index: index === undefined ? undefined : Number(index) };
  });
  // A name alone is an ordinary search.
  return steps.length > 1 || steps[0].index !== undefined ? steps : [];
}

/** An offset such as `0x84` or `at byte 132`. As in the tree, a plus sign means decompressed records. */
function parseOffset(text) {
  const [, sign, inHex] = /^(\+?)(0x[\da-f]+)$/i.exec(text) ?? [];
  if (inHex) return { at: Number(inHex), isInner: sign === '+' };
  const [, inDecimal, ofRecords, batchAt] = ERROR_OFFSET.exec(text) ?? [];
  if (!inDecimal) return undefined;
  return { at: Number(inDecimal), isInner: Boolean(ofRecords), batchAt: batchAt && Number(batchAt) };
}

/** The selections in a message that a query names by a path or an offset. */
function findPlaces(message, { path, offset }) {
  if (!offset) return followPath(message, path).map((row) => message.whole(row));
  const holders = sourcesOf(message, offset).filter(({ start, end }) => offset.at >= start && offset.at < end);
  return holders.map((source) => message.found(source, { from: offset.at, to: offset.at + 1 }));
}

/** The bytes that an offset may refer to. */
function sourcesOf(message, { isInner, batchAt }) {
  if (!isInner) return [message.bytes];
  const isInBatch = ([index]) => batchAt === undefined || message.rows[index].parent.from === batchAt;
  return [...message.decompressed].filter(isInBatch).map(([, source]) => source);
}

/**
 * The rows at the end of a path. It may begin at any depth, and a step without an index leads through all elements. If the
 * tree lacks the rest of a path, because of an error or a limit, the path ends at the last row that it reaches.
 */
function followPath(message, steps) {
  const [root] = message.rows;
  const ends = [];
  let rows = steps.length ? [root] : [];
  for (const step of steps) {
    rows = rows.flatMap((row) => {
      const found = takeStep(message, row, step);
      if (!found.length && row !== root && mayLackRows(row)) ends.push(row);
      return found;
    });
  }
  return [...new Set(rows.concat(ends))];
}

/** Whether a row may have parts that the tree does not show. */
const mayLackRows = (row) => row.isDamaged || row.unlisted || row.summary || row.kind === 'header';

/** The nearest rows within a row that a step names. */
function takeStep(message, outer, step) {
  if (!outer.children) return [];
  const members = membersOf(message, outer);
  const found =
    step.index === undefined
      ? members.filter(({ name }) => keyOf(name) === step.key)
      : [outer, ...members].flatMap((list) => elementOf(message, list, step) ?? []);
  return found.length ? [...new Set(found)] : members.flatMap((member) => takeStep(message, member, step));
}

/** The children of a row. Paths do not mention tagged fields and compressed records, so their rows are included. */
function membersOf(message, row) {
  const isWrapper = ({ name, index, isInner }) =>
    name === 'tagged_fields' || (!isInner && message.rows[index + 1]?.isInner);
  return message.childrenOf(row).flatMap((child) => (isWrapper(child) ? [child, ...message.childrenOf(child)] : child));
}

/** The element of a list that a step names, or else the summary that stands for it. */
function elementOf(message, list, { key, index }) {
  if (!list.children) return undefined;
  const members = membersOf(message, list);
  const isNamed = (row) => [row.parent.name, row.name.replace(/\[\d+\]$/, ''), wordFor(row)].map(keyOf).includes(key);
  const listed = members.find(({ number }) => number === index);
  if (listed) return isNamed(listed) ? listed : undefined;
  const summary = members.find(({ unlisted, parent }) => index >= parent.listed && index < parent.listed + unlisted);
  const row = summary?.elements?.get(index) ?? summary;
  return row && isNamed(row) ? row : undefined;
}

/** What errors call an element that is not in an array. */
function wordFor(row) {
  if (isBatch(row)) return 'batch';
  return /^(records?|messages|v[01])$/.test(row.kind) ? 'record' : '';
}
