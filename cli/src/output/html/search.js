// The two searches: in the messages of a page, and in the index of a site. `find` and `enter` return what to show in the box.

/** Searches all messages of a page. */
class MessageSearch {
  /** Each has the number of a message on the page, and a selection in it. */
  #hits = [];

  constructor(messages) {
    this.messages = messages;
  }

  /** Marks the rows that match, and selects the first match at or after the selection. */
  find(query) {
    const { messages } = this;
    const hitsIn = (section, number) => {
      const selections = messages.messageOf(section).find(query);
      return selections.map((selection) => ({ number, selection }));
    };
    for (const { selection } of this.#hits) selection.row.isHit = false;
    this.#hits = query ? messages.sections.flatMap(hitsIn) : [];
    for (const { selection } of this.#hits) selection.row.isHit = true;
    for (const view of messages.views.values()) view.tree.lines.redraw();
    return this.#select(
      Math.max(
        0,
        this.#order().findIndex((order) => order >= 0),
      ),
    );
  }

  /** Selects the match after the selection, or before it. */
  enter(isBackward) {
    const orders = this.#order();
    if (isBackward) return this.#select(orders.findLastIndex((order) => order < 0));
    return this.#select(
      Math.max(
        0,
        orders.findIndex((order) => order > 0),
      ),
    );
  }

  leave() {
    this.messages.view.focus();
  }

  /** For each hit, a number that is negative if the hit is before the selection, and positive if it is after it. */
  #order() {
    const { view, sections } = this.messages;
    const current = sections.indexOf(view.section);
    return this.#hits.map(
      ({ number, selection }) => number - current || selection.row.index - view.selection.row.index,
    );
  }

  /** Selects a hit. The index -1 means the last one. */
  #select(index) {
    const { messages } = this;
    const hit = this.#hits.at(index);
    if (!hit) return '0 of 0';
    const section = messages.sections[hit.number];
    if (section !== messages.view.section) messages.show(section);
    messages.view.select(hit.selection);
    return `${this.#hits.indexOf(hit) + 1} of ${this.#hits.length}`;
  }
}

/** Searches the APIs by key, by name, by the names of their messages, and by their fields. */
class ApiSearch {
  /** The address of the best match. */
  #best;

  constructor(rows) {
    this.apis = rows.map((row) => {
      const { textContent, href } = row.querySelector('th a');
      const name = textContent.toLowerCase();
      const addresses = new Map([
        [row.dataset.key, href],
        [name, href],
        [`${name}request`, `${href}#request`],
        [`${name}response`, `${href}#response`],
      ]);
      return { row, href, name, addresses, fields: row.dataset.names.toLowerCase() };
    });
  }

  /** Shows the APIs that match. Ignores case and the separators between words. */
  find(text) {
    const query = text.toLowerCase().replace(/[\s_-]/g, '');
    const isExact = ({ addresses }) => addresses.has(query);
    const isInName = ({ name }) => `${name}request ${name}response`.includes(query);
    const isInField = ({ fields }) => fields.includes(query);
    const found = [isExact, isInName, isInField].flatMap((matches) => this.apis.filter(matches));
    for (const api of this.apis) api.row.hidden = !found.includes(api);
    this.#best = found[0]?.addresses.get(query) ?? found[0]?.href;
    return count(new Set(found).size, 'API');
  }

  /** Opens the best match. */
  enter() {
    if (this.#best) location.assign(this.#best);
    return count(this.apis.filter(({ row }) => !row.hidden).length, 'API');
  }

  leave() {
    this.apis[0].row.querySelector('th a').focus({ preventScroll: true });
  }
}
