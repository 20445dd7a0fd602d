// Tests the dialog that shows the whole text of a selection.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { batch, browser, button, isInView, produce, row, searchFor, state, threeRequests, vectors } from './support.mjs';

/** Opens the dialog, and returns its texts and its remarks. */
async function showText() {
  await browser.point(await button('Show text'), 'left');
  return browser.run(() => ({
    texts: Array.from(document.querySelectorAll('.whole > div'), ({ textContent }) => textContent),
    remarks: document.querySelector('.reader p').textContent,
  }));
}

/** The texts of a field in the dialog. */
async function read(name) {
  await browser.point(`${await row(name)} .value`, 'left');
  const { texts } = await showText();
  await browser.press('Escape');
  return texts;
}

test('a value can be read and copied whole, as text', async () => {
  const value = JSON.stringify({ city: 'Zürich', notes: 'Grüße, 温度 🌡. '.repeat(25) });
  const headers = [['schlüssel'.repeat(20), 'wert'.repeat(50)]];
  for (const isCompressed of [true, false]) {
    await browser.open(produce(batch([[null, value, headers]], { isCompressed })));
    await browser.point(await row('value'), 'left');
    assert.match((await state()).card, /text\{"city":"Zürich","notes":"(Grüße, 温度 🌡. ){5}[^·]*…type/u);
    assert.deepEqual((await showText()).texts, [value]);
    await browser.point('.reader button', 'left');
    assert.equal(await browser.run(() => navigator.clipboard.readText()), value);
    await browser.press('Escape');
    assert.equal(await browser.run(() => document.activeElement.textContent), 'Show text');
    assert.deepEqual([await read('header[0]'), await read('key')], [headers[0], ['']]);
  }
});

test('the text of a string, or of a value in an old format, does not include its length', async () => {
  const { hex, expect } = vectors('records/batches.jsonl').find(({ expect: { batches } }) => {
    return batches[0]?.magic === 1 && batches[0].codec === 'none' && /^([2-6].)+$/.test(batches[0].records[0].value);
  });
  await browser.open(produce(Buffer.from(hex, 'hex')));
  const value = Buffer.from(expect.batches[0].records[0].value, 'hex').toString();
  assert.deepEqual([await read('Name'), await read('value')], [['t'], [value]]);
});

test('a long text is whole, fits a phone, and opens at the match', async () => {
  await browser.resize(390, 720);
  const value = `${'温🌡'.repeat(30000)}needle${'ü'.repeat(30000)}`;
  await browser.open(produce(batch([['k', value]], { isCompressed: true })));
  await searchFor('needle');
  assert((await showText()).texts[0] === value);
  await browser.settle();
  for (const selector of ['.reader mark', '.reader button:last-child']) assert(await isInView(selector), selector);
});

test('in the dialog, markup stays text, control characters are dots, and secrets stay masked', async () => {
  const markup = '</pre><img src=x onerror=globalThis.isHacked=1>';
  await browser.open(produce(batch([[Buffer.from([0x61, 0xff]), `${markup}\u202e\u001b\n`]])));
  await browser.point(await row('value'), 'left');
  const { texts, remarks } = await showText();
  assert.deepEqual([texts, await browser.run(() => document.images.length)], [[`${markup}··\n`], 0]);
  assert.match(remarks, /A dot replaces/);
  await browser.press('Escape');
  await browser.point(await row('key'), 'left');
  assert.match((await showText()).remarks, /Not all of them are UTF-8/);
  assert(await browser.run(() => document.querySelector('.reader button').disabled));

  // The token is "kafk".
  await browser.open(`${threeRequests()}#2&field=AuthBytes`);
  const token = await showText();
  assert.deepEqual(token.texts, ['****']);
  assert.match(token.remarks, /masked/);
  await browser.press('Escape');
  assert.equal((await searchFor('6b 61 66 6b')).found, '0 of 0');
});
