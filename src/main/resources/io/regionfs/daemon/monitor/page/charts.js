'use strict';
/* global uPlot */

/** How numbers are written. Bytes have units of 1024, as everywhere in RegionFS. */
const Format = {
  of(count, one, several = `${one}s`) {
    return `${count.toLocaleString('en')} ${count === 1 ? one : several}`;
  },
  count(value) {
    if (value >= 1e6) return `${+(value / 1e6).toPrecision(3)}M`;
    if (value >= 1e4) return `${+(value / 1e3).toPrecision(3)}k`;
    return String(value < 10 ? Math.round(value * 10) / 10 : Math.round(value));
  },
  bytes(value) {
    const power = value < 1024 ? 0 : Math.min(5, Math.floor(Math.log2(value) / 10));
    const number = value / 1024 ** power;
    return `${number < 100 && power ? +number.toFixed(1) : Math.round(number)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][power]}`;
  },
  age(seconds) {
    if (seconds < 120) return `${Math.max(0, Math.floor(seconds))} s`;
    return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
  },
  time(micros) {
    if (micros < 1e3) return `${Math.round(micros)} µs`;
    return micros < 1e6 ? `${+(micros / 1e3).toPrecision(3)} ms` : `${+(micros / 1e6).toPrecision(3)} s`;
  },
};

/** Draws the last hour: a chart for each value, a line for each host. */
const Charts = (() => {
  const STEP_SECONDS = 10;
  const TICK_SECONDS = [10, 30, 60, 120, 300, 600, 900, 1800];
  const COLORS = 6;
  const HALF_LABEL_PIXELS = 26;
  const MOST_READINGS = 5;
  const POWERS_OF_TWO = Array.from({length: 50}, (_, i) => 2 ** i);
  /** The steps between ticks. None is finer than its format, so that no two ticks have the same label. */
  const WHOLE_NUMBERS = Array.from({length: 10}, (_, i) => [1, 2, 5].map((digit) => digit * 10 ** i)).flat();
  const TENTHS = [0.1, 0.2, 0.5, ...WHOLE_NUMBERS];
  const perSecond = (bytes) => `${Format.bytes(bytes)}/s`;
  const KINDS = [
    {key: 'reads', title: 'Reads per second', text: Format.count, steps: TENTHS},
    {key: 'readBytes', title: 'Read throughput', text: perSecond, steps: POWERS_OF_TWO},
    {key: 'readMicros', title: 'Read latency (mean)', text: Format.time, steps: WHOLE_NUMBERS, needs: 'reads'},
    {key: 'writes', title: 'Writes per second', text: Format.count, steps: TENTHS},
    {key: 'writtenBytes', title: 'Write throughput', text: perSecond, steps: POWERS_OF_TWO},
    {key: 'writeMicros', title: 'Write latency (mean)', text: Format.time, steps: WHOLE_NUMBERS, needs: 'writes'},
    {key: 'others', title: 'Other requests per second', text: Format.count, steps: TENTHS},
    {key: 'transferredBytes', title: 'Transfers from and to other hosts', text: perSecond, steps: POWERS_OF_TWO},
    {key: 'usedBytes', plus: 'cachedBytes', title: 'Memory in use, with cached copies', text: Format.bytes, steps: POWERS_OF_TWO},
  ];

  const SOURCES = {title: 'Throughput by source, of all hosts', text: perSecond, steps: POWERS_OF_TWO};

  /** For each place: its charts, and the lines for which they were built. */
  const drawn = new Map();

  function color(name) {
    return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
  }

  /** The hosts in the order in which they are drawn. If there are too few colours, the busiest hosts get them. */
  function linesOf(history) {
    const byName = (a, b) => a.localeCompare(b, undefined, {numeric: true});
    const requests = (host) => ['reads', 'writes', 'others'].flatMap((key) => history[host][key]).reduce((a, b) => a + b, 0);
    const hosts = Object.keys(history).map((host) => [host, requests(host)]).sort((a, b) => b[1] - a[1]).map(([host]) => host);
    const named = hosts.splice(0, hosts.length > COLORS ? COLORS - 1 : COLORS).sort(byName);
    return [
      ...hosts.sort(byName).map((host) => ({host, color: color('other-hosts'), named: false})),
      ...named.map((host, i) => ({host, color: color(`series-${i + 1}`), named: true})),
    ];
  }

  /** Brings the samples of all hosts into the same steps of time. */
  function align(history, hosts, kinds) {
    const times = hosts.flatMap((host) => [history[host].time[0], history[host].time.at(-1)]);
    const end = Math.max(...times);
    const start = Math.min(end - STEP_SECONDS, ...times);
    const steps = Math.round((end - start) / STEP_SECONDS) + 1;
    const x = Array.from({length: steps}, (_, i) => start + i * STEP_SECONDS);
    return kinds.map((kind) => [x, ...hosts.map((host) => column(history[host], kind, start, steps))]);
  }

  function column(host, kind, start, steps) {
    const values = new Array(steps).fill(null);
    host.time.forEach((time, i) => {
      const idle = kind.needs && host[kind.needs][i] === 0;
      const value = idle ? null : host[kind.key]?.[i] ?? null;
      values[Math.round((time - start) / STEP_SECONDS)] = value === null ? null : value + (host[kind.plus]?.[i] ?? 0);
    });
    // Hosts make their samples a little later than every ten seconds, so a step may have none.
    return values.map((value, i) => (value === null && values[i + 1] != null && i > 0 ? values[i - 1] : value));
  }

  function showLegend(legend, lines) {
    const others = lines.filter((line) => !line.named);
    const entries = lines.filter((line) => line.named);
    if (others.length > 0) entries.push({host: `${others.length} less busy hosts`, color: others[0].color});
    legend.replaceChildren();
    entries.forEach((line) => {
      const entry = legend.appendChild(document.createElement('li'));
      entry.textContent = line.host;
      entry.style.setProperty('--color', line.color);
    });
  }

  /** Names the highest values under the pointer. */
  function showReading(u, kind, lines, reading) {
    const at = u.cursor.idx;
    reading.replaceChildren();
    if (at == null || u.cursor.left < 0) return;
    reading.classList.toggle('right', at < u.data[0].length / 2);
    const highest = lines
      .map((line, i) => [line.host, u.data[i + 1][at]])
      .filter(([, value]) => value != null)
      .sort((a, b) => b[1] - a[1])
      .slice(0, MOST_READINGS);
    [clock(u.data[0][at], true), ...highest.map(([host, value]) => `${host} ${kind.text(value)}`)].forEach((text) => {
      reading.appendChild(document.createElement('span')).textContent = text;
    });
  }

  /** A sample without a neighbour makes no line, so it is drawn as a dot. */
  function loneSamples(u, series) {
    const values = u.data[series];
    return [...values.keys()].filter((i) => values[i] != null && values[i - 1] == null && values[i + 1] == null);
  }

  function options(kind, lines, box, reading) {
    const axis = {stroke: color('muted'), grid: {stroke: color('line'), width: 1}, ticks: {show: false}, font: '12px system-ui, sans-serif'};
    const fits = (u, time) => u.valToPos(time, 'x') + HALF_LABEL_PIXELS < u.bbox.width / devicePixelRatio;
    const times = (u, ticks, index, space, step) => ticks.map((time) => (fits(u, time) ? clock(time, step < 60) : ''));
    const widest = (u, labels) => {
      const ruler = document.createElement('canvas').getContext('2d');
      ruler.font = axis.font;
      return 8 + Math.max(20, ...(labels ?? []).map((label) => Math.ceil(ruler.measureText(label).width)));
    };
    return {
      width: box.clientWidth,
      height: box.clientHeight,
      padding: [10, 4, 0, 0],
      legend: {show: false},
      cursor: {y: false, points: {show: false}, drag: {x: false, y: false}, sync: {key: 'hour'}},
      scales: {x: {time: false}, y: {range: (u, low, high) => [0, Math.max(1, high * 1.1)]}},
      axes: [
        {...axis, size: 26, space: 58, incrs: TICK_SECONDS, values: times},
        {...axis, size: widest, space: 32, values: (u, values) => values.map(kind.text), incrs: kind.steps},
      ],
      series: [{}, ...lines.map((line) => ({
        stroke: line.color,
        width: line.named ? 1.5 : 1,
        points: {show: false, filter: loneSamples, size: 6, fill: line.color},
        spanGaps: Boolean(kind.needs),
      }))],
      hooks: {setCursor: [(u) => showReading(u, kind, lines, reading)]},
    };
  }

  function clock(time, withSeconds) {
    const parts = {hour: '2-digit', minute: '2-digit', ...(withSeconds && {second: '2-digit'}), hourCycle: 'h23'};
    return new Date(time * 1000).toLocaleTimeString([], parts);
  }

  function build(place, kinds, data, lines) {
    drawn.get(place)?.charts.forEach((chart) => chart.destroy());
    place.replaceChildren();
    return kinds.map((kind, i) => {
      const card = place.appendChild(document.createElement('div'));
      card.className = 'card';
      card.appendChild(document.createElement('h3')).textContent = kind.title;
      const box = card.appendChild(document.createElement('div'));
      box.className = 'plot';
      const reading = box.appendChild(document.createElement('p'));
      reading.className = 'reading';
      const chart = new uPlot(options(kind, lines, box, reading), data[i], box);
      new ResizeObserver(() => chart.setSize({width: box.clientWidth, height: box.clientHeight})).observe(box);
      return chart;
    });
  }

  function draw(place, legend, kinds, data, lines) {
    const key = JSON.stringify(lines);
    if (key === drawn.get(place)?.key) {
      drawn.get(place).charts.forEach((chart, i) => chart.setData(data[i]));
    } else {
      drawn.set(place, {key, charts: build(place, kinds, data, lines)});
      showLegend(legend, lines);
    }
  }

  /** @param history for each host a list of numbers for each value */
  function show(place, legend, history) {
    const lines = linesOf(history);
    if (lines.length === 0) return;
    draw(place, legend, KINDS, align(history, lines.map((line) => line.host), KINDS), lines);
  }

  /** A keeper loads for the programs of all hosts, so only the cluster's sums can be compared. */
  function showSources(section, history) {
    const hosts = Object.keys(history);
    if (hosts.length === 0) return;
    const data = align(history, hosts, ['cacheReadBytes', 'diskReadBytes', 'loadedBytes'].map((key) => ({key})));
    const [read, disks, origins] = data.map(([x, ...columns]) => x.map((_, i) => columns.reduce((sum, one) => sum + (one[i] ?? 0), 0)));
    const memory = read.map((bytes, i) => Math.max(0, bytes - disks[i] - origins[i]));
    section.hidden = ![memory, disks, origins].flat().some((bytes) => bytes > 0);
    if (section.hidden) return;
    const lines = ['from memory', 'from disks', 'from origins'].map((host, i) => ({host, color: color(`series-${i + 1}`), named: true}));
    draw(section.querySelector('.charts'), section.querySelector('.legend'), [SOURCES], [[data[0][0], memory, disks, origins]], lines);
  }

  return {show, showSources};
})();
