// Draws a queue's charts from the attribute data-series of the element #live.
"use strict";
(() => {
  const number = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 }).format;
  const age = (s) => s >= 172800 ? number(s / 86400) + " d" : s >= 7200 ? number(s / 3600) + " h" : s >= 120 ? number(s / 60) + " min" : number(s) + " s";
  const clock = (s) => new Date(s * 1000).toLocaleTimeString([], { hour: "2-digit", minute: "2-digit", hourCycle: "h23", timeZone: "UTC" });
  const whole = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9].flatMap((power) => [1, 2, 5].map((n) => n * 10 ** power));
  const durations = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 21600, 43200, 86400, 172800, 432000];
  // Each line is its series, its label, its color, and further options of uPlot.
  const limit = { auto: false, fill: undefined, dash: [6, 4], paths: uPlot.paths.stepped({ align: 1 }) };
  const kinds = {
    sends: { format: number, marked: true, lines: [["in", "Accepted", "--accent"], ["rejected", "Rejected", "--bad"], ["capacity", "Capacity", "--faint", limit]] },
    writes: { format: number, marked: true, lines: [["in", "Written", "--accent"]] },
    depth: { format: number, steps: whole, lines: [["visible", "Visible", "--visible"], ["inFlight", "In flight", "--in_flight"], ["delayed", "Delayed", "--delayed"]] },
    rates: { format: number, lines: [["in", "In", "--accent"], ["out", "Out, including expired", "--faint"]] },
    age: { format: age, steps: durations, lines: [["oldest", "Oldest", "--warn"]] },
  };
  const color = (name, alpha = "") => () => getComputedStyle(document.documentElement).getPropertyValue(name).trim() + alpha;
  const size = (element) => ({ width: element.clientWidth, height: kinds[element.dataset.chart].marked ? 220 : 170 });
  // A young history is stretched, but to no less than two minutes.
  const span = (from, to) => to == null ? [null, null] : [Math.max(to - 3600, Math.min(from, to - 120)), to];
  const hasFewValues = (u, series) => u.data[series].filter((value) => value != null).length < 4;

  // top returns the highest value that a chart must show. A limit far above the other lines would flatten them.
  function top(u, high) {
    const limits = u.series.flatMap((series, i) => i > 0 && !series.auto ? u.data[i] : []);
    return Math.max(high ?? 0, ...limits.filter((value) => value <= 5 * high));
  }

  const allSeries = () => JSON.parse(htmx.find("#live").dataset.series);

  // markSplits draws a line for each split. Of splits that are close together, only the last has a label.
  function markSplits(u) {
    const { min, max } = u.scales.x;
    const splits = (allSeries().splits ?? []).filter(([at]) => min != null && at >= min);
    const lefts = splits.map(([at]) => u.valToPos(Math.min(at, max), "x"));
    for (const old of u.over.querySelectorAll(".split")) old.remove();
    splits.forEach(([, active], i) => {
      const mark = document.createElement("div");
      mark.className = "split";
      mark.style.left = lefts[i] + "px";
      const crowded = lefts[i + 1] - lefts[i] < 24;
      if (!crowded) mark.append(Object.assign(document.createElement("span"), { textContent: active }));
      u.over.append(mark);
    });
  }

  function options({ format, steps, lines, marked }) {
    const axis = { stroke: color("--faint"), font: "11px " + getComputedStyle(document.body).fontFamily, ticks: { show: false } };
    return {
      tzDate: (s) => uPlot.tzDate(new Date(s * 1000), "Etc/UTC"),
      padding: [marked ? 22 : 8, 14, 0, 0],
      hooks: { draw: marked ? [markSplits] : [] },
      scales: {
        x: { range: (u) => span(u.data[0][0], u.data[0].at(-1)) }, // uPlot's own range for one point is a day.
        y: { range: (u, low, high) => [0, Math.max(top(u, high) * 1.1, 1)] },
      },
      axes: [
        { ...axis, size: 28, space: 56, incrs: [60, 120, 300, 600, 900, 1800], grid: { show: false }, values: (u, times) => times.map(clock) },
        { ...axis, size: 48, ...steps && { incrs: steps }, grid: { stroke: color("--line"), width: 1 }, values: (u, values) => values.map(format) },
      ],
      series: [{}, ...lines.map(([, label, name, more]) => ({
        label, width: 1.75, stroke: color(name), fill: color(name, "14"), points: { show: hasFewValues, size: 5, fill: color(name) },
        // Without a cursor, the legend shows the latest value.
        value: (u, value, series, at) => (value = at == null ? u.data[series].at(-1) : value) == null ? "–" : format(value),
        ...more,
      }))],
      cursor: { y: false, drag: { x: false, y: false }, sync: { key: "time" } },
    };
  }

  function data({ lines }) {
    const series = allSeries();
    return ["time", ...lines.map(([name]) => name)].map((name) => series[name] ?? []);
  }

  for (const element of htmx.findAll("[data-chart]")) {
    const kind = kinds[element.dataset.chart];
    const chart = new uPlot({ ...size(element), ...options(kind) }, data(kind), element);
    new ResizeObserver(() => element.clientWidth !== chart.width && chart.setSize(size(element))).observe(element);
    htmx.on("htmx:after:settle", () => chart.setData(data(kind)));
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => chart.redraw());
  }
})();
