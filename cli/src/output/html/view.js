// Draws a message: its bytes, its fields as a tree, and an explanation of what is selected.

/** The parts of a message that have a colour, and their names. */
const REGIONS = {
  frame: 'frame',
  header: 'header',
  body: 'body',
  batch: 'record batch',
  record: 'record',
  tags: 'tagged fields',
  rest: 'not decoded',
};

/** The explanation while nothing is selected. */
const HELP =
  'Its place, its bytes and its meaning appear here. Click to select it. Drag over bytes to select some of them. ' +
  'Arrow keys move through bytes and fields, and / starts a search.';

/** The number of bytes in an explanation. */
const MOST_BYTES = 48;

/** Shows a message. A row of its tree, or a range of bytes in a row, is selected; another one may be pointed at. */
class View {
  constructor(section) {
    this.section = section;
    this.message = new Message(JSON.parse(section.querySelector('.data').textContent));
    this.schema = new Schema(section.dataset.name);
    this.width = matchMedia('(max-width: 600px)').matches ? 8 : 16;
    this.digits = Math.max(4, hex(this.message.end).length);
    // At first, the message as a whole is selected, which has no line in the tree.
    this.selection = { row: this.message.rows[0], from: this.message.start, to: this.message.start };
    // The byte that the arrow keys move.
    this.cursor = this.message.start;
    this.folded = new Set();
    this.hits = [];

    this.grid = element('div', { class: 'bytes', role: 'grid', tabindex: 0, 'aria-label': 'Bytes' });
    this.tree = element('div', { class: 'tree', role: 'tree', 'aria-label': 'Fields' });
    this.details = element('section', { class: 'details', 'aria-label': 'Explanation' });
    this.status = element('p', { class: 'hidden', role: 'status' });
    const left = element('div', { class: 'left' }, this.drawLegend(), this.grid, this.details, this.status);
    const right = element('div', { class: 'right' }, this.drawTools(), this.tree);
    section.querySelector('.data').after(element('div', { class: 'panes' }, left, right));

    const lines = element('div', { role: 'presentation' });
    this.grid.append(this.drawColumns(), lines);
    this.bytes = new Lines(lines, this.grid, (line) => this.drawBytes(line));
    this.fields = new Lines(this.tree, this.tree, (line) => this.drawField(this.shown[line]));
    const total = Math.ceil(this.message.bytes.length / this.width);
    this.grid.style = `--width: ${this.width}; --digits: ${this.digits}; --total: ${total}`;
    this.bytes.reset(total);
    this.fold();
    this.explain(this.selection);
    this.linkErrors();
    this.listenToTree();
    this.listenToBytes();
  }

  drawLegend() {
    const present = new Set(this.message.rows.slice(1).map(({ region }) => region));
    const items = Object.keys(REGIONS).filter((region) => present.has(region));
    const drawn = items.map((region) => element('li', { class: region }, REGIONS[region]));
    return element('ul', { class: 'legend', 'aria-label': 'Colours' }, ...drawn);
  }

  drawTools() {
    const fold = (rows) => () => {
      this.folded = new Set(rows);
      this.fold();
    };
    const foldable = this.message.rows.filter((row) => row.children && row.depth > 1);
    return element(
      'div',
      { class: 'tools' },
      element('button', { onclick: fold(foldable) }, 'Fold all'),
      element('button', { onclick: fold([]) }, 'Unfold all'),
    );
  }

  /** Draws the last digits of the offsets above the bytes. */
  drawColumns() {
    const digits = Array.from({ length: this.width }, (_, i) => {
      return element('b', { class: i === 7 ? 'gap' : '' }, hex(i, 1));
    });
    return element(
      'div',
      { class: 'line columns', 'aria-hidden': true },
      element('span', { class: 'place' }),
      ...digits,
    );
  }

  /** Draws a line of bytes. Neighbours that look the same are one element. */
  drawBytes(line) {
    const { message, selection, pointed, cursor } = this;
    const first = message.start + line * this.width;
    const last = Math.min(first + this.width, message.end);
    const isIn = (at, span) => span && at >= span.from && at < span.to;
    const look = (at) => (isIn(at, selection) ? 'lit' : isIn(at, pointed) ? 'near' : '');

    const cellOf = (at) => [message.at(at).index, look(at), at === cursor, at - first < 8].join();
    const cells = runs(first, last, cellOf).map(([from, to]) => {
      const row = message.at(from);
      const classes = [
        row.region,
        look(from),
        row.isOdd && 'odd',
        (from === first || from === row.from) && 'first',
        (to === last || to === row.to) && 'last',
        to === first + 8 && 'gap',
        from === cursor && 'cursor',
      ];
      const attributes = { class: classes.filter(Boolean).join(' '), 'data-from': from, 'data-to': to };
      const id = from === cursor ? this.cursorId : undefined;
      const bytes = Array.from(message.slice(from, to), (byte) => hex(byte)).join(' ');
      return element('b', { ...attributes, id, role: 'gridcell', style: `--bytes: ${to - from}` }, bytes);
    });

    const characters = Array.from(message.slice(first, last), (byte) => {
      return byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : '·';
    });
    const isDot = (at) => characters[at - first] === '·';
    const text = runs(first, last, (at) => `${look(at)} ${isDot(at)}`).map(([from, to]) => {
      const attributes = { class: isDot(from) ? `dot ${look(from)}` : look(from), 'data-from': from, 'data-to': to };
      return element('i', attributes, characters.slice(from - first, to - first).join(''));
    });
    return element(
      'div',
      { class: 'line', role: 'row' },
      element('span', { class: 'place', role: 'rowheader' }, hex(first, this.digits)),
      ...cells,
      element('span', { class: 'text', 'aria-hidden': true }, ...text),
    );
  }

  drawField(row) {
    const { value, prefix } = splitValue(row.value);
    const isNumber = /^-?\d/.test(value) && /^(u?int|var|float)/.test(row.kind);
    const attributes = {
      class: `field ${row.region}${row.isHit ? ' found' : ''}`,
      style: `--depth: ${row.depth - 1}`,
      'data-row': row.index,
      role: 'treeitem',
      tabindex: row === this.current ? 0 : -1,
      'aria-selected': row === this.selection.row,
      'aria-level': row.depth,
      'aria-posinset': row.place,
      'aria-setsize': row.parent.children,
      'aria-expanded': row.children ? !this.folded.has(row) : undefined,
    };
    const name = element('span', { class: 'name' }, element('span', { class: 'fold' }), row.name);
    const cell = (classes, text, more) => element('span', { class: classes }, text, element('small', {}, more));
    return element(
      'div',
      attributes,
      element('span', { class: 'label' }, name, element('span', { class: 'kind' }, row.kind)),
      cell(isNumber ? 'value number' : 'value', value, prefix && ` ${prefix}`),
      // A plus sign marks an offset in decompressed records.
      cell('place', (row.isInner ? '+' : '') + hex(row.from, this.digits), ` +${row.to - row.from}`),
      element('span', { class: 'about' }, row.about),
    );
  }

  /** Explains a row, or a range of bytes in it. */
  explain({ row, from, to }) {
    const { message } = this;
    if (!row.parent && from === to) {
      this.details.replaceChildren(element('h2', {}, 'Point at a byte or a field'), element('p', {}, HELP));
      return;
    }
    const span = message.span(row);
    const isPart = from !== span.from || to !== span.to;
    const { value, prefix } = splitValue(row.value);
    // The page does not have the bytes of decompressed records.
    const bytes = row.isInner ? [] : message.slice(from, to);
    const text = Array.from(bytes.slice(0, MOST_BYTES), (byte) => hex(byte)).join(' ');
    const place = row.isInner ? row : { from, to };
    const facts = {
      type: isPart ? '' : [row.kind, prefix].filter(Boolean).join(', '),
      bytes: bytes.length > MOST_BYTES ? `${text} … and ${bytes.length - MOST_BYTES} more` : text,
      at: `0x${hex(place.from, this.digits)}, ${count(place.to - place.from, 'byte')}`,
      schema: isPart ? '' : this.schema.facts(message.path(row)),
    };
    if (row.isInner) facts.at += ' of the decompressed records';
    const path = message.path(row).map((outer) => {
      return element('button', { onclick: () => this.select({ row: outer }) }, outer.name);
    });
    const list = Object.entries(facts).filter(([, fact]) => fact);
    this.details.replaceChildren(
      element('nav', { class: 'path', 'aria-label': 'Path' }, ...path),
      element('h2', { class: row.region }, isPart ? `${count(to - from, 'byte')} of ${row.name}` : value || row.name),
      element('p', {}, isPart ? '' : row.about),
      element('dl', {}, ...list.flatMap(([name, fact]) => [element('dt', {}, name), element('dd', {}, fact)])),
      this.drawActions(row, isPart, bytes),
    );
  }

  drawActions(row, isPart, bytes) {
    const step = (text, by) => element('button', { onclick: () => this.step(by) }, text);
    const copy = (text, content) => element('button', { onclick: ({ target }) => copyText(content(), target) }, text);
    const actions = [step('← Previous', -1), step('Next →', 1)];
    if (!row.isInner) actions.push(copy('Copy hex', () => Array.from(bytes, (byte) => hex(byte)).join('')));
    if (!isPart) actions.push(copy('Copy JSON', () => this.message.json(row)));
    actions.push(copy('Copy link', () => location.href.split('#')[0] + this.link()));
    return element('div', { class: 'tools' }, ...actions);
  }

  /** Adds links to the errors of the message, which name a byte. */
  linkErrors() {
    for (const error of this.section.querySelectorAll('.error')) {
      const [, at] = / at byte (\d+)/.exec(error.textContent) ?? [];
      if (at) error.append(' ', element('a', { href: `#${this.section.id}&at=${at}` }, 'Show it'));
    }
  }

  /** The row that the keyboard reaches first. */
  get current() {
    return this.selection.row.parent ? this.selection.row : this.message.rows[1];
  }

  get cursorId() {
    return `${this.section.id}-${this.cursor}`;
  }

  lineOf(offset) {
    return Math.floor((offset - this.message.start) / this.width);
  }

  /** Draws the lines of some bytes again. */
  redrawBytes(...spans) {
    for (const span of spans.filter((span) => span && span.from < span.to)) {
      this.bytes.redraw(this.lineOf(span.from), this.lineOf(span.to - 1));
    }
  }

  /** Selects a row, or a range of bytes in it. */
  select({ row, from, to }, { isFocused = false } = {}) {
    const old = { ...this.selection, cursor: this.cursor };
    this.selection = from === undefined ? { row, ...this.message.span(row) } : { row, from, to };
    if (this.cursor < this.selection.from || this.cursor >= this.selection.to) this.cursor = this.selection.from;
    this.redrawBytes(old, { from: old.cursor, to: old.cursor + 1 }, this.selection);
    if (this.selection.from < this.selection.to) this.bytes.reveal(this.lineOf(this.cursor));
    this.selectField(isFocused);
    this.explain(this.selection);
    this.schema.light(this.message.path(row));
    if (!isFocused) this.status.textContent = `${row.name} ${row.value}`;
    // Some browsers refuse more than a few changes of the address per second.
    clearTimeout(this.timer);
    this.timer = setTimeout(() => history.replaceState(null, '', this.link()), 200);
  }

  /** Shows the selected row in the tree. */
  selectField(isFocused) {
    const folded = this.message
      .path(this.current)
      .slice(0, -1)
      .filter((outer) => this.folded.delete(outer));
    if (folded.length) this.fold();
    for (const field of this.tree.querySelectorAll('[tabindex="0"]')) {
      field.setAttribute('aria-selected', false);
      field.setAttribute('tabindex', -1);
    }
    const field = this.fields.reveal(this.current.line);
    field.setAttribute('aria-selected', this.selection.row === this.current);
    field.setAttribute('tabindex', 0);
    if (isFocused) field.focus({ preventScroll: true });
  }

  /** Selects the previous or next field that has no fields of its own. */
  step(by) {
    const { rows } = this.message;
    let at = this.selection.row.index + by;
    while (rows[at]?.children) at += by;
    if (rows[at]) this.select({ row: rows[at] });
  }

  /** Points at a row, or at nothing. */
  point(row) {
    if (row === this.pointed?.row) return;
    const old = this.pointed;
    this.pointed = row && { row, ...this.message.span(row) };
    this.fields.drawn(old?.row.line)?.classList.remove('near');
    this.fields.drawn(row?.line)?.classList.add('near');
    this.redrawBytes(old, this.pointed);
    this.explain(this.pointed ?? this.selection);
  }

  /** Draws the tree after a change of the folded rows. */
  fold() {
    this.shown = [];
    let end = 0;
    for (const row of this.message.rows.slice(1)) {
      if (row.index >= end) {
        this.shown.push(row);
        if (this.folded.has(row)) end = row.end;
      }
      // A row in a folded one shares its line.
      row.line = this.shown.length - 1;
    }
    // A folded row takes over the selection of the rows in it.
    const { row } = this.selection;
    const shown = this.shown[row.line] ?? row;
    if (shown !== row) this.selection = { row: shown, ...this.message.span(shown) };
    this.fields.reset(this.shown.length);
    this.fields.fill(Math.floor(this.current.line / Lines.BLOCK));
  }

  toggle(row) {
    if (!this.folded.delete(row)) this.folded.add(row);
    const before = this.fields.drawn(row.line).getBoundingClientRect().top;
    this.fold();
    const after = this.fields.reveal(row.line).getBoundingClientRect().top;
    this.tree.scrollTop += after - before;
  }

  /** Draws all lines for paper, or only the visible ones for the screen. */
  print(isPrinted) {
    for (const lines of [this.bytes, this.fields]) {
      lines.reset(lines.length);
      if (isPrinted) lines.fillAll();
    }
  }

  /** The keys are those that the ARIA practices recommend for trees. */
  listenToTree() {
    const rowOf = ({ target }) => this.message.rows[target.closest('.field')?.dataset.row];
    // Scrolling does not cause `pointermove`, so the explanation of the selected field stays.
    this.tree.addEventListener('pointermove', (event) => event.pointerType === 'touch' || this.point(rowOf(event)));
    this.tree.addEventListener('pointerleave', () => this.point());
    this.tree.addEventListener('click', (event) => {
      const row = rowOf(event);
      if (row && event.target.matches('.fold')) this.toggle(row);
      if (row) this.select({ row }, { isFocused: true });
    });
    this.tree.addEventListener('keydown', (event) => {
      const row = this.current;
      const isOpen = row.children && !this.folded.has(row);
      const toggled = () => {
        this.toggle(row);
        return row;
      };
      const target = {
        ArrowDown: () => this.shown[row.line + 1],
        ArrowUp: () => this.shown[row.line - 1],
        Home: () => this.shown[0],
        End: () => this.shown.at(-1),
        ArrowRight: () => (isOpen ? this.shown[row.line + 1] : row.children && toggled()),
        ArrowLeft: () => (isOpen ? toggled() : this.message.path(row).at(-2)),
        Enter: () => row.children && toggled(),
      }[event.key];
      if (!target || event.ctrlKey || event.metaKey || event.altKey) return;
      event.preventDefault();
      const next = target();
      if (next) this.select({ row: next }, { isFocused: true });
    });
  }

  /** A drag, or Shift with a click or an arrow key, selects a range of bytes. */
  listenToBytes() {
    let anchor = this.message.start;
    const goTo = (at, isRange) => {
      const { message } = this;
      if (!message.bytes.length) return;
      const cursor = Math.max(message.start, Math.min(at, message.end - 1));
      if (!isRange) anchor = cursor;
      const [from, to] = [Math.min(anchor, cursor), Math.max(anchor, cursor) + 1];
      const old = this.cursor;
      this.cursor = cursor;
      this.redrawBytes({ from: old, to: old + 1 });
      this.select(isRange ? { row: message.around(from, to), from, to } : { row: message.at(cursor) });
      this.grid.setAttribute('aria-activedescendant', this.cursorId);
    };
    this.grid.addEventListener('pointermove', (event) => {
      const at = this.byteOf(event);
      if (at === undefined || event.pointerType === 'touch') return;
      if (event.buttons === 1 && at !== this.cursor) goTo(at, true);
      else if (!event.buttons) this.point(this.message.at(at));
    });
    this.grid.addEventListener('pointerleave', () => this.point());
    this.grid.addEventListener('pointerdown', (event) => {
      const at = this.byteOf(event);
      if (at !== undefined && event.button === 0) goTo(at, event.shiftKey);
    });
    this.grid.addEventListener('keydown', (event) => {
      const { width } = this;
      const steps = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -width, ArrowDown: width, Home: -Infinity, End: Infinity };
      const by = steps[event.key];
      if (!by || event.ctrlKey || event.metaKey || event.altKey) return;
      event.preventDefault();
      goTo(this.cursor + by, event.shiftKey);
    });
  }

  /** The offset of the byte under the pointer. */
  byteOf({ target, clientX }) {
    const run = target.closest('[data-from]');
    if (!run) return undefined;
    const { width } = this.grid.querySelector('.columns b').getBoundingClientRect();
    // A byte takes three characters in hex, and one as text.
    const place = (clientX - run.getBoundingClientRect().left) / (run.matches('i') ? width / 3 : width);
    return Math.min(Number(run.dataset.from) + Math.max(0, Math.floor(place)), run.dataset.to - 1);
  }

  /** A link to the selection, such as `#response&at=0x9c-0xaa`. The last byte is included. */
  link() {
    const { row, from, to } = this.selection;
    const range = (span) => `0x${hex(span.from, 1)}-0x${hex(span.to - 1, 1)}`;
    const at = range({ from, to }) + (row.isInner ? `/${range(row)}` : '');
    const field = this.resolve(at).row === row ? '' : `&field=${encodeURIComponent(this.message.nameOf(row))}`;
    return `#${this.section.id}&at=${at}${field}`;
  }

  /** Finds the row with exactly these bytes, and the name if there is one. Of several rows, returns the innermost. */
  resolve(at, name) {
    const { message } = this;
    const isNamed = (row) => !name || message.nameOf(row) === name;
    if (!at) return { row: message.rows.find(isNamed) ?? message.rows[0] };
    const [outer, inner] = at.split('/').map((range) => {
      const [from, last = from] = range.split('-').map(Number);
      return { from, to: last + 1 };
    });
    const isAt = (row, { from, to }) => row.from === from && row.to === to;
    const row = message.rows.findLast(
      (candidate) =>
        candidate.isInner === Boolean(inner) &&
        isAt(candidate, inner ?? outer) &&
        isAt(message.span(candidate), outer) &&
        isNamed(candidate),
    );
    if (row) return { row };
    const from = Math.max(message.start, Math.min(outer.from, message.end - 1));
    const to = Math.min(outer.to, message.end);
    return from < to ? { row: message.around(from, to), from, to } : { row: message.rows[0] };
  }

  /** Marks the rows that contain a text, and selects the first one after the selection. */
  search(query) {
    for (const { row } of this.hits) row.isHit = false;
    this.hits = query ? this.message.find(query) : [];
    for (const { row } of this.hits) row.isHit = true;
    this.fields.redraw();
    this.hit = Math.max(
      0,
      this.hits.findIndex(({ row }) => row.index >= this.selection.row.index),
    );
    this.selectHit(0);
  }

  /** Selects the next or previous row that contains the text. */
  selectHit(by) {
    if (!this.hits.length) return;
    this.hit = (this.hit + by + this.hits.length) % this.hits.length;
    this.select(this.hits[this.hit]);
  }
}

/** Copies a text, and says so on the button. */
async function copyText(text, button) {
  try {
    await navigator.clipboard.writeText(text);
    const label = button.textContent;
    button.textContent = 'Copied';
    setTimeout(() => {
      button.textContent = label;
    }, 1000);
  } catch {
    // Pages from http:// servers have no access to the clipboard.
    prompt('Copy this text:', text);
  }
}
