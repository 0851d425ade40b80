// Dialogs and forms. Input stays in the page or travels in a form, and never goes into the browser's storage or a URL.
"use strict";
(() => {
  const forms = () => [...document.querySelectorAll("main form")];
  const nameOf = (form) => form.elements.do?.value ?? form.getAttribute("id");
  const twinOf = (field) => field.form.elements["was." + field.name];
  const element = (tag, className, textContent) => Object.assign(document.createElement(tag), { className, textContent });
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
    if (!field?.form) continue;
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

  // A form leaves the page only if the gateway responds and the session is valid. Otherwise its input would be lost.
  const send = async (form) => {
    const response = await fetch("./session", { signal: AbortSignal.timeout(20000) }).catch(() => null);
    // During an upgrade, the response can come from a gateway that lacks the route.
    const token = response?.status === 404 ? form.elements.csrf.value : response?.headers.get("X-Csrf-Token");
    const signedOut = response?.status === 401;
    if (token || form.elements.do.value === "sign-out") {
      form.elements.csrf.value = token ?? "";
      const drafts = draftsBeside(form);
      form.elements.drafts?.remove();
      if (drafts.length) form.append(Object.assign(document.createElement("input"), { type: "hidden", name: "drafts", value: JSON.stringify(drafts) }));
      if (!form.isConnected) document.body.append(form); // A live update has replaced it meanwhile.
      form.submit();
      return;
    }

    submitted = false;
    form.querySelector(".unsent")?.remove();
    const note = element("p", "note bad unsent", `Nothing was sent, because ${signedOut ? "you are signed out" : "the gateway does not respond"}. `);
    note.role = "alert";
    if (signedOut) note.append(Object.assign(element("a", "", "Sign in in a new tab."), { href: "./", target: "_blank" }));
    note.append(signedOut ? " Then submit again." : "Try again.");
    form.append(note);
    note.scrollIntoView({ block: "nearest" });
  };

  // A double click must not send two messages.
  let submitted = false;
  document.addEventListener("submit", (event) => {
    const { target: form } = event;
    if (!form.elements.csrf) return;
    event.preventDefault();
    if (submitted) return;
    submitted = true;
    send(form).finally(() => setTimeout(() => { submitted = false; }, 2000));
  });
  document.querySelector("form[data-continue]")?.requestSubmit();

  // A page from the back/forward cache would show old values, and edits that the user has abandoned.
  addEventListener("pageshow", ({ persisted }) => {
    submitted = false;
    if (persisted && document.querySelector("[name^='was.']")) location.reload();
  });

  // A live update leaves the page if the session has ended or the queue is gone, but not while the page has input.
  document.addEventListener("htmx:beforeOnLoad", (event) => {
    if (!event.detail.xhr.getResponseHeader("HX-Redirect") || !draftsBeside(null).length) return;
    event.preventDefault();
    document.dispatchEvent(new Event("page-outdated"));
  });
})();
