// The browser, the pages and the questions about them that all tests share.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, beforeEach } from 'node:test';
import { gzipSync } from 'node:zlib';
import { Browser } from './browser.mjs';

export const project = new URL('../../../', import.meta.url).pathname;
const folder = mkdtempSync(join(tmpdir(), 'pages-'));
export const browser = await Browser.start();

/** Runs the command. Notes about its input are not shown. */
export const kafkaView = (args, input) =>
  execFileSync(join(project, 'target/debug/kafka-view'), args, {
    input,
    maxBuffer: 1 << 30,
    stdio: ['pipe', 'pipe', 'ignore'],
  });

/** Like `kafkaView`, for input that may have errors. */
export function despiteErrors(args, input) {
  try {
    return kafkaView(args, input);
  } catch (error) {
    assert.equal(error.status, 1);
    return error.stdout;
  }
}

/** Writes a page, and returns its address. */
export function page(name, args, input) {
  writeFileSync(join(folder, name), despiteErrors([...args, '--html'], input));
  return `file://${folder}/${name}`;
}

/** A page with a response that a broker sent. It has eight records. */
export const captured = () =>
  page('captured.html', [
    'explain',
    '--response',
    'ShareFetch',
    '--version',
    '1',
    join(project, 'examples/data/share-fetch-response.bin'),
  ]);

/** A message that is one large field, and how to explain it. */
export const saslToken = (size) => {
  const json = JSON.stringify({ authBytes: Buffer.alloc(size, 'kafka').toString('base64') });
  return kafkaView(['encode', 'SaslAuthenticateRequest', '--version', '2'], json);
};
export const explainToken = [
  'explain',
  '--request',
  'SaslAuthenticate',
  '--version',
  '2',
  '--body',
  '--show-secrets',
  '-',
];

export const oneLargeField = (size) => page('token.html', explainToken, saslToken(size));

/** A response with two zstd batches of sensor readings, and its page. */
export const zstdFile = join(project, 'tests/data/zstd/share-fetch-response.bin');
export const zstd = () => page('zstd.html', ['explain', '--response', 'ShareFetch', '--version', '1', zstdFile]);

/** A batch of magic 2 with records of the form `[key, value, headers]`. `level` is that of gzip. */
export function batch(records, { isCompressed = false, level, baseOffset = 0n } = {}) {
  const varint = (number) => {
    const bytes = [];
    for (var rest = number < 0 ? 1 : 2 * number; rest > 127; rest >>>= 7) bytes.push((rest & 127) | 128);
    return Buffer.from([...bytes, rest]);
  };
  const sized = (bytes) =>
    bytes === null ? varint(-1) : Buffer.concat([varint(Buffer.byteLength(bytes)), Buffer.from(bytes)]);
  const record = ([key, value, headers = []], i) => {
    const fields = [Buffer.from([0, 0]), varint(i), sized(key), sized(value), varint(headers.length)];
    return sized(Buffer.concat([...fields, ...headers.flat().map(sized)]));
  };
  const payload = Buffer.concat(records.map(record));
  const bytes = Buffer.concat([Buffer.alloc(61), isCompressed ? gzipSync(payload, { level }) : payload]);
  bytes.writeBigInt64BE(baseOffset);
  bytes.writeInt32BE(bytes.length - 12, 8);
  bytes[16] = 2;
  bytes[22] = Number(isCompressed);
  bytes.writeInt32BE(records.length - 1, 23);
  bytes.fill(0xff, 43, 57);
  bytes.writeInt32BE(records.length, 57);
  bytes.writeInt32BE(crc(bytes.subarray(21), 0x82f63b78), 17);
  return bytes;
}

/** A message of magic 0 without a key. The codec 1 says that the value is a gzip of other messages. */
export function oldMessage(offset, value, codec = 0) {
  const bytes = Buffer.concat([Buffer.alloc(26), Buffer.from(value)]);
  bytes.writeInt32BE(offset, 4);
  bytes.writeInt32BE(bytes.length - 12, 8);
  bytes[17] = codec;
  bytes.writeInt32BE(-1, 18);
  bytes.writeInt32BE(bytes.length - 26, 22);
  bytes.writeInt32BE(crc(bytes.subarray(16), 0xedb88320), 12);
  return bytes;
}

function crc(bytes, polynomial) {
  let sum = -1;
  for (const byte of bytes) {
    sum ^= byte;
    for (let bit = 0; bit < 8; bit++) sum = (sum >>> 1) ^ (sum & 1 ? polynomial : 0);
  }
  return ~sum;
}

/** The body of a Produce request with these batches. */
export function produceBody(batches) {
  const json = { topicData: [{ name: 't', partitionData: [{ records: batches.toString('base64') }] }] };
  return kafkaView(['encode', 'ProduceRequest', '--version', '9'], JSON.stringify(json));
}

/** The page of that request. */
export const produce = (batches) =>
  page('produce.html', ['explain', '--request', 'Produce', '--version', '9', '--body', '-'], produceBody(batches));

/** A page with an ApiVersions request, a SASL token, and a Produce request whose batch has a wrong checksum. */
export function threeRequests() {
  const batch = readFileSync(join(project, 'tests/data/zstd/java-one.batch'));
  batch[17] ^= 1;
  const frame = (key, version, body) => {
    const header = Buffer.from([0, 0, 0, 0, 0, key, 0, version, 0, 0, 0, 7, 0, 1, 0x2a, 0]);
    header.writeInt32BE(header.length - 4 + body.length);
    return Buffer.concat([header, body]);
  };
  const frames = [frame(18, 3, Buffer.from([1, 1, 0])), frame(36, 2, saslToken(4)), frame(0, 9, produceBody(batch))];
  return page('three.html', ['explain', '-'], Buffer.concat(frames));
}

/** The lines of a file in `tests/data`. */
export const vectors = (file) =>
  readFileSync(join(project, 'tests/data', file), 'utf8')
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));

/** The address of a page of the site. */
export function site(name) {
  if (!existsSync(join(folder, 'site'))) kafkaView(['site', join(folder, 'site')]);
  return `file://${folder}/site/${name}`;
}

beforeEach(() => browser.resize(1280, 900));
afterEach(() => assert.deepEqual(browser.errors.splice(0), [], 'errors in the console'));
after(() => {
  browser.close();
  rmSync(folder, { recursive: true });
});

/** What the page shows. */
export const state = () =>
  browser.run(() => {
    const shown = (selector) => [...document.querySelectorAll(selector)].filter((found) => !found.closest('[hidden]'));
    const texts = (selector) => shown(selector).map(({ textContent }) => textContent);
    return {
      message: texts('h1').join(),
      selected: texts('[aria-selected="true"] .name').join(),
      lit: texts('b.lit').join(' '),
      characters: texts('i.lit').join(''),
      near: texts('b.near').join(' '),
      nearField: texts('.field.near .name').join(),
      title: texts('.details h2').join(),
      path: texts('.path button'),
      card: texts('.details').join(),
      found: texts('.search output').join(),
      gaps: texts('.gaps').join(),
      focused: document.activeElement.querySelector('.name')?.textContent ?? document.activeElement.className,
    };
  });

/** Types a query into the search box. */
export async function searchFor(text) {
  await browser.run(() => document.querySelector('.search input').select());
  await browser.type(text);
  return state();
}

/** A selector for the row of a field. */
export const row = (name, index = 0) =>
  browser.run(
    (wanted, at) => {
      const named = [...document.querySelectorAll('.message:not([hidden]) .field')].filter(
        (field) => field.querySelector('.name').textContent === wanted,
      );
      return `.message:not([hidden]) .field[data-row="${named[at].dataset.row}"]`;
    },
    name,
    index,
  );

/** A selector for the button with a text. */
export const button = (text) =>
  browser.run((wanted) => {
    const buttons = document.querySelectorAll('.message:not([hidden]) button');
    const found = [...buttons].find(({ textContent, dataset }) => (dataset.label ?? textContent) === wanted);
    found.dataset.test = wanted;
    return `.message:not([hidden]) [data-test="${wanted}"]`;
  }, text);

export const UNCHANGED = 'what the clipboard held before';

/** Clicks a button of the card, and returns the content of the clipboard. */
export async function copy(label) {
  await browser.run((text) => navigator.clipboard.writeText(text), UNCHANGED);
  await browser.point(await button(label), 'left');
  return browser.run(() => navigator.clipboard.readText());
}

export const hex = (text) => Buffer.from(text).toString('hex');

/** Whether all of an element's first line is in the window, with nothing on top of it. */
export const isInView = (selector) =>
  browser.run((wanted) => {
    const found = document.querySelector(wanted);
    const { left, right, top, bottom } = found.getClientRects()[0] ?? {};
    const corners = [left + 4, right - 4].flatMap((x) => [top + 3, bottom - 3].map((y) => [x, y]));
    return left !== undefined && corners.every((corner) => found.contains(document.elementFromPoint(...corner)));
  }, selector);
