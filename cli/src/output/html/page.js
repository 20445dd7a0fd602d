// Connects the page with its address, the search and the printer.

/** Larger messages are printed as plain text. */
const LARGEST_PRINT = 1 << 16;

/** Shows one message at a time. The address says which one, and what is selected. */
function showMessages(sections, input, output) {
  const views = new Map();
  let view;
  const show = (section) => {
    for (const other of sections) other.hidden = other !== section;
    for (const link of document.querySelectorAll('.messages a')) {
      if (link.hash === `#${section.id}`) link.setAttribute('aria-current', 'true');
      else link.removeAttribute('aria-current');
    }
    for (const reference of document.querySelectorAll('.notes, .schema')) {
      reference.hidden = reference.dataset.name !== section.dataset.name;
    }
    for (const list of document.querySelectorAll('details.messages')) list.open = false;
    if (!views.has(section)) views.set(section, new View(section));
    view = views.get(section);
  };
  const go = () => {
    const address = new URLSearchParams(location.hash.slice(1));
    const at = address.get('at');
    const holds = ({ dataset }) => parseInt(at) >= dataset.start && parseInt(at) < dataset.end;
    show(sections.find(({ id }) => address.has(id)) ?? sections.find(holds) ?? sections[0]);
    const field = address.get('field');
    if (at || field) view.select(view.resolve(at, field));
  };
  addEventListener('hashchange', go);
  go();

  const tell = () => {
    output.textContent = input.value ? `${view.hits.length && view.hit + 1} of ${view.hits.length}` : '';
  };
  input.addEventListener('input', () => {
    view.search(input.value.trim());
    tell();
  });
  input.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter') return;
    view.selectHit(event.shiftKey ? -1 : 1);
    tell();
  });

  // Prints all messages with all their lines, or the plain text if they are large.
  const size = sections.reduce((sum, { dataset }) => sum + dataset.end - dataset.start, 0);
  const print = (isPrinted) => {
    if (size > LARGEST_PRINT) {
      document.body.classList.toggle('large', isPrinted);
      return;
    }
    const current = view.section;
    if (isPrinted) sections.forEach(show);
    show(current);
    for (const printed of views.values()) printed.print(isPrinted);
    if (isPrinted) for (const hidden of document.querySelectorAll('main > [hidden]')) hidden.hidden = false;
  };
  addEventListener('beforeprint', () => print(true));
  addEventListener('afterprint', () => print(false));
}

/** Shows the APIs whose name, key or fields match. */
function searchApis(rows, input, output) {
  input.addEventListener('input', () => {
    const query = input.value.trim().toLowerCase();
    const matches = ({ dataset }) => dataset.key === query || dataset.names.toLowerCase().includes(query);
    for (const row of rows) row.hidden = !matches(row);
    output.textContent = query ? count(rows.filter((row) => !row.hidden).length, 'API') : '';
  });
  input.addEventListener('keydown', (event) => {
    const first = rows.find((row) => !row.hidden);
    if (event.key === 'Enter' && first) first.querySelector('a').click();
  });
}

const input = document.querySelector('.search input');
const output = document.querySelector('.search output');
const sections = [...document.querySelectorAll('.message')];
if (sections.length) showMessages(sections, input, output);
else searchApis([...document.querySelectorAll('.apis tbody tr')], input, output);
addEventListener('keydown', (event) => {
  if (event.key === '/' && !event.target.matches('input')) {
    event.preventDefault();
    input.select();
  } else if (event.key === 'Escape' && event.target === input) {
    input.value = '';
    input.dispatchEvent(new Event('input'));
    (document.querySelector('.message:not([hidden]) .field[tabindex="0"]') ?? input).focus();
  }
});
