'use strict';
/* global uPlot */

/** How numbers are written. Bytes have units of 1024, as everywhere in RegionFS. */
const Format = {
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
  time(micros) {
    if (micros < 1e3) return `${Math.round(micros)} µs`;
    return micros < 1e6 ? `${+(micros / 1e3).toPrecision(3)} ms` : `${+(micros / 1e6).toPrecision(3)} s`;
  },
};

/** Draws the last hour: a chart for each value, a line for each host, with its name at the end. */
const Charts = (() => {
  const STEP_SECONDS = 10;
  const SHORTEST_SECONDS = 300;
  const COLORS = 6;
  const LABEL_PIXELS = 13;
  const POWERS_OF_TWO = Array.from({length: 50}, (_, i) => 2 ** i);
  const KINDS = [
    {key: 'reads', title: 'Reads per second', text: Format.count},
    {key: 'readBytes', title: 'Bytes read per second', text: Format.bytes, steps: POWERS_OF_TWO},
    {key: 'readMicros', title: 'Mean time of a read', text: Format.time, needs: 'reads'},
    {key: 'writes', title: 'Writes per second', text: Format.count},
    {key: 'writtenBytes', title: 'Bytes written per second', text: Format.bytes, steps: POWERS_OF_TWO},
    {key: 'writeMicros', title: 'Mean time of a write', text: Format.time, needs: 'writes'},
    {key: 'others', title: 'Other requests per second', text: Format.count},
    {key: 'usedBytes', title: 'Memory that files use', text: Format.bytes, steps: POWERS_OF_TWO},
  ];

  let charts = [];
  let shownHosts = '';

  function color(name) {
    return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
  }

  const colorOf = (index) => color(`series-${Math.min(index + 1, COLORS)}`);

  /** Brings the samples of all hosts into the same steps of time. */
  function align(history, hosts) {
    const times = hosts.flatMap((host) => [history[host].time[0], history[host].time.at(-1)]);
    const end = Math.max(...times);
    const start = Math.min(end - SHORTEST_SECONDS, ...times);
    const steps = Math.round((end - start) / STEP_SECONDS) + 1;
    const x = Array.from({length: steps}, (_, i) => start + i * STEP_SECONDS);
    return KINDS.map((kind) => [x, ...hosts.map((host) => column(history[host], kind, start, steps))]);
  }

  function column(host, kind, start, steps) {
    const values = new Array(steps).fill(null);
    host.time.forEach((time, i) => {
      const idle = kind.needs && host[kind.needs][i] === 0;
      values[Math.round((time - start) / STEP_SECONDS)] = idle ? null : host[kind.key][i];
    });
    // Nodes make their samples a little later than every ten seconds, so a step may have none.
    return values.map((value, i) => (value === null && values[i + 1] != null && i > 0 ? values[i - 1] : value));
  }

  function drawNames(u, hosts) {
    const ratio = devicePixelRatio;
    const names = [];
    hosts.forEach((host, i) => {
      const values = u.data[i + 1];
      let last = values.length - 1;
      while (last >= 0 && values[last] === null) last--;
      if (last >= 0) {
        const x = u.valToPos(u.data[0][last], 'x', true) + 5 * ratio;
        names.push({host, color: colorOf(i), x, y: u.valToPos(values[last], 'y', true)});
      }
    });
    names.sort((a, b) => a.y - b.y);
    const bottom = u.bbox.top + u.bbox.height;
    names.forEach((name, i) => {
      const above = i > 0 ? names[i - 1].y + LABEL_PIXELS * ratio : 0;
      name.y = Math.max(name.y, above);
    });
    for (let i = names.length - 1, limit = bottom; i >= 0; i--, limit -= LABEL_PIXELS * ratio) {
      names[i].y = Math.min(names[i].y, limit);
    }
    u.ctx.save();
    u.ctx.font = `${11 * ratio}px system-ui, sans-serif`;
    u.ctx.textBaseline = 'middle';
    u.ctx.textAlign = 'left';
    u.ctx.lineWidth = 3 * ratio;
    u.ctx.strokeStyle = color('card');
    names.forEach((name) => {
      const text = name.host.length > 12 ? `${name.host.slice(0, 11)}…` : name.host;
      u.ctx.strokeText(text, name.x, name.y);
      u.ctx.fillStyle = name.color;
      u.ctx.fillText(text, name.x, name.y);
    });
    u.ctx.restore();
  }

  function options(kind, hosts, box, reading) {
    const axis = {stroke: color('muted'), grid: {stroke: color('line'), width: 1}, ticks: {show: false}, font: '11px system-ui, sans-serif'};
    return {
      width: box.clientWidth,
      height: box.clientHeight,
      padding: [8, 74, 0, 0],
      legend: {show: false},
      cursor: {y: false, drag: {x: false, y: false}, sync: {key: 'hour'}},
      scales: {y: {range: (u, low, high) => [0, high > 0 ? high * 1.1 : 1]}},
      axes: [
        {...axis, size: 26, space: 60, values: (u, times) => times.map((time) => clock(time))},
        {...axis, size: 62, space: 32, values: (u, values) => values.map(kind.text), ...(kind.steps && {incrs: kind.steps})},
      ],
      series: [{}, ...hosts.map((host, i) => ({label: host, stroke: colorOf(i), width: 1.5, points: {show: false}, spanGaps: Boolean(kind.needs)}))],
      hooks: {
        draw: [(u) => drawNames(u, hosts)],
        setCursor: [(u) => {
          const at = u.cursor.idx;
          reading.textContent = at == null || u.cursor.left < 0 ? '' : `${clock(u.data[0][at])}  ${hosts
            .map((host, i) => [host, u.data[i + 1][at]])
            .filter(([, value]) => value != null)
            .map(([host, value]) => `${host} ${kind.text(value)}`)
            .join(' · ')}`;
        }],
      },
    };
  }

  function clock(seconds) {
    return new Date(seconds * 1000).toLocaleTimeString([], {hour: '2-digit', minute: '2-digit', hour12: false});
  }

  function build(place, data, hosts) {
    charts.forEach((chart) => chart.destroy());
    place.replaceChildren();
    charts = KINDS.map((kind, i) => {
      const card = place.appendChild(document.createElement('div'));
      card.className = 'card';
      card.appendChild(document.createElement('h3')).textContent = kind.title;
      const box = card.appendChild(document.createElement('div'));
      box.className = 'plot';
      const reading = card.appendChild(document.createElement('p'));
      reading.className = 'reading';
      const chart = new uPlot(options(kind, hosts, box, reading), data[i], box);
      new ResizeObserver(() => chart.setSize({width: box.clientWidth, height: box.clientHeight})).observe(box);
      return chart;
    });
  }

  /** @param history for each host a list of numbers for each value */
  function show(place, history) {
    const hosts = Object.keys(history).sort();
    if (hosts.length === 0) return;
    const data = align(history, hosts);
    const key = JSON.stringify([hosts, color('card')]);
    if (key === shownHosts) {
      charts.forEach((chart, i) => chart.setData(data[i]));
    } else {
      build(place, data, hosts);
      shownHosts = key;
    }
  }

  return {show};
})();
