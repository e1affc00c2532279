"""The HTML report: one self-contained offline page per analysis.

The findings are plain HTML (``static/run.html``) and can be read without scripts. Scripts add the
diagram:

- ``columns.py`` packs the events, ``bands.py`` the terms and faults, and ``findings.py`` the steps
  of the findings. ``data.py`` puts them together.
- ``article.py`` is one finding. ``overview.py`` and ``leaders.py`` describe the whole run, and
  ``allowed.py`` its operations.
- ``static/events.js`` holds the events as arrays, and ``order.js`` computes happens-before over
  them.
- ``static/viewport.js`` shows a range of events along an axis (``axis.js``). ``drawing.js`` draws
  that range, and ``minimap.js`` draws the whole run.
- ``arrows.py`` gives each message a type, which ``static/messages.js`` draws and ``legend.js``
  filters.
- ``ids.py`` packs the lines of each order or job, which ``static/families/id.js`` draws.
- ``values.py`` draws a key's value at each replica. ``linearizations.py`` and ``sessions.py`` draw
  why a run is linearizable or causally consistent.
- ``servers.py`` draws the outages and the state of each server.
- ``snapshots.py`` lists the snapshots with their ledgers.
- ``stall.py`` says where progress stopped, and ``log_summary.py`` what the logs say.
  ``logs_page.py`` is the report of logs that made no run.
- ``states.py`` packs the changes of state (`tracekit.report.state`), which
  ``static/state_panel.js`` shows.
- ``lines.py`` packs the original lines for ``static/lines.js``. ``static/dock.js`` holds both
  panes.
- ``static/first_screen.js`` chooses the view, the events and the stretch that an article opens on.
- ``static/navigation.js`` moves the cursor (``cursor.js``), which all views follow.
- ``charts.py`` builds the charts, and ``static/charts.js`` draws them with Plotly.
- ``static/families/`` has one file per picture that is specific to a family of checks. Each exports
  ``draw(moment, data)``, which is given `Violation.moment`. A figure with ``data-tab`` takes the
  place of the lanes.
- ``groups.py`` lists several runs by reason and divides the room among them. ``static/groups.js``
  moves between them.
- ``static/report.js`` controls one run's part of the page, and ``app.js`` handles the keyboard and
  the URL.

``page.schema.json`` defines the data that Python passes to the scripts. For a very large run,
``part.py`` chooses the events to embed and ``server.py`` serves the others.

``scripts.py`` bundles the modules into one script. The Content-Security-Policy allows that script
by its hash and forbids network requests. ``cached.py`` keeps what all pages share between runs.
"""

from tracekit.report.html.page import render_report, write_report

__all__ = ["render_report", "write_report"]
