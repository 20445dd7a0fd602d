// A message may have a million bytes and hundreds of thousands of fields. Their lines exist only near the visible part.

/** Lines in an element that scrolls. They are in blocks. A block far from view is empty, and has an estimated height. */
class Lines {
  static BLOCK = 32;
  /** So few lines are always drawn, so that the browser's own search finds them. */
  static FEW = 512;
  /**
   * Browsers limit the height of an element to some millions of pixels, and to fewer when they zoom. Empty blocks shrink,
   * so that together they are no higher than this number of lines.
   */
  static MOST = 1 << 16;
  /** The least height of a line, in pixels. */
  static LOWEST = 20;

  /** `draw` creates the element of a line. */
  constructor(root, scroller, draw) {
    Object.assign(this, { root, scroller, draw });
    scroller.addEventListener('scroll', () => this.update());
    new ResizeObserver(() => this.update()).observe(scroller);
  }

  /** Sets the number of lines and draws all again. */
  reset(length) {
    this.length = length;
    const scale = Math.min(1, Lines.MOST / length);
    this.blocks = Array.from({ length: Math.ceil(length / Lines.BLOCK) }, (_, i) => {
      const lines = Math.min(Lines.BLOCK, length - i * Lines.BLOCK);
      return element('div', { class: 'block', role: 'presentation', style: `--lines: ${lines * scale}` });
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

  /** Filling a block changes its height. The start, the end, or else the lines that are on the screen stay in place. */
  fillVisible() {
    const { blocks, scroller } = this;
    if (scroller.scrollTop < 1) {
      this.fillAround(0);
    } else if (scroller.scrollTop > scroller.scrollHeight - scroller.clientHeight - 1) {
      this.fillAround(blocks.length - 1);
      scroller.scrollTop = scroller.scrollHeight;
    } else {
      const view = scroller.getBoundingClientRect();
      const first = this.blockAt(view.top);
      const visible = blocks.slice(first, this.blockAt(view.bottom) + 1);
      const firstFilled = visible.findIndex((block) => block.firstChild);
      this.fillAround(first + Math.max(0, firstFilled));
    }
  }

  /** Fills a block and all that can be in view with it, and empties distant ones. The block moves up by `distance`. */
  fillAround(anchor, distance = 0) {
    const top = () => this.blocks[anchor].getBoundingClientRect().top;
    const wanted = top() - distance;
    const inView = Math.ceil(this.scroller.clientHeight / (Lines.BLOCK * Lines.LOWEST));
    const reach = this.length <= Lines.FEW ? Infinity : inView;
    const first = Math.max(anchor - reach, 0);
    const last = Math.min(anchor + reach + 1, this.blocks.length - 1);
    for (const block of this.filled) if (block < first - 1 || block > last + 1) this.empty(block);
    for (let block = first; block <= last; block++) this.fill(block);
    const shift = top() - wanted;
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
    const block = Math.floor(line / Lines.BLOCK);
    const wasEmpty = !this.filled.has(block);
    this.fill(block);
    const found = this.drawn(line);
    const place = found.getBoundingClientRect();
    const view = this.scroller.getBoundingClientRect();
    // Headings may cover the top of the scroller.
    const top = view.top + (parseFloat(getComputedStyle(this.scroller).scrollPaddingTop) || 0);
    const isFar = place.bottom < top - place.height || place.top > view.bottom + place.height;
    const distance = isFar ? place.top - top - view.height / 3 : distanceInto(place, top, view.bottom);
    if (distance || wasEmpty) this.fillAround(block, distance);
    return found;
  }
}

/** How far to scroll down, or up if it is negative, until a rectangle is between two heights. Its top takes precedence. */
function distanceInto(place, top, bottom) {
  return Math.min(place.top - top, Math.max(0, place.bottom - bottom));
}
