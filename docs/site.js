// Give each cell that has a text the title of its column, which site.css shows on a phone.
document.addEventListener("DOMContentLoaded", () => {
  for (const cell of document.querySelectorAll("table.docutils td")) {
    if (cell.textContent.trim()) {
      const titles = cell.closest("table").tHead.rows[0].cells;
      cell.dataset.column = titles[cell.cellIndex].textContent.trim();
    }
  }
});
