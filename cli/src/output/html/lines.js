// A message may have a million bytes and hundreds of thousands of fields. Their lines exist only near the visible part.

/** Lines in an element that scrolls. They are in blocks. A block far from view is empty, and has an estimated height. */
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
    this.blocks = Array.from({ length: Math.ceil(length / Lines.BLOCK) }, (_, i) => {
      const lines = Math.min(Lines.BLOCK, length - i * Lines.BLOCK);
      return element('div', { class: 'block', role: 'presentation', style: `--lines: ${lines}` });
    });
    this.root.replaceChildren(...this.blocks);
    this.filled = new Set();
    this.update();
  }

  /** Fills the blocks near the visible part, and empties the others. */
  update() {
    if (this.length <= Lines.FEW) this.fillAll();
    else if (this.scroller.clientHeight) this.fillVisible();
  }

  fillVisible() {
    const view = this.scroller.getBoundingClientRect();
    const first = this.blockAt(view.top);
    const last = this.blockAt(view.bottom);
    // Filling a block changes its height. The lines that are already on the screen must not move.
    const visible = this.blocks.slice(first, last + 1);
    const anchor = visible.find((block) => block.firstChild) ?? visible[0];
    const before = anchor.getBoundingClientRect().top;
    for (const block of this.filled) if (block < first - 1 || block > last + 1) this.empty(block);
    for (let block = Math.max(first - 1, 0); block <= last + 1 && block < this.blocks.length; block++) this.fill(block);
    const shift = anchor.getBoundingClientRect().top - before;
    if (shift) this.scroller.scrollTop += shift;
  }

  /** The first block that ends below a height in the window, or else the last block. */
  blockAt(y) {
    let low = 0;
    let high = this.blocks.length - 1;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.blocks[middle].getBoundingClientRect().bottom > y) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  fill(block) {
    if (this.filled.has(block)) return;
    this.filled.add(block);
    const first = block * Lines.BLOCK;
    const lines = Array.from({ length: Math.min(Lines.BLOCK, this.length - first) }, (_, i) => this.draw(first + i));
    this.blocks[block].replaceChildren(...lines);
  }

  empty(block) {
    // The keyboard reaches the tree through the one line that has the tab index 0.
    if (this.blocks[block].querySelector('[tabindex="0"]')) return;
    this.blocks[block].replaceChildren();
    this.filled.delete(block);
  }

  fillAll() {
    for (let block = 0; block < this.blocks.length; block++) this.fill(block);
  }

  /** Draws lines again if they are drawn. */
  redraw(first = 0, last = Infinity) {
    for (const block of this.filled) {
      const start = block * Lines.BLOCK;
      const lines = this.blocks[block].children;
      for (let i = Math.max(0, first - start); i < lines.length && start + i <= last; i++)
        lines[i].replaceWith(this.draw(start + i));
    }
  }

  /** The element of a line if it is drawn. */
  drawn(line) {
    return this.blocks[Math.floor(line / Lines.BLOCK)]?.children[line % Lines.BLOCK];
  }

  /** Draws a line, and scrolls until it is visible. A nearby line scrolls no further than necessary. */
  reveal(line) {
    this.fill(Math.floor(line / Lines.BLOCK));
    const found = this.drawn(line);
    const place = found.getBoundingClientRect();
    const view = this.scroller.getBoundingClientRect();
    // Headings may cover the top of the scroller.
    const top = view.top + (parseFloat(getComputedStyle(this.scroller).scrollPaddingTop) || 0);
    const isFar = place.bottom < top - place.height || place.top > view.bottom + place.height;
    const distance = isFar ? place.top - top - view.height / 3 : distanceInto(place, top, view.bottom);
    if (distance) {
      this.scroller.scrollTop += distance;
      this.update();
    }
    return found;
  }
}

/** How far to scroll down, or up if it is negative, until a rectangle is between two heights. Its top takes precedence. */
function distanceInto(place, top, bottom) {
  return Math.min(place.top - top, Math.max(0, place.bottom - bottom));
}
