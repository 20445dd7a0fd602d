// Draws the bytes of a message, and selects them with a pointer or the keyboard.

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

/** A mouse that moves fewer pixels while its button is down still clicks. */
const DRAG_DISTANCE = 4;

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

/** The bytes of a view, in hex and as text. */
class Grid {
  /** The byte that the arrow keys move, and the one at which a range begins. */
  #cursor;
  #anchor;
  /** The last press of a pointer: its place, its byte, and the byte that a drag has reached. */
  #press;

  constructor(view) {
    this.view = view;
    this.message = view.message;
    this.bytes = view.message.bytes;
    this.#cursor = this.bytes.start;
    this.legend = this.#drawLegend();
    this.columns = element('div', { class: 'line columns', 'aria-hidden': true });
    const lines = element('div', { role: 'presentation' });
    const attributes = { class: 'bytes', role: 'grid', tabindex: 0, 'aria-label': 'Bytes' };
    this.element = element('div', attributes, this.columns, lines);
    this.lines = new Lines(lines, this.element, (line) => this.#drawLine(line));
    this.#listenToPointers();
    this.#listenToKeys();
  }

  /** Draws as many bytes on each line as the styles have room for. */
  layOut() {
    const width = Number(getComputedStyle(this.element).getPropertyValue('--room'));
    if (width === this.width) return;
    this.width = width;
    const total = Math.ceil((this.bytes.end - this.bytes.start) / width);
    this.element.style = `--width: ${width}; --digits: ${this.message.digits}; --total: ${total}`;
    const digits = Array.from({ length: width }, (_, i) => element('b', { class: i === 7 ? 'gap' : '' }, hex(i, 1)));
    this.columns.replaceChildren(element('span', { class: 'place' }), ...digits);
    this.lines.reset(total);
    this.reveal();
  }

  #drawLegend() {
    const present = new Set(this.message.rows.slice(1).map(({ region }) => region));
    const items = Object.keys(REGIONS).filter((region) => present.has(region));
    const drawn = items.map((region) => element('li', { class: region }, REGIONS[region]));
    if (this.bytes.hasMask(this.bytes.start, this.bytes.end)) drawn.push(element('li', { class: 'mask' }, 'masked'));
    return element('ul', { class: 'legend', 'aria-label': 'Colours' }, ...drawn);
  }

  /** Draws a line of bytes. Neighbours that look the same are one element. */
  #drawLine(line) {
    const { bytes } = this;
    const { selection, pointed } = this.view;
    const cursor = this.#cursor;
    const first = bytes.start + line * this.width;
    const last = Math.min(first + this.width, bytes.end);
    const isIn = (at, span) => span && at >= span.from && at < span.to;
    const match = selection.row.isInner ? undefined : selection.match;
    const lit = (at) => (isIn(at, match) ? 'lit found' : 'lit');
    const look = (at) => (isIn(at, selection) ? lit(at) : isIn(at, pointed) ? 'near' : '');

    const cellOf = (at) => [bytes.at(at).index, bytes.at(at).from, look(at), at === cursor, at - first < 8].join();
    const cells = runs(first, last, cellOf).map(([from, to]) => {
      const row = bytes.at(from);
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
      const id = from === cursor ? this.#cursorId : undefined;
      return element(
        'b',
        { ...attributes, id, role: 'gridcell', style: `--bytes: ${to - from}` },
        bytes.show(from, to),
      );
    });

    const characters = Array.from(bytes.slice(first, last), graphic);
    const isDot = (at) => characters[at - first] === '·';
    const text = runs(first, last, (at) => `${look(at)} ${isDot(at)}`).map(([from, to]) => {
      const attributes = { class: isDot(from) ? `dot ${look(from)}` : look(from), 'data-from': from, 'data-to': to };
      return element('i', attributes, characters.slice(from - first, to - first).join(''));
    });
    return element(
      'div',
      { class: 'line', role: 'row' },
      element('span', { class: 'place', role: 'rowheader' }, hex(first, this.message.digits)),
      ...cells,
      element('span', { class: 'text', 'aria-hidden': true }, ...text),
    );
  }

  get #cursorId() {
    return `${this.view.section.id}-${this.#cursor}`;
  }

  #lineOf(offset) {
    return Math.floor((offset - this.bytes.start) / this.width);
  }

  /** Draws the lines of some selections again. */
  redraw(...spans) {
    for (const span of spans.filter((span) => span && span.from < span.to)) {
      this.lines.redraw(this.#lineOf(span.from), this.#lineOf(span.to - 1));
    }
  }

  /** Shows the view's selection in place of an old one. Unless it was made here, the cursor moves to its first byte. */
  showSelection(old) {
    const { selection } = this.view;
    const cursor = this.#cursor;
    this.#cursor = selection.cursor ?? this.#clamp(selection.from);
    this.#anchor = selection.anchor ?? this.#cursor;
    this.redraw(old, selection, ...[cursor, this.#cursor].map((from) => ({ from, to: from + 1 })));
    if (this.reveal()) this.element.setAttribute('aria-activedescendant', this.#cursorId);
  }

  /** Scrolls to the cursor, and returns its line. An empty message has none. */
  reveal() {
    return this.lines.length ? this.lines.reveal(this.#lineOf(this.#cursor)) : undefined;
  }

  #clamp(at) {
    return Math.max(this.bytes.start, Math.min(at, this.bytes.end - 1));
  }

  /** The selection of the bytes from `anchor` to `cursor`. Without an anchor, it is the field at the cursor. */
  #selection(cursor, anchor) {
    if (anchor === undefined) return { ...this.message.whole(this.bytes.at(cursor)), cursor };
    return { ...this.message.range(Math.min(anchor, cursor), Math.max(anchor, cursor) + 1), cursor, anchor };
  }

  /** Selects the field at a byte, or with Shift the bytes up to it. */
  #goTo(at, { shiftKey }) {
    this.view.select(this.#selection(at, shiftKey ? this.#anchor : undefined), this);
  }

  /** Nothing is selected while a pointer is down, because a selection scrolls and opens the card. */
  #listenToPointers() {
    this.element.addEventListener('pointerdown', (event) => {
      const at = this.#byteOf(event);
      this.#press = at === undefined || event.button !== 0 ? undefined : { at, x: event.clientX, y: event.clientY };
    });
    this.element.addEventListener('pointermove', (event) => {
      const at = this.#byteOf(event);
      if (at === undefined || event.pointerType === 'touch') return;
      if (event.buttons) this.#drag(at, event);
      else this.view.hover(this.#selection(at));
    });
    this.element.addEventListener('pointerleave', () => this.view.point());
    // A swipe causes no click.
    this.element.addEventListener('click', (event) => {
      if (this.#press) this.#goTo(this.#press.at, event);
      this.#press = undefined;
    });
    // A drag may end anywhere.
    addEventListener('pointerup', ({ target }) => {
      const press = this.#press;
      const isDrag = press?.reached !== undefined;
      if (isDrag || !this.element.contains(target)) this.#press = undefined;
      if (isDrag) this.view.select(this.#selection(press.reached, press.at), this);
    });
  }

  #drag(at, { clientX, clientY }) {
    const press = this.#press;
    if (!press) return;
    const hasLeft = at !== press.at && Math.hypot(clientX - press.x, clientY - press.y) >= DRAG_DISTANCE;
    if (!hasLeft && press.reached === undefined) return;
    press.reached = at;
    this.view.point(this.#selection(at, press.at));
  }

  #listenToKeys() {
    this.element.addEventListener('keydown', (event) => {
      const { width } = this;
      const steps = { ArrowLeft: -1, ArrowRight: 1, ArrowUp: -width, ArrowDown: width, Home: -Infinity, End: Infinity };
      const by = steps[event.key];
      if (!by || !this.lines.length || event.ctrlKey || event.metaKey || event.altKey) return;
      event.preventDefault();
      this.#anchor ??= this.#cursor;
      this.#goTo(this.#clamp(this.#cursor + by), event);
    });
  }

  /** The offset of the byte under the pointer. */
  #byteOf({ target, clientX }) {
    const run = target.closest('[data-from]');
    if (!run) return undefined;
    const { width } = this.columns.querySelector('b').getBoundingClientRect();
    // A byte takes three characters in hex, and one as text.
    const place = (clientX - run.getBoundingClientRect().left) / (run.matches('i') ? width / 3 : width);
    return Math.min(Number(run.dataset.from) + Math.max(0, Math.floor(place)), run.dataset.to - 1);
  }
}
