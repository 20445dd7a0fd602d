// Shows one message of a page at a time. The address says which one, and what is selected.

/** Larger messages are printed as plain text. */
const LARGEST_PRINT = 1 << 16;

/** The milliseconds that the address waits for more changes. Some browsers refuse more than a few changes per second. */
const ADDRESS_DELAY = 200;

/** The messages of a page. Each is read and drawn when it is first needed. */
class Messages {
  #messages = new Map();
  #schemas = new Map();
  #timer;
  views = new Map();

  constructor(sections) {
    this.sections = sections;
    for (const schema of document.querySelectorAll('.schema')) {
      this.#schemas.set(schema.dataset.name, new Schema(schema.querySelector('pre')));
    }
    addEventListener('click', ({ target }) => target.closest('.messages summary') || this.#closeList());
    addEventListener('keydown', ({ key }) => key === 'Escape' && this.#closeList());
    addEventListener('click', ({ target }) => this.#prepareLink(target.closest('a')));
    addEventListener('hashchange', () => this.#followAddress());
    addEventListener('resize', () => this.view.layOut());
    addEventListener('beforeprint', () => this.#print(true));
    addEventListener('afterprint', () => this.#print(false));
    this.#followAddress();
  }

  messageOf(section) {
    if (!this.#messages.has(section)) {
      this.#messages.set(section, new Message(JSON.parse(section.querySelector('.data').textContent)));
    }
    return this.#messages.get(section);
  }

  /** Shows a message in place of the others, and makes its view the current one. */
  show(section) {
    // The first message is the one that the address has asked for.
    if (this.view) this.#updateAddressSoon();
    for (const other of this.sections) other.hidden = other !== section;
    for (const link of document.querySelectorAll('.messages a')) {
      if (link.hash === `#${section.id}`) link.setAttribute('aria-current', 'true');
      else link.removeAttribute('aria-current');
    }
    for (const link of document.querySelectorAll('.versions a')) link.hash = section.id;
    for (const reference of document.querySelectorAll('.notes, .schema')) {
      reference.hidden = reference.dataset.name !== section.dataset.name;
    }
    this.#closeList();
    if (!this.views.has(section)) {
      const schema = this.#schemas.get(section.dataset.name) ?? new Schema();
      this.views.set(section, new View(section, this.messageOf(section), schema, () => this.#updateAddressSoon()));
    }
    this.view = this.views.get(section);
    this.number = this.sections.indexOf(section);
    this.view.layOut();
  }

  /** Scrolls to a text outside the trees, after showing a message that it belongs to. */
  reveal(passage) {
    const hidden = passage.closest('[hidden]');
    const isNamed = ({ dataset }) => dataset.name === hidden.dataset.name;
    if (hidden) this.show(passage.closest('.message') ?? this.sections.find(isNamed));
    if (!passage.matches('summary')) passage.closest('details')?.setAttribute('open', '');
    this.view.card.isOpen = false;
    passage.scrollIntoView({ block: 'center' });
  }

  #closeList() {
    document.querySelector('details.messages')?.removeAttribute('open');
  }

  #followAddress() {
    const address = new URLSearchParams(location.hash.slice(1));
    const at = address.get('at');
    const field = address.get('field');
    const holds = ({ dataset }) => parseInt(at) >= dataset.start && parseInt(at) < dataset.end;
    this.show(this.sections.find(({ id }) => address.has(id)) ?? this.sections.find(holds) ?? this.sections[0]);
    if (at || field) this.view.follow(at, field);
  }

  #updateAddressSoon() {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#updateAddress(), ADDRESS_DELAY);
  }

  #updateAddress() {
    clearTimeout(this.#timer);
    history.replaceState(null, '', this.view.address(this.view.selection));
  }

  /** Runs before the browser follows a link. The browser compares the link with the address, and saves the address for Back. */
  #prepareLink(link) {
    if (!link) return;
    this.#updateAddress();
    // A link to the current address causes no `hashchange`.
    if (link.href === location.href) this.#followAddress();
  }

  /** Prints all messages with all their lines, or the plain text if they are large. */
  #print(isPrinted) {
    const size = this.sections.reduce((sum, { dataset }) => sum + (dataset.end - dataset.start), 0);
    if (size > LARGEST_PRINT) {
      document.body.classList.toggle('large', isPrinted);
      return;
    }
    const current = this.view.section;
    if (isPrinted) for (const section of this.sections) this.show(section);
    this.show(current);
    for (const view of this.views.values()) view.print(isPrinted);
    if (isPrinted) for (const hidden of document.querySelectorAll('main > [hidden]')) hidden.hidden = false;
  }
}
