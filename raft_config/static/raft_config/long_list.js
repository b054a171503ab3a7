/* A long list of values in a rule, such as the names of customers. It is folded to one line, and
   opens to an input that adds values, an input that finds them, and a button to remove each. */
"use strict";

class RaftLongList {
  static NAMED = 3; // in the folded line
  static DRAWN = 50; // the others are found by searching

  /* `tools` are the texts and the helpers of rules.js. With `choices`, values are chosen, not typed.
     `onchange` gets all values after each change. */
  constructor(values, { tools, choices, onchange }) {
    Object.assign(this, { values, tools, onchange });
    const { element, button, words } = tools;
    this.labels = new Map(choices);
    this.summary = element("summary");
    this.adder = choices.length ? this.chooser(choices) : this.textInput();
    this.finder = this.searchInput();
    this.items = element("ul");
    this.status = element("p", { role: "status" });
    const inputs = element("div", { className: "raft-long-list-inputs" }, this.adder, button(words.add, "", () => this.addEntered()), this.finder);
    this.element = element("details", { className: "raft-long-list" }, this.summary, inputs, this.status, this.items);
    this.summary.onclick = () => this.addBeforeFolding();
    this.draw();
  }

  chooser(choices) {
    const { element, words } = this.tools;
    const options = [["", words.choose], ...choices].map(([key, text]) => new Option(text, key));
    return element("select", { ariaLabel: words.addOperand, oninput: () => this.report() }, ...options);
  }

  textInput() {
    const { element, words } = this.tools;
    return element("input", {
      type: "text",
      dir: "auto",
      ariaLabel: words.addOperand,
      placeholder: words.addOperand,
      oninput: () => this.report(),
      onpaste: RaftTypedValues.onPastedCells((pasted) => this.add(pasted)),
      onkeydown: RaftLongList.onEnter(() => this.addEntered()),
    });
  }

  searchInput() {
    const { element, words } = this.tools;
    const oninput = (event) => {
      event.stopPropagation(); // a search is not an edit of the form
      this.draw();
    };
    return element("input", { type: "search", dir: "auto", ariaLabel: words.findOperand, placeholder: words.findOperand, oninput, onkeydown: RaftLongList.onEnter(() => {}) });
  }

  /* Enter would otherwise send the form. */
  static onEnter(action) {
    return (event) => {
      if (event.key !== "Enter" || event.isComposing) return;
      event.preventDefault();
      action();
    };
  }

  open() {
    this.element.open = true;
    this.adder.focus();
  }

  entered() {
    return this.labels.size ? [this.adder.value] : RaftTypedValues.valuesIn(this.adder.value);
  }

  /* Those of `candidates` that the list does not have yet. */
  missing(candidates) {
    const known = new Set(["", ...this.values]);
    return [...new Set(candidates.map((value) => value.trim()))].filter((value) => !known.has(value));
  }

  /* What is entered counts even before Add is pressed, so that Save does not drop it. */
  report() {
    this.onchange([...this.values, ...this.missing(this.entered())]);
  }

  addEntered() {
    if (this.adder.value.trim()) this.add(this.entered());
    this.adder.focus();
  }

  /* Folding hides the input, so the folded line has to count what is entered there. */
  addBeforeFolding() {
    if (this.adder.value.trim()) this.add(this.entered());
  }

  add(candidates) {
    const { words } = this.tools;
    const added = this.missing(candidates);
    this.values = [...this.values, ...added];
    this.adder.value = "";
    this.finder.value = "";
    this.changed(added.length ? RaftLongList.fill(words.added, this.brief(added)) : words.alreadyListed);
  }

  remove(value, place) {
    this.values = this.values.filter((other) => other !== value);
    this.removeFromEntered(value);
    this.changed(RaftLongList.fill(this.tools.words.removed, this.labelOf(value)));
    const buttons = this.items.querySelectorAll("button");
    (buttons[Math.min(place, buttons.length - 1)] ?? this.finder).focus();
  }

  /* Left in the input, a removed value would be added again. */
  removeFromEntered(value) {
    const entered = this.entered();
    if (!entered.includes(value)) return;
    const others = entered.filter((other) => other !== value);
    this.adder.value = others.map((other) => RaftTypedValues.textFor(other)).join(", ");
  }

  changed(message) {
    this.report();
    this.draw(message);
    this.tools.notify(this.element);
  }

  static fill(sentence, text) {
    return sentence.replace("#", () => text);
  }

  labelOf(value) {
    return this.labels.get(value) ?? value;
  }

  /* The first few values, and how many there are if that is not all. */
  brief(values) {
    const labels = values.slice(0, RaftLongList.NAMED).map((value) => this.labelOf(value));
    const named = labels.map((label) => RaftTypedValues.textFor(label)).join(", ");
    if (values.length <= RaftLongList.NAMED) return named;
    const count = values.length.toLocaleString(document.documentElement.lang || undefined);
    return `${named}, … ${RaftLongList.fill(this.tools.words.inAll, count)}`;
  }

  /* A value that equals the search comes first: "ann" must be reachable among a hundred like "joanna". */
  found() {
    const search = this.finder.value.trim().toLowerCase();
    const textOf = (value) => this.labelOf(value).toLowerCase();
    const found = this.values.filter((value) => textOf(value).includes(search));
    return found.sort((first, second) => (textOf(second) === search) - (textOf(first) === search));
  }

  draw(message = "") {
    const { element, button, words } = this.tools;
    const found = this.found();
    const drawn = found.slice(0, RaftLongList.DRAWN);
    this.summary.textContent = this.brief(this.values) || words.addOperand;
    this.items.replaceChildren(...drawn.map((value, place) => {
      const label = this.labelOf(value);
      const remove = button("×", RaftLongList.fill(words.removeNamed, label), () => this.remove(value, place));
      return element("li", {}, element("bdi", {}, label), remove);
    }));
    const sentences = [message];
    if (found.length === 0) sentences.push(words.noneFound);
    if (found.length > drawn.length) sentences.push(RaftLongList.fill(words.firstShown, drawn.length));
    this.status.textContent = sentences.join(" ").trim();
  }
}
