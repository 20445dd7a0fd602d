// Converts between selections and the parameters `at` and `field` of an address.

/** The name of a field in links, such as `Responses.Partitions.Records`. All elements of an array share one name. */
function nameOf(message, row) {
  const path = message.path(row);
  const isNamed = (outer) => !outer.name.endsWith(']') && (outer === row || outer.name !== 'tagged_fields');
  const named = (path.length > 1 ? path.slice(1) : path).filter(isNamed);
  return named.map(({ name }) => name).join('.');
}

/** The parameters for a selection, such as `at=0x9c-0xaa`. The last byte is included. */
function linkTo(message, { row, from, to, absent }) {
  if (absent) return `field=${encodeURIComponent(absent)}`;
  const range = (span) => `0x${hex(span.from, 1)}-0x${hex(span.to - 1, 1)}`;
  const at = range({ from, to }) + (row.isInner ? `/${range(row)}` : '');
  const isEnough = resolveBytes(message, at).row === row;
  return isEnough ? `at=${at}` : `at=${at}&field=${encodeURIComponent(nameOf(message, row))}`;
}

/** Selects the row with exactly these bytes, and the name if there is one. Of several rows, selects the innermost. */
function resolveBytes(message, at, name) {
  const [outer, inner] = at.split('/').map((range) => {
    const [from, last = from] = range.split('-').map(Number);
    return { from, to: last + 1 };
  });
  const isAt = (row, { from, to }) => row.from === from && row.to === to;
  const wanted = inner ?? outer;
  const isInSource = (row) => row.isInner === Boolean(inner) && (!inner || isAt(message.outer(row), outer));
  const isWanted = (row) => isAt(row, wanted) && isInSource(row) && (!name || nameOf(message, row) === name);
  const summaries = message.rows.filter((row) => row.elements && isInSource(row));
  const summary = summaries.findLast(({ from, to }) => from <= wanted.from && wanted.to <= to);
  const unlisted = summary?.elements.at(wanted.from);
  const row = unlisted && isWanted(unlisted) ? unlisted : message.rows.findLast(isWanted);
  if (row) return message.whole(row);
  const from = Math.max(message.bytes.start, Math.min(outer.from, message.bytes.end - 1));
  const to = Math.min(outer.to, message.bytes.end);
  return from < to ? message.range(from, to) : message.whole(message.rows[0]);
}

/** Selects the first field with a name or a path. If the message lacks a declared field, selects the place where it would be. */
function resolveName(message, schema, name) {
  const named = (names, outer) => {
    const wanted = names.join('.');
    return message.rows.slice(outer.index, outer.end).find((row) => nameOf(message, row) === wanted);
  };
  const [all] = message.rows;
  const names = name.split('.');
  const row = named(names, all);
  if (row) return message.whole(row);
  if (!schema.find(names)) return message.whole(followPath(message, parsePath(name))[0] ?? all);
  const body = message.childrenOf(all).find((part) => part.name === all.name) ?? all;
  const missing = names.findIndex((_, i) => !named(names.slice(0, i + 1), body));
  const present = names.slice(0, missing);
  const isTagged = schema.find(names.slice(0, missing + 1))?.tag !== undefined;
  const place = (isTagged && named([...present, 'tagged_fields'], body)) || named(present, body) || body;
  return { ...message.whole(place), absent: name };
}
