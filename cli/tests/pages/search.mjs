// Tests that a search covers all that a page shows, or says that it does not.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SHIFT } from './browser.mjs';
import {
  batch,
  browser,
  captured,
  copy,
  hex,
  isInView,
  produce,
  row,
  searchFor,
  site,
  state,
  zstd,
} from './support.mjs';

test('a search counts and visits the matches in records that have no rows, and says what it leaves out', async () => {
  const records = Array.from({ length: 1500 }, (_, i) => ['k', i >= 1000 && i % 5 === 0 ? `Nädel ${i}` : `hay ${i}`]);
  for (const isCompressed of [false, true]) {
    await browser.open(produce(batch(records, { isCompressed })));
    const { found, card, gaps } = await searchFor('NÄDEL');
    assert.equal(found, '1 of 100');
    assert.match(card, /Nädel 1000/);
    assert.match(gaps, /may be incomplete.* 500 elements/);
    assert(await isInView('.gaps'));
    await browser.press('Enter');
    assert.equal((await state()).found, '2 of 100');
    await browser.press('Enter', SHIFT);
    await browser.press('Enter', SHIFT);
    assert.equal((await state()).found, '100 of 100');
    assert.match((await state()).card, /Nädel 1495/);
    assert.equal((await searchFor('ä')).found, '100 of 100', 'a new search begins at the selected record');
    await browser.press('Escape');
    assert.equal((await state()).gaps, '');
  }
});

test('a search says when it stops counting, and finds one character deep in a value', async () => {
  await browser.open(produce(batch(Array.from({ length: 11001 }, () => ['k', 'needle needle']))));
  const { found, gaps } = await searchFor('needle');
  assert.equal(found, '1 of 11000+');
  assert.match(gaps, /stops after 10,000 matches/);

  await browser.open(produce(batch([['k', `${'x'.repeat(500)}~`]], { isCompressed: true })));
  const { selected, gaps: none } = await searchFor('xx~');
  assert.deepEqual([selected, none], ['value', '']);
  await browser.point(await row('key'), 'left');
  assert.equal((await searchFor('~')).selected, 'value');
});

test('a search finds both forms of a topic ID, types, and names in any spelling', async () => {
  await browser.open(captured());
  const line = await browser.run((wanted) => document.querySelector(wanted).innerText, await row('TopicId'));
  const ids = [/[\da-f-]{36}/.exec(line)[0], /prints it as (\S+)/.exec(line)[1]];
  for (const [query, expected] of [
    ...ids.map((id) => [id, 'TopicId']),
    ['delivery_count', 'DeliveryCount'],
    ['correlationId', 'correlation_id'],
    ['varlong', 'timestampDelta'],
    ['acquisition lock timeout ms', 'AcquisitionLockTimeoutMs'],
  ]) {
    const { found, selected } = await searchFor(query);
    assert.deepEqual([found !== '0 of 0', selected], [true, expected], query);
  }
  assert.equal((await searchFor('valuenumber')).found, '0 of 0', 'the separators in a value count');
});

test('a search prefers a whole label to a longer one, wherever the selection is', async () => {
  await browser.open(zstd());
  for (const query of ['offset 50', 'offset 12', 'offset 120', 'offset 1']) {
    assert.equal((await searchFor(query)).title, query);
  }
  await browser.press('Enter');
  assert.equal((await state()).title, 'offset 10', 'Enter still visits the other matches');
});

test('a search prefers a whole value, and then whole words, also in records that have no rows', async () => {
  const long = 'x'.repeat(500);
  const values = ['pump-12', 'pump-1-old', 'pump-1', 'a valve-12', 'a valve-1 b', `${long} fan-12`, `${long} fan-1`];
  for (const before of [0, 1000]) {
    for (const isCompressed of [false, true]) {
      const records = [...Array(before).fill('hay'), ...values].map((value) => ['k', value]);
      await browser.open(produce(batch(records, { isCompressed })));
      for (const [query, index] of [
        ['pump-1', 2],
        ['valve-1', 4],
        ['fan-1', 6],
        ['ump-1', 0],
      ]) {
        await searchFor('baseOffset');
        const { path } = await searchFor(query);
        assert(path.includes(`Record[${before + index}]`), `${query} after ${before} records: ${path}`);
      }
    }
  }
});

test('a search of a page finds words and numbers with any separator between them', async () => {
  await browser.open(site('OffsetFetch-9.html'));
  const total = async (query) => Number((await searchFor(query)).found.split(' of ')[1]);
  const expected = await total('KIP-709');
  assert(expected);
  for (const query of ['kip 709', 'kip709']) assert.equal(await total(query), expected, query);
  for (const query of ['(', '[a-', '\\', 'a|b', '.*']) assert(Number.isInteger(await total(query)), query);
  assert.equal(await total('.*'), 0, 'a query is no regular expression');
});

test('a search finds the errors, changes and schemas around the trees, and shows them', async () => {
  for (const size of [
    [390, 720],
    [1366, 650],
  ]) {
    await browser.resize(...size);
    await browser.open(site('ShareFetch-1.html'));
    const { found, message } = await searchFor('SHARE_SESSION_NOT_FOUND');
    assert.match(found, /^1 of /);
    assert.equal(message, 'ShareFetchResponse v1');
    assert(await isInView('.notes .match code'));

    const visited = new Set();
    const total = Number((await searchFor('AcquisitionLock')).found.split(' of ')[1]);
    for (let i = 0; i < total; i++) {
      await browser.press('Enter');
      const place = await browser.run(() => {
        const match = document.querySelector('.match');
        const { top, bottom } = match?.getBoundingClientRect() ?? {};
        return top > 0 && bottom < innerHeight ? match.closest('details')?.className : 'elsewhere';
      });
      visited.add(place);
    }
    assert(visited.has('changes') && visited.has('schema'), [...visited].join());
  }
});

test('the index finds a version of an API', async () => {
  for (const [query, expected] of [
    ['ShareFetch 0', 'ShareFetchRequest v0'],
    ['OffsetFetch v9', 'OffsetFetchRequest v9'],
    ['fetchV12', 'FetchRequest v12'],
    ['share fetch response version 1', 'ShareFetchResponse v1'],
    ['Metadata-4', 'MetadataRequest v4'],
    ['1 12', 'FetchRequest v12'],
    ['rack_id 11', 'FetchRequest v11'],
    ['12', 'HeartbeatRequest v4'],
  ]) {
    await browser.open(site('index.html'));
    assert.notEqual((await searchFor(query)).found, '0 APIs', query);
    const loaded = browser.nextLoad();
    await browser.press('Enter');
    await loaded;
    assert.equal((await state()).message, expected);
  }
  await browser.open(site('index.html'));
  assert.equal((await searchFor('ShareFetch 99')).found, '0 APIs');
  const about = await browser.run(() => document.querySelector('.apis th p').textContent);
  assert.equal((await searchFor(about)).found, '1 API');
});

test('a match across two compressed records selects all of the compressed bytes', async () => {
  const records = Array.from({ length: 2 }, () => ['k', 'zq']);
  await browser.open(produce(batch(records, { isCompressed: true })));
  // The first value, its number of headers, and the length of the second record.
  const { found, selected, card } = await searchFor('7a 71 00 12');
  assert.deepEqual([found, selected], ['1 of 1', 'records']);
  await browser.point(await row('key'), 'left');
  await browser.point(await row('records'), 'left');
  assert.equal(card, (await state()).card);
});

test('a search prefers a record to the same text in its compressed bytes', async () => {
  const records = Array.from({ length: 1002 }, (_, i) => ['k', `<${i}>`]);
  // At level 0, gzip stores text as it is. So do lz4 and snappy with any text that is new.
  const address = produce(batch(records, { isCompressed: true, level: 0 }));
  for (const [query, expected] of [
    ['<7>', 'value'],
    ['<1001>', 'Record[1001]'],
    ['1f 8b 08', 'records'],
  ]) {
    await browser.open(address);
    assert.equal((await searchFor(query)).selected, expected, query);
  }
});

test('a match beyond the preview of a value selects the value, compressed or not', async () => {
  const value = `${'x'.repeat(5000)}needle${'y'.repeat(5000)}`;
  for (const isCompressed of [true, false]) {
    await browser.open(produce(batch([['k', value]], { isCompressed })));
    const { selected, card } = await searchFor('needle');
    assert.equal(selected, 'value');
    assert.match(card, /xxneedleyy/);
    if (!isCompressed) assert(await isInView('b.lit.found'), 'the grid shows the match');
    assert.equal(await copy('Copy JSON'), `"${hex(value)}"`);
  }
});

test('a match in the bytes of one field selects the field, and a match across fields selects its bytes', async () => {
  await browser.open(captured());
  assert.equal((await searchFor('3a 98')).title, '15000');
  assert.match((await searchFor('3a 98 02')).title, /^3 bytes of /);
});
