// @ts-check
// Steps through a check's violations. The page has one list for each check, which follows the article that is shown.

/** The link that was just followed. The browser takes the focus from it. @type {HTMLElement | null} */
let followed = null;

/** Moves the list to the article that is shown. @param {HTMLElement} article @param {HTMLElement[]} articles */
export function showViolations(article, articles) {
  const siblings = articles.filter((other) => other.dataset.check === article.dataset.check);
  const list = siblings.map((other) => other.querySelector(".violations")).find(Boolean);
  if (list && !article.contains(list)) {
    article.querySelector(".about")?.after(list);
    markCurrent(list, siblings.indexOf(article));
  }
  restoreFocus(article);
  article.addEventListener("click", rememberLink);
}

/** @param {Element} list @param {number} index */
function markCurrent(list, index) {
  const current = list.querySelectorAll("a")[index];
  list.querySelector("[aria-current]")?.removeAttribute("aria-current");
  current.setAttribute("aria-current", "true");
  const rows = /** @type {HTMLElement} */ (list.querySelector("ol"));
  rows.scrollTop = current.offsetTop - rows.clientHeight / 2;
}

/** @param {MouseEvent} click */
function rememberLink(click) {
  followed = /** @type {Element} */ (click.target).closest("a[rel], .violations a, .around a");
}

/** Keeps the focus on the same control, so that Enter steps on. @param {HTMLElement} article */
function restoreFocus(article) {
  const direction = followed?.getAttribute("rel");
  const link = direction ? article.querySelector(`a[rel="${direction}"]`) : followed;
  if (link instanceof HTMLElement) link.focus({ preventScroll: true });
  followed = null;
}
