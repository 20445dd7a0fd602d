// Explains a selection, and copies it.

/** The explanation while nothing is selected. */
const HELP =
  'Its place, its bytes and its meaning appear here. Click to select it. Drag over bytes to select some of them. ' +
  'Arrow keys move through bytes and fields, and / starts a search.';

/** The number of bytes in an explanation: in hex, as text, and as text before a match. */
const MOST_BYTES = 48;
const MOST_CHARACTERS = 160;
const BEFORE_MATCH = 24;

/** The explanation of a view. In a narrow window, the styles dock it at the bottom, where it is open or closed. */
class Card {
  /** The selection that the card explains. */
  #explained;

  constructor(view) {
    this.view = view;
    this.message = view.message;
    this.content = element('div', { class: 'content' });
    this.notice = element('p', { class: 'notice', role: 'status' });
    // The buttons are reused when the selection changes, so that they keep the focus.
    const button = (text, onclick) => element('button', { onclick }, text);
    this.copyHex = button('Copy hex', () => this.#copyHex());
    this.copyJson = button('Copy JSON', () => this.#copyJson());
    this.copyLink = button('Copy link', () => copyText(view.address(this.#explained), this.copyLink));
    const steps = [button('← Previous', () => view.step(-1)), button('Next →', () => view.step(1))];
    const copies = [this.copyHex, this.copyJson, this.copyLink];
    this.tools = element('div', { class: 'tools' }, element('div', {}, ...steps), element('div', {}, ...copies));
    const close = element('button', { class: 'close', 'aria-label': 'Close', onclick: () => view.closeCard() }, '×');
    const attributes = { class: 'details', 'aria-label': 'Explanation' };
    this.element = element('section', attributes, close, this.content, this.notice, this.tools);
  }

  get isDocked() {
    return getComputedStyle(this.element).position === 'fixed';
  }

  set isOpen(isOpen) {
    this.element.classList.toggle('open', isOpen);
  }

  /** The height in the window below which the card covers the page. */
  get coversFrom() {
    const { top, height } = this.element.getBoundingClientRect();
    return this.isDocked && height ? top : innerHeight;
  }

  explain(selection) {
    const { row, from, to, absent } = selection;
    const hadFocus = this.content.contains(document.activeElement);
    const isPart = this.message.isPart(selection);
    this.#explained = selection;
    this.notice.replaceChildren();
    this.tools.hidden = !row.parent && from === to;
    this.copyHex.disabled = Boolean(absent);
    this.copyJson.disabled = Boolean(absent) || isPart || !hasJson(row);
    if (this.tools.hidden) {
      this.content.replaceChildren(element('h2', {}, 'Point at a byte or a field'), element('p', {}, HELP));
    } else if (absent) {
      this.#draw(row, this.#describeAbsent(absent));
    } else {
      this.#draw(row, isPart ? this.#describePart(selection) : this.#describeRow(selection));
    }
    this.content.scrollTop = 0;
    if (hadFocus) this.content.querySelector('.path > :last-child')?.focus({ preventScroll: true });
  }

  #draw(row, { title, about, facts }) {
    const path = this.message.path(row).map((outer) => {
      const onclick = () => this.view.select(this.message.whole(outer));
      return element('button', { onclick }, ...breakable(outer.name));
    });
    const list = Object.entries(facts).flatMap(([name, fact]) => {
      return fact ? [element('dt', {}, name), element('dd', { 'data-fact': name }, ...breakable(fact))] : [];
    });
    this.content.replaceChildren(
      element('nav', { class: 'path', 'aria-label': 'Path' }, ...path),
      element('h2', { class: row.region }, ...breakable(title)),
      element('p', {}, ...prose(about)),
      element('dl', {}, ...list),
    );
  }

  #describeRow({ row, match }) {
    const { value, prefix } = splitValue(row.value);
    const facts = {
      // The grid does not show decompressed records.
      text: row.isInner && row.source && row.kind !== 'record' && excerpt(row, match),
      type: [row.kind, prefix].filter(Boolean).join(', '),
      ...this.#bytesFacts(row, row),
      schema: this.view.schema.facts(this.message.path(row).map(({ name }) => name)),
    };
    return { title: value || row.name, about: row.about, facts };
  }

  #describePart({ row, from, to }) {
    // The row that counts the hidden elements of a list has no name of its own.
    const { name } = /^and \d+ more$/.test(row.name) ? row.parent : row;
    return {
      title: `${count(to - from, 'byte')} of ${name}`,
      about: '',
      facts: this.#bytesFacts(row, { from, to }),
    };
  }

  #describeAbsent(name) {
    const names = name.split('.');
    const { type, about = '' } = this.view.schema.find(names);
    return {
      title: names.at(-1),
      about: `This message leaves the field out. It would be in the selected place. ${about}`,
      facts: { type, schema: this.view.schema.facts(names) },
    };
  }

  #bytesFacts({ source, isInner }, { from, to }) {
    const more = to - from > MOST_BYTES ? ` … and ${to - from - MOST_BYTES} more` : '';
    const place = `0x${hex(from, this.message.digits)}, ${count(to - from, 'byte')}`;
    return {
      masked: source?.hasMask(from, to) && 'a possible credential; --show-secrets shows it',
      bytes: source ? source.show(from, Math.min(to, from + MOST_BYTES)) + more : 'left out because of their size',
      at: isInner ? `${place} of the decompressed records` : place,
    };
  }

  #copyHex() {
    const { row } = this.#explained;
    const { from, to } = row.isInner ? row : this.#explained;
    if (row.source) copyText(Array.from(row.source.slice(from, to), (byte) => hex(byte)).join(''), this.copyHex);
    else this.notice.replaceChildren('Not copied: the page leaves out these bytes because of their size.');
  }

  #copyJson() {
    const { text, refusal } = jsonOf(this.message, this.#explained.row);
    if (refusal) this.notice.replaceChildren(...prose(refusal));
    else copyText(text, this.copyJson);
  }
}

/** The bytes of a row as text, from its start or from shortly before the offset of a match. */
function excerpt(row, match = row.from) {
  const from = Math.max(row.from, match - BEFORE_MATCH);
  const to = Math.min(row.to, from + MOST_CHARACTERS);
  const text = Array.from(row.source.slice(from, to), graphic).join('');
  return `${from > row.from ? '…' : ''}${text}${to < row.to ? '…' : ''}`;
}

/** Copies a text, and says so on the button. */
async function copyText(text, button) {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    // Pages from http:// servers have no access to the clipboard.
    prompt('Copy this text:', text);
    return;
  }
  button.dataset.label ??= button.textContent;
  button.style.minWidth = `${button.getBoundingClientRect().width}px`;
  button.textContent = 'Copied';
  setTimeout(() => {
    button.textContent = button.dataset.label;
  }, 1000);
}
