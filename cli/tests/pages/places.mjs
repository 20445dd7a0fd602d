// Tests that a search finds the paths and the offsets that the command's errors name.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import {
  batch,
  browser,
  captured,
  isInView,
  kafkaView,
  oldMessage,
  page,
  produce,
  project,
  searchFor,
  site,
  state,
  threeRequests,
} from './support.mjs';

/** Checks that each query selects a field whose path ends with some names. */
async function assertFinds(cases) {
  for (const [query, ...expected] of cases) {
    const { found, path } = await searchFor(query);
    assert.notEqual(found, '0 of 0', query);
    assert.deepEqual(path.slice(-expected.length), expected, query);
  }
}

test('a search finds a path as errors, JSON, the library or links spell it', async () => {
  await browser.open(captured());
  await assertFinds([
    ['responses[0].partitions[0].records', 'PartitionData[0]', 'Records'],
    ['responses[0].partitions[0].records, batch 0, record 1, value', 'Record[1]', 'value'],
    ['responses[0].partitions[0].records, batch 0, crc', 'RecordBatch', 'crc'],
    ['.responses[0].partitions[0].error_code', 'PartitionData[0]', 'ErrorCode'],
    ['record 2, headers.length', 'Record[2]', 'headers', 'length'],
    ['Responses.Partitions.CurrentLeader', 'CurrentLeader'],
    ['acquiredRecords[0]', 'AcquiredRecords[0]'],
    ['ShareFetchResponse.errorCode', 'ShareFetchResponse', 'ErrorCode'],
  ]);
  for (const query of ['responses[1].partitions', 'responses[0].partitions[0].none', 'batch 0, record 8']) {
    assert.equal((await searchFor(query)).found, '0 of 0', query);
  }
  assert.equal((await searchFor('Record[3]')).found, '1 of 1', 'a name that is also a path');
  await browser.open(`${captured()}#field=responses[0].partitions[0].records`);
  assert.equal((await state()).selected, 'Records');
});

test('a path leads into each batch, into tagged fields, and to elements that the tree leaves out', async () => {
  const records = Array.from({ length: 1002 }, () => ['k', 'v', [['name', 'a.b']]]);
  await browser.open(produce(Buffer.concat([batch(records.slice(-2)), batch(records, { isCompressed: true })])));
  await assertFinds([
    ['topicData[0].partitionData[0].records, batch 1, record 1, key', 'RecordBatch[1]', 'records', 'Record[1]', 'key'],
    ['batch 0, record 1, header[0].value', 'RecordBatch[0]', 'Record[1]', 'headers', 'header[0]'],
    ['batch 1, record 1001, value', 'Record[1001]'],
    ['Record[1000]', 'Record[1000]'],
    ['+0x5', 'Record[0]', 'key'],
  ]);
  assert.match((await searchFor('record 1, key')).found, / of 2$/);
  assert.match((await searchFor('a.b')).found, / of 1004$/, 'a text that looks like a path');

  const topics = Array.from({ length: 1002 }, () => ({}));
  const json = JSON.stringify({ replicaState: { replicaId: 7 }, topics });
  const body = kafkaView(['encode', 'FetchRequest', '--version', '15'], json);
  await browser.open(page('paths.html', ['explain', '--request', 'Fetch', '--version', '15', '--body', '-'], body));
  await assertFinds([
    ['replicaState.replicaId', 'tagged_fields', 'ReplicaState', 'ReplicaId'],
    ['topics[1001].topicId', 'Topics', 'and 2 more'],
  ]);
  assert.equal((await searchFor('topics[1002]')).found, '0 of 0');
});

test('the path of an error leads to the last row that the damage has left', async () => {
  const whole = readFileSync(join(project, 'examples/data/share-fetch-response.bin'));
  const args = ['explain', '--response', 'ShareFetch', '--version', '1', '-'];
  await browser.open(page('cut.html', args, whole.subarray(0, -12)));
  const error = await browser.run(() => document.querySelector('.error').textContent);
  const [, path] = /, in (responses[^:\n]*)/.exec(error);
  await assertFinds([[path, 'AcquiredRecords', 'AcquiredRecords[0]']]);

  // The second record's value is longer than the record.
  const damaged = batch(Array.from({ length: 2 }, () => ['k', 'v']));
  damaged[damaged.length - 3] = 0x7e;
  await browser.open(produce(damaged));
  const errors = await browser.run(() => document.querySelector('.message').innerText);
  await assertFinds([[/topicData.*record 1, value/.exec(errors)[0], 'RecordBatch']]);
});

test('a search finds the field at an offset, before the bytes that look like the offset', async () => {
  await browser.open(captured());
  await assertFinds([
    ['0x84', 'Record[0]', 'headers', 'header[0]'],
    ['at byte 76', 'crc'],
    ['0x00', 'size'],
    ['0x004C', 'crc'],
    ['0x3a98', 'AcquisitionLockTimeoutMs'],
  ]);
  assert.equal((await searchFor('byte 99999')).found, '0 of 0');
  assert.match((await searchFor('0x9c')).card, /textvalue number 5type/, 'the text does not include its length');

  await browser.open(produce(batch([['k', 'v']], { isCompressed: true })));
  assert.match((await searchFor('0x50')).title, /^compressed \(gzip\)/);

  await browser.open(site('ShareFetch-0.html#response&at=0x90'));
  const { message, selected } = await searchFor('0x04');
  assert.deepEqual([message, selected], ['ShareFetchResponse v0', 'correlation_id'], 'each message begins at 0');
  assert(await isInView('#response b.found'));
  await browser.open(threeRequests());
  assert.equal((await searchFor('0x84')).message, 'ProduceRequest v9', 'offsets count from the start of the input');
});

test('a search finds an offset in decompressed records as an error prints it', async () => {
  const intact = batch([['k', 'v'.repeat(100)]], { isCompressed: true });
  // The second message has a wrong checksum.
  const damaged = oldMessage(1, 'v');
  damaged[12] ^= 1;
  const wrapper = oldMessage(1, gzipSync(Buffer.concat([oldMessage(0, 'v'), damaged])), 1);
  await browser.open(produce(Buffer.concat([intact, wrapper])));
  const error = await browser.run(() => document.querySelector('.error').textContent);
  const [place, inAnyBatch] = /(at byte \d+ of the decompressed records) of the batch at byte \d+/.exec(error);
  await assertFinds([
    [inAnyBatch, 'RecordBatch[0]', 'records', 'Record[0]', 'value'],
    [place, 'Message[1]', 'value', 'Message', 'crc'],
  ]);
  assert.equal((await state()).found, '1 of 2', 'the place and the error');
});
