// Starts a page, and connects its search box.

formatTexts('main header p, .changes .about, .notes td, .apis p', prose);
formatTexts('h1, summary h2, .changes :is(summary span, a, b, .kind), .notes th code, .apis th a', breakable);

const sections = [...document.querySelectorAll('.message')];
const messages = sections.length ? new Messages(sections) : undefined;
const search = messages ? new MessageSearch(messages) : new ApiSearch();

const input = document.querySelector('.search input');
const output = document.querySelector('.search output');
const tell = (result) => {
  output.textContent = input.value.trim() ? result : '';
  input.style.setProperty('--result', output.textContent.length);
};
input.addEventListener('input', () => tell(search.find(input.value.trim())));
input.addEventListener('keydown', (event) => {
  if (event.key === 'Enter') {
    tell(search.enter(event.shiftKey));
  } else if (event.key === 'Escape') {
    input.value = '';
    tell(search.find(''));
    search.leave();
  }
});
addEventListener('keydown', (event) => {
  if (event.key !== '/' || event.target === input || document.querySelector('dialog')) return;
  event.preventDefault();
  input.select();
});
