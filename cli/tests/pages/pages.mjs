// Tests the web pages in headless Chromium. `.ci/full pages` installs what this needs, and runs it.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, test } from 'node:test';
import { Browser, SHIFT } from './browser.mjs';

const project = new URL('../../../', import.meta.url).pathname;
const folder = mkdtempSync(join(tmpdir(), 'pages-'));
let browser;

/** Runs the command. Notes about its input are not shown. */
const kafkaView = (args, input) =>
  execFileSync(join(project, 'target/debug/kafka-view'), args, {
    input,
    maxBuffer: 1 << 30,
    stdio: ['pipe', 'pipe', 'ignore'],
  });

/** Writes a page, and returns its address. */
function page(name, args, input) {
  writeFileSync(join(folder, name), kafkaView([...args, '--html'], input));
  return `file://${folder}/${name}`;
}

/** A page with a response that a broker sent. It has eight records. */
const captured = () =>
  page('captured.html', [
    'explain',
    '--response',
    'ShareFetch',
    '--version',
    '1',
    join(project, 'examples/data/share-fetch-response.bin'),
  ]);

/** A message that is one large field, and how to explain it. */
const saslToken = (size) => {
  const json = JSON.stringify({ authBytes: Buffer.alloc(size, 'kafka').toString('base64') });
  return kafkaView(['encode', 'SaslAuthenticateRequest', '--version', '2'], json);
};
const explainToken = ['explain', '--request', 'SaslAuthenticate', '--version', '2', '--body', '--show-secrets', '-'];

before(async () => {
  browser = await Browser.start();
});
beforeEach(() => browser.resize(1280, 900));
afterEach(() => assert.deepEqual(browser.errors.splice(0), [], 'errors in the console'));
after(() => {
  browser.close();
  rmSync(folder, { recursive: true });
});

/** What the page shows. */
const state = () =>
  browser.run(() => {
    const texts = (selector) => [...document.querySelectorAll(selector)].map(({ textContent }) => textContent);
    return {
      selected: texts('[aria-selected="true"] .name').join(),
      lit: texts('b.lit').join(' '),
      characters: texts('i.lit').join(''),
      near: texts('b.near').join(' '),
      nearField: texts('.field.near .name').join(),
      title: texts('.details h2').join(),
      path: texts('.path button'),
      found: texts('.search output').join(),
      focused: document.activeElement.querySelector('.name')?.textContent ?? document.activeElement.className,
    };
  });

/** A selector for the row of a field. */
const row = (name, index = 0) =>
  browser.run(
    (wanted, at) => {
      const named = [...document.querySelectorAll('.field')].filter(
        (field) => field.querySelector('.name').textContent === wanted,
      );
      return `.field[data-row="${named[at].dataset.row}"]`;
    },
    name,
    index,
  );

test('pointing at a field lights its bytes, and the other way round', async () => {
  await browser.open(captured());
  await browser.point(await row('value', 1));
  let { near, lit, title, path } = await state();
  assert.deepEqual([near, lit, title], ['1c 76 61 6c 75 65 20 6e 75 6d 62 65 72 20 35', '', '"value number 5"']);
  assert.deepEqual(path.slice(-3), ['RecordBatch', 'Record[1]', 'value']);

  await browser.point('b[data-from="16"]');
  assert.equal((await state()).nearField, 'AcquisitionLockTimeoutMs');
  await browser.point('b[data-from="16"]', 'left');
  const { selected, lit: bytes } = await state();
  assert.deepEqual([selected, bytes], ['AcquisitionLockTimeoutMs', '00 00 3a 98']);
});

test('links lead to fields and bytes', async () => {
  const url = captured();
  await browser.open(`${url}#at=0x9d-0xaa`);
  let { selected, lit, characters, title } = await state();
  assert.deepEqual(
    [selected, lit, characters, title],
    ['value', '76 61 6c 75 65 20 6e 75 6d 62 65 72 20 35', 'value number 5', '14 bytes of value'],
  );
  await browser.open(`${url}#at=0x9c-0xaa`);
  assert.equal((await state()).title, '"value number 5"');
  await browser.open(`${url}#field=Responses.Partitions.CurrentLeader`);
  assert.equal((await state()).selected, 'CurrentLeader');

  // The link to each field leads back to it, also in decompressed records.
  const compressed = readFileSync(join(project, 'tests/data/records/batches.jsonl'), 'utf8')
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line))
    .find(
      ({ expect }) =>
        expect.batches.length === 1 && expect.batches[0].codec === 'gzip' && expect.batches[0].magic === 2,
    );
  const json = {
    topicData: [{ name: 't', partitionData: [{ records: Buffer.from(compressed.hex, 'hex').toString('base64') }] }],
  };
  const body = kafkaView(['encode', 'ProduceRequest', '--version', '9'], JSON.stringify(json));
  for (const address of [
    url,
    page('compressed.html', ['explain', '--request', 'Produce', '--version', '9', '--body', '-'], body),
  ]) {
    await browser.open(address);
    const wrong = await browser.run(() => {
      const view = new View(document.querySelector('.message'));
      return view.message.rows
        .slice(1)
        .filter((wanted) => {
          view.select({ row: wanted });
          const link = new URLSearchParams(view.link().slice(1));
          return view.resolve(link.get('at'), link.get('field')).row !== wanted;
        })
        .map(({ name }) => name);
    });
    assert.deepEqual(wrong, []);
  }
});

test('a search finds names, values, text and hex', async () => {
  await browser.open(captured());
  const search = async (text) => {
    await browser.press('Escape');
    await browser.press('/');
    await browser.type(text);
    return state();
  };
  let { found, selected } = await search('leaderEpoch');
  assert.deepEqual([found, selected], ['1 of 2', 'LeaderEpoch']);
  await browser.press('Enter');
  ({ found, selected } = await state());
  assert.deepEqual([found, selected], ['2 of 2', 'partitionLeaderEpoch']);
  await browser.press('Enter', SHIFT);
  assert.equal((await state()).found, '1 of 2');
  assert.equal((await search('number 5')).title, '"value number 5"');
  assert.equal((await search('3a 98')).selected, 'AcquisitionLockTimeoutMs');
  assert.equal((await search('no such field')).found, '0 of 0');
  await browser.press('Escape');
  assert.equal((await state()).found, '');
});

test('the keyboard reaches everything', async () => {
  await browser.open(`${captured()}#field=ErrorCode`);
  // Tab visits each element that a pointer can use, and all show that they have the focus.
  await browser.run(() => {
    globalThis.visited = [];
    globalThis.unmarked = [];
    addEventListener('focusin', ({ target }) => {
      visited.push(target);
      if (getComputedStyle(target).outlineStyle === 'none') unmarked.push(target.outerHTML);
    });
  });
  for (let i = 0; i < 40; i++) await browser.press('Tab');
  const problems = await browser.run(() => {
    const usable = [...document.querySelectorAll('a, button, input, summary, [role=grid], [role=tree]')];
    const isVisited = (found) =>
      visited.some((other) => other === found || (found.role === 'tree' && found.contains(other)));
    const missed = usable.filter((found) => found.checkVisibility() && !isVisited(found));
    return [...missed.map(({ outerHTML }) => outerHTML), ...unmarked];
  });
  assert.deepEqual(problems, []);

  // The tree, as the ARIA practices describe it
  await browser.run(() => document.querySelector('.field[tabindex="0"]').focus());
  const keys = async (...names) => {
    for (const name of names) await browser.press(name);
    const { selected, focused } = await state();
    assert.equal(selected, focused);
    return selected;
  };
  assert.equal(await keys('ArrowDown'), 'ErrorMessage');
  assert.equal(await keys('ArrowUp', 'ArrowUp'), 'ThrottleTimeMs');
  assert.equal(await keys('ArrowLeft'), 'ShareFetchResponse');
  assert.equal(await keys('ArrowLeft', 'ArrowDown'), 'ShareFetchResponse', 'the last row once it is folded');
  assert.equal(await keys('ArrowRight', 'ArrowRight'), 'ThrottleTimeMs');
  assert.equal(await keys('Home'), 'Frame');
  assert.equal(await keys('End'), 'tagged_fields');

  // The bytes
  await browser.run(() => document.querySelector('[role=grid]').focus());
  for (const key of ['Home', 'ArrowDown', 'ArrowRight']) await browser.press(key);
  assert.equal((await state()).title, '15000');
  await browser.press('ArrowRight', SHIFT);
  assert.equal((await state()).lit, '00 3a');
  const active = await browser.run(
    () => document.getElementById(document.activeElement.getAttribute('aria-activedescendant')).textContent,
  );
  assert.equal(active, '3a');
});

test('a field as JSON is what `kafka-view json` prints', async () => {
  await browser.open(captured());
  const vectors = readdirSync(join(project, 'tests/data/messages')).flatMap((file) =>
    readFileSync(join(project, 'tests/data/messages', file), 'utf8')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  );
  let compared = 0;
  for (const { message, version, hex } of vectors.filter((_, i) => i % 5 === 0)) {
    const [, api, kind] = /^(.*)(Request|Response)$/.exec(message) ?? [];
    if (!kind || api === '') continue;
    const args = ['explain', `--${kind.toLowerCase()}`, api, '--version', version, '--body', '--hex', '--html', '-'];
    let html;
    // Some vectors have random bytes as records, which is an error.
    try {
      html = kafkaView(args, hex);
    } catch (error) {
      html = error.stdout;
    }
    const [, data] = /<script class="data"[^>]*>(.*?)<\/script>/s.exec(html);
    const copied = await browser.run((json) => {
      const shown = new Message(JSON.parse(json));
      return shown.json(shown.rows[1]);
    }, data);
    const expected = kafkaView(['json', message, '--version', version, '--hex', '--redact'], hex).toString();
    assert.deepEqual(JSON.parse(copied), JSON.parse(expected), `${message} ${version}`);
    compared++;
  }
  assert(compared > 50, `${compared}`);
});

test('texts from a message are only texts', async () => {
  const name = '</script></pre><img src=x onerror=globalThis.isHacked=1><script>globalThis.isHacked=1</script><!--';
  const body = kafkaView(['encode', 'MetadataRequest', '--version', '4'], JSON.stringify({ topics: [{ name }] }));
  const args = ['explain', '--request', 'Metadata', '--version', '4', '--body', '-'];
  await browser.open(page('hostile.html', args, body));
  await browser.point(await row('Name'), 'left');
  const { isHacked, images, characters } = await browser.run(() => ({
    isHacked: globalThis.isHacked,
    images: document.images.length,
    characters: [...document.querySelectorAll('i.lit')].map(({ textContent }) => textContent).join(''),
  }));
  assert.deepEqual([isHacked, images, characters.slice(-name.length)], [undefined, 0, name]);
});

/** The CPU time of each action on a page, in milliseconds. */
async function timeActions(url) {
  await browser.open(url);
  const actionNames = await browser.run(() => {
    const [tree, grid, search] = ['.tree', '.bytes', '.search input'].map((name) => document.querySelector(name));
    const send = (target, type) => target.dispatchEvent(new PointerEvent(type, { bubbles: true }));
    const press = (target, key) => target.dispatchEvent(new KeyboardEvent('keydown', { key }));
    const find = (text) => {
      search.value = text;
      search.dispatchEvent(new Event('input'));
    };
    const actions = {
      'point at a field': (i) => send(tree.querySelectorAll('.field')[i % 3], 'pointermove'),
      'select a field': (i) => send(tree.querySelectorAll('.field')[i % 3], 'click'),
      'select a byte': (i) => send(grid.querySelectorAll('b[data-from]')[i * 5], 'pointerdown'),
      'go to the last field': (i) => press(tree, i % 2 ? 'Home' : 'End'),
      'go to the last byte': (i) => press(grid, i % 2 ? 'Home' : 'End'),
      scroll: (i) => [grid, tree].forEach((pane) => (pane.scrollTop = ((i + 1) * pane.scrollHeight) / 16)),
      'search a name': () => find('leader'),
      'search bytes': () => find('00 00 01'),
      fold: (i) => document.querySelectorAll('.right .tools button')[i % 2].click(),
    };
    // An action ends when its result is drawn.
    window.perform = (action, i) => {
      actions[action](i);
      return new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
    };
    return Object.keys(actions);
  });
  const times = {};
  for (const action of actionNames) {
    const durations = [];
    for (let i = 0; i < 12; i++) durations.push(await browser.cpuTime((...args) => window.perform(...args), action, i));
    // Some actions alternate between two cases, and both have to be fast.
    const [even, odd] = [0, 1].map((kind) => Math.min(...durations.filter((_, i) => i % 2 === kind)));
    times[action] = Math.ceil(Math.max(even, odd));
  }
  return times;
}

/** A page with a Metadata response of at least this size. */
function manyFields(size) {
  const partitions = Array.from({ length: 100 }, (_, partitionIndex) => {
    return { partitionIndex, leaderId: 1, replicaNodes: [1, 2, 3], isrNodes: [1, 2, 3] };
  });
  const topics = Array.from({ length: Math.ceil(size / 4200) }, (_, i) => ({ name: `topic-${i}`, partitions }));
  const message = kafkaView(['encode', 'MetadataResponse', '--version', '12'], JSON.stringify({ topics }));
  assert(message.length >= size);
  return page('fields.html', ['explain', '--response', 'Metadata', '--version', '12', '--body', '-'], message);
}

const oneLargeField = (size) => page('token.html', explainToken, saslToken(size));

// The page draws only the rows in view. One that drew the whole message would take 50 times as long.
test('no action takes five times as long with a message of 1 MB as with one of 20 KB', async () => {
  for (const pageOfSize of [manyFields, oneLargeField]) {
    const small = await timeActions(pageOfSize(2e4));
    const large = await timeActions(pageOfSize(1e6));
    for (const action of Object.keys(small)) {
      const result = `${pageOfSize.name}, ${action}: ${small[action]} ms with 20 KB, and ${large[action]} ms with 1 MB`;
      console.log(result);
      assert(large[action] < 5 * small[action], result);
    }
  }
});

test('all pages are accessible in both colour schemes, wide and narrow', async () => {
  kafkaView(['site', join(folder, 'site')]);
  const axe = readFileSync(join(project, 'target/pages/node_modules/axe-core/axe.min.js'), 'utf8');
  const site = `file://${folder}/site`;
  for (const url of [
    `${captured()}#at=0x9c-0xaa`,
    `${site}/index.html`,
    `${site}/ShareFetch-1.html#response&at=0x10`,
  ]) {
    for (const [width, colours] of [
      [1600, 'light'],
      [1280, 'dark'],
      [390, 'light'],
      [390, 'dark'],
    ]) {
      await browser.resize(width, 900, colours);
      await browser.open(url);
      await browser.send('Runtime.evaluate', { expression: axe });
      const violations = await browser.run(async () =>
        (await globalThis.axe.run({ preload: false })).violations.map(({ help, nodes }) => [
          help,
          nodes[0].failureSummary,
        ]),
      );
      assert.deepEqual(violations, [], `${url}, ${width} pixels, ${colours}`);
      const overflow = await browser.run(() => document.documentElement.scrollWidth - innerWidth);
      assert(overflow <= 0, `${url} is ${overflow} pixels wider than ${width}`);
    }
  }
});

test('at 1,500 pixels, each field shows its meaning, and nothing is clipped', async () => {
  kafkaView(['site', join(folder, 'site')]);
  await browser.resize(1500, 900);
  // The last two have very long names.
  for (const api of ['ShareFetch-2', 'OffsetFetch-10', 'DescribeShareGroupOffsets-0', 'DescribeTopicPartitions-0']) {
    await browser.open(`file://${folder}/site/${api}.html#response`);
    const { clipped, meanings, uuidLines } = await browser.run(() => {
      const all = (selector) => [...document.querySelectorAll(`.message:not([hidden]) ${selector}`)];
      const uuid = new Range();
      uuid.selectNode(all('.value').find(({ textContent }) => textContent.startsWith('00000000-')).firstChild);
      return {
        clipped: all('.field > *').filter((cell) => cell.scrollWidth > cell.clientWidth),
        meanings: all('.field .about').map(({ innerText }) => innerText),
        uuidLines: uuid.getClientRects().length,
      };
    });
    assert.deepEqual([clipped.length, uuidLines], [0, 1], api);
    assert(meanings.includes('The partition index.'), api);
  }
});

test('in a long tree, a linked field is in view, and scrolling and folding do not make the rows jump', async () => {
  const topics = Array.from({ length: 2000 }, (_, i) => ({ name: `topic-${i}` }));
  const body = kafkaView(['encode', 'MetadataRequest', '--version', '12'], JSON.stringify({ topics }));
  const url = page('long.html', ['explain', '--request', 'Metadata', '--version', '12', '--body', '-'], body);
  await browser.open(`${url}#at=0x${body.indexOf('topic-1000').toString(16)}`);
  const { isInView, jumps } = await browser.run(async () => {
    const frame = () => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
    const tree = document.querySelector('.tree');
    const top = (found) => found.getBoundingClientRect().top - tree.getBoundingClientRect().top;
    await frame();
    const selected = tree.querySelector('[aria-selected="true"]');
    const result = { isInView: top(selected) > 0 && top(selected) < tree.clientHeight, jumps: [] };
    const measure = async (act, distance) => {
      const field = [...tree.querySelectorAll('[aria-expanded]')].find((found) => top(found) > 0);
      const before = top(field);
      act(field);
      await frame();
      const after = top(tree.querySelector(`[data-row="${field.dataset.row}"]`));
      result.jumps.push(Math.abs(after - before - distance));
    };
    for (let i = 0; i < 20; i++) await measure(() => (tree.scrollTop -= 200), 200);
    const fold = [...tree.querySelectorAll('[aria-expanded]')].find((found) => top(found) > 150);
    const before = top(fold);
    fold.querySelector('.fold').click();
    await frame();
    result.jumps.push(Math.abs(top(tree.querySelector(`[data-row="${fold.dataset.row}"]`)) - before));
    return result;
  });
  assert(isInView);
  assert(Math.max(...jumps) < 2, `${jumps}`);
});

test('a site: from the index to an API, its versions and their differences', async () => {
  kafkaView(['site', join(folder, 'site')]);
  await browser.open(`file://${folder}/site/index.html`);
  const rows = () =>
    browser.run(() =>
      [...document.querySelectorAll('.apis tbody tr')]
        .filter((api) => !api.hidden)
        .map((api) => api.querySelector('th a').textContent),
    );
  assert((await rows().then(({ length }) => length)) > 90);
  await browser.press('/');
  await browser.type('78');
  assert.deepEqual(await rows(), ['ShareFetch']);
  await browser.run(() => document.querySelector('input').select());
  await browser.type('AcquisitionLockTimeout');
  assert.deepEqual(await rows(), ['ShareFetch', 'ShareAcknowledge']);
  const loaded = browser.nextLoad();
  await browser.press('Enter');
  await loaded;
  assert.equal(await browser.run(() => document.querySelector('h1').textContent), 'ShareFetchRequest v2');

  await browser.open(`file://${folder}/site/ShareFetch-1.html#response`);
  await browser.point('.message:not([hidden]) .changes summary', 'left');
  await browser.follow('.message:not([hidden]) .changes li a');
  assert.equal((await state()).selected, 'AcquisitionLockTimeoutMs');
});

test('without scripts, a page shows everything as text; printed, it shows all bytes and fields', async () => {
  await browser.send('Emulation.setScriptExecutionDisabled', { value: true });
  await browser.open(captured());
  await browser.send('Emulation.setScriptExecutionDisabled', { value: false });
  const plain = await browser.run(() => document.querySelector('main').innerText);
  for (const text of ['0090  6e 75 6c 6c', '"value number 5"', '"name": "AcquisitionLockTimeoutMs"'])
    assert(plain.includes(text), text);

  await browser.open(page('token-64k.html', explainToken, saslToken(65000)));
  const { data } = await browser.send('Page.printToPDF', { printBackground: true });
  const pages =
    Buffer.from(data, 'base64')
      .toString('latin1')
      .split(/\/Type\s*\/Page\b/).length - 1;
  assert(pages > 60, `${pages} pages`);
});
