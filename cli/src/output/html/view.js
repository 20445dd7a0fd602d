// Synchronizes the selection between the bytes, the tree and the card of a message.

/** Shows a message, with its selection and the field that the pointer hovers over. */
class View {
  /** The grid or the tree, whichever the reader used last. The window follows the selection in it. */
  #pane;

  /** `onSelect` is called after each change of the selection. */
  constructor(section, message, schema, onSelect) {
    this.section = section;
    this.message = message;
    this.onSelect = onSelect;
    this.schema = schema;
    // The initial selection is empty. Its row is the whole message, which has no line in the tree.
    this.selection = { row: message.rows[0], from: message.bytes.start, to: message.bytes.start };
    this.grid = new Grid(this);
    this.tree = new Tree(this);
    this.card = new Card(this);
    this.#pane = this.tree;
    this.status = element('p', { class: 'hidden', role: 'status' });
    const left = element('div', { class: 'left' }, this.grid.legend, this.grid.element, this.card.element, this.status);
    const right = element('div', { class: 'right' }, this.tree.tools, this.tree.element);
    this.panes = element('div', { class: 'panes' }, left, right);
    this.panes.addEventListener('keydown', ({ key }) => key === 'Escape' && this.closeCard());
    section.querySelector('.data').after(this.panes);
    this.layOut();
    this.tree.layOut();
    this.card.explain();
    this.#linkErrors();
  }

  /** Fits the panes to the window. */
  layOut() {
    this.panes.style.setProperty('--above', `${this.panes.offsetTop}px`);
    this.#measureBar();
    this.grid.layOut();
  }

  /** The height of the bar depends on how it wraps, and on what a search has to say. */
  #measureBar() {
    this.panes.style.setProperty('--covered', `${document.querySelector('.bar').offsetHeight}px`);
  }

  /** Adds links to the errors of the message, which name a byte. */
  #linkErrors() {
    for (const error of this.section.querySelectorAll('.error')) {
      const [, at] = / at byte (\d+)(?!\d| of the (de)?compressed)/.exec(error.textContent) ?? [];
      if (at) error.append(' ', element('a', { href: `#${this.section.id}&at=${at}` }, 'Show it'));
    }
  }

  /** Changes the selection. `pane` is the grid or the tree if the reader made the selection there. */
  select(selection, pane) {
    const { row, absent } = selection;
    const old = this.selection;
    this.point();
    mouse.rest();
    this.#measureBar();
    this.selection = selection;
    this.#pane = pane ?? this.#pane;
    this.card.explain();
    this.card.isOpen = true;
    this.grid.showSelection(old);
    this.tree.showSelection();
    this.schema.light(absent?.split('.') ?? this.message.path(row).map(({ name }) => name));
    // A screen reader already reads the row that has the focus.
    if (pane !== this.tree) this.status.textContent = `${row.name} ${row.value}`;
    this.#scrollWindow();
    this.onSelect();
  }

  /**
   * Scrolls until the card and the selection are in the window, and neither the bar nor the card covers the selection. Only
   * the grid can show a part of a field.
   */
  #scrollWindow() {
    const pane = this.message.isPart(this.selection) ? this.grid : this.#pane;
    for (const wanted of [!this.card.isDocked && this.card.element, pane.reveal()].filter(Boolean)) {
      const top = Math.max(0, document.querySelector('.bar').getBoundingClientRect().bottom);
      scrollBy(0, distanceInto(wanted.getBoundingClientRect(), top + 8, this.card.coversFrom - 8));
    }
  }

  /** Selects what the parameters `at` and `field` of an address name. */
  follow(at, field) {
    this.select(at ? resolveBytes(this.message, at, field) : resolveName(this.message, this.schema, field));
  }

  /** The address of a selection. If nothing is selected, it names only the message. */
  address(selection) {
    const ofMessage = `${location.href.split('#')[0]}#${this.section.id}`;
    return isNothing(selection) ? ofMessage : `${ofMessage}&${linkTo(this.message, selection)}`;
  }

  /** Selects the previous or next field that has no fields of its own. */
  step(by) {
    const { rows } = this.message;
    const { index, summary, number } = this.selection.row;
    let at = index + by;
    while (rows[at]?.children) at += by;
    const next = summary?.elements.get(number + by) ?? rows[at];
    if (next) this.select(this.message.whole(next));
  }

  /** Points at what is under the mouse, if the reader has moved the mouse there. */
  hover(pointed) {
    this.point(mouse.isResting ? undefined : pointed);
  }

  /** Points at a possible selection, or at nothing. */
  point(pointed) {
    const old = this.pointed;
    if (isSame(pointed, old)) return;
    this.pointed = pointed;
    this.tree.showPointed(old);
    this.grid.redraw(old, pointed);
    this.card.preview(pointed);
  }

  closeCard() {
    if (!this.card.isDocked) return;
    this.card.isOpen = false;
    this.focus();
  }

  /** Moves the keyboard's focus to the selection. */
  focus() {
    const target = this.#pane === this.grid ? this.grid.element : this.tree.reveal();
    target?.focus({ preventScroll: true });
  }

  /** Draws all lines for paper, or only the visible ones for the screen. */
  print(isPrinted) {
    for (const { lines } of [this.grid, this.tree]) {
      lines.reset(lines.length);
      if (isPrinted) lines.fillAll();
    }
  }
}
