"""Finds what a report's first screen lacks, in the window of a laptop."""

import json

from tests.report.browser import DRAWN

WIDTH = 1280
HEIGHT = 720
MAX_STEPS = 8
LOOK = """async (id, drawn) => {
  location.hash = id;
  await drawn(id);
  const article = document.getElementById(id);

  // Hit testing sees through nothing: a point that is clipped, covered or off the screen fails.
  const isInSight = (owner, { left, top, right, bottom }) => right > left
    && [[left + 3, top + 3], [right - 3, bottom - 3]].every((at) => owner.contains(document.elementFromPoint(...at)));
  const isWhole = (element) => isInSight(element, element.getBoundingClientRect());
  const measureArea = (element) => {
    const { width, top, bottom } = element.getBoundingClientRect();
    return width * (Math.min(bottom, element.closest("main, .dock").getBoundingClientRect().bottom) - top);
  };

  const badges = [...article.querySelectorAll(".moment .step")];
  const numbers = badges.filter((badge) => isInSight(badge.closest("figure"), badge.getBoundingClientRect()))
    .map((badge) => badge.textContent);
  const canvas = article.querySelector(".lanes canvas");
  const pen = canvas.getContext("2d");
  const { fillText } = pen;
  const parts = new Set(); // of a sum, which have a sign in place of a number
  pen.fillText = (text, x, y) => {
    const box = canvas.getBoundingClientRect();
    const circle = new DOMRect(box.x + x - 9, box.y + pen.getTransform().f + y - 13, 18, 18);
    if (pen.textAlign === "center" && isInSight(canvas, circle)) {
      if (text === "+") parts.add(`${x},${y}`);
      else numbers.push(text);
    }
    fillText.call(pen, text, x, y);
  };
  canvas.dispatchEvent(new Event("pointerleave")); // paints again, and changes nothing
  await new Promise(requestAnimationFrame);
  pen.fillText = fillText;

  return JSON.stringify({
    numbers: numbers.map(Number),
    parts: parts.size,
    sentence: isWhole(article.querySelector("h2")),
    steps: [...article.querySelectorAll(".story li")].map((item) => ({
      is_whole: isWhole(item),
      is_cause: item.matches(".cause"),
      has_event: item.querySelector("small") !== null,
      is_culprit: item.matches(".stop") || /broken here/.test(item.querySelector(".blame")?.textContent),
    })),
    cut_off: [...article.querySelectorAll(".bar button, .stage footer button")]
      .filter((control) => control.checkVisibility() && !isWhole(control)).map((control) => control.textContent),
    picture: measureArea(article.querySelector(".body")),
    drawer: measureArea(article.closest(".run").querySelector(".panes")),
    tab: article.querySelector(".tabs [aria-pressed=true]").textContent,
  });
}"""


def look(tab, article):
    return json.loads(tab.page.evaluate(f"(id) => ({LOOK})(id, {DRAWN})", article))


def find_flaws(seen):
    if not seen["sentence"]:
        yield "the sentence is out of sight"
    if seen["cut_off"]:
        yield f"controls are cut off: {seen['cut_off']}"

    share = seen["picture"] / (WIDTH * HEIGHT)
    if share < 0.5:
        yield f"the picture gets {share:.0%} of the window"

    # A picture of the clients has no place for a fault, or for the server that responded.
    has_servers = seen["tab"] == "All processes"
    events = sum(one["has_event"] and (has_servers or not one["is_cause"]) for one in seen["steps"])
    if len(set(seen["numbers"])) + seen["parts"] < min(events, MAX_STEPS):
        yield f"the picture shows only {sorted(set(seen['numbers']))} of {events} steps"
    for number, step in enumerate(seen["steps"], 1):
        if step["is_culprit"] and number not in seen["numbers"]:
            yield "the picture lacks the step that breaks the rule"
        is_needed = step["is_culprit"] or len(seen["steps"]) <= MAX_STEPS
        if is_needed and not step["is_whole"]:
            yield f"step {number} is out of sight in the story"
