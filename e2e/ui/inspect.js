// Returns the faults of the current page at the current width.
(() => {
  const faults = [];
  const describe = (e) => e.outerHTML.slice(0, 120);
  const width = document.documentElement.clientWidth;
  const all = (selector) => [...document.querySelectorAll(selector)];

  if (document.documentElement.scrollWidth > width) faults.push(`the page is ${document.documentElement.scrollWidth} px wide`);
  for (const e of all("body *").filter((e) => e.checkVisibility() && !e.closest(".preview, .clipped, svg, .unseen"))) {
    const box = e.getBoundingClientRect();
    const limit = e.parentElement.closest(".card, dialog")?.getBoundingClientRect().right ?? width;
    if (box.width > 0 && box.right > limit + 1) faults.push("overflow: " + describe(e));
  }

  for (const e of all("button, .button, nav a, td a, #listed a, select, summary, label:has([type=checkbox])").filter((e) => width < 500 && e.checkVisibility())) {
    if (e.getBoundingClientRect().height < 43.5) faults.push("too low for a finger: " + describe(e));
  }
  for (const e of all("[type=checkbox]").filter((e) => width < 500 && e.checkVisibility())) {
    if (e.getBoundingClientRect().width < 24) faults.push("too narrow for a finger: " + describe(e));
  }

  const canvas = document.createElement("canvas").getContext("2d");
  for (const e of all("input[placeholder]").filter((e) => e.checkVisibility())) {
    const { fontSize, fontFamily, paddingLeft, paddingRight } = getComputedStyle(e);
    canvas.font = `${fontSize} ${fontFamily}`;
    const room = e.clientWidth - parseFloat(paddingLeft) - parseFloat(paddingRight);
    if (canvas.measureText(e.placeholder).width > room) faults.push("the placeholder is cut: " + describe(e));
  }
  for (const e of all("code").filter((e) => e.textContent.startsWith("sqsgate "))) {
    const words = [...e.children].filter((word) => getComputedStyle(word).display === "inline-block");
    if (words.length !== e.textContent.split(" ").length) faults.push("a word of the command can wrap: " + describe(e));
  }

  const labeled = (e) => e.getAttribute("aria-label")?.trim() || document.getElementById(e.getAttribute("aria-labelledby"))?.textContent.trim();
  for (const e of all("input:not([type=hidden]), select, textarea, progress, dialog, nav, [role=img]")) {
    if (!labeled(e) && ![...e.labels ?? []].some((label) => label.textContent.trim())) faults.push("no label: " + describe(e));
  }
  for (const e of all("a, button, summary")) {
    if (!labeled(e) && !e.textContent.trim()) faults.push("no name: " + describe(e));
  }
  for (const e of all("img:not([alt])")) faults.push("no alternative text: " + describe(e));
  if (all("h1").length !== 1) faults.push("the page must have one h1");
  const ids = all("[id]").map((e) => e.id);
  if (new Set(ids).size !== ids.length) faults.push("IDs repeat: " + ids);

  for (const e of all("script:not([src]), style, [onerror], [onload], .injected")) faults.push("injected: " + describe(e));
  if (/[\0-\x08\x0b-\x1f\x7f-\x9f\u202e]/.test(document.body.textContent)) faults.push("the text has a control character");
  return faults.slice(0, 5);
})()
