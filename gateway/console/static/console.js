// Copy buttons, ticked rows, searches and changes in steps, and the rules for live updates.
"use strict";
(() => {
  // Only secure pages have navigator.clipboard, and the admin port may use plain HTTP.
  document.addEventListener("click", ({ target }) => {
    if (!target.matches("[data-copy]")) return;
    getSelection().selectAllChildren(target.previousElementSibling);
    target.textContent = document.execCommand("copy") ? "Copied" : "Selected";
    setTimeout(() => { target.textContent = "Copy"; }, 2000);
  });

  // A reload must repeat neither the notice of an action nor a form that failed.
  const address = new URL(location);
  address.searchParams.delete("done");
  history.replaceState(null, "", address);

  // The end of a redrive replaces the list, so its elements are looked up each time.
  const rows = () => [...document.querySelectorAll("[name=row]")];
  const updateTicked = () => {
    const ticked = document.getElementById("ticked");
    if (!ticked) return;
    const all = document.getElementById("tick-all");
    const count = rows().filter((row) => row.checked).length;
    all.checked = count > 0 && count === rows().length;
    all.indeterminate = count > 0 && !all.checked;
    ticked.querySelector("output").textContent = count ? `${count} ticked` : "Tick all on this page";
    for (const button of ticked.querySelectorAll("button")) button.disabled = count === 0;
  };
  document.addEventListener("change", ({ target }) => {
    if (target.id === "tick-all") rows().forEach((row) => { row.checked = target.checked; });
    updateTicked();
  });
  // A search adds rows, and the browser restores the ticks when the user goes back.
  document.addEventListener("htmx:afterSettle", updateTicked);
  addEventListener("pageshow", updateTicked);

  // A stopped search drops the step in flight, and repeats it when it is continued.
  const setStopped = (more, stopped, failed = false) => {
    more.classList.toggle("stopped", stopped);
    more.querySelector("button").textContent = stopped ? "Continue" : "Stop";
    more.querySelector(".trouble").hidden = !failed;
    if (!stopped) htmx.trigger(more, "resume");
  };
  document.addEventListener("click", ({ target }) => {
    const more = target.closest("#more button")?.parentElement;
    if (more) setStopped(more, !more.matches(".stopped"));
  });
  document.addEventListener("htmx:beforeSwap", (event) => {
    if (event.detail.target.matches("#more.stopped")) event.preventDefault();
  });
  document.addEventListener("htmx:afterRequest", ({ detail: { requestConfig: { elt }, xhr } }) => {
    if (elt.id === "more" && xhr.status !== 200) setStopped(elt, true, true);
  });

  const live = () => document.getElementById("live");
  const button = document.getElementById("updates");
  if (!live()) return;
  let paused = false;
  const show = (state) => { button.textContent = button.dataset.state = state; };
  button.hidden = false;
  button.addEventListener("click", () => show((paused = !paused) ? "Paused" : "Live"));

  document.addEventListener("page-outdated", () => {
    paused = true;
    show("Offline");
  });

  // A list of dead letters is loaded again once a redrive has ended, and when messages arrive in an empty queue. If its
  // request fails, the next update repeats it.
  let listedAfter = live().dataset.lastEnded;
  document.addEventListener("htmx:afterSettle", ({ target }) => {
    const { lastEnded, waiting } = live().dataset;
    if (target.id === "messages") listedAfter = lastEnded;
    const reload = document.querySelector("#listed a");
    const arrived = waiting > 0 && document.querySelector("#messages .empty") && !location.search;
    if (target.id !== "live" || !reload || (lastEnded === listedAfter && !arrived)) return;
    htmx.ajax("GET", reload.href, { source: "#messages", target: "#messages", select: "#messages", swap: "outerHTML" });
  });

  // An update would take away the user's focus, click or selection.
  const isUsed = (part) => part.querySelector(":focus-visible, :active") || !getSelection().isCollapsed && getSelection().containsNode(part, true);
  const inUse = () => [...document.querySelectorAll("#live, #consumers")].some(isUsed);
  const isPoll = ({ detail }) => detail.requestConfig.elt.id === "live";
  document.addEventListener("htmx:beforeRequest", (event) => {
    if (!isPoll(event) || !(paused || document.hidden || inUse())) return;
    event.preventDefault();
    if (!paused) show("Paused");
  });
  document.addEventListener("htmx:beforeSwap", (event) => {
    // A poll and a search can overlap. The search wins, whichever response comes first.
    if (event.detail.requestConfig.elt.type === "search") {
      event.detail.target = live();
      history.replaceState(null, "", event.detail.xhr.responseURL);
    } else if (isPoll(event) && (inUse() || event.detail.requestConfig.elt !== live())) {
      event.preventDefault();
    }
  });
  document.addEventListener("htmx:afterRequest", ({ detail }) => {
    if (!paused && isPoll({ detail })) show(detail.xhr.status >= 200 && detail.xhr.status < 300 ? "Live" : "Offline");
  });
})();
