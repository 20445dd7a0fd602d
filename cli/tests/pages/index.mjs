// Tests that the index of a site finds what the pages of the APIs say.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { browser, isInView, searchFor, site, state } from './support.mjs';

/** Searches the index, and returns the APIs that it lists. */
async function listedFor(query) {
  await searchFor(query);
  return browser.run(() => {
    const links = document.querySelectorAll('.apis tr:not([hidden]) th a');
    return Array.from(links, (link) => link.textContent);
  });
}

/** The APIs that have a text in the file of one of their pages. */
function apisWith(text) {
  const pages = readdirSync(new URL(site(''))).filter((name) => /-\d+\.html$/.test(name));
  const found = pages.filter((name) => readFileSync(new URL(site(name)), 'utf8').includes(text));
  return [...new Set(found.map((name) => name.split('-')[0]))].sort();
}

test('the index lists the APIs whose pages have an error, a KIP, a type or a phrase', async () => {
  await browser.open(site('index.html'));
  for (const query of [
    'INVALID_RECORD_STATE',
    'KIP-709',
    'KIP-848',
    'int8',
    'float64',
    'OffsetFetchRequestGroup',
    'partitionLeaderEpoch',
    'share session',
  ]) {
    const expected = apisWith(query);
    assert(expected.length, query);
    assert.deepEqual((await listedFor(query)).sort(), expected, query);
  }
  assert.deepEqual((await listedFor('709')).sort(), apisWith('KIP-709'), 'a number that is not a key');
  assert.deepEqual(await listedFor('KIP-0'), [], 'the number of a KIP is not a version');

  await searchFor('invalid record state');
  const loaded = browser.nextLoad();
  await browser.press('Enter');
  await loaded;
  assert.match((await state()).message, /^ShareFetchResponse /);
  assert.match((await searchFor('invalid record state')).found, /^\d+ of [1-9]/);
});

test('the index opens the message that has the match, by Enter and by its links', async () => {
  const ways = [
    () => browser.press('Enter'),
    () => browser.point('.apis .match', 'left'),
    () => browser.point('.apis tbody tr .versions a:last-child', 'left'),
  ];
  for (const [query, expected] of [
    ['INVALID_RECORD_STATE', /^ShareFetchResponse /],
    ['AcquisitionLockTimeoutMs', /^ShareFetchResponse /],
    ['PreferredReadReplica 11', /^FetchResponse /],
    ['ForgottenTopicsData', /^FetchRequest /],
    ['OffsetFetchResp', /^OffsetFetchResponse /],
  ]) {
    for (const open of ways) {
      await browser.open(site('index.html'));
      await searchFor('ThrottleTimeMs');
      await searchFor(query);
      const loaded = browser.nextLoad();
      await open();
      await loaded;
      assert.match((await state()).message, expected, query);
    }
  }
  await browser.open(site('index.html'));
  await searchFor('ThrottleTimeMs');
  await browser.press('Escape');
  assert.equal(await browser.run(() => document.querySelectorAll('.apis a[href*="#"]').length), 0);
});

test('the index says which APIs have tables of errors, unless the search names an API', async () => {
  const names = apisWith('Errors in ');
  assert(names.length);
  for (const width of [390, 1280]) {
    await browser.resize(width, 720);
    await browser.open(site('index.html'));
    for (const query of ['NOT_LEADER_OR_FOLLOWER', 'not leader', 'TOPIC_ALREADY_EXISTS', 'KIP-951']) {
      const { gaps } = await searchFor(query);
      const [, listed] = /may be incomplete.*tables of errors.*: (.*)\.$/.exec(gaps) ?? [];
      assert.deepEqual(listed?.split(', ').sort(), names, query);
      assert(await isInView('.gaps'), query);
    }
    await searchFor('NOT_LEADER_OR_FOLLOWER');
    assert(await isInView('.apis .match'), 'the notice does not cover the best match');
    await browser.press('Escape');
    assert.equal((await state()).gaps, '');
    for (const query of ['Produce', 'share fetch 1', '12']) assert.equal((await searchFor(query)).gaps, '', query);
  }
});

test('the index finds words and numbers with any separator between them', async () => {
  await browser.open(site('index.html'));
  for (const [text, ...queries] of [
    ['KIP-709', 'kip 709', 'kip709', 'KIP_709'],
    ['float64', 'float 64'],
    ['SHA-256', 'sha 256', 'sha256'],
    ['share session', 'share-session', 'share_session'],
  ]) {
    const expected = apisWith(text);
    assert(expected.length, text);
    for (const query of queries) assert.deepEqual((await listedFor(query)).sort(), expected, query);
  }
  assert.deepEqual(await listedFor('thepartitionindex'), [], 'a word of the query is within one word of a text');
});

test('the index prefers a whole name to a part of a longer one', async () => {
  await browser.open(site('index.html'));
  // Produce comes first by its key, and has a LogStartOffset.
  const listed = await listedFor('StartOffset');
  assert(listed.includes('DescribeShareGroupOffsets'), listed.join());
  assert(listed.indexOf('Produce') > listed.indexOf('DescribeShareGroupOffsets'), listed.join());
});

test('the index finds every name and description on a page', async () => {
  for (const name of ['ShareFetch-1', 'OffsetFetch-0', 'OffsetFetch-9', 'Produce-13', 'DescribeQuorum-2']) {
    await browser.open(site(`${name}.html`));
    const texts = await browser.run(() => {
      const rows = messages.sections.flatMap((section) => messages.messageOf(section).rows);
      const notes = document.querySelectorAll('.notes :is(td, th code)');
      const schemas = Array.from(document.querySelectorAll('.schema pre'), (schema) => schema.textContent);
      const declared = schemas.flatMap((schema) => schema.match(/(?<="(name|type|about)": )"(\\.|[^"])*"/g));
      const all = [
        ...rows.flatMap((row) => [row.name, row.kind, row.about]),
        ...Array.from(notes, (note) => note.textContent),
        ...declared.map((text) => JSON.parse(text)),
      ];
      // A number alone is a key or a version.
      return [...new Set(all.map((text) => text.replaceAll('`', '')))].filter((text) => /[a-z]{2}/i.test(text));
    });
    assert(texts.length > 30, name);
    await browser.open(site('index.html'));
    const missed = await browser.run(
      (api, queries) => {
        const link = [...document.querySelectorAll('.apis th a')].find(({ textContent }) => textContent === api);
        return queries.filter((query) => {
          search.find(query);
          return link.closest('tr').hidden;
        });
      },
      name.split('-')[0],
      texts,
    );
    assert.deepEqual(missed, [], name);
  }
});

test('the index lists the best matches first, and all APIs by key without a search', async () => {
  await browser.resize(390, 720);
  await browser.open(site('index.html'));
  const all = await listedFor('');
  const listed = await listedFor('Heartbeat');
  const named = all.filter((name) => /.Heartbeat/.test(name));
  assert.deepEqual(listed.slice(0, named.length + 1), ['Heartbeat', ...named]);
  assert(listed.includes('JoinGroup'), 'its page mentions heartbeats');
  assert(await isInView('.apis .match'));
  await browser.press('Tab');
  assert.equal(await browser.run(() => document.activeElement.textContent), 'Heartbeat');
  await browser.press('/');
  await browser.press('Escape');
  assert.deepEqual(await listedFor(''), all);
});
