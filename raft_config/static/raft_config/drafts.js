/* Brings back what the editor entered, after Back or Forward and in a duplicated tab.

   The browser must not do this itself, so our forms have autocomplete="off". It loads the page anew,
   and would refill untouched switches and selects too. Save would then undo a colleague's change.

   A draft is kept in the page's entry of the browser's history. It leaves out untouched settings,
   and comes back only if nobody has changed its own settings since. This script runs before the
   rule builder and the project's widgets, which then start from the restored values. */
"use strict";

class RaftDraft {
  static navigation = performance.getEntriesByType("navigation")[0];

  /* Counts the saves in this tab. A save ends with a redirect, unlike a review or an error. */
  static countSave() {
    const { type, redirectCount } = RaftDraft.navigation ?? {};
    if (type === "navigate" && redirectCount > 0) sessionStorage.setItem("raft-saves", RaftDraft.saves() + 1);
  }

  static saves() {
    return Number(sessionStorage.getItem("raft-saves"));
  }

  constructor(form) {
    this.form = form;
    this.key = `raft-draft-${form.dataset.raftDraft}`;
    this.builder = form.querySelector("[data-raft-builder]");
    // The answer to a POST already has input in it, which cannot be told from the stored values.
    this.loaded = form.closest("[data-raft-posted]") ? { values: {} } : this.content();
  }

  /* The rules or steps that have a condition. */
  rows() {
    const all = Array.from(this.form.querySelectorAll("[data-raft-number]"));
    return all.filter((row) => row.querySelector("[name^=if-]").value);
  }

  /* Secrets are left out, because a browser writes its history to disk. */
  fields() {
    const rows = new Set(this.rows());
    return Array.from(this.form.querySelectorAll(":is(input, select, textarea)[name]")).filter((field) => {
      const row = field.closest("[data-raft-number]");
      if (row && !rows.has(row)) return false;
      return !field.matches("[type=hidden], [type=submit], [type=file], [type=password], [autocomplete=new-password]");
    });
  }

  content(fields = this.fields()) {
    const values = {};
    for (const field of fields) {
      values[field.name] ??= [];
      values[field.name].push(...RaftDraft.read(field));
    }
    return { rows: this.rows().map((row) => row.dataset.raftNumber), values };
  }

  static read(field) {
    if (field.options) return Array.from(field.selectedOptions, (option) => option.value);
    if (field.matches("[type=checkbox], [type=radio]") && !field.checked) return [];
    return [field.value];
  }

  static write(field, values) {
    if (field.options) Array.from(field.options).forEach((option) => { option.selected = values.includes(option.value); });
    else if (field.matches("[type=checkbox], [type=radio]")) field.checked = values.includes(field.value);
    else field.value = values.shift() ?? "";
  }

  /* What the page knows about the settings that these fields belong to. */
  version(fieldNames) {
    const { shown, index } = this.form.elements;
    if (!shown) return index.value;
    if (this.builder) return shown.value;
    const isEdited = ([setting]) => fieldNames.some((name) => name.includes(`-${setting}`));
    return JSON.stringify(Object.entries(JSON.parse(shown.value)).filter(isEdited).sort());
  }

  store(draft) {
    if (JSON.stringify(draft) === JSON.stringify(history.state?.[this.key])) return;
    history.replaceState({ ...history.state, [this.key]: draft }, "");
  }

  save({ isSubmitted }) {
    // Half a date cannot be restored, and a change that came back without its start would begin now.
    if (this.form.elements.apply_at?.validity.badInput) {
      this.store(undefined);
      return;
    }
    // Half a value reads as empty. So does the admin's chooser with two boxes, until it is submitted.
    const readable = this.fields().filter((field) => !field.validity.badInput && (isSubmitted || !field.matches("select.filtered")));
    const { rows, values } = this.content(readable);
    const differ = (first, second) => JSON.stringify(first) !== JSON.stringify(second);
    for (const name of Object.keys(values)) {
      if (!differ(values[name], this.loaded.values[name])) delete values[name];
    }
    const names = Object.keys(values);
    const isEdited = names.length > 0 || differ(rows, this.loaded.rows);
    this.store(isEdited ? { rows, values, version: this.version(names), isSubmitted, saves: RaftDraft.saves() } : undefined);
  }

  saveWhileEditing() {
    let timer;
    let isSubmitted = false;
    const save = () => {
      clearTimeout(timer);
      this.save({ isSubmitted });
    };
    this.form.addEventListener("input", () => {
      isSubmitted = false;
      clearTimeout(timer);
      timer = setTimeout(save, 250); // browsers limit how often a page may write to the history
    });
    this.form.addEventListener("focusout", save);
    // On the document, so that a rich text editor has filled in its field by then.
    document.addEventListener("submit", ({ target }) => {
      isSubmitted = target === this.form;
      if (isSubmitted) save();
    });
  }

  restore() {
    const draft = structuredClone(history.state?.[this.key]);
    if (!draft) return;
    const isRevisit = RaftDraft.navigation?.type === "back_forward";
    // Among several settings, a value that was scheduled or undone would be saved again unnoticed.
    const isUsedUp = !this.builder && draft.isSubmitted && draft.saves !== RaftDraft.saves();
    if (!isRevisit || isUsedUp || draft.version !== this.version(Object.keys(draft.values))) {
      this.store(undefined);
      return;
    }
    if (this.builder) this.restoreRows(draft.rows);
    for (const field of this.form.elements) {
      // An editor that has hidden its field already would not show the restored value.
      if (!Object.hasOwn(draft.values, field.name) || field.style.display === "none") continue;
      RaftDraft.write(field, draft.values[field.name]);
      field.closest("details")?.toggleAttribute("open", true);
    }
    this.form.closest("details")?.toggleAttribute("open", true);
    this.form.toggleAttribute("data-raft-unsaved", true);
  }

  restoreRows(numbers) {
    const body = this.builder.querySelector("tbody");
    const rowOf = (number) => body.querySelector(`[data-raft-number="${number}"]`);
    for (const number of numbers) {
      if (!rowOf(number)) body.insertAdjacentHTML("beforeend", this.builder.querySelector("template").innerHTML.replaceAll("__number__", number));
    }
    const restored = numbers.map(rowOf);
    this.rows().forEach((row) => row.remove());
    body.prepend(...restored);
  }
}

RaftDraft.countSave();
document.querySelectorAll("[data-raft-draft]").forEach((form) => {
  const draft = new RaftDraft(form);
  draft.restore();
  draft.saveWhileEditing();
});
