// Dialogs and forms. Input stays in the page or travels in a form, and never goes into the browser's storage or a URL.
"use strict";
(() => {
  const forms = () => [...document.querySelectorAll("main form")];
  const nameOf = (form) => form.elements.do?.value ?? form.getAttribute("id");
  const twinOf = (field) => field.form.elements["was." + field.name];
  const element = (tag, className, textContent) => Object.assign(document.createElement(tag), { className, textContent });
  const hidden = (name, value) => Object.assign(document.createElement("input"), { type: "hidden", name, value });
  const reveal = (field) => field.closest("details")?.setAttribute("open", "");

  const isEdited = (field) => {
    if (field.type === "hidden" || field.type === "checkbox" || !field.name || field.name === "confirm") return false;
    if (twinOf(field)) return field.value !== twinOf(field).value.replaceAll("\r\n", "\n");
    if (field.form.querySelector("[data-failed]")) return true;
    return field.value !== (field.defaultValue ?? (field.querySelector("[selected]") ?? field.options[0]).value);
  };

  // A draft is a form's name, a field's name and its value. The dialogs of a subscription are filled when they open.
  const draftsBeside = (submitted) => forms()
    .filter((form) => form !== submitted && nameOf(form) && !(form.elements.subscription && !form.closest("[open]")))
    .flatMap((form) => [...form.elements].filter(isEdited))
    .flatMap((field) => twinOf(field) ? [field, twinOf(field)] : [field])
    .map((field) => [nameOf(field.form), field.name, field.value]);

  for (const [formName, name, value] of JSON.parse(document.querySelector("main").dataset.drafts ?? "[]")) {
    const form = forms().find((other) => nameOf(other) === formName);
    const field = form?.elements[name];
    if (!field?.form) {
      if (!name.startsWith("was.")) document.getElementById("failure")?.append(element("p", "value unsaved", `${name}: ${value}`));
      continue;
    }
    field.value = value;
    reveal(field);
    if (form.method === "post" && !form.querySelector(".unsaved")) form.append(element("small", "unsaved", "Not submitted yet."));
  }

  // Shows a number of seconds or bytes in its largest unit, and marks each group that has an edited field.
  const units = { seconds: [[86400, "d"], [3600, "h"], [60, "min"]], bytes: [[2 ** 30, "GiB"], [2 ** 20, "MiB"], [1024, "KiB"]] };
  const updateHints = () => {
    for (const hint of document.querySelectorAll("[data-unit]")) {
      const n = Number(hint.previousElementSibling.value.replaceAll(",", ""));
      const [size, unit] = units[hint.dataset.unit].find(([least]) => n >= least) ?? [];
      hint.textContent = hint.dataset.unit + (size ? ` (${Number((n / size).toFixed(1))} ${unit})` : "");
    }
    for (const group of document.querySelectorAll("#attributes details")) {
      group.classList.toggle("edited", [...group.querySelectorAll("[name]")].some(isEdited));
    }
  };
  document.addEventListener("input", updateHints);
  updateHints();
  document.querySelectorAll("details.edited").forEach(reveal);

  const placeProblems = () => {
    for (const problem of document.querySelectorAll(".problem:not([id])")) {
      const field = problem.closest("form").querySelector(`[name="${CSS.escape(problem.dataset.field)}"]:not([type=hidden])`);
      if (!field) continue;
      problem.id = "problem-" + field.name;
      field.parentElement.append(problem);
      field.setAttribute("aria-invalid", "true");
      field.setAttribute("aria-describedby", `${problem.id} ${field.getAttribute("aria-describedby") ?? ""}`);
      reveal(field);
    }
  };
  placeProblems();
  document.addEventListener("htmx:afterSettle", placeProblems);
  const clearProblems = (form) => {
    form.querySelectorAll(".problem, [role=alert]").forEach((problem) => problem.remove());
    form.querySelectorAll("[aria-invalid]").forEach((field) => field.removeAttribute("aria-invalid"));
  };

  document.addEventListener("click", ({ target }) => {
    const opener = target.closest("[data-dialog]");
    if (opener) {
      const dialog = document.getElementById(opener.dataset.dialog);
      const form = dialog.querySelector("form");
      for (const [name, value] of new URLSearchParams(opener.dataset.fields)) {
        for (const field of form.querySelectorAll(`[name="${name}"], [name="was.${name}"]`)) field.value = value;
        clearProblems(form);
      }
      dialog.showModal();
    }
    target.closest("[data-close]")?.closest("dialog").close();
  });
  document.querySelector("dialog[data-open]")?.showModal();
  const firstProblem = document.querySelector("[aria-invalid]") ?? document.querySelector("[role=alert]");
  firstProblem?.scrollIntoView({ block: "center" });
  firstProblem?.focus({ preventScroll: true });

  // The browser asks before it leaves input or an unfinished change. leaving is the form that the next page takes over.
  let leaving = null;
  const hasInput = () => draftsBeside(leaving).length > 0 || document.querySelector("#progress, #failure :is(dl, .unsaved)");
  const askFirst = (event) => {
    if (busy || hasInput()) event.preventDefault();
    leaving = null;
  };
  addEventListener("beforeunload", askFirst);
  const leave = (go) => {
    removeEventListener("beforeunload", askFirst);
    go();
  };

  const warn = (parent, text, signedOut) => {
    parent.querySelector(".unsent")?.remove();
    const note = parent.appendChild(element("p", "note bad unsent", text));
    note.role = "alert";
    if (signedOut) note.append(" ", Object.assign(element("a", "", "Sign in in a new tab"), { href: "./", target: "_blank" }), ", and continue here.");
    return note;
  };

  // The script posts a form itself, and gives up the page only for a response that has saved or kept the input.
  let busy = false;
  let submitter = null;
  const send = async (form) => {
    const fail = (text, signedOut) => {
      busy = false;
      warn(form, text, signedOut).scrollIntoView({ block: "nearest" });
    };
    const session = await fetch("./session", { signal: AbortSignal.timeout(20000) }).catch(() => null);
    // During an upgrade, the response can come from a gateway that lacks the route.
    const token = session?.status === 404 ? form.elements.csrf.value : session?.headers.get("X-Csrf-Token");
    form.elements.csrf.value = token ?? "";
    if (form.elements.do.value === "sign-out") {
      busy = false;
      return form.submit();
    }
    if (session?.status === 401) return fail("Nothing was sent, because you are signed out.", true);
    if (!token) return fail("Nothing was sent, because the gateway does not respond. Try again.");

    form.querySelector(".unsent")?.remove();
    const body = new URLSearchParams(new FormData(form, submitter));
    const drafts = draftsBeside(form);
    if (drafts.length) body.set("drafts", JSON.stringify(drafts));
    const headers = { "X-Post-Id": crypto.getRandomValues(new Uint32Array(4)).join("-") };
    const response = await fetch(form.action, { method: "POST", headers, body, signal: AbortSignal.timeout(120000) }).catch(() => null);
    if (response?.status === 204 || response?.redirected) {
      form.reset(); // After Back, the browser would restore the submitted input as unsaved.
      return leave(() => location.assign(new URL(response.headers.get("Location") ?? "", response.url)));
    }
    if (response?.headers.has("X-Console-Busy")) return fail("Nothing was changed, because the console is busy. Try again.");
    if ([401, 403, 413].includes(response?.status)) return fail(`Nothing was changed, because the request was ${response.status === 413 ? "too large" : "not authorized"}.`);

    const html = await response?.text().catch(() => "") ?? "";
    const page = new DOMParser().parseFromString(html, "text/html");
    if (!page.querySelector("main > #alerts")) { // A proxy may have responded instead.
      const repeatable = form.elements.do.value === "change";
      if (repeatable) form.append(hidden("interrupted", "true"));
      return fail(`The connection was lost, so the outcome of the last request is unknown. ${repeatable ? "You can safely continue." : "Check it in a new tab before you submit again."}`);
    }
    const step = page.querySelector("[data-continue] > div");
    if (step && form.matches("[data-continue]")) { // The buttons stay, so that no click on Stop is lost.
      form.firstElementChild.replaceWith(step);
      return send(form);
    }
    document.open();
    document.write(html);
    document.close();
    scrollTo(0, 0);
  };

  // A double click must not send two messages. A click on Stop waits for the step in flight, whose count it needs.
  document.addEventListener("submit", (event) => {
    const { target: form } = event;
    if (!form.elements.csrf) {
      leaving = form;
      return;
    }
    event.preventDefault();
    if (!busy || form.id === "progress") submitter = event.submitter;
    if (busy) return;
    busy = true;
    send(form);
  });
  document.querySelector("form[data-continue]")?.requestSubmit();

  // A page from the back/forward cache would show old values, and edits that the user has abandoned or submitted.
  addEventListener("pageshow", ({ persisted }) => {
    if (persisted && (busy || document.querySelector("[name^='was.']"))) leave(() => location.reload());
  });

  // A live update leaves the page if the session has ended or the queue is gone, but not while the page has input.
  document.addEventListener("htmx:beforeOnLoad", (event) => {
    const { xhr } = event.detail;
    if (!xhr.getResponseHeader("HX-Redirect") || !hasInput()) return;
    event.preventDefault();
    const signedOut = xhr.status >= 400;
    warn(document.getElementById("alerts"), `${signedOut ? "You are signed out" : "What this page shows was deleted"}. The page stays open for your input.`, signedOut);
    document.dispatchEvent(new Event("page-outdated"));
  });
})();
