'use strict';
/* global Charts, Format */

const NOW_MILLIS = 2000;
const HISTORY_MILLIS = 10000;
const MANY_HOSTS = 12;
const MOST_PROCESSES = 4;

const find = (id) => document.getElementById(id);

/** File names are text, whatever they contain: nothing here makes HTML of strings. */
function add(parent, tag, className, text) {
  const made = parent.appendChild(document.createElement(tag));
  if (className) made.className = className;
  if (text !== undefined) made.textContent = text;
  return made;
}

/** Shows line ends and other control characters as in C, and replaces what would turn the text around. */
function visible(name) {
  const escaped = {'\n': '\\n', '\t': '\\t', '\r': '\\r'};
  return name
    .replace(/[\u0000-\u001f]/g, (c) => escaped[c] ?? `\\x${c.charCodeAt(0).toString(16).padStart(2, '0')}`)
    .replace(/[\u007f-\u009f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g, '\ufffd');
}

const nameOf = (file) => (file.path === null ? `inode ${file.inode}` : visible(file.path));

/** Adds a list of facts. A line may break between them, but not inside one. */
function addFacts(parent, facts) {
  facts.filter(Boolean).forEach((fact, i, all) => {
    add(parent, 'span', '', i < all.length - 1 ? `${fact},` : fact);
    parent.append(' ');
  });
}

/** Adds a sentence, with commands and options as code. Commands are in quotes, or at the end after "run:". */
function addSentence(parent, text) {
  visible(text).split(/('regionfs [^']*'|(?<= run: ).+|(?<![\w-])--[a-z][a-z-]*)/).forEach((part, i) => {
    if (i % 2 === 0) parent.append(part);
    else add(parent, 'code', '', part.replace(/^'(.*)'$/, '$1'));
  });
}

function showTroubles(troubles) {
  const place = find('troubles');
  const key = JSON.stringify(troubles);
  if (place.dataset.shown === key) return; // screen readers read changes aloud
  place.dataset.shown = key;
  place.replaceChildren();
  troubles.forEach((trouble) => {
    const box = add(place, 'div', 'trouble');
    const what = add(box, 'p');
    if (trouble.host) add(what, 'b', '', `${trouble.host} `);
    addSentence(what, trouble.text);
    const remedies = trouble.remedies?.length ? trouble.remedies : [{ text: trouble.cure }];
    remedies.forEach(({ text, command }, i) => {
      addSentence(add(box, 'p'), `${i ? '' : 'What to do: '}${text}${command ? `, run: ${command}` : ''}`);
    });
  });
}

/**
 * Divides a box among sizes, largest first, in strips that keep the parts about square (Bruls et al.,
 * "Squarified treemaps").
 */
function squarify(sizes, width, height) {
  const places = [];
  let [x, y, w, h] = [0, 0, width, height];
  let left = sizes.reduce((a, b) => a + b, 0);
  let from = 0;
  while (from < sizes.length && left > 0) {
    const side = Math.min(w, h);
    const scale = (w * h) / left;
    let to = from;
    let sum = 0;
    let worst = Infinity;
    while (to < sizes.length) {
      const next = sum + sizes[to];
      const thick = (next * scale) / side;
      const ratio = Math.max(thick ** 2 / (sizes[to] * scale), (sizes[from] * scale) / thick ** 2);
      if (ratio > worst) break;
      worst = ratio;
      sum = next;
      to++;
    }
    const thick = (sum * scale) / side;
    let at = 0;
    for (let i = from; i < to; i++) {
      const long = (sizes[i] / sum) * side;
      places.push(w < h ? [x + at, y, long, thick] : [x, y + at, thick, long]);
      at += long;
    }
    if (w < h) [y, h] = [y + thick, h - thick];
    else [x, w] = [x + thick, w - thick];
    left -= sum;
    from = to;
  }
  return places;
}

function block(map, [x, y, w, h], className, text, title) {
  const named = h > 15 && w > (className ? 6.5 * text.length + 8 : 34); // only a file's name may be shortened
  const made = add(map, 'div', named ? `${className} named` : className, named ? text : '');
  made.title = title;
  Object.assign(made.style, {left: `${x}px`, top: `${y}px`, width: `${w}px`, height: `${h}px`});
}

function showMap(map, host) {
  const width = map.clientWidth;
  const height = map.clientHeight;
  const files = host.largest.filter((file) => file.bytes > 0);
  const rest = host.usedBytes - host.copyBytes - files.reduce((sum, file) => sum + file.bytes, 0);
  const used = Math.min(1, host.usedBytes / Math.max(1, host.lentBytes)) * width;
  const parts = files.map((file) => ({size: file.bytes, kind: '', text: nameOf(file).replace(/^.*\//, ''), title: nameOf(file)}));
  if (rest > 0) parts.push({size: rest, kind: 'rest', text: 'other files', title: 'other files'});
  if (host.copyBytes > 0) parts.push({size: host.copyBytes, kind: 'copies', text: 'replicas', title: "replicas of other hosts' files"});
  parts.sort((a, b) => b.size - a.size);
  squarify(parts.map((part) => part.size), used, height).forEach((place, i) => {
    const part = parts[i];
    block(map, place, part.kind, part.text, `${part.title}: ${Format.bytes(part.size)}`);
  });
  const spare = Math.max(0, host.lentBytes - host.usedBytes);
  const cachedBytes = Math.min(spare, host.cachedBytes ?? 0);
  const cached = (cachedBytes / Math.max(1, host.lentBytes)) * width;
  if (cached > 0) block(map, [used, 0, cached, height], 'cached', 'cached', `cached copies: ${Format.bytes(host.cachedBytes)}`);
  const free = Format.bytes(spare - cachedBytes);
  block(map, [used + cached, 0, width - used - cached, height], 'free', `${free} free`, `${free} free`);
}

function showHost(card, host) {
  const title = add(card, 'div', 'title');
  add(title, 'h3', '', host.name);
  if (host.state !== 'up') {
    add(title, 'span', 'down', host.state === 'down' ? '✕ down' : '✕ does not answer');
    add(card, 'p', 'figures', `was at ${host.address}`);
    return;
  }
  addFacts(add(title, 'p', 'figures'), [
    `${Format.bytes(host.usedBytes + host.cachedBytes)} of ${Format.bytes(host.lentBytes)}`,
    host.cachedBytes > 0 && `${Format.bytes(host.cachedBytes)} cached`,
  ]);
  showMap(add(card, 'div', 'map'), host);
  const line = (...facts) => addFacts(add(card, 'p', 'figures'), facts);
  line(`home of ${Format.of(host.files, 'file')}`, host.copies > 0 && `holds ${Format.of(host.copies, 'replica')}`);
  for (const [kind, bytes] of [['reads', host.readBytes], ['writes', host.writtenBytes]]) {
    const {rate, meanMicros} = host[kind];
    line(`${Format.count(rate)} ${kind}/s`, `${Format.bytes(bytes)}/s`, rate > 0 && Format.time(meanMicros));
  }
  if (host.receivedBytes != null) line(`receives ${Format.bytes(host.receivedBytes)}/s`, `sends ${Format.bytes(host.sentBytes)}/s`);
  if (host.cachedFiles > 0) line(Format.of(host.cachedFiles, 'cached copy', 'cached copies'));
  if (host.passthroughFiles > 0) line(`${Format.of(host.passthroughFiles, 'file')} open by passthrough`);
}

/** Fills the table of a section. A column is a title and a function that gives a row's text, or null. Empty columns are left out. */
function showTable(section, rows, columns) {
  section.hidden = rows.length === 0;
  const shown = columns.filter(([, text]) => rows.some((row) => text(row) !== null));
  const table = section.querySelector('table');
  table.replaceChildren();
  const titles = add(add(table, 'thead'), 'tr');
  shown.forEach(([title]) => (add(titles, 'th', '', title).scope = 'col'));
  const body = add(table, 'tbody');
  rows.forEach((row) => {
    const line = add(body, 'tr', row.failure ? 'failing' : '');
    shown.forEach(([, text]) => add(add(line, 'td'), 'bdi', '', text(row) ?? '-'));
  });
}

/** As in `top`: a host's first open of a sealed file has to miss, so first opens alone give no rate. */
function hitRate({kind, hits, misses, evictions}) {
  const onlyFirstOpens = kind === 'replicas' && hits === 0 && !evictions;
  return hits + misses === 0 || onlyFirstOpens ? '-' : `${Math.floor((100 * hits) / (hits + misses))}%`;
}

/** The cached copies hold the memory of all caches with an origin, and count their opens again. Beside those, they are only a note. */
function showCaches(caches) {
  const copies = caches.some((cache) => cache.kind === 'origin') && caches.find((cache) => cache.kind === 'replicas');
  const optional = (key, format) => (cache) => ((cache[key] ?? null) === null ? null : format(cache[key]));
  showTable(find('caches'), caches.filter((cache) => cache !== copies), [
    ['Cache', (cache) => (cache.directory === null ? 'cached copies' : visible(cache.directory))],
    ['Hit rate', hitRate],
    ['Hits', optional('hits', Format.count)],
    ['Misses', optional('misses', Format.count)],
    ['From the origin', optional('loadedBytes', Format.bytes)],
    ['From disk', optional('diskReadBytes', Format.bytes)],
    ['Opened', optional('openedBytes', Format.bytes)],
    ['Read', optional('readBytes', Format.bytes)],
    ['Files', optional('files', Format.count)],
    ['Memory', optional('bytes', Format.bytes)],
    ['Disk', optional('diskBytes', Format.bytes)],
    ['Evicted', optional('evictions', Format.count)],
    ['Expired', optional('expired', Format.count)],
    ['Lost', optional('lost', Format.count)],
  ]);
  document.querySelector('#caches .note').textContent = copies
    ? `The hosts have ${Format.of(copies.files, 'cached copy', 'cached copies')} with ${Format.bytes(copies.bytes)}, ` +
      `and have evicted ${Format.count(copies.evictions)}. Reads from the page cache and by passthrough are not counted.`
    : '';
}

function showPersisted(directories, now) {
  const ofGeneration = (text) => (one) => (one.generation === 0 ? '-' : text(one));
  showTable(find('persisted'), directories, [
    ['Directory', (one) => visible(one.directory)],
    ['Target', (one) => visible(one.target)],
    ['State', (one) => (one.failure ? '✕ failing' : one.state || '-')],
    ['Generation', ofGeneration((one) => String(one.generation))],
    ['Age', ofGeneration((one) => Format.age((now - one.time) / 1000))],
    ['Files', ofGeneration((one) => Format.count(one.files))],
    ['Size', ofGeneration((one) => Format.bytes(one.bytes))],
    ['Host', (one) => one.host],
  ]);
}

function lockText({kind, object, exclusive, first, last, operand}) {
  if (object && object !== 'counter') return object;
  if (operand !== null) return `${object ?? `word at ${first}`} ${kind === 'word_at_least' ? '≥' : '≠'} ${operand}`;
  const lock = `${exclusive ? 'exclusive' : 'shared'} ${kind}`;
  return first === 0 && last === null ? lock : `${lock}, bytes ${first}-${last ?? 'end'}`;
}

function showLocks({uses, omitted, silent}) {
  const processes = (use) => {
    const named = use.processes.slice(0, MOST_PROCESSES);
    const more = use.count - Math.max(1, named.length);
    return (named.join(', ') || '?') + (more > 0 ? ` +${more}` : '');
  };
  const tracksUser = (use) => !use.waits && ['queue', 'barrier'].includes(use.object);
  showTable(find('locks'), uses.filter((use) => !tracksUser(use)), [
    ['File', nameOf],
    ['Host', (use) => use.host],
    ['Process', processes],
    ['State', (use) => (use.waits ? 'waits' : 'holds')],
    ['Object', lockText],
    ['For', (use) => (use.ageMillis === null ? null : Format.age(use.ageMillis / 1000))],
  ]);
  const gaps = [
    omitted > 0 && `${Format.of(omitted, 'more is', 'more are')} not shown.`,
    silent.length > 0 && `No answer about locks from ${silent.join(', ')}.`,
  ].filter(Boolean);
  document.querySelector('#locks .note').textContent = gaps.join(' ');
  find('locks').hidden &&= gaps.length === 0;
}

function showFiles(files) {
  const rows = document.querySelector('#files tbody');
  rows.replaceChildren();
  files.forEach((file) => {
    const row = add(rows, 'tr');
    add(add(row, 'td'), 'bdi', '', nameOf(file));
    add(row, 'td', '', file.host);
    const cell = (label, text) => (add(row, 'td', '', text).dataset.label = label);
    cell('at', [file.storedAt.join(', '), file.cachedAt.length > 0 && `cached at ${file.cachedAt.join(', ')}`].filter(Boolean).join('; ') || '-');
    cell('opens/s', Format.count(file.opens));
    cell('reads/s', Format.count(file.reads));
    cell('reading', `${Format.bytes(file.readBytes)}/s`);
    cell('writes/s', Format.count(file.writes));
    cell('writing', `${Format.bytes(file.writtenBytes)}/s`);
  });
  if (files.length === 0) add(add(rows, 'tr'), 'td', 'note', 'No file was opened, read or written in the last seconds.').colSpan = 8;
}

function showMetadata(service) {
  find('metadata').textContent = service.reachable
    ? `Raft term ${service.term}, ${Format.of(service.locks, 'file lock')}`
    : 'It does not answer.';
  const rows = document.querySelector('#replicas tbody');
  rows.replaceChildren();
  service.replicas.forEach((replica) => {
    const row = add(rows, 'tr');
    add(row, 'td', '', String(replica.id));
    add(row, 'td', '', replica.address);
    add(row, 'td', replica.reachable ? '' : 'down', replica.leads ? 'leader' : replica.reachable ? 'follower' : '✕ does not answer');
  });
}

function showNow(report) {
  report.hosts.sort((a, b) => a.name.localeCompare(b.name, undefined, {numeric: true}));
  const up = report.hosts.filter((host) => host.state === 'up');
  const sum = (...keys) => Format.bytes(up.flatMap((host) => keys.map((key) => host[key])).reduce((a, b) => a + b, 0));
  const time = new Date(report.time).toLocaleTimeString([], {hour12: false});
  const problems = report.trouble.length;
  const summary = find('summary');
  summary.replaceChildren();
  add(summary, 'b', problems ? 'down' : 'well', problems ? `${Format.of(problems, 'problem')}:` : 'All is well:');
  summary.append(' ');
  addFacts(summary, [
    `${up.length} of ${Format.of(report.hosts.length, 'host')} up`,
    report.metadata.reachable && Format.of(report.metadata.inodes - 1, 'file'), // without the root, as status counts
    `${sum('usedBytes', 'cachedBytes')} of ${sum('lentBytes')} used`,
    up.some((host) => host.cachedBytes > 0) && `${sum('cachedBytes')} cached`,
    time,
  ]);
  showTroubles(report.trouble);
  if (!getSelection().isCollapsed) return; // somebody is copying a name
  find('hosts').replaceChildren();
  find('hosts').classList.toggle('many', report.hosts.length > MANY_HOSTS);
  // A map is measured when it is drawn, and a card has its width only when all cards are there.
  const cards = report.hosts.map(() => add(find('hosts'), 'div', 'card'));
  report.hosts.forEach((host, i) => showHost(cards[i], host));
  showCaches(report.caches);
  showPersisted(report.persisted ?? [], report.time);
  if (report.locks) showLocks(report.locks);
  showFiles(report.files);
  showMetadata(report.metadata);
}

/** Calls {@code show} with the JSON at the address, again and again while somebody looks. */
function follow(address, millis, show) {
  const next = async () => {
    if (!document.hidden) {
      try {
        const answer = await fetch(address + location.search); // with the token
        if (!answer.ok) throw new Error((await answer.text()).trim(), {cause: 'refused'});
        show(await answer.json());
        find('stale').hidden = true;
      } catch (failure) {
        find('stale').hidden = false;
        find('stale').textContent = failure.cause === 'refused'
          ? `What you see is out of date: ${failure.message}`
          : `The process that serves this page does not answer: what you see is out of date. (${failure.message})`;
      }
    }
    setTimeout(next, millis);
  };
  next();
}

follow('now.json', NOW_MILLIS, showNow);
follow('history.json', HISTORY_MILLIS, (history) => {
  find('no-samples').hidden = Object.keys(history).length > 0;
  Charts.show(find('charts'), find('legend'), history);
  Charts.showSources(find('sources'), history);
});
