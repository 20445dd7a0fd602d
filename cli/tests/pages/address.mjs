// Tests that the address follows what a page shows, and that links work whatever the address is.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { browser, button, row, searchFor, site, state, threeRequests } from './support.mjs';

/** Waits until the address ends with a fragment, and fails if it never does. */
async function assertAddress(expected) {
  const actual = await browser.run(async (wanted) => {
    for (let i = 0; i < 200 && location.hash !== wanted; i++) await new Promise((resolve) => setTimeout(resolve, 50));
    return location.hash;
  }, expected);
  assert.equal(actual, expected);
}

async function reload() {
  const loaded = browser.nextLoad();
  await browser.send('Page.reload');
  await loaded;
  return state();
}

test('the address follows a search to a text of another message', async () => {
  await browser.open(site('ShareFetch-1.html#request'));
  assert.equal((await searchFor('INVALID_RECORD_STATE')).message, 'ShareFetchResponse v1');
  await assertAddress('#response');
  assert.equal((await reload()).message, 'ShareFetchResponse v1');

  await browser.open(`${threeRequests()}#1&at=0x4-0x5`);
  assert.equal((await searchFor('the checksum of the bytes')).message, 'ProduceRequest v9');
  await assertAddress('#3');
});

test('links and Back work before the address has caught up with a search', async () => {
  for (const query of ['INVALID_RECORD_STATE', 'AcquisitionLockTimeoutMs']) {
    await browser.open(site('ShareFetch-1.html#request'));
    // The page delays changes of the address. Here, the delay never ends.
    await browser.run(() => {
      const start = setTimeout;
      window.setTimeout = (act, delay) => start(act, delay === ADDRESS_DELAY ? 1e9 : delay);
    });
    assert.equal((await searchFor(query)).message, 'ShareFetchResponse v1');
    await browser.follow('.messages a[href="#request"]');
    assert.equal((await state()).message, 'ShareFetchRequest v1', query);
    await browser.run(() => {
      history.back();
      return new Promise((resolve) => addEventListener('hashchange', () => resolve()));
    });
    assert.equal((await state()).message, 'ShareFetchResponse v1', query);
  }
});

test('the address has the selection of a message that is shown again', async () => {
  await browser.open(site('ShareFetch-1.html#response'));
  await browser.point(await row('ErrorCode'), 'left');
  await assertAddress('#response&at=0xd-0xe');
  await browser.follow('.messages a[href="#request"]');
  await browser.follow('.messages a[href="#response"]');
  await assertAddress('#response&at=0xd-0xe');
  assert.equal((await reload()).selected, 'ErrorCode');
});

test('a link to the current address shows its selection again', async () => {
  const isCardOpen = () => browser.run(() => document.querySelector('#response .details').checkVisibility());
  await browser.resize(390, 720);
  await browser.open(site('Fetch-12.html#response&field=Responses.Partitions.CurrentLeader'));
  await browser.point(await button('×'), 'left');
  assert(!(await isCardOpen()));
  await browser.point('#response .changes summary', 'left');
  await browser.run(() => document.querySelector('#response .changes a[href$="CurrentLeader"]').focus());
  await browser.press('Enter');
  assert(await isCardOpen());
});
