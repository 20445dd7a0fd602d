// Finds the JSON of a row. The command has written it, as one document for each header, body and batch.

/** Why a row has no JSON on the page. */
const NO_JSON = {
  large: 'Not copied: the page leaves out this JSON because of its size. `kafka-view json` prints it.',
  largeBatch: `Not copied: the page leaves out this JSON because of its size. ${PRINT_RECORDS}`,
  damaged: 'Not copied: this part of the message is damaged or cut off. You can copy the intact fields in it.',
  repeated: 'Not copied: a later tagged field with the same tag replaces this one.',
  omitted: 'Not copied: JSON leaves out tagged fields that have their default value, and fields after an error.',
};

/** Whether a row is a plain number outside the documents, such as a length. */
const isPlainNumber = (row) => !row.pointer && !row.children && /^-?\d+$/.test(row.value);

/** Whether a row represents a value. Other rows are only part of the encoding, or count hidden elements. */
const hasJson = (row) => row.document !== undefined || row.pointer !== '' || isPlainNumber(row);

/** Returns the JSON of a row as `{ text }`, or else the reason as `{ refusal }`. */
function jsonOf(message, row) {
  if (row.isDamaged) return { refusal: NO_JSON.damaged };
  if (isPlainNumber(row)) return { text: row.value };
  const path = message.path(row);
  const start = path.findLastIndex(({ document }) => document !== undefined);
  const steps = path.slice(start + 1).filter(({ pointer }) => pointer);
  const isReplaced = ({ parent, index, pointer }) =>
    message.childrenOf(parent).some((other) => other.index > index && other.pointer === pointer);
  if (path[start].document === null) return { refusal: isBatch(path[start]) ? NO_JSON.largeBatch : NO_JSON.large };
  if (steps.some(isReplaced)) return { refusal: NO_JSON.repeated };
  const keys = steps.flatMap(({ pointer }) => pointer.split('/'));
  const text = extract(path[start].document, keys);
  return text === undefined ? { refusal: NO_JSON.omitted } : { text };
}

/**
 * Returns a value within compact JSON, indented. Strings and numbers keep their spelling, because JavaScript would round
 * an int64 and undo escapes. Their indices stand in for them while the JSON is parsed.
 */
function extract(json, keys) {
  const scalars = [];
  const toIndex = (token) => (token.endsWith(':') ? token : scalars.push(token) - 1);
  const root = JSON.parse(json.replace(/"[^"\\]*(?:\\.[^"\\]*)*":?|-?\d[\d.e+-]*/g, toIndex));
  const value = keys.reduce((outer, key) => outer?.[key], root);
  return JSON.stringify(value, null, 2)?.replace(/"\w*"|\d+/g, (token) => (token[0] === '"' ? token : scalars[token]));
}
