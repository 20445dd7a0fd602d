// Tests what the buttons of a page put into the clipboard.

import assert from 'node:assert/strict';
import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { SHIFT } from './browser.mjs';
import {
  UNCHANGED,
  batch,
  browser,
  button,
  captured,
  copy,
  despiteErrors,
  hex,
  kafkaView,
  page,
  produce,
  produceBody,
  project,
  row,
  searchFor,
  state,
  vectors,
  zstd,
  zstdFile,
} from './support.mjs';

/** Selects a field in the tree, and copies it. */
async function copyField(name, index = 0, label = 'Copy JSON') {
  await browser.point(`${await row(name, index)} .value`, 'left');
  return copy(label);
}

/** What `records --json` prints for some batches. */
function batchesOf(bytes) {
  const lines = despiteErrors(['records', '--json', '-'], bytes).toString().trim().split('\n');
  return lines.flatMap((line) => JSON.parse(line).batches);
}

test('a decompressed record is copied in full, as `records --json` prints it', async () => {
  const body = kafkaView(['json', 'ShareFetchResponse', '--version', '1', '-'], readFileSync(zstdFile).subarray(9));
  const { records } = JSON.parse(body).responses[0].partitions[0];
  const [expected] = batchesOf(Buffer.from(records, 'base64'));
  await browser.open(zstd());
  assert.deepEqual(JSON.parse(await copyField('Record[1]')), expected.records[1]);
  assert.equal(await copyField('value', 1), `"${expected.records[1].value}"`);
  assert((await copy('Copy hex')).endsWith(expected.records[1].value));
  await browser.open(`${zstd()}#field=Responses.Partitions.Records`);
  assert.equal(await copy('Copy JSON'), `"${records}"`);
});

test('long keys, values with newlines, and headers are copied in full', async () => {
  const [key, value, long] = ['k'.repeat(100), 'two\n"lines"', 'h'.repeat(100)];
  const headers = [[long, long], ['empty', null], ...Array.from({ length: 100 }, () => ['more', 'than are shown'])];
  const expected = headers.map(([name, content]) => [hex(name), content && hex(content)]);
  await browser.open(produce(batch([[key, value, headers]])));
  const record = { offset: 0, timestamp: 0, key: hex(key), value: hex(value), headers: expected };
  assert.deepEqual(JSON.parse(await copyField('Record[0]')), record);
  assert.equal(await copyField('value'), `"${hex(value)}"`);
  assert.deepEqual(JSON.parse(await copyField('header[1]')), expected[1]);
  assert.equal(await copyField('recordsCount'), '1');
});

test('a body is copied exactly as `json` prints it, with large numbers, escapes and rows that are not shown', async () => {
  const partitions = Array.from({ length: 1001 }, () => '{"committedOffset": 9007199254740993}').join();
  const json = `{"groupId": "\\u202e\\"a\\": 1\\n", "topics": [{"name": "t", "partitions": [${partitions}]}]}`;
  const body = kafkaView(['encode', 'OffsetCommitRequest', '--version', '8'], json);
  await browser.open(
    page('exact.html', ['explain', '--request', 'OffsetCommit', '--version', '8', '--body', '-'], body),
  );
  const expected = kafkaView(['json', 'OffsetCommitRequest', '--version', '8'], body).toString();
  assert.equal(`${await copyField('OffsetCommitRequest')}\n`, expected);
  assert.equal(await copyField('CommittedOffset'), '9007199254740993');
});

/** The name and the JSON of each row of a page that has some, without opening the page. */
function allJson(html) {
  const [, data] = /<script class="data"[^>]*>(.*?)<\/script>/s.exec(html);
  return browser.run((json) => {
    const message = new Message(JSON.parse(json));
    return message.rows.filter(hasJson).map((row) => {
      const { name, kind, region, isInner } = row;
      return { name, kind, region, isInner, ...jsonOf(message, row) };
    });
  }, data);
}

test('each field of all kinds of message has JSON, and the body is what `json` prints', async () => {
  await browser.open(captured());
  const all = readdirSync(join(project, 'tests/data/messages')).flatMap((file) => vectors(`messages/${file}`));
  let compared = 0;
  for (const { message, version, hex: bytes } of all.filter((_, i) => i % 5 === 0)) {
    const [, api, kind] = /^(.*)(Request|Response)$/.exec(message) ?? [];
    if (!kind || api === '') continue;
    const args = ['explain', `--${kind.toLowerCase()}`, api, '--version', version, '--body', '--hex', '--html', '-'];
    // Some vectors have random bytes as records, which is an error.
    const rows = await allJson(despiteErrors(args, bytes));
    const expected = kafkaView(['json', message, '--version', version, '--hex', '--redact'], bytes).toString();
    assert.equal(`${rows[0].text}\n`, expected, `${message} ${version}`);
    assert.deepEqual(
      rows.filter(({ refusal, region }) => refusal && region === 'body'),
      [],
      `${message} ${version}`,
    );
    compared++;
  }
  assert(compared > 50, `${compared}`);
});

test('batches and records of each format and codec are what `records --json` prints', async () => {
  await browser.open(captured());
  const seen = new Set();
  for (const { name, hex: text, expect } of vectors('records/batches.jsonl')) {
    const kind = expect.batches.map(({ magic, codec, control }) => [magic, codec, control]).join();
    if (seen.has(kind)) continue;
    seen.add(kind);
    const bytes = Buffer.from(text, 'hex');
    const args = ['explain', '--request', 'Produce', '--version', '9', '--body', '--html', '-'];
    const rows = await allJson(despiteErrors(args, produceBody(bytes)));
    const copied = (isWanted) => rows.filter(isWanted).map((found) => JSON.parse(found.text));
    const expected = batchesOf(bytes);
    const records = expected.flatMap((found) => found.records);
    assert.deepEqual(
      copied((it) => /^(RecordBatch|Message)/.test(it.name) && !it.isInner),
      expected,
      name,
    );
    assert.deepEqual(
      copied((it) => it.name === 'key'),
      records.map(({ key }) => key),
      name,
    );
    assert.deepEqual(
      copied((it) => it.name === 'value' && it.kind === 'bytes'),
      records.map(({ value }) => value),
      name,
    );
  }
  assert(seen.size > 12, `${seen.size}`);
});

/** Checks that a page copies nothing for a field, and says why. */
async function assertRefused(reason, ...field) {
  assert.equal(await copyField(...field), UNCHANGED);
  assert.match((await state()).card, reason);
}

test('a page refuses to copy what is damaged or replaced, and copies the rest', async () => {
  const explain = (api, version) => ['explain', '--request', api, '--version', version, '--body', '-'];
  const body = kafkaView(
    ['encode', 'MetadataRequest', '--version', '4'],
    '{"topics": [{"name": "a"}, {"name": "bcd"}]}',
  );
  await browser.open(page('cut.html', explain('Metadata', '4'), body.subarray(0, -2)));
  await assertRefused(/damaged or cut off/, 'Topics');
  assert.equal(await copyField('Name'), '"a"');

  const damaged = batch([['k', 'v']]);
  damaged[17] ^= 1;
  await browser.open(produce(damaged));
  await assertRefused(/damaged or cut off/, 'RecordBatch');
  assert.equal(JSON.parse(await copyField('Record[0]')).value, hex('v'));

  const fetch = kafkaView(['encode', 'FetchRequest', '--version', '12'], '{}').subarray(0, -1);
  const twice = Buffer.from([2, 0, 2, 2, 0x61, 0, 2, 2, 0x62]);
  await browser.open(page('twice.html', explain('Fetch', '12'), Buffer.concat([fetch, twice])));
  await assertRefused(/replaces this one/, 'ClusterId', 0);
  assert.equal(await copyField('ClusterId', 1), '"b"');
});

test('a page says what it leaves out because of its size', async () => {
  const batches = ['small', Buffer.alloc(20 << 20, 'x')].map((value) => batch([['k', value]], { isCompressed: true }));
  await browser.open(produce(Buffer.concat(batches)));
  assert.match(await browser.run(() => document.querySelector('.finding').innerText), /Because of its size/);
  assert.equal(await copyField('value', 0), `"${hex('small')}"`);
  await assertRefused(/because of its size/, 'value', 1);
  await assertRefused(/because of their size/, 'value', 1, 'Copy hex');
  await assertRefused(/Not shown.*because of their size/, 'value', 1, 'Show text');
  assert.match((await searchFor('small')).gaps, /may be incomplete.*leaves out some decompressed records/);
});

test('Copy link and Copy hex give the selected field, also after Fold all', async () => {
  await browser.open(captured());
  await browser.point(await row('value', 1), 'left');
  await browser.point(await button('Fold all'), 'left');
  assert.equal(await copy('Copy hex'), `1c${hex('value number 5')}`);
  await browser.open(await copy('Copy link'));
  assert.equal((await state()).title, '"value number 5"');
});

test('the buttons act on the selection, wherever the mouse is', async () => {
  await browser.open(captured());
  await browser.point(await row('Record[0]'), 'left');
  for (const label of ['Copy hex', 'Copy JSON', 'Copy link']) {
    const expected = await copy(label);
    await browser.run((text) => navigator.clipboard.writeText(text), UNCHANGED);
    // This field has no JSON, so its own Copy JSON would be disabled.
    await browser.point(await row('length', 2));
    await browser.press('Enter');
    assert.equal(await browser.run(() => navigator.clipboard.readText()), expected, label);
  }
  await browser.press('Tab', SHIFT);
  await browser.point(await row('key'));
  assert.equal((await state()).path.at(-1), 'Record[0]', 'the card stays while the keyboard is in it');
});

test('without the clipboard API, as on an http:// server, a long value is copied whole', async () => {
  const value = 'v'.repeat(5000);
  await browser.open(produce(batch([['k', value]])));
  await browser.point(await row('value'), 'left');
  await browser.run(() => {
    navigator.clipboard.writeText = undefined;
    window.prompt = undefined;
  });
  await browser.point(await button('Copy JSON'), 'left');
  assert.equal(await browser.run(() => navigator.clipboard.readText()), `"${hex(value)}"`);
});
