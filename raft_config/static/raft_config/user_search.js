/* Suggests users in each input with list="raft-users" and data-raft-users, which is "one" or "several".

   The suggestions are the browser's own list, so this handles no key. If a search fails, the input
   works as it does without them. */
/* global RaftTypedValues, fetchText, withQuotes */
"use strict";

(() => {
  const MIN_CHARACTERS = 2;
  const PAUSE_MS = 300;
  const TYPING = /^(insertText|insertCompositionText|delete)/; // not a paste, nor a chosen suggestion
  const { url } = document.currentScript.dataset;
  const suggestions = document.createElement("datalist");
  let timer;
  let lastSearch = Promise.resolve();

  async function findUsers(search, form) {
    const body = new URLSearchParams({
      search,
      csrfmiddlewaretoken: form.querySelector("[name=csrfmiddlewaretoken]").value,
      _effect: "1", // as for a preview: nobody would see a page that asks to log in again
    });
    const answer = await fetchText("application/json", url, { method: "POST", body });
    return answer ? JSON.parse(answer).users : [];
  }

  /* The browser hides an option whose label lacks the input's text, as when a company was typed. */
  function optionFor(value, label, text) {
    const hasText = label.toLowerCase().includes(text.toLowerCase());
    return new Option(hasText ? label : `${label} (${text})`, value);
  }

  async function suggest(input, text) {
    const isCurrent = () => input === document.activeElement && input.value === text;
    const takesSeveral = input.dataset.raftUsers === "several";
    const earlierNames = takesSeveral ? text.match(/^(.*,\s*)?/)[0] : "";
    const search = text.slice(earlierNames.length).trim();
    const hasQuotes = /["“„]/.test(text); // a comma may then be part of a name
    if (!isCurrent() || search.length < MIN_CHARACTERS || hasQuotes) return;

    const users = await findUsers(search, input.closest("form"));
    if (!isCurrent()) return;
    const options = users.map(([name, label]) => {
      const written = takesSeveral ? RaftTypedValues.textFor(name) : name;
      return optionFor(earlierNames + written, label, text);
    });
    suggestions.replaceChildren(...options);
  }

  function suggestAfterPause({ target: input, inputType }) {
    const text = input.value;
    clearTimeout(timer);
    suggestions.replaceChildren();
    if (!TYPING.test(inputType) || input.selectionEnd !== text.length) return;
    timer = setTimeout(() => {
      // One search at a time, because each may read a large table.
      lastSearch = lastSearch.then(() => suggest(input, text)).catch(reportError);
    }, PAUSE_MS);
  }

  /* A textarea cannot have suggestions, so a named list has an input that adds lines to it. */
  function addToList(input, names) {
    const list = document.getElementById(input.dataset.raftAddsTo);
    const listed = list.value.split("\n").map((line) => line.trim());
    const lines = withQuotes(names, list.dataset.raftSeparators ?? "");
    const newLines = lines.filter((line) => !listed.includes(line));
    list.value = [list.value.trimEnd(), ...newLines].filter(Boolean).join("\n");
    list.scrollTop = list.scrollHeight;
    input.value = "";
    list.dispatchEvent(new Event("input", { bubbles: true }));
  }

  function listen(type, selector, handle) {
    document.addEventListener(type, (event) => {
      if (event.target.matches?.(selector)) handle(event);
    });
  }

  suggestions.id = "raft-users";
  document.body.append(suggestions);
  document.body.classList.add("raft-suggests-users");
  listen("focusout", "[data-raft-users]", () => suggestions.replaceChildren());
  listen("input", "[data-raft-users]", suggestAfterPause);
  listen("change", "[data-raft-adds-to]", ({ target }) => addToList(target, RaftTypedValues.valuesIn(target.value)));
  listen("paste", "[data-raft-adds-to]", (event) => {
    const addCells = RaftTypedValues.onPastedCells((names) => addToList(event.target, names));
    addCells(event);
  });
})();
