// Give each cell that has a text the title of its column, which site.css shows on a phone.
document.addEventListener("DOMContentLoaded", () => {
  for (const cell of document.querySelectorAll("table.docutils td")) {
    if (cell.textContent.trim()) {
      const titles = cell.closest("table").tHead.rows[0].cells;
      cell.dataset.column = titles[cell.cellIndex].textContent.trim();
    }
  }
});

// Mark the words of code that site.css may break, because they would make their column too wide.
document.addEventListener("DOMContentLoaded", () => {
  const longestWholeWord = 24;
  for (const word of document.querySelectorAll("table.docutils .pre")) {
    word.classList.toggle("long-word", word.textContent.length > longestWholeWord);
  }
});

// In a search, list a heading with the whole phrase before the pages that have its words anywhere.
document.addEventListener("DOMContentLoaded", () => {
  if (window.Scorer) {
    Scorer.score = ([_page, _title, _anchor, _description, score, _file, kind]) =>
      kind === "title" ? score + Scorer.title : score;
  }
});
