// Tests the elements at the end of a long list, which the tree sums up in one row.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { SHIFT } from './browser.mjs';
import {
  UNCHANGED,
  batch,
  browser,
  button,
  copy,
  hex,
  isInView,
  kafkaView,
  oldMessage,
  page,
  produce,
  row,
  searchFor,
  state,
} from './support.mjs';

const SELECTED = '[aria-selected="true"] .name';

/** Runs the `records` command that an element names, and returns the records that it prints. */
async function runAdvice(selector, input) {
  const advice = await browser.run((wanted) => document.querySelector(wanted).textContent, selector);
  const [, args] = /kafka-view (records .*? -)\./.exec(advice);
  return JSON.parse(kafkaView(args.split(' '), input)).batches[0].records;
}

test('a search selects a record that the tree leaves out, to read, to copy and to link', async () => {
  const valueOf = (i) => `${'x'.repeat(i % 100)} <b>reading ${i}</b>`;
  const records = Array.from({ length: 3000 }, (_, i) => [`k${i}`, valueOf(i), [['trace', `t-${i}-t`]]]);
  for (const isCompressed of [true, false]) {
    const bytes = batch(records, { isCompressed, baseOffset: 1n << 60n });
    await browser.open(produce(bytes));
    const { found, selected, title } = await searchFor('reading 2500<');
    assert.deepEqual([found, selected, title], ['1 of 1', 'Record[2500]', `offset ${(1n << 60n) + 2500n}`]);
    assert(await isInView(SELECTED));
    const expected = JSON.parse(kafkaView(['records', '--json', '-'], bytes)).batches[0].records[2500];
    assert.deepEqual(JSON.parse(await copy('Copy JSON')), expected);
    const [key, value, header] = [hex('k2500'), hex(valueOf(2500)), `0a${hex('trace')}10${hex('t-2500-t')}`];
    assert.equal(await copy('Copy hex'), `5e000088270a${key}28${value}02${header}`);

    await browser.open(await copy('Copy link'));
    assert.equal((await state()).selected, 'Record[2500]');
    assert((await state()).card.includes(`k2500 = ${valueOf(2500)}`));
    await browser.point(await button('Show text'), 'left');
    await browser.point('.reader button', 'left');
    assert.equal(await browser.run(() => navigator.clipboard.readText()), `k2500\n${valueOf(2500)}`);
    await browser.press('Escape');
    assert.match((await searchFor('t-2999-t')).card, /Record\[2999\].*t-2999-t/s, 'a match in a header');
  }
});

test('such a record is one match, and the buttons, the keys and the mouse reach its neighbours', async () => {
  await browser.open(produce(batch(Array.from({ length: 1100 }, (_, i) => [null, i < 1000 ? 'hay' : 'pin pin']))));
  const selected = async () => (await state()).selected;
  assert.equal((await searchFor('pin pin')).found, '1 of 100');
  assert.equal((await searchFor('70 69 6e')).found, '1 of 100');
  for (const label of ['Next →', 'Next →', 'Next →', '← Previous']) await browser.point(await button(label), 'left');
  assert.equal(await selected(), 'Record[1002]');
  await browser.press('/');
  await browser.press('Enter', SHIFT);
  assert.equal(await selected(), 'Record[1001]');
  await browser.press('Escape');
  await browser.press('ArrowUp');
  assert.equal(await selected(), 'and 100 more');
  await browser.point('.field:not([data-row])', 'left');
  assert.equal(await selected(), 'Record[1001]');
  await browser.point('.line:has(b.lit) + .line + .line b', 'left');
  assert.match(await selected(), /^Record\[100[2-5]\]$/);
});

test('a search also selects a header, an old message or a batch that the tree leaves out', async () => {
  const numbers = (length) => Array.from({ length }, (_, i) => i);
  const headers = numbers(200).map((i) => ['name', i % 2 ? null : `<${i}>`]);
  const messages = Buffer.concat(numbers(1200).map((i) => oldMessage(i, `<${i}>`)));
  for (const [bytes, query, name, isRight] of [
    [batch([['k', 'v', headers]]), '<150>', 'header[150]', (json) => json[1] === hex('<150>')],
    [oldMessage(1199, gzipSync(messages), 1), '<1100>', 'Message[1100]', (json) => json.value === hex('<1100>')],
  ]) {
    await browser.open(produce(bytes));
    assert.equal((await searchFor(query)).selected, name);
    assert(isRight(JSON.parse(await copy('Copy JSON'))), name);
    await browser.open(await copy('Copy link'));
    assert.equal((await state()).selected, name);
  }

  // The last batch is cut off within its length.
  const batches = numbers(10003).map((i) => batch(i > 10000 ? [['k', `<${i}>`]] : []));
  await browser.open(produce(Buffer.concat([...batches, Buffer.from('cut-short')])));
  assert.equal((await searchFor('cut-short')).selected, 'RecordBatch[10003]');
  assert.equal((await searchFor('<10001>')).selected, 'RecordBatch[10001]');
  assert.equal(await copy('Copy JSON'), UNCHANGED);
  const [{ value }] = await runAdvice('.notice', await copy('Copy hex'));
  assert.equal(value, hex('<10001>'));
});

test('a search finds the labels of the elements that the tree leaves out', async () => {
  const records = Array.from({ length: 3000 }, (_, i) => ['k', i === 2505 || i === 2700 ? 'see offset 3509' : 'v']);
  for (const isCompressed of [false, true]) {
    await browser.open(produce(batch(records, { isCompressed, baseOffset: 1000n })));
    for (const [query, ...expected] of [
      ['offset 3500', '1 of 1', 'Record[2500]', 'offset 3500'],
      ['OFFSET 3999', '1 of 1', 'Record[2999]', 'offset 3999'],
      ['offset 2000', '1 of 1', 'Record[1000]', 'offset 2000'],
      ['record[1234', '1 of 1', 'Record[1234]', 'offset 2234'],
      // Ten labels and two values match. Record[2505] has both, and is one match.
      ['offset 350', '1 of 11', 'Record[2500]', 'offset 3500'],
    ]) {
      const { found, selected, title } = await searchFor(query);
      assert.deepEqual([found, selected, title], expected, query);
    }
    await browser.press('Enter');
    assert.equal((await state()).selected, 'Record[2501]');
    await browser.press('Enter', SHIFT);
    await browser.press('Enter', SHIFT);
    assert.equal((await state()).selected, 'Record[2700]');
    assert.equal((await searchFor('offset 4000')).found, '0 of 0');
  }

  const numbers = (length) => Array.from({ length }, (_, i) => i);
  const messages = Buffer.concat(numbers(1200).map((i) => oldMessage(i, 'v')));
  const batches = Buffer.concat(numbers(10003).map((i) => batch([], { baseOffset: BigInt(7 * i) })));
  for (const [bytes, query, name] of [
    [batch([['k', 'v', Array(200).fill(['name', 'v'])]]), 'header[150', 'header[150]'],
    [oldMessage(1199, gzipSync(messages), 1), 'offset 1100', 'Message[1100]'],
    [batches, 'offset 70007', 'RecordBatch[10001]'],
  ]) {
    await browser.open(produce(bytes));
    const { found, selected } = await searchFor(query);
    assert.deepEqual([found, selected], ['1 of 1', name], query);
  }
});

test('matches in labels count toward the limit of a search', async () => {
  await browser.open(produce(batch(Array(11001).fill(['k', 'v']))));
  const { found, gaps } = await searchFor('Record[');
  assert.equal(found, '1 of 11000+');
  assert.match(gaps, /stops after 10,000 matches/);
  assert.equal((await searchFor('offset 11000')).selected, 'Record[11000]');
});

test('a page that cannot hold a record names a command that prints it', async () => {
  const large = [null, Buffer.alloc(17 << 20, 'x')];
  await browser.open(produce(batch([['k', 'needle'], large], { isCompressed: true })));
  assert.match(await browser.run(() => document.querySelector('.finding').innerText), /kafka-view records/);
  const { found, gaps } = await searchFor('6e 65 65 64 6c 65');
  assert.equal(found, '0 of 0');
  assert.match(gaps, /kafka-view records/);
  await browser.point(await row('RecordBatch'), 'left');
  const copied = await copy('Copy hex');
  await browser.point(await row('value', 1), 'left');
  await copy('Copy hex');
  assert.equal((await runAdvice('.notice', copied))[0].value, hex('needle'));

  const records = (i) => batch([['k', `<${i}>`]]).toString('base64');
  const partitionData = Array.from({ length: 1002 }, (_, i) => ({ records: i % 1001 ? null : records(i) }));
  const json = JSON.stringify({ topicData: [{ name: 't', partitionData }] });
  const body = kafkaView(['encode', 'ProduceRequest', '--version', '9'], json);
  await browser.open(page('many.html', ['explain', '--request', 'Produce', '--version', '9', '--body', '-'], body));
  assert.match((await searchFor('<1001>')).card, /kafka-view json prints/);
  assert.equal((await runAdvice('.details .content p', records(1001)))[0].value, hex('<1001>'));
});
