// Tells what the reader points at from what the page has moved under the mouse.

/** A mouse that stays within so many pixels of a place still rests there. This is half a line of bytes. */
const REST_DISTANCE = 12;

/** A selection scrolls the page and its panes. Until the mouse leaves its place, the reader has not chosen what is under it. */
class Mouse {
  #place;
  #restingPlace;
  /** The target of the last single click, and how far the window had scrolled by then. */
  #click;

  constructor() {
    addEventListener('pointermove', (event) => this.#move(event), { capture: true });
    addEventListener('click', (event) => this.#filterClick(event), { capture: true });
  }

  /** Makes the mouse rest where it is. */
  rest() {
    this.#restingPlace = this.#place;
  }

  get isResting() {
    return this.#restingPlace !== undefined;
  }

  #move({ pointerType, clientX: x, clientY: y }) {
    this.#place = pointerType === 'touch' ? undefined : { x, y };
    const from = this.#restingPlace;
    if (from && Math.hypot(x - from.x, y - from.y) >= REST_DISTANCE) this.#restingPlace = undefined;
  }

  /** Drops the second half of a double click if the first half has scrolled its target away. */
  #filterClick(event) {
    const first = this.#click;
    if (event.detail < 2 || !first) {
      this.#click = { target: event.target, scrollY };
    } else if (this.isResting && scrollY !== first.scrollY && event.target !== first.target) {
      event.stopPropagation();
      event.preventDefault();
    }
  }
}

const mouse = new Mouse();
