// @ts-check
// Steps through a check's violations. The page has one list for each check, which follows the article that is shown.

/**
 * Moves the list to an article. Call it right after hiding the others, while the link that was used still has the focus.
 * @param {HTMLElement} article @param {HTMLElement[]} articles all those of its run
 */
export function showViolations(article, articles) {
  const siblings = articles.filter((other) => other.dataset.check === article.dataset.check);
  const list = siblings.map((other) => other.querySelector(".violations")).find(Boolean);
  if (!list || article.contains(list)) return;
  const focused = document.activeElement;
  article.querySelector(".side")?.prepend(list);

  const current = list.querySelectorAll("a")[siblings.indexOf(article)];
  list.querySelector("[aria-current]")?.removeAttribute("aria-current");
  current.setAttribute("aria-current", "true");
  const rows = /** @type {HTMLElement} */ (list.querySelector("ol"));
  rows.scrollTop = current.offsetTop - rows.clientHeight / 2;

  // Keep the focus on the same control, so that Enter steps on.
  const direction = focused?.getAttribute("rel");
  if (list.contains(focused)) current.focus({ preventScroll: true });
  else if (direction) /** @type {HTMLElement | null} */ (article.querySelector(`a[rel="${direction}"]`))?.focus();
}
