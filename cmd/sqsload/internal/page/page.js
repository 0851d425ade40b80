"use strict";
(() => {
  const charts = JSON.parse(document.getElementById("data").textContent) || [];
  const drawn = [];
  const ink = (name) => getComputedStyle(document.documentElement).getPropertyValue(name).trim();
  const dark = matchMedia("(prefers-color-scheme: dark)");
  // The golden angle keeps neighbouring numbers apart.
  const color = (n, alpha) => `hsl(${(212 + n * 137.5) % 360} ${dark.matches ? "65% 62%" : "62% 45%"} / ${alpha})`;
  const short = (v) => v == null ? "–" : v >= 1e6 ? (v / 1e6).toPrecision(3) + " M" : v >= 100 ? Math.round(v).toLocaleString("en") : String(+v.toPrecision(3));
  const two = (n) => String(Math.floor(n)).padStart(2, "0");
  const heightOf = (c) => c.wide ? 300 : 260;
  const timeSteps = [0.1, 0.2, 0.5, 1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 21600, 43200, 86400, 604800];
  const countSteps = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 4096, 16384];
  const maxLegend = 8; // partitions
  const share = (x) => x <= 1.0001 ? "0 %" : +(100 - 100 / x).toFixed(4) + " %";

  // All times of a chart have one format, which depends on its last. Verdicts count in seconds, so short runs do too.
  function clock(s, last) {
    if (last < 1000) return +s.toFixed(1) + " s";
    return `${Math.floor(s / 3600)}:${two(s / 60 % 60)}:${two(s % 60)}`;
  }

  // A value between two gaps has no line, so it is drawn as a point.
  function points(c, l) {
    if (c.axis) return { show: !l.target || c.x.length < 2 };
    if (c.shares || c.x.length < 3) return { show: c.x.length < 3 };

    const joined = (i) => l.values[i] !== null && i >= 0 && i < c.x.length;
    const alone = [...l.values.keys()].filter((i) => l.values[i] != null && !joined(i - 1) && !joined(i + 1));
    return { show: false, size: 4, fill: color(l.color, 1), filter: () => alone.length ? alone : null };
  }

  // The margin keeps the first and the last run inside the chart.
  function padded(lo, hi) {
    const margin = (hi - lo || hi || 1) * 0.04;
    return [lo - margin, hi + margin];
  }

  // Partition counts are spaced evenly, so that the labels of 1, 2 and 100 do not collide.
  const positions = (c) => c.counts ? [...c.x.keys()] : c.x;

  // horizontal returns the scale, the axis and the legend entry of a chart's horizontal values.
  function horizontal(c) {
    if (c.shares) {
      return {
        scale: { distr: 3 },
        axis: { values: (u, vs) => vs.map((v) => v != null && Number.isInteger(Math.log10(v)) ? share(v) : "") },
        series: { label: "share", value: (u, v) => v == null ? "–" : share(v) },
      };
    }

    if (c.axis) {
      const counts = { incrs: countSteps, space: 30, values: (u, vs) => vs.map((v) => c.x[v] ?? "") };
      return {
        scale: { range: () => padded(positions(c)[0], positions(c).at(-1)) },
        axis: { label: c.axis, size: 30, ...(c.counts && counts) },
        series: { label: c.axis, value: (u, v, s, i) => short(c.x[i]) },
      };
    }

    const time = (v) => v == null ? "–" : clock(v, c.x.at(-1));
    return {
      axis: { incrs: timeSteps, space: 70, size: 30, values: (u, vs) => vs.map(time) },
      series: { label: "time", value: (u, v) => time(v) },
    };
  }

  function series(c, l) {
    const line = {
      label: l.label, width: c.stacked ? 0.75 : 1.5, dash: l.dashed ? [6, 4] : undefined,
      stroke: color(l.color, 1), fill: c.stacked ? color(l.color, 0.35) : undefined,
      paths: c.steps || l.count ? uPlot.paths.stepped({ align: 1 }) : uPlot.paths.linear(),
      spanGaps: !!c.shares, points: points(c, l),
      value: (u, v, s, i) => i == null ? "–" : short(l.parts ? l.parts[i] : v),
    };
    if (l.target) return { ...line, stroke: ink("--ink"), dash: l.dashed ? [2, 4] : [8, 5] };
    if (l.count) return { ...line, scale: "count", stroke: ink("--open"), fill: ink("--open") + "14" };
    return line;
  }

  function options(c, width) {
    const axis = { stroke: ink("--faint"), grid: { stroke: ink("--grid"), width: 1 }, ticks: { stroke: ink("--grid"), width: 1 } };
    const x = horizontal(c);
    const axes = [{ ...axis, ...x.axis }, { ...axis, size: 64, values: (u, vs) => vs.map((v) => v == null ? "" : short(v)) }];
    if (c.lines.some((l) => l.count)) {
      axes.push({ ...axis, scale: "count", side: 1, size: 40, label: "partitions", stroke: ink("--open"), incrs: countSteps, grid: { show: false } });
    }

    const crowded = c.stacked && c.lines.length > maxLegend;
    return {
      width, height: heightOf(c), axes,
      scales: {
        x: { time: false, ...x.scale },
        y: c.log ? { distr: 3 } : { range: (u, lo, hi) => c.whole ? [0, 100] : [0, (hi || 1) * 1.12] },
        count: { range: (u, lo, hi) => [0, (hi || 1) * 1.25] },
      },
      series: [x.series, ...c.lines.map((l) => series(c, l))],
      bands: c.stacked ? c.lines.slice(1).map((l, i) => ({ series: [i + 2, i + 1] })) : [],
      legend: { show: !crowded },
      cursor: { ...(!c.shares && { sync: { key: "time" } }), ...(crowded && { points: { show: false } }) },
      plugins: crowded ? [readout(c)] : [],
      hooks: { draw: [(u) => marks(u, c.marks || [])] },
    };
  }

  // readout replaces the legend of many partitions with one line on the band under the cursor.
  function readout(c) {
    const hint = "Each band is a partition. Point at one to see its value.";
    const text = Object.assign(document.createElement("p"), { className: "hint readout", textContent: hint });
    const show = (u) => {
      const i = u.cursor.idx;
      const y = u.posToVal(u.cursor.top, "y");
      const band = i != null && c.lines.find((l) => l.parts[i] > 0 && l.values[i] >= y);
      text.textContent = band ? `Partition ${band.label} at ${clock(c.x[i], c.x.at(-1))}: ${short(band.parts[i])}` : hint;
    };
    return { hooks: { init: (u) => u.root.append(text), setCursor: show } };
  }

  function marks(u, list) {
    const { left, top, width, height } = u.bbox;
    u.ctx.save();
    u.ctx.lineWidth = devicePixelRatio;
    u.ctx.textAlign = "left";
    u.ctx.textBaseline = "top";
    u.ctx.font = `${10 * devicePixelRatio}px system-ui, sans-serif`;
    const rowEnds = [0, 0, 0]; // A label takes the first row that has room, or is left out.
    for (const m of [...list].sort((a, b) => a.at - b.at)) {
      const x = Math.round(u.valToPos(m.at, "x", true));
      if (m.until) {
        const from = Math.max(x, left);
        const to = Math.min(u.valToPos(m.until, "x", true), left + width);
        u.ctx.fillStyle = ink("--faint");
        u.ctx.globalAlpha = 0.15;
        if (to > from) u.ctx.fillRect(from, top, to - from, height);
      }

      if (x < left || x > left + width) continue;
      u.ctx.strokeStyle = ink(m.split ? "--bad" : "--faint");
      u.ctx.setLineDash(m.split ? [] : [4, 4]);
      u.ctx.globalAlpha = 0.6;
      u.ctx.beginPath();
      u.ctx.moveTo(x, top);
      u.ctx.lineTo(x, top + (m.split ? 8 * devicePixelRatio : height));
      u.ctx.stroke();
      if (m.split) continue;

      u.ctx.globalAlpha = 1;
      u.ctx.fillStyle = ink("--faint");
      const margin = 3 * devicePixelRatio;
      const length = u.ctx.measureText(m.label).width;
      const start = x + margin + length > u.ctx.canvas.width ? x - margin - length : x + margin;
      const row = rowEnds.findIndex((end) => end <= start);
      if (row < 0) continue;

      rowEnds[row] = start + length + margin;
      u.ctx.fillText(m.label, start, top + (10 + 11 * row) * devicePixelRatio);
    }
    u.ctx.restore();
  }

  function draw() {
    for (const old of drawn.splice(0)) old.destroy();
    for (const c of charts) {
      const into = document.getElementById("chart-" + c.id);
      const data = [positions(c), ...c.lines.map((l) => l.values)];
      drawn.push(new uPlot(options(c, into.clientWidth), data, into));
      into.dataset.values = data.slice(1).flat().filter((v) => v != null).length;
    }
  }

  // uPlot breaks a line at null, and continues it through undefined.
  for (const l of charts.flatMap((c) => c.lines)) {
    for (const i of l.bridged || []) l.values[i] = undefined;
  }

  draw();
  dark.addEventListener("change", draw);
  addEventListener("resize", () => drawn.forEach((u) => u.setSize({ width: u.root.parentNode.clientWidth, height: u.height })));
})();
