"""Calls have the same meaning in any letter case."""

import pytest

import tracekit

CALLS = [("a", "SET", 1, 1), ("a", "Set", 2, 3), ("b", "GET", 1, 5), ("b", "get", 2, 7)]
MAPPING = '[csv]\n[operation]\nprocess = "who"\nf = "f"\nargument = "v"\nanswer = "v"\nend = "at"\n'


def native(f, who, value, at):
    return (
        f"{who},invoke,{f},{'' if f.lower() == 'get' else value},{at}\n"
        f"{who},ok,{f},{value},{at + 1}\n"
    )


def edn(f, who, value, _):
    return "".join(
        f"{{:process {ord(who)} :type :{kind} :f :{f} :value {value}}}\n"
        for kind in ("invoke", "ok")
    )


@pytest.mark.sweep(quick=1)
@pytest.mark.parametrize(
    ("calls", "verdict"), [(CALLS, "violated"), (CALLS[:2] + CALLS[3:], "holds")]
)
def test_a_spelling_gets_the_same_verdict_in_every_input_format(tmp_path, calls, verdict):
    (tmp_path / "h.csv").write_text(
        "process,kind,f,value,index\n" + "".join(native(f, w, v, t) for w, f, v, t in calls)
    )
    (tmp_path / "h.edn").write_text("".join(edn(f, w, v, t) for w, f, v, t in calls))
    assert {str(tracekit.analyze(tmp_path / name).verdict) for name in ("h.csv", "h.edn")} == {
        verdict
    }
    rows = "".join(f"{w},{f},{v},{t},{t + 1}\n" for w, f, v, t in calls)
    (tmp_path / "m.csv").write_text("who,f,v,began,at\n" + rows)
    (tmp_path / "m.toml").write_text(MAPPING + 'start = "began"')
    assert tracekit.analyze(tmp_path / "m.csv", format=str(tmp_path / "m.toml")).verdict == verdict
    assert tracekit.analyze([(w, f, "x", v, t, t + 1) for w, f, v, t in calls]).verdict == verdict
