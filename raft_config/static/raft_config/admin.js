/* What the pages are better with, and do not need: filter as you type, the changes of the list in one
   bar, and a warning before leaving with unsaved changes. */
"use strict";

function filterAsYouType(list) {
  const input = document.getElementById(list.dataset.raftFilteredBy);
  const rows = Array.from(list.querySelectorAll("[data-raft-row]"));
  const count = document.querySelector("[data-raft-count]");
  const none = document.querySelector("[data-raft-none]");
  const texts = rows.map((row) => [row.closest("tbody").rows[0], row].map((each) => each.textContent)
    .concat(Array.from(row.querySelectorAll("input:not([type=hidden]), select"), (field) => field.value)).join(" ").toLowerCase());
  const total = count ? count.textContent.replace(/^\D*\d+/, "") : "";

  function apply() {
    const words = input.value.toLowerCase().split(/\s+/).filter(Boolean);
    let shown = 0;
    rows.forEach((row, place) => {
      row.hidden = !words.every((word) => texts[place].includes(word));
      shown += row.hidden ? 0 : 1;
    });
    list.querySelectorAll("tbody").forEach((group) => {
      group.hidden = !group.querySelector("[data-raft-row]:not([hidden])");
    });
    if (count) count.textContent = shown + total;
    if (none) none.hidden = shown > 0 || rows.length === 0;
  }
  input.addEventListener("input", apply);
}

function isChanged(field) {
  if (field.type === "checkbox" || field.type === "radio") return field.checked !== field.defaultChecked;
  if (!field.options) return field.value !== field.defaultValue;
  const options = Array.from(field.options);
  const isPreset = options.some((option) => option.defaultSelected);
  return isPreset ? options.some((option) => option.selected !== option.defaultSelected) : field.selectedIndex > 0;
}

function gatherChanges(form) {
  const bar = form.querySelector("[data-raft-bar]");
  if (!bar) return;
  const changes = bar.querySelector("[data-raft-changes]");
  const rows = Array.from(form.querySelectorAll("[data-raft-row]"));

  function apply() {
    const changed = rows.filter((row) => {
      const is = Array.from(row.querySelectorAll("input, select, textarea")).some(isChanged);
      row.classList.toggle("raft-changed", is);
      return is;
    });
    const names = changed.map((row) => row.dataset.raftRow);
    const text = names.length ? `${changes.dataset.raftChanges} ${names.join(", ")}` : "";
    if (changes.textContent !== text) changes.textContent = text;
    bar.hidden = !names.length;
  }
  form.addEventListener("input", apply);
  form.addEventListener("reset", () => setTimeout(apply));
  window.addEventListener("pageshow", apply);
}

/* A time that is hidden by the choice of “Now” or “Later” is not sent. */
function sendOnlyWhatIsShown(choice) {
  const fields = Array.from(choice.querySelectorAll(".raft-times input"));
  choice.closest("form").addEventListener("submit", () => fields.forEach((field) => { field.disabled = !field.offsetParent; }));
  window.addEventListener("pageshow", () => fields.forEach((field) => { field.disabled = false; }));
}

/* Calls `ask` after a pause in typing, and `show` with its answer unless more was typed since. */
function whileTyping(element, ask, show) {
  let last;
  element.addEventListener("input", () => {
    clearTimeout(last);
    const own = setTimeout(async () => {
      const answer = await ask();
      if (own === last) show(answer);
    }, 250);
    last = own;
  });
}

/* The text of an answer, or "" if there is none of this type: the pages work without it. */
async function fetchText(type, url, options) {
  try {
    const response = await fetch(url, options);
    return response.ok && !response.redirected && response.headers.get("Content-Type").startsWith(type) ? await response.text() : "";
  } catch {
    return "";
  }
}

function sayWhatWillHappen(sentence) {
  const form = sentence.closest("form");
  whileTyping(form, () => {
    const body = new FormData(form);
    body.delete("csrfmiddlewaretoken"); // without it, no node saves anything
    body.set("_effect", "1");
    form.querySelectorAll(".raft-times input").forEach((field) => { if (!field.offsetParent) body.delete(field.name); });
    return fetchText("text/plain", location.href, { method: "POST", body });
  }, (text) => { sentence.textContent = text; });
}

function warnOfUnsavedChanges(form) {
  const content = () => JSON.stringify(Array.from(new FormData(form), ([name, value]) => [name, value.name ?? value]));
  const before = form.hasAttribute("data-raft-unsaved") ? null : content();
  let isSent = false;
  form.addEventListener("submit", () => { isSent = true; });
  window.addEventListener("pageshow", () => { isSent = false; });
  window.addEventListener("beforeunload", (event) => {
    if (isSent || content() === before) return;
    event.preventDefault();
    event.returnValue = form.dataset.raftGuard;
  });
}

document.querySelectorAll("[data-raft-filtered-by]").forEach(filterAsYouType);
document.querySelectorAll("[data-raft-console]").forEach(gatherChanges);
document.querySelectorAll(".raft-decide").forEach(sendOnlyWhatIsShown);
document.querySelectorAll(".raft-effect").forEach(sayWhatWillHappen);
document.querySelectorAll("[data-raft-guard]").forEach(warnOfUnsavedChanges);
