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

  function options(c, width) {
    const axis = { stroke: ink("--faint"), grid: { stroke: ink("--grid"), width: 1 }, ticks: { stroke: ink("--grid"), width: 1 } };
    const series = c.lines.map((l) => ({
      label: l.label, width: 1.5, dash: l.dashed ? [6, 4] : undefined,
      stroke: color(l.color, 1), fill: c.stacked ? color(l.color, 0.35) : undefined,
      paths: c.steps ? uPlot.paths.stepped({ align: 1 }) : uPlot.paths.linear(),
      spanGaps: !c.steps, points: { show: c.counts ? !l.dashed : c.x.length < 3 },
      value: (u, v, s, i) => i == null ? "–" : short(l.parts ? l.parts[i] : v),
    }));
    return {
      width, height: 260,
      scales: {
        x: c.shares ? { time: false, distr: 3 } : { time: false },
        y: c.log ? { distr: 3 } : { range: (u, lo, hi) => c.whole ? [0, 100] : [0, (hi || 1) * 1.05] },
      },
      axes: [
        c.counts ? { ...axis, label: "partitions", splits: () => c.x } :
        { ...axis, values: (u, vs) => vs.map((v) => v == null ? "" : c.shares ? (Number.isInteger(Math.log10(v)) ? share(v) : "") : clock(v)) },
        { ...axis, size: 64, values: (u, vs) => vs.map((v) => v == null ? "" : short(v)) },
      ],
      series: [c.counts ? { label: "partitions" } : { label: c.shares ? "share" : "time", value: (u, v) => v == null ? "–" : c.shares ? share(v) : clock(v) }, ...series],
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
      if (list.length < 16) u.ctx.fillText(m.label, x + 3 * devicePixelRatio, top + (2 + 11 * (i % 4)) * devicePixelRatio);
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

  draw();
  dark.addEventListener("change", draw);
  addEventListener("resize", () => drawn.forEach((u) => u.setSize({ width: u.root.parentNode.clientWidth, height: 260 })));
})();
