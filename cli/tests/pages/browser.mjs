// Drives headless Chromium over the DevTools protocol, through a pair of pipes.

import { spawn } from 'node:child_process';

/** The modifier of `press` for the Shift key. */
export const SHIFT = 8;

/** Keep Chromium from contacting its makers' servers. */
const OFFLINE = [
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
];

/** A browser with one page. */
export class Browser {
  #id = 0;
  #pending = new Map();
  #session;
  #loaded;
  /** Errors and warnings in the console, and uncaught exceptions. */
  errors = [];

  static async start() {
    const browser = new Browser();
    const options = ['--headless=new', '--disable-gpu', '--hide-scrollbars', '--remote-debugging-pipe', ...OFFLINE];
    // Chromium's sandbox does not work for root.
    if (process.getuid?.() === 0) options.push('--no-sandbox');
    browser.process = spawn('chromium', options, { stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'] });
    [, , , browser.requests, browser.responses] = browser.process.stdio;
    // Messages are JSON, and a zero byte ends each.
    let chunks = [];
    browser.responses.on('data', (chunk) => {
      for (let end = chunk.indexOf(0); end >= 0; end = chunk.indexOf(0)) {
        browser.#receive(JSON.parse(Buffer.concat([...chunks, chunk.subarray(0, end)])));
        chunks = [];
        chunk = chunk.subarray(end + 1);
      }
      chunks.push(chunk);
    });
    await browser.send('Browser.grantPermissions', { permissions: ['clipboardReadWrite', 'clipboardSanitizedWrite'] });
    const { targetId } = await browser.send('Target.createTarget', { url: 'about:blank' });
    browser.#session = (await browser.send('Target.attachToTarget', { targetId, flatten: true })).sessionId;
    for (const domain of ['Page', 'Runtime', 'Log']) await browser.send(`${domain}.enable`);
    await browser.send('Performance.enable', { timeDomain: 'threadTicks' });
    // Only a page with the focus may use the clipboard.
    await browser.send('Emulation.setFocusEmulationEnabled', { enabled: true });
    return browser;
  }

  #receive({ id, method, params, result, error }) {
    if (id) {
      const { resolve, reject } = this.#pending.get(id);
      this.#pending.delete(id);
      if (error) reject(new Error(error.message));
      else resolve(result);
    } else if (method === 'Page.loadEventFired') {
      this.#loaded?.();
    } else if (method === 'Runtime.exceptionThrown') {
      this.errors.push(params.exceptionDetails.exception?.description ?? params.exceptionDetails.text);
    } else if (method === 'Log.entryAdded') {
      this.errors.push(params.entry.text);
    } else if (method === 'Runtime.consoleAPICalled') {
      this.errors.push(params.args.map((argument) => argument.value).join(' '));
    }
  }

  send(method, params = {}) {
    const id = ++this.#id;
    this.requests.write(`${JSON.stringify({ id, method, params, sessionId: this.#session })}\0`);
    return new Promise((resolve, reject) => this.#pending.set(id, { resolve, reject }));
  }

  /** Opens an address and waits until it is loaded. */
  async open(address) {
    // If only the part after # differs from the open page, the browser does not load it again.
    for (const url of ['about:blank', address]) {
      const loaded = this.nextLoad();
      await this.send('Page.navigate', { url });
      await loaded;
    }
  }

  /** Waits until the next page is loaded. */
  nextLoad() {
    return new Promise((resolve) => {
      this.#loaded = resolve;
    });
  }

  /** Runs a function in the page, and returns its result. */
  async run(code, ...args) {
    const expression = `(${code})(...${JSON.stringify(args)})`;
    const { result, exceptionDetails } = await this.send('Runtime.evaluate', {
      expression,
      awaitPromise: true,
      returnByValue: true,
    });
    if (exceptionDetails) throw new Error(exceptionDetails.exception?.description ?? exceptionDetails.text);
    return result.value;
  }

  /** Like `run`, but returns the milliseconds of CPU time that the page's thread has used. Other programs do not add to them. */
  async cpuTime(code, ...args) {
    const used = async () => {
      const { metrics } = await this.send('Performance.getMetrics');
      return metrics.find(({ name }) => name === 'TaskDuration').value * 1000;
    };
    const before = await used();
    await this.run(code, ...args);
    return (await used()) - before;
  }

  /** Sets the size of the window and the preferred colours. A narrow window is a phone's, with a touch screen. */
  async resize(width, height, colours = 'light') {
    await this.send('Emulation.setDeviceMetricsOverride', { width, height, deviceScaleFactor: 1, mobile: false });
    await this.send('Emulation.setTouchEmulationEnabled', { enabled: width < 600 });
    await this.send('Emulation.setEmulatedMedia', { features: [{ name: 'prefers-color-scheme', value: colours }] });
  }

  /** Waits until the page has handled its events and is drawn. */
  async settle() {
    await this.run(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
  }

  /** Scrolls to an element, and returns a place near the middle of its left edge. */
  place(selector) {
    return this.run((wanted) => {
      const found = document.querySelector(wanted);
      found.scrollIntoView({ block: 'center' });
      const { x, y, height } = found.getBoundingClientRect();
      return { x: x + 8, y: y + height / 2 };
    }, selector);
  }

  /** Moves the mouse to an element, and presses a button if there is one. */
  async point(selector, button, modifiers = 0) {
    const place = await this.place(selector);
    await (button ? this.drag([place], button, modifiers) : this.hover(place));
  }

  async hover(place) {
    await this.send('Input.dispatchMouseEvent', { type: 'mouseMoved', ...place });
  }

  /** Presses a button of the mouse at the first place, and releases it at the last. */
  async drag([first, ...rest], button = 'left', modifiers = 0) {
    const send = (type, place) =>
      this.send('Input.dispatchMouseEvent', { type, ...place, button, modifiers, clickCount: 1 });
    await this.hover(first);
    await send('mousePressed', first);
    for (const place of rest) await send('mouseMoved', place);
    await send('mouseReleased', rest.at(-1) ?? first);
  }

  async doubleClick(place) {
    await this.drag([place]);
    for (const type of ['mousePressed', 'mouseReleased']) {
      await this.send('Input.dispatchMouseEvent', { type, ...place, button: 'left', clickCount: 2 });
    }
  }

  /** Puts a finger on the first place, and lifts it at the last. */
  async touch(...places) {
    // With its own times, a tap stays a tap on a busy machine.
    let timestamp = Date.now() / 1000;
    const send = (type, touchPoints) =>
      this.send('Input.dispatchTouchEvent', { type, touchPoints, timestamp: (timestamp += 0.02) });
    const moves = places.map((place, i) => send(i ? 'touchMove' : 'touchStart', [place]));
    await Promise.all([...moves, send('touchEnd', [])]);
    await this.settle();
  }

  /** Clicks a link within the page, and waits for `hashchange`, which the browser fires some time after the click. */
  async follow(selector) {
    await this.run(() => {
      window.followed = new Promise((resolve, reject) => {
        addEventListener('hashchange', () => resolve(), { once: true });
        setTimeout(() => reject(new Error('the link did not change the address')), 10000);
      });
    });
    await this.point(selector, 'left');
    await this.run(() => window.followed);
  }

  /** Presses a key, such as `ArrowDown`, `Tab` or `a`. */
  async press(key, modifiers = 0) {
    const text = { Enter: '\r' }[key] ?? (key.length === 1 ? key : undefined);
    const event = { key, code: key, modifiers, windowsVirtualKeyCode: { Tab: 9, Enter: 13, Escape: 27 }[key] };
    await this.send('Input.dispatchKeyEvent', { type: 'keyDown', text, ...event });
    await this.send('Input.dispatchKeyEvent', { type: 'keyUp', ...event });
  }

  async type(text) {
    await this.send('Input.insertText', { text });
  }

  /** Takes a picture, as a PNG. */
  async picture() {
    return Buffer.from((await this.send('Page.captureScreenshot')).data, 'base64');
  }

  close() {
    this.process.kill();
  }
}
