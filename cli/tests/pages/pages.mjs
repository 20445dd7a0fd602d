// Tests the web pages in headless Chromium. `.ci/full pages` installs what this needs, and runs it.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import './address.mjs';
import { SHIFT } from './browser.mjs';
import './clipboard.mjs';
import './index.mjs';
import './places.mjs';
import './reader.mjs';
import './search.mjs';
import {
  batch,
  browser,
  button,
  captured,
  explainToken,
  isInView,
  kafkaView,
  oneLargeField,
  page,
  produce,
  produceBody,
  project,
  row,
  saslToken,
  searchFor,
  site,
  state,
  threeRequests,
  vectors,
  zstd,
} from './support.mjs';
import './unlisted.mjs';
import './windows.mjs';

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
  const compressed = vectors('records/batches.jsonl').find(
    ({ expect: { batches } }) => batches.length === 1 && batches[0].codec === 'gzip' && batches[0].magic === 2,
  );
  for (const address of [url, produce(Buffer.from(compressed.hex, 'hex'))]) {
    await browser.open(address);
    const wrong = await browser.run(() => {
      const { view } = messages;
      const leadsBack = (wanted) => {
        const link = new URLSearchParams(view.address(view.message.whole(wanted)).split('#')[1]);
        view.follow(link.get('at'), link.get('field'));
        return view.selection.row === wanted;
      };
      return view.message.rows.slice(1).flatMap((wanted) => (leadsBack(wanted) ? [] : [wanted.name]));
    });
    assert.deepEqual(wrong, []);
  }
});

test('bytes of elements that have no rows are named after their list', async () => {
  const topics = Array.from({ length: 2000 }, (_, i) => ({ name: `topic-${i}` }));
  const body = kafkaView(['encode', 'MetadataRequest', '--version', '4'], JSON.stringify({ topics }));
  await browser.open(page('hidden.html', ['explain', '--request', 'Metadata', '--version', '4', '--body', '-'], body));
  const { selected, title } = await searchFor('topic-1999');
  assert.match(selected, /^and \d+ more$/);
  assert.equal(title, '10 bytes of Topics');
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
  assert.deepEqual([found, selected], ['2 of 6', 'LeaderEpoch'], 'a name is better than the earlier weak match');
  await browser.press('Enter');
  ({ found, selected } = await state());
  assert.deepEqual([found, selected], ['3 of 6', 'partitionLeaderEpoch']);
  await browser.press('Enter', SHIFT);
  assert.equal((await state()).found, '2 of 6');
  assert.equal((await search('number 5')).title, '"value number 5"');
  assert.equal((await search('3a 98')).selected, 'AcquisitionLockTimeoutMs');
  assert.equal((await search('no such field')).found, '0 of 0');
  await browser.press('Escape');
  assert.equal((await state()).found, '');
});

test('a search finds text in decompressed records, and shows it', async () => {
  await browser.open(zstd());
  for (const query of ['temperature', 'TEMPERATURE', '74 65 6d 70 65 72']) {
    const { found, selected, card } = await searchFor(query);
    assert.deepEqual([found, selected], ['1 of 170', 'value'], query);
    assert.match(card, /"temperature/);
  }
});

test('a search covers all messages of a page', async () => {
  await browser.open(site('ShareFetch-1.html'));
  let { found, message, selected } = await searchFor('AcquisitionLock');
  assert.deepEqual([found, message, selected], ['1 of 4', 'ShareFetchResponse v1', 'AcquisitionLockTimeoutMs']);
  await browser.follow('.messages a[href="#request"]');
  assert.equal((await state()).found, '1 of 4');
  await searchFor('correlation_id');
  for (const expected of ['2 of 2 ShareFetchResponse v1', '1 of 2 ShareFetchRequest v1']) {
    await browser.press('Enter');
    ({ found, message } = await state());
    assert.equal(`${found} ${message}`, expected);
  }
  await browser.open(threeRequests());
  assert.equal((await searchFor('baseOffset')).message, 'ProduceRequest v9');
});

test('the first screen tells of errors and masks in any message, and a mask does not look like data', async () => {
  const url = threeRequests();
  for (const width of [390, 1280]) {
    await browser.resize(width, 720);
    await browser.open(url);
    const findings = await browser.run(() => [...document.querySelectorAll('.finding')].map((it) => it.innerText));
    assert.match(findings.join('\n'), /^1 of 3 messages has errors.*\n.*credentials are masked/);
    assert((await isInView('.finding.faulty')) && (await isInView('.finding.masked')));
  }
  await browser.follow('.finding.faulty a');
  assert.equal((await state()).message, 'ProduceRequest v9');
  assert(await isInView('.message:not([hidden]) .error'));
  await browser.follow('.finding.masked a');
  const { selected, lit, card } = await state();
  assert.deepEqual([selected, lit], ['AuthBytes', '** ** ** **']);
  assert.match(card, /masked/);
  await browser.point(await row('client_id'), 'left');
  assert.equal((await state()).lit, '00 01 2a', 'a real star');
});

test('the totals of a message include the batches that have no rows, and old formats', async () => {
  const totals = async (body) => {
    await browser.open(page('totals.html', ['explain', '--request', 'Produce', '--version', '9', '--body', '-'], body));
    return browser.run(() => Array.from(document.querySelectorAll('.facts dd'), (it) => +it.textContent).slice(-2));
  };
  const pair = batch(Array(2).fill(['k', 'v']));
  const topicData = [{ name: 't', partitionData: Array(1200).fill({ records: pair.toString('base64') }) }];
  const body = kafkaView(['encode', 'ProduceRequest', '--version', '9'], JSON.stringify({ topicData }));
  assert.deepEqual(await totals(body), [1200, 2400]);
  assert.deepEqual(await totals(produceBody(Buffer.concat(Array(10001).fill(pair)))), [10001, 20002]);
  assert.deepEqual(await totals(produceBody(Buffer.concat([pair, pair, pair])).subarray(0, -8)), [2, 4], 'cut off');
  for (const codec of ['none', 'gzip']) {
    const isOld = ({ expect }) => expect.batches[0]?.magic === 1 && expect.batches[0].codec === codec;
    const { hex, expect } = vectors('records/batches.jsonl').find(isOld);
    const expected = [expect.batches.length, expect.batches.flatMap(({ records }) => records).length];
    assert.deepEqual(await totals(produceBody(Buffer.from(hex, 'hex'))), expected, codec);
  }
});

test('a message counts the errors that it does not list', async () => {
  const damaged = batch([['k', 'v']]);
  damaged[17] ^= 1;
  await browser.open(produce(Buffer.concat(Array(25).fill(damaged))));
  const errors = await browser.run(() => Array.from(document.querySelectorAll('.error'), (it) => it.textContent));
  assert.deepEqual(errors.slice(20), ['and 5 more errors']);
});

test('an error in compressed records links to their batch', async () => {
  const batch = readFileSync(join(project, 'tests/data/zstd/java-one.batch')).subarray(0, -3);
  batch.writeInt32BE(batch.length - 12, 8);
  await browser.open(produce(batch));
  const error = await browser.run(() => [...document.querySelectorAll('.error')].at(-1).textContent);
  assert.match(error, /at byte \d+ of the compressed records/);
  await browser.follow('.error:has(+ .data) a');
  assert.equal((await state()).selected, 'baseOffset');
});

test('Shift extends the selection from a field of the tree', async () => {
  await browser.open(captured());
  await browser.point(await row('ErrorCode'), 'left');
  await browser.point('b[data-from="16"]', 'left', SHIFT);
  assert.equal((await state()).lit, '00 00 00 00');
});

test('Next and the path keep the focus', async () => {
  await browser.open(`${captured()}#field=ErrorCode`);
  await browser.run((next) => document.querySelector(next).focus(), await button('Next →'));
  await browser.press('Enter');
  await browser.press('Enter');
  assert.equal((await state()).selected, 'AcquisitionLockTimeoutMs');
  await browser.point('.path button', 'left');
  assert.equal(await browser.run(() => document.activeElement.textContent), 'ShareFetchResponse');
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
    const usable = [...document.querySelectorAll('a, button:enabled, input, summary, [role=grid], [role=tree]')];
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
      'select a byte': (i) =>
        ['pointerdown', 'click'].map((type) => send(grid.querySelectorAll('b[data-from]')[i * 5], type)),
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
  const axe = readFileSync(join(project, 'target/pages/node_modules/axe-core/axe.min.js'), 'utf8');
  for (const url of [
    `${captured()}#at=0x9c-0xaa`,
    `${threeRequests()}#2&field=AuthBytes`,
    site('index.html'),
    site('ShareFetch-1.html#response&at=0x10'),
  ]) {
    for (const [width, colours] of [
      [1600, 'light'],
      [1280, 'dark'],
      [1000, 'light'],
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
  await browser.resize(1500, 900);
  // The last two have very long names.
  for (const api of ['ShareFetch-2', 'OffsetFetch-10', 'DescribeShareGroupOffsets-0', 'DescribeTopicPartitions-0']) {
    await browser.open(site(`${api}.html#response`));
    const { clipped, meanings, uuidLines } = await browser.run(() => {
      const all = (selector) => [...document.querySelectorAll(`.message:not([hidden]) ${selector}`)];
      const uuid = new Range();
      uuid.selectNode(all('.value').find(({ textContent }) => textContent.startsWith('00000000-')).firstChild);
      return {
        clipped: all('.field > *, .field .content > *').filter((cell) => cell.scrollWidth > cell.clientWidth),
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
  const { isShown, jumps } = await browser.run(async () => {
    const frame = () => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)));
    const tree = document.querySelector('.tree');
    const top = (found) => found.getBoundingClientRect().top - tree.getBoundingClientRect().top;
    await frame();
    const selected = tree.querySelector('[aria-selected="true"]');
    const result = { isShown: top(selected) > 0 && top(selected) < tree.clientHeight, jumps: [] };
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
  assert(isShown);
  assert(Math.max(...jumps) < 2, `${jumps}`);
});

test('a site: from the index to an API, its versions and their differences', async () => {
  await browser.open(site('index.html'));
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

  await browser.open(site('ShareFetch-1.html#response'));
  await browser.point('.message:not([hidden]) .changes summary', 'left');
  await browser.follow('.message:not([hidden]) .changes li a');
  assert.equal((await state()).selected, 'AcquisitionLockTimeoutMs');
});

test('the index finds the names of messages and words with spaces, and Enter prefers an exact match', async () => {
  for (const [query, expected] of [
    ['ShareFetchRequest', /^ShareFetchRequest /],
    ['share fetch', /^ShareFetchRequest /],
    ['sharefetchresponse', /^ShareFetchResponse /],
    ['Vote', /^VoteRequest /],
    ['Metadata', /^MetadataRequest /],
    ['Heartbeat', /^HeartbeatRequest /],
    ['DescribeQuorum', /^DescribeQuorumRequest /],
    ['Envelope', /^EnvelopeRequest /],
    ['ApiVersion', /^ApiVersionsRequest /],
  ]) {
    await browser.open(site('index.html'));
    assert.notEqual((await searchFor(query)).found, '0 APIs', query);
    const loaded = browser.nextLoad();
    await browser.press('Enter');
    await loaded;
    assert.match((await state()).message, expected);
  }
});

test('links to other versions keep the tab', async () => {
  await browser.open(site('ShareFetch-1.html'));
  await browser.follow('.messages a[href="#response"]');
  const loaded = browser.nextLoad();
  await browser.point('.versions a:last-child', 'left');
  await loaded;
  assert.equal((await state()).message, 'ShareFetchResponse v2');
});

test('a link to a tagged field leads to the field, or to its place if the message leaves it out', async () => {
  await browser.open(site('Fetch-12.html#response'));
  await browser.point('#response .changes summary', 'left');
  await browser.follow('#response .changes a[href$="CurrentLeader"]');
  const { title, path } = await state();
  assert.deepEqual([title, ...path.slice(-2)], ['CurrentLeader', 'PartitionData[0]', 'tagged_fields']);
  assert.equal(await browser.run(() => document.querySelector('.schema .lit b').textContent), '"CurrentLeader"');
  await browser.open(site('Fetch-12.html#request&field=ClusterId'));
  assert.deepEqual((await state()).path, ['FetchRequest', 'tagged_fields']);

  const body = kafkaView(['encode', 'FetchRequest', '--version', '12'], '{"clusterId": "c"}');
  const url = page('tagged.html', ['explain', '--request', 'Fetch', '--version', '12', '--body', '-'], body);
  await browser.open(`${url}#field=ClusterId`);
  assert.equal((await state()).title, '"c"');
});

test('descriptions show code without backticks', async () => {
  for (const name of ['index.html', 'Vote-1.html#field=Topics', 'Fetch-15.html', 'ShareFetch-2.html#response']) {
    await browser.open(site(name));
    const text = await browser.run(() => {
      // The schema is JSON, and is shown as the command prints it.
      for (const schema of document.querySelectorAll('.schema, script, .plain')) schema.remove();
      return document.querySelector('main').textContent;
    });
    assert.deepEqual(text.match(/.{0,30}`.{0,30}/g), null, name);
  }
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
