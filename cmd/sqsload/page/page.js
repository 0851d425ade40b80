"use strict";
(() => {
  const charts = JSON.parse(document.getElementById("data").textContent) || [];
  const drawn = [];
  const ink = (name) => getComputedStyle(document.documentElement).getPropertyValue(name).trim();
  const dark = matchMedia("(prefers-color-scheme: dark)");
  // The golden angle keeps neighbouring numbers apart.
  const color = (n, alpha) => `hsl(${(212 + n * 137.5) % 360} ${dark.matches ? "65% 62%" : "62% 45%"} / ${alpha})`;
  const short = (v) => v == null ? "–" : v >= 1e6 ? (v / 1e6).toPrecision(3) + " M" : v >= 100 ? Math.round(v).toLocaleString("en") : String(+v.toPrecision(3));
  const clock = (s) => s < 120 ? +s.toFixed(1) + " s" : Math.floor(s / 60) + ":" + String(Math.floor(s % 60)).padStart(2, "0");
  const share = (x) => x <= 1.0001 ? "0 %" : +(100 - 100 / x).toFixed(4) + " %";

  // A value between two gaps has no line, so it is drawn as a point.
  function points(c, l) {
    if (c.axis) return { show: !l.dashed || c.x.length < 2 };
    if (c.shares || c.x.length < 3) return { show: c.x.length < 3 };

    const joined = (i) => l.values[i] !== null && i >= 0 && i < c.x.length;
    const alone = [...l.values.keys()].filter((i) => l.values[i] != null && !joined(i - 1) && !joined(i + 1));
    return { show: false, size: 4, fill: color(l.color, 1), filter: () => alone.length ? alone : null };
  }

  // The margin keeps the first and the last run inside the chart.
  function padded(lo, hi) {
    const margin = (hi - lo || hi) * 0.04;
    return [lo - margin, hi + margin];
  }

  function options(c, width) {
    const axis = { stroke: ink("--faint"), grid: { stroke: ink("--grid"), width: 1 }, ticks: { stroke: ink("--grid"), width: 1 } };
    const series = c.lines.map((l) => ({
      label: l.label, width: 1.5, dash: l.dashed ? [6, 4] : undefined,
      stroke: color(l.color, 1), fill: c.stacked ? color(l.color, 0.35) : undefined,
      paths: c.steps ? uPlot.paths.stepped({ align: 1 }) : uPlot.paths.linear(),
      spanGaps: !!c.shares, points: points(c, l),
      value: (u, v, s, i) => i == null ? "–" : short(l.parts ? l.parts[i] : v),
    }));
    return {
      width, height: 260,
      scales: {
        x: c.shares ? { time: false, distr: 3 } : c.axis ? { time: false, range: (u) => padded(c.x[0], c.x.at(-1)) } : { time: false },
        y: c.log ? { distr: 3 } : { range: (u, lo, hi) => c.whole ? [0, 100] : [0, (hi || 1) * 1.05] },
      },
      axes: [
        c.axis ? { ...axis, label: c.axis, ...(c.counts && { splits: () => c.x }) } :
        { ...axis, values: (u, vs) => vs.map((v) => v == null ? "" : c.shares ? (Number.isInteger(Math.log10(v)) ? share(v) : "") : clock(v)) },
        { ...axis, size: 64, values: (u, vs) => vs.map((v) => v == null ? "" : short(v)) },
      ],
      series: [c.axis ? { label: c.axis, value: (u, v) => short(v) } : { label: c.shares ? "share" : "time", value: (u, v) => v == null ? "–" : c.shares ? share(v) : clock(v) }, ...series],
      bands: c.stacked ? c.lines.slice(1).map((l, i) => ({ series: [i + 2, i + 1] })) : [],
      cursor: c.shares ? {} : { sync: { key: "time" } },
      hooks: { draw: [(u) => marks(u, c.marks || [])] },
    };
  }

  function marks(u, list) {
    const { left, top, width, height } = u.bbox;
    u.ctx.save();
    u.ctx.lineWidth = devicePixelRatio;
    u.ctx.textAlign = "left";
    u.ctx.textBaseline = "top";
    u.ctx.font = `${10 * devicePixelRatio}px system-ui, sans-serif`;
    for (const [i, m] of list.entries()) {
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
      u.ctx.lineTo(x, top + height);
      u.ctx.stroke();
      u.ctx.globalAlpha = 1;
      u.ctx.fillStyle = ink("--faint");
      const margin = 3 * devicePixelRatio;
      const length = u.ctx.measureText(m.label).width;
      const start = x + margin + length > u.ctx.canvas.width ? x - margin - length : x + margin;
      if (list.length < 16) u.ctx.fillText(m.label, start, top + (2 + 11 * (i % 4)) * devicePixelRatio);
    }
    u.ctx.restore();
  }

  function draw() {
    for (const old of drawn.splice(0)) old.destroy();
    for (const c of charts) {
      const into = document.getElementById("chart-" + c.id);
      const data = [c.x, ...c.lines.map((l) => l.values)];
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
  addEventListener("resize", () => drawn.forEach((u) => u.setSize({ width: u.root.parentNode.clientWidth, height: 260 })));
})();
