// Explains a selection, and copies it.

/** The explanation while nothing is selected. */
const HELP =
  'Its place, its bytes and its meaning appear here. Click to select it. Drag over bytes to select some of them. ' +
  'Arrow keys move through bytes and fields, and / starts a search.';

/** Why a decompressed row has no bytes. */
const NO_BYTES = `the page leaves out these bytes because of their size. ${PRINT_RECORDS}`;

/** The number of bytes that an explanation shows in hex. */
const MOST_BYTES = 48;

/**
 * The explanation of a view. In a small window, the styles dock it at the bottom, where it is open or closed. Its text may
 * preview what the pointer hovers over. Its buttons always act on the selection, so they fade during a preview.
 */
class Card {
  /** The selection that the text is about. */
  #described;

  constructor(view) {
    this.view = view;
    this.message = view.message;
    this.content = element('div', { class: 'content' });
    this.notice = element('p', { class: 'notice', role: 'status' });
    // The buttons are reused when the selection changes, so that they keep the focus.
    const button = (text, onclick) => element('button', { onclick }, text);
    this.copyHex = button('Copy hex', () => this.#copyHex());
    this.copyJson = button('Copy JSON', () => this.#copyJson());
    this.copyLink = button('Copy link', () => copyText(view.address(view.selection), this.copyLink));
    this.showText = button('Show text', () => this.#showText());
    const steps = [button('← Previous', () => view.step(-1)), button('Next →', () => view.step(1)), this.showText];
    const copies = [this.copyHex, this.copyJson, this.copyLink];
    this.tools = element('div', { class: 'tools' }, element('div', {}, ...steps), element('div', {}, ...copies));
    const close = element('button', { class: 'close', 'aria-label': 'Close', onclick: () => view.closeCard() }, '×');
    const attributes = { class: 'details', 'aria-label': 'Explanation' };
    this.element = element('section', attributes, close, this.content, this.notice, this.tools);
    this.element.addEventListener('focusin', () => view.point());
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

  /** Explains the view's selection. */
  explain() {
    const { selection } = this.view;
    const { row, absent } = selection;
    const hadFocus = this.content.contains(document.activeElement);
    this.notice.replaceChildren();
    this.tools.hidden = isNothing(selection);
    this.copyHex.disabled = Boolean(absent);
    this.showText.disabled = Boolean(absent);
    this.copyJson.disabled = Boolean(absent) || this.message.isPart(selection) || !hasJson(row);
    this.#describe(selection);
    if (hadFocus) this.content.querySelector('.path > :last-child')?.focus({ preventScroll: true });
  }

  /**
   * Describes what the pointer hovers over, or else the selection. A docked card does not follow the pointer, because it
   * could cover it. Neither does a card that the keyboard is using.
   */
  preview(pointed) {
    const isFree = !this.isDocked && !this.element.querySelector(':focus-visible');
    const selection = isFree && pointed && !isSame(pointed, this.view.selection) ? pointed : this.view.selection;
    if (selection !== this.#described) this.#describe(selection);
  }

  #describe(selection) {
    const { row, absent } = selection;
    this.#described = selection;
    this.element.classList.toggle('preview', selection !== this.view.selection);
    if (isNothing(selection)) {
      this.content.replaceChildren(element('h2', {}, 'Point at a byte or a field'), element('p', {}, HELP));
    } else if (absent) {
      this.#draw(row, this.#describeAbsent(absent));
    } else {
      this.#draw(row, this.message.isPart(selection) ? this.#describePart(selection) : this.#describeRow(selection));
    }
    this.content.scrollTop = 0;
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

  #describeRow(selection) {
    const { row } = selection;
    const { value, prefix } = splitValue(row.value);
    const facts = {
      text: this.#excerpt(selection),
      type: [row.kind, prefix].filter(Boolean).join(', '),
      ...this.#bytesFacts(row, row),
      schema: this.view.schema.facts(this.message.path(row).map(({ name }) => name)),
    };
    const about = row.unlisted ? `${row.about} ${adviceOn(this.message, row)}` : row.about;
    return { title: value || row.name, about, facts };
  }

  #describePart(selection) {
    const { row, from, to } = selection;
    // The row that counts the hidden elements of a list has no name of its own.
    const { name } = row.unlisted ? row.parent : row;
    return {
      title: `${count(to - from, 'byte')} of ${name}`,
      about: row.unlisted ? adviceOn(this.message, row) : '',
      facts: { text: this.#excerpt(selection), ...this.#bytesFacts(row, { from, to }) },
    };
  }

  /** More of a value that the tree shortens, or the text around a match. */
  #excerpt(selection) {
    const { row, match } = selection;
    if (!row.source || !(match || row.summary || row.value.includes('…'))) return '';
    const contents = this.message.contentsOf(selection);
    return contents.map((content) => content.excerpt(match)).join(' = ');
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

  #showText() {
    const { selection } = this.view;
    const { row, match } = selection;
    const path = this.message.path(row).slice(-2);
    const title = path.map(({ name }) => name).join(' › ') || row.name;
    if (row.source) openReader(title, this.message.contentsOf(selection), match);
    else this.notice.replaceChildren(...prose(`Not shown: ${NO_BYTES}`));
  }

  #copyHex() {
    const { selection } = this.view;
    const { row } = selection;
    const { from, to } = row.isInner ? row : selection;
    if (row.source) copyText(Array.from(row.source.slice(from, to), (byte) => hex(byte)).join(''), this.copyHex);
    else this.notice.replaceChildren(...prose(`Not copied: ${NO_BYTES}`));
  }

  #copyJson() {
    const { text, refusal } = jsonOf(this.message, this.view.selection.row);
    if (refusal) this.notice.replaceChildren(...prose(refusal));
    else copyText(text, this.copyJson);
  }
}

/** Whether two selections have the same row and bytes. Each may be undefined. */
const isSame = (one, other) => ['row', 'from', 'to'].every((key) => one?.[key] === other?.[key]);

/** Whether a selection is the empty one that a view starts with. */
const isNothing = ({ row, from, to }) => !row.parent && from === to;

/** Copies a text, and says on the button whether that worked. */
async function copyText(text, button) {
  const isCopied = await writeClipboard(text);
  button.dataset.label ??= button.textContent;
  button.style.minWidth = `${button.getBoundingClientRect().width}px`;
  button.textContent = isCopied ? 'Copied' : 'Not copied';
  setTimeout(() => {
    button.textContent = button.dataset.label;
  }, 1000);
}

async function writeClipboard(text) {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    // Pages from http:// servers have only the older way.
    const fill = (event) => {
      event.clipboardData.setData('text/plain', text);
      event.preventDefault();
    };
    addEventListener('copy', fill);
    const isCopied = document.execCommand('copy');
    removeEventListener('copy', fill);
    return isCopied;
  }
}
