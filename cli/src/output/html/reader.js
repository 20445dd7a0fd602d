// Shows the whole text of a selection in a dialog.

/** The number of bytes in a piece of text. The browser lays out only the pieces in view, so a text may have any size. */
const PIECE = 1 << 14;

/** Opens the dialog. It shows each of `contents`, and scrolls to `match` if there is one. */
function openReader(title, contents, match) {
  const texts = contents.map(({ exact }) => exact);
  const isText = !texts.includes(undefined);
  const size = contents.reduce((sum, { from, to }) => sum + to - from, 0);
  const remarks = [
    `${count(size, 'byte')}.`,
    !isText && 'Not all of them are UTF-8.',
    (!isText || texts.some((text) => text.search(UNPRINTABLE) >= 0)) && 'A dot replaces what cannot be printed.',
    contents.some(({ source, from, to }) => source.hasMask(from, to)) && 'A possible credential is masked with *.',
  ];
  const copy = element('button', { onclick: () => copyText(texts.join('\n'), copy) }, 'Copy text');
  copy.disabled = !isText;
  const close = element('button', { onclick: () => dialog.close() }, 'Close');
  const attributes = { class: 'whole', role: 'region', 'aria-label': 'Text', tabindex: 0, autofocus: '' };
  const dialog = element(
    'dialog',
    { class: 'reader', 'aria-label': title, onclose: () => dialog.remove() },
    element('div', { class: 'tools' }, element('h2', {}, ...breakable(title)), copy, close),
    element('p', {}, remarks.filter(Boolean).join(' ')),
    element('div', attributes, ...contents.map((content) => element('div', {}, ...drawPieces(content, match)))),
  );
  document.body.append(dialog);
  dialog.showModal();
  dialog.querySelector('mark')?.scrollIntoView({ block: 'center' });
}

function drawPieces(content, match = { from: 0, to: 0 }) {
  return Array.from({ length: Math.ceil((content.to - content.from) / PIECE) }, (_, i) => {
    const from = content.from + i * PIECE;
    const to = Math.min(from + PIECE, content.to);
    const [start, end] = [match.from, match.to].map((at) => Math.max(from, Math.min(at, to)));
    const marked = start < end ? element('mark', {}, content.show(start, end)) : '';
    return element('pre', {}, content.show(from, start), marked, content.show(end, to));
  });
}
