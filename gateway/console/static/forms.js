// Dialogs and forms. Input stays in the page or travels in a form, and never goes into the browser's storage or a URL.
"use strict";
(() => {
  const nameOf = (form) => form.elements.do?.value ?? form.getAttribute("id");
  const twinOf = (field) => field.form.elements["was." + field.name];
  const element = (tag, properties) => Object.assign(document.createElement(tag), properties);
  const hidden = (name, value) => element("input", { type: "hidden", name, value });
  const reveal = (field) => field.closest("details")?.setAttribute("open", "");
  const busy = () => htmx.find("form.htmx-request");
  htmx.find("#unscripted").remove();

  // The defaults of a form that has failed are the user's input. A subscription's dialog is blank until it opens.
  const blankOf = (field) => field.dataset.initial ?? field.options?.[0].value ?? "";
  const defaultOf = (field) => field.defaultValue ?? (field.querySelector("[selected]") ?? field.options[0]).value;
  const initialOf = (field) => twinOf(field)?.value.replaceAll("\r\n", "\n") ?? (field.form.querySelector("[data-failed]") ? blankOf(field) : defaultOf(field));
  const editedIn = (parent) => [...parent.querySelectorAll("[name]:not(button, [type=hidden], [type=checkbox], [readonly], [name=confirm])")]
    .filter((field) => field.value !== initialOf(field) && field.form.elements.subscription?.value !== "");

  // A submitted value may have been stored, so typing the earlier value again is an edit too.
  const noteTried = (form) => form.append(...editedIn(form).filter(twinOf).map(({ name, value }) => hidden("tried." + name, value)));
  htmx.findAll("form:has([data-failed])").forEach(noteTried);

  // A draft is a form's name, a field's name and its value. That of a ticked consent also has its field and its label.
  const draftsBeside = (submitted) => htmx.findAll("main form")
    .filter((form) => form !== submitted && nameOf(form) && editedIn(form).length)
    .flatMap((form) => [...form.elements.subscription ? form.querySelectorAll("[name=subscription], label:not(.consent) [name]") : editedIn(form), ...form.querySelectorAll(".consent :checked")])
    .flatMap((field) => twinOf(field) ? [field, twinOf(field)] : [field])
    .map((field) => [nameOf(field.form), field.name, field.value, field.parentElement.dataset.field, field.closest(".consent")?.textContent]);

  for (const [formName, name, value, subject, label] of JSON.parse(htmx.find("main").dataset.drafts ?? "[]")) {
    const form = htmx.findAll("main form").find((other) => nameOf(other) === formName);
    if (label) {
      const consent = element("label", { className: "consent" });
      consent.dataset.field = subject;
      consent.append(element("input", { type: "checkbox", name, value, checked: true }), label);
      form?.append(consent);
      continue;
    }
    const field = form?.elements[name];
    if (!field?.form) {
      if (!name.startsWith("was.")) htmx.find("#failure")?.append(element("p", { className: "value unsaved", textContent: `${name}: ${value}` }));
      continue;
    }
    field.value = value;
    reveal(field);
    if (form.elements.csrf && !form.querySelector(".unsaved")) form.append(element("small", { className: "unsaved", textContent: "Not submitted yet." }));
  }

  // Shows a number of seconds or bytes in its largest unit, and marks each group that has an edited field.
  const units = { seconds: [[86400, "d"], [3600, "h"], [60, "min"]], bytes: [[2 ** 30, "GiB"], [2 ** 20, "MiB"], [1024, "KiB"]] };
  const updateHints = () => {
    for (const hint of htmx.findAll("[data-unit]")) {
      const n = Number(hint.previousElementSibling.value.replaceAll(",", ""));
      const [size, unit] = units[hint.dataset.unit].find(([least]) => n >= least) ?? [];
      hint.textContent = hint.dataset.unit + (size ? ` (${Number((n / size).toFixed(1))} ${unit})` : "");
    }
    for (const group of htmx.findAll("#attributes details")) group.classList.toggle("edited", editedIn(group).length);
  };
  htmx.on("input", updateHints);
  updateHints();
  htmx.findAll("details.edited").forEach(reveal);

  const fieldOf = (note) => note.parentElement.querySelector(`[name="${CSS.escape(note.dataset.field)}"]:not([type=hidden])`);
  htmx.findAll(".consent").forEach((consent) => fieldOf(consent)?.closest(".attribute, label").after(consent));
  const placeProblems = () => htmx.findAll(".problem:not([id])").forEach((problem) => {
    const field = fieldOf(problem);
    if (!field) return; // It may arrive with a later step of a search.
    problem.id = "problem-" + field.name;
    field.parentElement.append(problem);
    field.ariaInvalid = true;
    field.setAttribute("aria-describedby", `${problem.id} ${field.getAttribute("aria-describedby") ?? ""}`);
    reveal(field);
  });

  // Each response shows its first problem once, so that a live update does not take the focus.
  const shown = new WeakSet();
  const showProblem = () => {
    placeProblems();
    const part = htmx.find("dialog[open]") ?? document;
    const first = part.querySelector("[aria-invalid]") ?? part.querySelector("[role=alert]:not(.unsent, #more *)");
    if (!first || shown.has(first)) return;
    shown.add(first);
    (first.ariaInvalid ? first.parentElement : first).scrollIntoView({ block: "center" });
    first.focus({ preventScroll: true });
  };
  htmx.find("dialog[data-open]")?.showModal();
  showProblem();
  htmx.on("htmx:after:settle", showProblem);

  const clearProblems = (part) => {
    for (const field of part.querySelectorAll("[aria-invalid]")) field.ariaInvalid = null;
    for (const note of part.querySelectorAll(".problem, [role=alert], .consent:not(:has(:checked))")) note.remove();
  };
  const discard = (form) => {
    for (const field of editedIn(form)) {
      field.value = initialOf(field);
      if (form.closest("dialog")) field.dispatchEvent(new Event("change")); // Warnings follow the destination.
    }
    clearProblems(form);
    for (const rest of form.querySelectorAll(".unsaved, .consent, [name^='tried.'], [name=interrupted]")) rest.remove();
    form.closest("dialog")?.close();
  };

  // Cancel discards a form's input, and Escape keeps it, except for a typed confirmation. All subscriptions share their dialogs.
  htmx.on("click", ({ target }) => {
    if (target.matches("[data-close]") && !busy()) discard(target.closest("form"));
    if (!target.matches("[data-dialog]")) return;
    const form = htmx.find(`#${target.dataset.dialog} form`);
    const fields = new URLSearchParams(target.dataset.fields);
    const edited = editedIn(form).length;
    if (fields.size && !(edited && form.elements.subscription.value === fields.get("subscription"))) {
      if (edited && !confirm(`Discard your changes to the subscription of ${form.elements.queue.value}?`)) return;
      discard(form);
      for (const field of form.elements) field.value = fields.get(field.name.replace("was.", "")) ?? field.value;
    }
    if (form.elements.confirm) form.elements.confirm.value = "";
    form.parentElement.showModal();
    (form.querySelector(":invalid") ?? form.querySelector("h2")).focus(); // In a complete form's field, a repeated Enter would submit it.
  });

  // A dialog's facts and the warnings for a destination are loaded again, and must not pass for current if that fails.
  // A request that a later one has replaced says nothing. Old facts stay, because the server checks their hidden fields.
  const latestLoads = new WeakMap();
  htmx.on("htmx:config:request", ({ target, detail: { ctx } }) => {
    if (target.matches?.("[id$=-facts], #copy-warnings")) latestLoads.set(target, ctx);
  });
  htmx.on("htmx:finally:request", ({ target: part, detail: { ctx } }) => {
    if (latestLoads.get(part) !== ctx || ctx.response?.status === 200) return;
    const note = element("p", { className: "note bad outdated", role: "status" });
    if (part.id === "copy-warnings") {
      note.textContent = "The warnings for this destination could not be loaded.";
      return part.replaceChildren(note);
    }
    note.textContent = "The details below could not be updated, and may be out of date. Open the dialog again to retry.";
    part.querySelector(".outdated")?.remove();
    part.prepend(note);
  });

  // The browser asks before it leaves input or an unfinished change. leaving is the form that the next page takes over.
  let leaving = null;
  const hasInput = () => busy() || draftsBeside(leaving).length || htmx.find("#progress, #failure :is(dl, .unsaved)");
  onbeforeunload = (event) => {
    if (hasInput()) event.preventDefault();
    leaving = null;
  };

  const warn = (parent, textContent, signedOut) => {
    parent.querySelector(".unsent")?.remove();
    const note = parent.appendChild(element("p", { className: "note bad unsent", role: "alert", tabIndex: -1, textContent }));
    if (signedOut) note.append(" ", element("a", { href: "./", target: "_blank", textContent: "Sign in in a new tab" }), ", and continue here.");
    return note;
  };

  // A restart or a sign-in in another tab changes the CSRF token. htmx's own headers would ask for a live update.
  const send = async (url, request) => {
    const session = await fetch("./session", { signal: request.signal });
    request.sent = session.status === 204;
    request.body.set("csrf", session.headers.get("X-Csrf-Token"));
    const headers = { "X-Post-Id": crypto.getRandomValues(new Uint32Array(4)).join("-") };
    return request.sent ? fetch(url, { ...request, headers, signal: AbortSignal.timeout(120000) }) : session;
  };

  // htmx reads a form at once, and disables the page until the response. Stop waits for the count of the step in flight.
  htmx.on("submit", (event) => {
    const { target: form, submitter } = event;
    leaving = form.elements.csrf ? null : form;
    if (leaving) return;
    event.preventDefault();
    if (submitter?.name === "stop") submitter.classList.add("stopping");
    if (busy() || nameOf(form) === "sign-out" && hasInput() && !confirm("Sign out, and discard your input?")) return;
    form.querySelector(".unsent")?.remove();
    const drafts = draftsBeside(form);
    form.setAttribute("hx-disable", ":enabled:not(option, [name=stop])");
    htmx.ajax("POST", form.action, { source: form, event, fetch: send, values: drafts.length && { drafts: JSON.stringify(drafts) } });
  });
  htmx.find("[data-continue] [name=stop]")?.focus();
  htmx.find("[data-continue]")?.requestSubmit();
  htmx.on("keydown", (event) => event.key === "Escape" && busy() && event.preventDefault());
  addEventListener("cancel", (event) => busy() && event.preventDefault(), { capture: true });

  // Only a response that has saved or kept the input replaces the page.
  htmx.on("htmx:finally:request", ({ detail: { ctx } }) => {
    const { sourceElement: form, request, response: { status, headers, raw } = {} } = ctx;
    if (request.method !== "POST") return;
    if (status === 204 || status === 401 && nameOf(form) === "sign-out") {
      ctx.keepIndicators = true;
      onbeforeunload = null;
      form.autocomplete = "off"; // After Back, the browser would restore the submitted input as unsaved.
      return location.assign(new URL(headers.get("Location") ?? "./", raw.url));
    }
    const fail = (text) => {
      form.elements.stop?.classList.remove("stopping");
      clearProblems(form.closest("dialog, .card") ?? form);
      htmx.find("main > [role=status]")?.remove();
      warn(form.closest("header") ?? form, text, status === 401).focus();
    };
    const page = new DOMParser().parseFromString(ctx.text ?? "", "text/html");
    const nothing = form.matches("#progress, :has([name=interrupted])") ? "This attempt changed nothing" : "Nothing was changed";
    if (status === 401) return fail(nothing + ", because you are signed out.");
    if (!request.sent || headers?.has("X-Console-Busy")) return fail(nothing + ", because the gateway is down or busy. Try again.");
    if (status === 413) return fail(nothing + ", because the request was too large.");
    if (status === 403) return fail(`${nothing}. ${page.querySelector("#failure p")?.textContent ?? "The request was not authorized."}`);
    if (!page.querySelector("main > #alerts")) { // A proxy may have responded instead.
      const repeatable = nameOf(form) === "change";
      form.append(hidden("interrupted", true));
      noteTried(form);
      return fail(`The connection was lost, so the outcome of the last request is unknown. ${repeatable ? "You can safely continue." : "Check it in a new tab before you submit again."}`);
    }
    const step = page.querySelector("[data-continue] > div");
    if (step && form.matches("[data-continue]")) { // The buttons stay, so that no click on Stop is lost.
      form.firstElementChild.replaceWith(step);
      return queueMicrotask(() => form.requestSubmit(form.querySelector(".stopping")));
    }
    scrollTo(0, 0); // The new page's scripts can run before close returns, and scroll to a problem.
    document.open().write(ctx.text); // Unlike a swap, this loads the scripts that fit the page.
    document.close();
  });

  // A page from the back/forward cache would show old values, and edits that the user has abandoned or submitted.
  onpageshow = ({ persisted }) => {
    if (!persisted || !(busy() || htmx.find("[name^='was.']"))) return;
    onbeforeunload = null;
    location.reload();
  };

  // htmx swaps only a successful update. It leaves the page if the session or the queue is gone, unless there is input.
  htmx.on("htmx:after:request", (event) => {
    const { hx, response: { status } } = event.detail.ctx;
    if (event.target === busy() || (hx.redirect ? hasInput() : status !== 200)) event.preventDefault();
    if (!hx.redirect || !hasInput() || busy()) return;
    warn(htmx.find("#alerts"), `${status >= 400 ? "You are signed out" : "What this page shows was deleted"}. The page stays open for your input.`, status >= 400);
  });
  onfocus = async () => {
    const signedOut = htmx.findAll(".unsent:has(a)");
    if (signedOut.length && (await fetch("./session")).ok) signedOut.forEach((note) => note.remove());
  };
})();
