// A message may have a million bytes and hundreds of thousands of fields. Their lines exist only near the visible part.

/** Lines of equal height in an element that scrolls. They are in blocks, and those far from view are empty. */
class Lines {
  static BLOCK = 32;
  /** So few lines are always drawn, so that the browser's own search finds them. */
  static FEW = 512;

  /** `draw` creates the element of a line. */
  constructor(root, scroller, draw) {
    Object.assign(this, { root, scroller, draw });
    scroller.addEventListener('scroll', () => this.update());
    new ResizeObserver(() => this.update()).observe(scroller);
  }

  /** Sets the number of lines and draws all again. */
  reset(length) {
    this.length = length;
    this.root.replaceChildren(
      ...Array.from({ length: Math.ceil(length / Lines.BLOCK) }, (_, i) => {
        const lines = Math.min(Lines.BLOCK, length - i * Lines.BLOCK);
        return element('div', { class: 'block', role: 'presentation', style: `--lines: ${lines}` });
      }),
    );
    this.filled = new Set();
    this.update();
  }

  /** Fills the blocks near the visible part, and empties the others. */
  update() {
    const isNear = (block) => block >= first && block <= last;
    const height = this.root.firstChild?.offsetHeight || 1;
    const above = this.scroller.getBoundingClientRect().top - this.root.getBoundingClientRect().top;
    let first = Math.floor(above / height) - 1;
    let last = Math.floor((above + this.scroller.clientHeight) / height) + 1;
    if (this.length <= Lines.FEW) [first, last] = [0, Infinity];
    for (const block of this.filled) {
      // The keyboard reaches the tree through the one line that has the tab index 0.
      if (isNear(block) || this.root.children[block].querySelector('[tabindex="0"]')) continue;
      this.root.children[block].replaceChildren();
      this.filled.delete(block);
    }
    for (let block = Math.max(first, 0); block <= last && block < this.root.children.length; block++) this.fill(block);
  }

  fill(block) {
    if (this.filled.has(block)) return;
    this.filled.add(block);
    const first = block * Lines.BLOCK;
    const lines = Array.from({ length: Math.min(Lines.BLOCK, this.length - first) }, (_, i) => this.draw(first + i));
    this.root.children[block].replaceChildren(...lines);
  }

  fillAll() {
    for (let block = 0; block < this.root.children.length; block++) this.fill(block);
  }

  /** Draws lines again if they are drawn. */
  redraw(first = 0, last = Infinity) {
    for (const block of this.filled) {
      const start = block * Lines.BLOCK;
      const lines = this.root.children[block].children;
      for (let i = Math.max(0, first - start); i < lines.length && start + i <= last; i++)
        lines[i].replaceWith(this.draw(start + i));
    }
  }

  /** The element of a line if it is drawn. */
  drawn(line) {
    return this.root.children[Math.floor(line / Lines.BLOCK)]?.children[line % Lines.BLOCK];
  }

  /** Draws a line, and scrolls until it is visible. */
  reveal(line) {
    this.fill(Math.floor(line / Lines.BLOCK));
    const found = this.drawn(line);
    const [view, place] = [this.scroller.getBoundingClientRect(), found.getBoundingClientRect()];
    const margin = 2 * place.height;
    if (place.top < view.top + margin || place.bottom > view.bottom - margin) {
      this.scroller.scrollTop += place.top - view.top - view.height / 3;
    }
    return found;
  }
}
