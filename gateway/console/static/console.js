// Copy buttons, ticked rows, searches in steps, and the rules for live updates.
"use strict";
(() => {
  // Only secure pages have navigator.clipboard, and the admin port may use plain HTTP.
  htmx.on("click", ({ target }) => {
    if (!target.matches("[data-copy]")) return;
    getSelection().selectAllChildren(target.previousElementSibling);
    target.textContent = document.execCommand("copy") ? "Copied" : "Selected";
    setTimeout(() => { target.textContent = "Copy"; }, 2000);
  });

  // A reload must repeat neither the notice of an action nor a form that failed.
  const address = new URL(location);
  address.searchParams.delete("done");
  history.replaceState(null, "", address);

  // A search adds rows, the end of a redrive replaces them, and the browser restores the ticks when the user goes back.
  const updateTicked = ({ type, target }) => {
    const all = htmx.find("#tick-all");
    if (!all) return;
    const rows = htmx.findAll("[name=row]");
    if (type === "change" && target === all) rows.forEach((row) => { row.checked = all.checked; });
    const count = rows.filter((row) => row.checked).length;
    all.checked = count > 0 && count === rows.length;
    all.indeterminate = count > 0 && !all.checked;
    htmx.find("#ticked output").textContent = count ? `${count} ticked` : "Tick all on this page";
    for (const button of htmx.findAll("#ticked button")) button.disabled = count === 0;
  };
  for (const type of ["change", "htmx:after:settle", "pageshow"]) addEventListener(type, updateTicked);

  // A stopped search drops the step in flight, and repeats it when it is continued. A successful step removes #more.
  const setStopped = (more, stopped) => {
    more.classList.toggle("stopped", stopped);
    more.querySelector("button").textContent = stopped ? "Continue" : "Stop";
    more.querySelector(".note").hidden = true;
    htmx.trigger(more, stopped ? "htmx:abort" : "resume");
  };
  htmx.on("click", ({ target }) => target.matches("#more button") && setStopped(target.parentElement, !target.matches(".stopped *")));

  // A step that the gateway has refused would be refused again, so its reason replaces the progress.
  htmx.on("htmx:finally:request", ({ target: more, detail: { ctx } }) => {
    if (!more.matches?.("#more:not(.stopped)")) return;
    setStopped(more, true);
    const page = new DOMParser().parseFromString(ctx.text ?? "", "text/html");
    const reason = [...page.querySelectorAll("#failure p, [role=alert]")].map((p) => p.textContent).join(" ");
    const refused = reason && [400, 409].includes(ctx.response.status);
    const textContent = refused ? reason : `The next step has failed. ${reason} Continue tries it again.`;
    const note = Object.assign(more.querySelector(".note"), { textContent, role: "alert", hidden: false });
    if (refused) more.replaceChildren(note);
    note.focus();
  });

  const live = () => htmx.find("#live");
  const button = htmx.find("#updates");
  if (!live()) return;
  let paused = false;
  const show = (state) => { button.textContent = button.dataset.state = state; };
  button.hidden = false;
  htmx.on(button, "click", () => show((paused = !paused) ? "Paused" : "Live"));

  // A list of dead letters is loaded again once a redrive has ended, and when messages arrive in an empty queue. If its
  // request fails, the next update repeats it.
  let listedAfter = live().dataset.lastEnded;
  htmx.on("htmx:after:settle", ({ target }) => {
    const { lastEnded, waiting } = live().dataset;
    if (target.id === "messages") listedAfter = lastEnded;
    const reload = htmx.find("#listed a");
    const arrived = waiting > 0 && htmx.find("#messages .empty") && !location.search;
    if (target.id !== "live" || !reload || (lastEnded === listedAfter && !arrived)) return;
    htmx.ajax("GET", reload.href, { source: "#messages", select: "#messages", swap: "outerHTML" });
  });

  // An update would take away the user's focus, click or selection, enable buttons during a save, or remove a warning.
  const isUsed = (part) => part.querySelector(":focus-visible, :active") || !getSelection().isCollapsed && getSelection().containsNode(part, true);
  const inUse = () => htmx.find("form.htmx-request, #alerts .unsent") || htmx.findAll("#live, #consumers").some(isUsed);
  htmx.on("htmx:config:request", (event) => {
    if (event.target !== live()) return;
    event.detail.ctx.request.headers["HX-Trigger"] = "live";
    if (!paused && !document.hidden && !inUse()) return;
    event.preventDefault();
    if (button.dataset.state === "Live") show("Paused");
  });
  htmx.on("htmx:after:request", (event) => {
    if (event.target === live() && inUse()) event.preventDefault();
    if (event.target.type === "search") history.replaceState(null, "", event.detail.ctx.response.raw.url);
  });
  htmx.on("htmx:finally:request", ({ detail: { ctx } }) => {
    if (!paused && ctx.request.headers["HX-Trigger"]) show(ctx.response?.status === 200 ? "Live" : "Offline");
  });
})();
