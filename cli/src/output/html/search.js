// The two searches: in the messages of a page, and in the index of a site. `find` and `enter` return what to show in the box.

/** The texts of a page outside its trees. Each is one match. */
const PASSAGES = 'main :is(.finding, h1, header p, .facts div, .error, summary, .changes li, tr, .schema pre > span)';

/** The most matches that a search lists in elements without rows. A page may have millions. */
const MOST_UNLISTED_MATCHES = 10_000;

/** The places that a query names and its other matches, in the order of the rows. */
function findInMessage(message, query, room) {
  const places = findPlaces(message, query).map((selection) => ({ ...selection, isPlace: true }));
  const found = message.find(query, room);
  if (!places.length) return found;
  const rows = new Set(places.map(({ row }) => row));
  const others = found.filter(({ row }) => row.unlisted || !rows.has(row));
  return places.concat(others).sort(compareRows);
}

/** Marks the rows of some hits, or removes their marks. A summary has the mark of its elements. */
function markHits(hits, isHit) {
  for (const { selection } of hits.filter((hit) => hit.selection)) {
    selection.row.isHit = isHit;
    if (selection.row.summary) selection.row.summary.isHit = isHit;
  }
}

/** The items that have the highest score. */
function bestOf(items, scoreOf) {
  const scores = items.map(scoreOf);
  const highest = scores.reduce((one, other) => Math.max(one, other), 0);
  return items.filter((_, i) => scores[i] === highest);
}

/** Searches all that a page shows: first the fields of all messages, and then the texts around them. */
class MessageSearch {
  /** Each has the number of a message on the page and a selection in it, or else a passage. */
  #hits = [];
  /** Whether there are more matches than hits. */
  #hasMore = false;
  /** The index of the hit that was shown last, and the selection at that time. */
  #last;
  #passages;

  constructor(messages) {
    this.messages = messages;
    this.gaps = element('p', { class: 'gaps', role: 'status' });
    document.querySelector('.bar').append(this.gaps);
  }

  /**
   * Marks the rows that match, and selects the first of them from the selection on. It prefers places, above all those in the
   * current message, and then matches that are not weak. Among those, it prefers the ones that fit best.
   */
  find(text) {
    const { messages } = this;
    const query = new Query(text);
    const all = text ? messages.sections.map((section) => messages.messageOf(section)) : [];
    const room = { left: MOST_UNLISTED_MATCHES };
    const fields = all.flatMap((message, number) => {
      return findInMessage(message, query, room).map((selection) => ({ number, selection }));
    });
    markHits(this.#hits, false);
    markHits(fields, true);
    for (const view of messages.views.values()) view.tree.lines.redraw();
    this.#hits = text ? fields.concat(this.#findPassages(query)) : [];
    this.#hasMore = room.left < 0;
    this.gaps.replaceChildren(...this.#describeGaps(all));
    const ranks = [
      ({ selection, number }) => selection.isPlace && number === messages.number,
      ({ selection }) => selection.isPlace,
      ({ selection }) => !selection.isWeak,
    ];
    const preferred = fields.filter(ranks.find((rank) => fields.some(rank)) ?? Boolean);
    const candidates = fields.length
      ? bestOf(preferred, ({ number, selection }) => all[number].fitOf(selection, query))
      : bestOf(this.#hits, (hit) => query.fitOf(hit.text));
    const first = candidates.find((hit) => this.#order(hit) >= 0) ?? candidates[0];
    return this.#show(this.#hits.indexOf(first));
  }

  /** Shows the next match or the previous one. If the reader has selected something since, it starts from there. */
  enter(isBackward) {
    if (this.#last?.selection === this.messages.view.selection) {
      return this.#show((this.#last.index + (isBackward ? -1 : 1)) % this.#hits.length);
    }
    if (isBackward) return this.#show(this.#hits.findLastIndex((hit) => this.#order(hit) < 0));
    const next = this.#hits.findIndex((hit) => this.#order(hit) > 0);
    return this.#show(Math.max(0, next));
  }

  leave() {
    this.messages.view.focus();
  }

  #findPassages(query) {
    this.#passages ??= Array.from(document.querySelectorAll(PASSAGES), (passage) => {
      return { passage, text: passage.textContent };
    });
    return this.#passages.filter(({ text }) => query.isInWords(text));
  }

  /** Says what the search of some messages has not covered. Returns no nodes if it has covered everything. */
  #describeGaps(all) {
    const unlisted = all.reduce((sum, message) => sum + message.unlisted, 0);
    const gaps = [
      unlisted && `The tree leaves out ${count(unlisted, 'element')}, whose fields are searched only as bytes.`,
      all.some((message) => message.mayHideBatches) && 'Batches among them are not decompressed.',
      this.#hasMore && `The search stops after ${MOST_UNLISTED_MATCHES.toLocaleString('en')} matches there.`,
      all.some((message) => message.lacksRecords) && `The page leaves out some decompressed records. ${PRINT_RECORDS}`,
    ].filter(Boolean);
    return gaps.length ? prose(`The count may be incomplete. ${gaps.join(' ')}`) : [];
  }

  /** A number that is negative if a hit is before the selection, and positive if it is after it. */
  #order({ number, selection }) {
    const { view, number: current } = this.messages;
    return selection ? number - current || compareRows(selection, view.selection) : 1;
  }

  /** Shows a hit. The index -1 means the last one. */
  #show(index) {
    const { messages } = this;
    const hit = this.#hits.at(index);
    document.querySelector('.match')?.classList.remove('match');
    this.#last = undefined;
    if (!hit) return '0 of 0';
    if (hit.passage) {
      messages.reveal(hit.passage);
      hit.passage.classList.add('match');
    } else {
      if (hit.number !== messages.number) messages.show(messages.sections[hit.number]);
      messages.view.select(hit.selection);
    }
    this.#last = { index: this.#hits.indexOf(hit), selection: messages.view.selection };
    return `${this.#last.index + 1} of ${this.#hits.length}${this.#hasMore ? '+' : ''}`;
  }
}

/** Searches the APIs by key, by name, and by the names and descriptions on their pages. */
class ApiSearch {
  /** The link to the best match. */
  #best;

  constructor() {
    // `PageTexts` in page_texts.rs writes the groups.
    const groups = JSON.parse(document.querySelector('.data').textContent);
    this.gaps = document.querySelector('.gaps');
    this.rows = [...document.querySelectorAll('.apis tbody tr')];
    /** The request and the response of each API. A page shows the request unless its address asks for the response. */
    this.messages = this.rows.flatMap((row) => {
      const key = row.querySelector('.key').textContent;
      const link = row.querySelector('th a');
      const api = link.textContent.toLowerCase();
      const versions = new Map(Array.from(row.querySelectorAll('.versions a'), (to) => [Number(to.textContent), to]));
      const about = row.querySelector('th p').textContent;
      return ['request', 'response'].map((kind, side) => {
        const texts = groups.flatMap(([keys, shared]) => (keys[side].includes(Number(key)) ? shared : []));
        // The names of fields, types and errors are the texts of one word.
        const fields = texts.filter((text) => !text.includes(' '));
        return { row, key, link, api, name: api + kind, hash: side ? kind : '', versions, about, fields, texts };
      });
    });
  }

  /** Shows the APIs that match, the best ones first. The links of each API lead to its message that matches best. */
  find(text) {
    const found = this.#interpret(text).find((matches) => matches.length) ?? [];
    const hashes = new Map();
    for (const { row, hash } of found) if (!hashes.has(row)) hashes.set(row, hash);
    for (const row of this.rows) {
      row.hidden = !hashes.has(row);
      for (const link of row.querySelectorAll('a')) link.hash = hashes.get(row) ?? '';
    }
    document.querySelector('.apis tbody').prepend(...hashes.keys());
    const [best] = found;
    document.querySelector('.match')?.classList.remove('match');
    if (text) best?.link.classList.add('match');
    this.#best = best?.link;
    this.gaps.textContent = best?.isNamed ? '' : this.gaps.dataset.text;
    return count(hashes.size, 'API');
  }

  /**
   * The matches for each meaning that a text can have, the most likely meaning first. A number may be a key, a version as
   * in `Fetch 12` and `TopicId 13`, or a part of the text as in `KIP-709`.
   */
  #interpret(text) {
    const byKey = ({ key }) => key === text;
    const byExactName = ({ key, api, name }, query) => [key, api, name].includes(query.name);
    const byName = ({ name }, query) => query.isInWords(name);
    const byExactField = ({ fields }, query) => fields.some((field) => query.fitOf(field) === Fit.WHOLE);
    const byField = ({ fields }, query) => fields.some((field) => query.isInWords(field));
    const byAbout = ({ about }, query) => query.isInWords(about);
    const byWords = ({ texts }, query) => texts.some((other) => query.fitOf(other) === Fit.WORDS);
    const byText = ({ texts }, query) => texts.some((other) => query.isInWords(other));
    const asName = (matches) => matches.map((match) => ({ ...match, isNamed: true }));
    const asText = [
      ...asName(this.#rank([byExactName, byName], text)),
      ...this.#rank([byExactField, byField, byAbout, byWords, byText], text),
    ];
    const [, words, version] = /^(.*?)[\s_-]*(?:v|version)? ?(\d+)$/i.exec(text) ?? [];
    if (!version) return [asText];
    return [
      asName(this.#rank([byKey], text)),
      asName(this.#rank([byExactName, byName], words, version)),
      asText,
      this.#rank([byExactField], words, version),
    ];
  }

  /** The matches of each test in turn. They link to the version if one is given, and otherwise to the newest. */
  #rank(tests, text, version) {
    const query = new Query(text);
    const linkOf = (message) => (version ? message.versions.get(Number(version)) : message.link);
    const found = tests.flatMap((test) => this.messages.filter((message) => linkOf(message) && test(message, query)));
    return found.map((message) => ({ row: message.row, link: linkOf(message), hash: message.hash }));
  }

  /** Opens the best match. */
  enter() {
    if (this.#best) location.assign(this.#best.href);
    return count(this.rows.filter((row) => !row.hidden).length, 'API');
  }

  leave() {
    this.messages[0].link.focus({ preventScroll: true });
  }
}
