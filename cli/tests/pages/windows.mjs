// Tests the pages in windows of several widths, with a mouse, a finger and the keyboard.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  browser,
  button,
  captured,
  isInView,
  oneLargeField,
  row,
  searchFor,
  site,
  state,
  threeRequests,
} from './support.mjs';

/** The middle of a byte in the grid, without scrolling. */
const placeOfByte = (offset) =>
  browser.run((at) => {
    const cells = [...document.querySelectorAll('.message:not([hidden]) b[data-from]')];
    const cell = cells.find(({ dataset }) => at >= dataset.from && at < dataset.to);
    const { x, y, width, height } = cell.getBoundingClientRect();
    const { from, to } = cell.dataset;
    return { x: x + ((at - from + 0.5) * width) / (to - from), y: y + height / 2 };
  }, offset);

const scrollBy = (distance) => browser.run((by) => window.scrollBy(0, by), distance);
const isCardOpen = () => browser.run(() => document.querySelector('.details').checkVisibility());
const SELECTED = '.message:not([hidden]) [aria-selected="true"] .name';

test('at 390 pixels, a tap selects the field of its byte, also where the card opens, and a swipe selects nothing', async () => {
  await browser.resize(390, 720);
  for (const y of [500, 600, 680]) {
    await browser.open(site('ShareFetch-0.html'));
    await scrollBy((await placeOfByte(0x21)).y - y);
    await browser.touch(await placeOfByte(0x21));
    assert.deepEqual((await state()).path.slice(-2), ['Topics', 'length'], `at a height of ${y}`);
    assert(await isInView('b.lit'), `at a height of ${y}`);
  }
  await browser.open(site('ShareFetch-0.html'));
  const { x, y } = await placeOfByte(0x21);
  await browser.touch(...[0, 30, 60, 90].map((up) => ({ x, y: y - up })));
  assert.deepEqual([(await state()).selected, await isCardOpen()], ['', false]);
});

test('at 390 pixels, the card shows the name and all buttons, and can be closed', async () => {
  await browser.resize(390, 720);
  await browser.open(captured());
  await browser.touch(await browser.place(await row('timestampDelta')));
  assert.equal((await state()).path.at(-1), 'timestampDelta');
  const buttons = await Promise.all(['← Previous', 'Next →', 'Copy hex', 'Copy JSON', 'Copy link'].map(button));
  for (const selector of [SELECTED, '.path > :last-child', ...buttons]) assert(await isInView(selector), selector);
  await browser.touch(await browser.place('.details .close'));
  assert.deepEqual([(await state()).selected, await isCardOpen()], ['timestampDelta', false]);
  await browser.touch(await browser.place(await row('offsetDelta')));
  assert(await isCardOpen());
  await browser.press('Escape');
  assert(!(await isCardOpen()));
});

test('at each width, the keyboard and the search keep the selection in view', async () => {
  const url = captured();
  for (const width of [390, 800, 1000, 1280]) {
    await browser.resize(width, 720);
    await browser.open(url);
    await browser.point(await row('Frame'), 'left');
    for (const key of [...Array(25).fill('ArrowDown'), 'End', ...Array(15).fill('ArrowUp'), 'Home']) {
      await browser.press(key);
      assert(await isInView(SELECTED), `${width} pixels, ${key} to ${(await state()).selected}`);
    }
    await browser.point('b[data-from="0"]', 'left');
    for (const key of [...Array(20).fill('ArrowDown'), 'End', 'Home']) {
      await browser.press(key);
      assert(await isInView('b.cursor'), `${width} pixels, ${key} in the bytes`);
    }
    await browser.press('/');
    await browser.type('number 7');
    assert((await isInView('b.lit')) && (await isInView('.search')), `${width} pixels, a search`);
  }
});

test('at each width, the card does not get under a mouse that hovers over bytes', async () => {
  const url = captured();
  for (const width of [800, 1000]) {
    await browser.resize(width, 720);
    await browser.open(url);
    await browser.resize(width, Math.round((await placeOfByte(0x30)).y) + 30);
    await browser.settle();
    // In a lower window, the grid shows fewer lines.
    await browser.run(() => messages.view.grid.lines.drawn(0x30 / messages.view.grid.width).scrollIntoView(false));
    const place = await placeOfByte(0x30);
    for (let i = 0; i < 4; i++) {
      await browser.hover({ ...place, x: place.x + (i % 2) });
      await browser.settle();
      const under = await browser.run(({ x, y }) => document.elementFromPoint(x, y).className, place);
      assert.match(under, /near/, `${width} pixels`);
    }
  }
});

test('a press near the edge of a scrolling grid selects one field, and a drag selects its bytes', async () => {
  await browser.resize(1280, 900);
  await browser.open(captured());
  const { place, from } = await browser.run(() => {
    const grid = document.querySelector('.bytes');
    const { bottom } = grid.getBoundingClientRect();
    const cells = [...grid.querySelectorAll('b[data-from]')];
    const cell = cells.findLast((found) => found.getBoundingClientRect().bottom < bottom - 4);
    const { x, y, height } = cell.getBoundingClientRect();
    return { place: { x: x + 8, y: y + height / 2 }, from: Number(cell.dataset.from) };
  });
  assert(
    await browser.run(
      () => document.querySelector('.bytes').scrollHeight > document.querySelector('.bytes').clientHeight,
    ),
  );
  await browser.hover(place);
  const { nearField, title } = await state();
  await browser.drag([place, { ...place, x: place.x + 1 }]);
  assert.deepEqual(await state().then((now) => [now.selected, now.title]), [nearField, title]);
  assert(Math.abs((await placeOfByte(from)).y - place.y) < 1, 'the byte stays under the pointer');

  await browser.drag([await placeOfByte(0x81), await placeOfByte(0x83), await placeOfByte(0x92)]);
  assert.match((await state()).title, /^18 bytes of /);
});

test('the number of bytes on a line follows the width of the window', async () => {
  await browser.open(oneLargeField(100));
  for (const [width, expected] of [
    [390, '0008'],
    [1280, '0010'],
  ]) {
    await browser.resize(width, 720);
    await browser.settle();
    assert.equal(await browser.run(() => document.querySelectorAll('[role=rowheader]')[1].textContent), expected);
  }
});

// At 8 bytes on a line, all lines together are higher than an element can be in Chromium.
test('selecting and scrolling reach every part of a message of 12 MB', async () => {
  await browser.resize(390, 720);
  await browser.open(oneLargeField(12e6));
  const end = await browser.run(() => messages.view.message.bytes.end);
  for (const at of [end - 2, end - 2000, 6e6, 6e6 + 2000, 2000]) {
    await browser.run((offset) => messages.view.follow(String(offset)), at);
    await browser.settle();
    assert(await isInView(`b.lit[data-from="${at}"]`), `byte ${at}`);
  }

  /** Scrolls the bytes, and returns the offsets of the lines in view. */
  const scroll = async (distance) => {
    await browser.run((by) => document.querySelector('.bytes').scrollBy(0, by), distance);
    await browser.settle();
    return browser.run(() => {
      const view = document.querySelector('.bytes').getBoundingClientRect();
      const shown = [...document.querySelectorAll('[role=rowheader]')].filter((place) => {
        const { top, bottom } = place.getBoundingClientRect();
        return bottom > view.top && top < view.bottom;
      });
      return shown.map(({ textContent }) => parseInt(textContent, 16));
    });
  };
  let lines = await scroll(1e8);
  assert.equal(lines.at(-1), Math.floor((end - 1) / 8) * 8);
  // A line is 24 pixels high. Scrolling by 15 lines skips none, also where it reaches empty blocks.
  for (const by of [...Array(10).fill(-15), ...Array(10).fill(15)]) {
    const expected = lines.map((offset) => offset + by * 8);
    lines = await scroll(by * 24);
    assert.deepEqual(lines.slice(1, 15), expected.slice(1, 15));
  }
  assert.equal((await scroll(-1e8))[0], 0);
});

test('at each width, names break only between their words, and nothing is wider than the window', async () => {
  for (const width of [390, 1000, 1280]) {
    await browser.resize(width, 720);
    for (const name of ['index.html', 'DescribeShareGroupOffsets-1.html#response', 'ShareFetch-1.html#response']) {
      await browser.open(site(name));
      const { broken, overflow } = await browser.run(() => {
        const names = document.querySelectorAll('h1, .name, .kind, .apis th a, .changes summary span');
        const texts = [...names].flatMap((found) => [...found.childNodes]).filter((node) => node instanceof Text);
        const isBroken = (text, { index, 0: word }) => {
          const range = new Range();
          range.setStart(text, index);
          range.setEnd(text, index + word.length);
          return range.getClientRects().length > 1;
        };
        const scrollers = [document.documentElement, ...document.querySelectorAll('.tree, .bytes')];
        return {
          broken: texts.flatMap((text) =>
            [...text.data.matchAll(/[A-Z]?[a-z]+/g)].filter((word) => isBroken(text, word)),
          ),
          overflow: Math.max(...scrollers.map(({ scrollWidth, clientWidth }) => scrollWidth - clientWidth)),
        };
      });
      assert.deepEqual([broken.flat(), overflow], [[], 0], `${name} at ${width} pixels`);
    }
  }
});

/** Phones, tablets, laptops and a desktop, upright and on their side. */
const SIZES = [
  [320, 570],
  [390, 720],
  [720, 390],
  [800, 1100],
  [930, 430],
  [1024, 500],
  [1110, 600],
  [1366, 650],
  [1920, 1000],
];

test('at each size, the list of messages fits, and nothing covers it', async () => {
  const url = threeRequests();
  for (const size of SIZES) {
    await browser.resize(...size);
    await browser.open(url);
    await browser.point('.messages summary', 'left');
    for (const i of [1, 2, 3]) assert(await isInView(`.messages a:nth-child(${i})`), `${size}: entry ${i}`);
    assert.equal(await browser.run(() => document.documentElement.scrollWidth), size[0]);
    await browser.press('Escape');
    assert(!(await isInView('.messages a')), `${size}: Escape closes the list`);
  }
});

test('at each size, a click on a byte or a field shows it, its value and the buttons', async () => {
  const shown = (selector) => `.message:not([hidden]) ${selector}`;
  for (const url of [site('ShareFetch-0.html#response'), captured()]) {
    for (const size of SIZES) {
      await browser.resize(...size);
      for (const target of [shown('b[data-from="4"]'), shown('.field[data-row="12"] .name')]) {
        await browser.open(url);
        await browser.run((wanted) => document.querySelector(wanted).scrollIntoView({ block: 'nearest' }), target);
        const { x, y } = await browser.run((it) => document.querySelector(it).getBoundingClientRect().toJSON(), target);
        await browser.drag([{ x: x + 8, y: y + 8 }]);
        const buttons = await Promise.all(['← Previous', 'Copy link'].map(button));
        for (const selector of [target, shown('.details h2'), ...buttons]) {
          assert(await isInView(selector), `${size}: ${selector} after a click on ${target} in ${url}`);
        }
      }
    }
  }
});

/** A place near the top left corner of an element, without scrolling. */
const cornerOf = (selector) =>
  browser.run((wanted) => {
    const { x, y } = document.querySelector(wanted).getBoundingClientRect();
    return { x: x + 8, y: y + 8 };
  }, selector);

/** The field that the card explains, and the selected one. */
const explainedAndSelected = () => state().then(({ path, selected }) => [path.at(-1), selected]);

/** Opens a page in a window so low that a selection scrolls it. */
async function openInLowWindow() {
  await browser.resize(1366, 650);
  await browser.open(site('ShareFetch-0.html#response'));
}

test('when a selection scrolls the page under the mouse, the card explains the selection until the mouse moves on', async () => {
  const field = async () => cornerOf(await row('correlation_id'));
  const click = (place) => browser.drag([place]);
  for (const [how, find, select] of [
    ['a click on the field', field, click],
    ['a click on its byte', () => placeOfByte(4), click],
    ['a double click on the field', field, (place) => browser.doubleClick(place)],
    ['a double click on its byte', () => placeOfByte(4), (place) => browser.doubleClick(place)],
    ['a search', field, (place) => browser.hover(place).then(() => searchFor('correlation ID of the request'))],
  ]) {
    await openInLowWindow();
    const place = await find();
    await select(place);
    await browser.hover({ ...place, x: place.x + 2 });
    assert.deepEqual(await explainedAndSelected(), ['correlation_id', 'correlation_id'], how);
    await browser.hover(await cornerOf(await row('size')));
    assert.deepEqual(await explainedAndSelected(), ['size', 'correlation_id'], how);
  }
});

test('the buttons fade while the card explains another field than theirs', async () => {
  await openInLowWindow();
  await browser.point(await row('correlation_id'), 'left');
  const copy = await button('Copy hex');
  for (const [name, expected] of [
    ['size', true],
    ['correlation_id', false],
  ]) {
    await browser.hover(await cornerOf(await row(name)));
    const isFaded = await browser.run((wanted) => getComputedStyle(document.querySelector(wanted)).opacity < 1, copy);
    assert.deepEqual([(await state()).path.at(-1), isFaded], [name, expected]);
  }
});
