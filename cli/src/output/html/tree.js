// Draws the fields of a message as a tree, and selects and folds them with a pointer or the keyboard.

/** The fields of a view. Folding hides rows, but does not change what is selected. */
class Tree {
  #folded = new Set();
  /** The row on each line. */
  #shown = [];
  /** The element of a summary that was selected last. It has a line below its summary. */
  #unlisted;

  constructor(view) {
    this.view = view;
    this.message = view.message;
    this.tools = this.#drawTools();
    this.element = element('div', { class: 'tree', role: 'tree', 'aria-label': 'Fields' });
    this.lines = new Lines(this.element, this.element, (line) => this.#drawLine(this.#shown[line]));
    this.#listenToPointers();
    this.#listenToKeys();
  }

  /** Draws the rows that folding does not hide. */
  layOut() {
    this.#shown = [];
    const rows = this.message.rows.slice(1);
    if (this.#unlisted) rows.splice(this.#unlisted.index, 0, this.#unlisted);
    let end = 0;
    for (const row of rows) {
      if (row.index >= end) {
        this.#shown.push(row);
        if (this.#folded.has(row)) end = row.end;
      }
      // A hidden row shares the line of its folded ancestor.
      row.line = this.#shown.length - 1;
    }
    this.lines.reset(this.#shown.length);
    if (this.#current) this.lines.fill(Math.floor(this.#current.line / Lines.BLOCK));
  }

  /** The row that the keyboard reaches first: the selected one, or the folded one around it. An empty tree has none. */
  get #current() {
    return this.#shown[this.view.selection.row.line ?? 0];
  }

  #drawTools() {
    const fold = (rows) => () => {
      this.#folded = new Set(rows);
      this.layOut();
      this.reveal();
    };
    const foldable = this.message.rows.filter((row) => row.children && row.depth > 1);
    return element(
      'div',
      { class: 'tools' },
      element('button', { onclick: fold(foldable) }, 'Fold all'),
      element('button', { onclick: fold([]) }, 'Unfold all'),
    );
  }

  #drawLine(row) {
    const { value, prefix } = splitValue(row.value);
    const isNumber = /^-?\d/.test(value) && /^(u?int|var|float)/.test(row.kind);
    const isText = value.startsWith('"');
    const attributes = {
      class: `field ${row.region}${row.isHit ? ' found' : ''}`,
      style: `--depth: ${row.depth - 1}`,
      'data-row': row.summary ? undefined : row.index,
      role: 'treeitem',
      tabindex: row === this.#current ? 0 : -1,
      'aria-selected': row === this.view.selection.row,
      'aria-level': row.depth,
      'aria-posinset': row.place,
      'aria-setsize': row.parent.children,
      'aria-expanded': row.children ? !this.#folded.has(row) : undefined,
    };
    const span = (classes, ...children) => element('span', { class: classes }, ...children);
    const small = (text) => element('small', {}, text);
    // A plus sign marks an offset in decompressed records.
    const offset = (row.isInner ? '+' : '') + hex(row.from, this.message.digits);
    return element(
      'div',
      attributes,
      span('label', span('name', span('fold'), ...breakable(row.name)), span('kind', ...breakable(row.kind))),
      span(
        'content',
        span(
          isNumber ? 'value number' : isText ? 'value text' : 'value',
          ...breakable(value),
          small(prefix && ` ${prefix}`),
        ),
        span('place', offset, small(` +${row.to - row.from}`)),
      ),
      span('about', ...prose(row.about)),
    );
  }

  /** Shows the view's selection, and unfolds the rows around it. */
  showSelection() {
    const { row } = this.view.selection;
    const around = this.message.path(row).slice(0, -1);
    const unfolded = around.filter((outer) => this.#folded.delete(outer));
    const lacksLine = row.summary && row !== this.#unlisted;
    if (lacksLine) this.#unlisted = row;
    if (unfolded.length || lacksLine) this.layOut();
    for (const field of this.element.querySelectorAll('[tabindex="0"]')) {
      field.setAttribute('aria-selected', false);
      field.setAttribute('tabindex', -1);
    }
    const field = this.reveal();
    field?.setAttribute('aria-selected', row === this.#current);
    field?.setAttribute('tabindex', 0);
  }

  /** Moves the hover highlight from the old row to the current one. */
  showPointed(old) {
    const { pointed } = this.view;
    if (old) this.#drawn(old.row)?.classList.remove('near');
    if (pointed) this.#drawn(pointed.row)?.classList.add('near');
  }

  /** The element that shows a row or its summary, if it is drawn. */
  #drawn(row) {
    const { line } = row.summary && row !== this.#unlisted ? row.summary : row;
    return this.lines.drawn(line);
  }

  /** Scrolls to the current row, and returns its element. */
  reveal() {
    return this.#current && this.lines.reveal(this.#current.line);
  }

  #toggle(row) {
    if (!this.#folded.delete(row)) this.#folded.add(row);
    const before = this.lines.reveal(row.line).getBoundingClientRect().top;
    this.layOut();
    const after = this.lines.reveal(row.line).getBoundingClientRect().top;
    this.element.scrollTop += after - before;
  }

  #goTo(row) {
    this.view.select(this.message.whole(row), this);
    this.lines.drawn(row.line).focus({ preventScroll: true });
  }

  #listenToPointers() {
    const rowOf = ({ target }) => {
      const field = target.closest('.field');
      return field ? (this.message.rows[field.dataset.row] ?? this.#unlisted) : undefined;
    };
    // Scrolling does not cause `pointermove`, so the explanation of the selected field stays.
    this.element.addEventListener('pointermove', (event) => {
      const row = rowOf(event);
      if (event.pointerType !== 'touch') this.view.hover(row && this.message.whole(row));
    });
    this.element.addEventListener('pointerleave', () => this.view.point());
    this.element.addEventListener('click', (event) => {
      const row = rowOf(event);
      if (row?.children && event.target.matches('.fold')) this.#toggle(row);
      if (row) this.#goTo(row);
    });
  }

  /** Handles the keys that the ARIA Authoring Practices recommend for trees. */
  #listenToKeys() {
    this.element.addEventListener('keydown', (event) => {
      const row = this.#current;
      const isOpen = row.children && !this.#folded.has(row);
      const toggled = () => {
        this.#toggle(row);
        return row;
      };
      const target = {
        ArrowDown: () => this.#shown[row.line + 1],
        ArrowUp: () => this.#shown[row.line - 1],
        Home: () => this.#shown[0],
        End: () => this.#shown.at(-1),
        ArrowRight: () => (isOpen ? this.#shown[row.line + 1] : row.children && toggled()),
        ArrowLeft: () => (isOpen ? toggled() : this.message.path(row).at(-2)),
        Enter: () => row.children && toggled(),
      }[event.key];
      if (!target || event.ctrlKey || event.metaKey || event.altKey) return;
      event.preventDefault();
      const next = target();
      if (next) this.#goTo(next);
    });
  }
}
