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
  assert.match((await state()).message, /^ShareFetchRequest /);
  assert.match((await searchFor('invalid record state')).found, /^1 of /);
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
