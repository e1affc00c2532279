"""The architecture as tests: which package may import which, where each idea lives, and what
start-up may import.
"""

import ast
import gc
import re
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import networkx as nx
import pytest

from tests.support.startup import HEAVY, loaded_by
from tracekit.inputs.whole.one_file import read_trace
from tracekit.trace.join import join
from tracekit.trace.parquet import write_parquet
from tracekit.trace.recorder import Recorder

ROOT = Path(__file__).parents[1]

PAGE = (ROOT / "docs/development/architecture.md").read_text("utf-8")
LAYERS = re.findall(r"`(\w+)(?:/|\.py)`", " ".join(re.findall(r"(?m)^\| \d+ \| (.+?) \|", PAGE)))
"""The packages and modules of tracekit, as the docs list them. Each may import only those before
it."""

MODULES = {
    ".".join(path.relative_to(ROOT).with_suffix("").parts).removesuffix(".__init__"): path
    for package in ("tracekit", "reference_impls")
    for path in sorted((ROOT / package).rglob("*.py"))
}


@cache
def syntax_of(path: Path) -> ast.Module:
    tree = ast.parse(path.read_text("utf-8"))
    gc.freeze()  # The collector would search the cached trees again and again.
    return tree


def imports_of(path: Path, for_types: bool = False) -> Iterator[tuple[int, str]]:
    """Every module that is imported, also inside functions. for_types: also under
    ``if TYPE_CHECKING``.
    """
    nodes: list[ast.AST] = [syntax_of(path)]
    while nodes:
        match node := nodes.pop():
            case ast.If(test=ast.Name(id="TYPE_CHECKING")) if not for_types:
                nodes += node.orelse
            case ast.Import():
                yield from ((node.lineno, alias.name) for alias in node.names)
            case ast.ImportFrom(module=module):
                if node.level:
                    module = ".".join(
                        [*path.relative_to(ROOT).parts[: -node.level], *filter(None, [module])]
                    )
                names = (f"{module}.{alias.name}" for alias in node.names)
                yield from ((node.lineno, name if name in MODULES else module) for name in names)
            case ast.expr():
                pass  # Most nodes are in expressions, which cannot import.
            case _:
                nodes += ast.iter_child_nodes(node)


@cache
def sibling_imports(for_types: bool = False) -> dict[str, dict[str, set[str]]]:
    """For each package, which of its children import which.

    Its own ``__init__`` counts as a child.
    """
    graphs: dict[str, dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))
    for module, path in MODULES.items():
        for name in {
            name for _, name in imports_of(path, for_types) if name in MODULES and name != module
        }:
            importer = [*module.split("."), "__init__"]
            imported = [*name.split("."), "__init__"]
            depth = next(
                k
                for k, parts in enumerate(zip(importer, imported, strict=False))
                if parts[0] != parts[1]
            )
            graphs[".".join(importer[:depth])][importer[depth]].add(imported[depth])
    return graphs


def test_the_diagram_and_the_table_list_every_package_once() -> None:
    listing = sorted(
        {
            path.relative_to(ROOT).parts[1].removesuffix(".py")
            for path in ROOT.glob("tracekit/**/*.py")
        }
    )
    diagram = PAGE.split("```")[1]
    assert sorted(re.findall(r"(\w+)(?:/|\.py)", diagram)) == listing
    assert sorted(LAYERS) == listing


def test_imports_go_down_the_layers() -> None:
    upward = {
        (importer, imported)
        for importer, all_imported in sibling_imports(for_types=True)["tracekit"].items()
        for imported in all_imported
        if LAYERS.index(imported) > LAYERS.index(importer)
    }
    assert not upward


def test_the_children_of_a_package_import_each_other_without_cycles() -> None:
    for package, graph in sibling_imports().items():
        cycle = next(nx.simple_cycles(nx.DiGraph(graph)), None)
        assert cycle is None, f"a cycle in {package or 'the top level'}"


def test_no_files_import_each_other_even_for_types() -> None:
    graph = nx.DiGraph(
        (module, name)
        for module, path in MODULES.items()
        for _, name in imports_of(path, for_types=True)
        if name != module
    )
    assert next(nx.simple_cycles(graph), None) is None


def test_tracekit_never_imports_the_reference_implementations() -> None:
    assert "tracekit" not in sibling_imports()[""]


def test_no_module_imports_from_a_test_module() -> None:
    """Helpers that several tests share belong in a support module next to them."""
    statement = re.compile(r"(?m)^ *(?:from \S+ )?import (?:\([^)]*\)|.*)")
    offenders = [
        f"{path.relative_to(ROOT)}: {text}"
        for path in sorted((ROOT / "tests").rglob("*.py"))
        for text in statement.findall(path.read_text("utf-8"))
        if re.search(r"\btest_\w+", text)
    ]
    assert not offenders


def users_of(pattern: str, *packages: str) -> set[str]:
    """The modules with an attribute access, such as ``trace.run.coverage``, or an import that
    matches the pattern.
    """
    found = set()
    for module, path in MODULES.items():
        if module.startswith(tuple(f"tracekit.{package}" for package in packages or [""])):
            accesses = [
                ast.unparse(node)
                for node in ast.walk(syntax_of(path))
                if isinstance(node, ast.Attribute)
            ]
            if any(
                re.search(pattern, text)
                for text in (*accesses, *(name for _, name in imports_of(path)))
            ):
                found.add(module.removeprefix("tracekit."))
    return found


@pytest.mark.slow
def test_one_module_says_what_a_recording_lacks() -> None:
    judges = ("checks", "monitors", "analysis.whole")
    assert users_of(r"\.coverage$|run\.partial$|trace\.complete$", *judges) == {"checks.rules.gaps"}


@pytest.mark.slow
def test_checks_ask_for_the_facts_behind_a_description() -> None:
    assert users_of(r"run\.is_(described|printed)$", "checks") == {"checks.rules.gaps"}


@pytest.mark.slow
def test_one_module_runs_a_users_file() -> None:
    loads_code = re.compile(r"\brunpy\b|spec_from_file_location|\bexec\(")
    loaders = {name for name, path in MODULES.items() if loads_code.search(path.read_text("utf-8"))}
    assert loaders == {"tracekit.base.usercode"}


def test_only_binary_formats_and_containers_get_around_the_decoder() -> None:
    opens_bytes = re.compile(r"\b(read_binary|open_binary|remove_escapes)\(")
    users = {
        name.removeprefix("tracekit.inputs.")
        for name, path in MODULES.items()
        if ".inputs.open." not in name and opens_bytes.search(path.read_text("utf-8"))
    }
    assert users == {
        "chunked.reader",  # It counts bytes, and each chunk is decoded like a file.
        "find.archives",
        "find.rotation",
        "read.formats.checkers.cobra",
        "read.formats.checkers.dbcop",
        "read.formats.etcd.wal",
        "read.formats.tracing.otlp_protobuf",
        "read.formats.zookeeper.txnlog",
        "whole.user_function",
    }


@pytest.mark.parametrize("package", ["inputs", "kernels", "order", "trace"])
def test_each_folder_is_small(package: str) -> None:
    for init in (ROOT / "tracekit" / package).rglob("__init__.py"):
        is_list = init.parent.name == "formats"
        assert is_list or len(list(init.parent.glob("[a-z]*"))) <= 16, init.parent


def test_each_package_says_what_it_holds_and_names_only_files_that_exist() -> None:
    for init in (path for path in MODULES.values() if path.name == "__init__.py"):
        text = ast.get_docstring(syntax_of(init))
        assert text, init
        folders = [ROOT / folder for folder in init.relative_to(ROOT).parents]
        for name in re.findall(r"(?:    |(?<!`)`)([\w/]+\.py)\b", text):
            assert any((folder / name).is_file() for folder in folders), f"{init}: {name}"


@pytest.mark.slow
def test_no_constructor_gets_more_than_six_positional_arguments() -> None:
    """Most fields are arrays of one type, so nothing else would notice two that are swapped."""
    offenders = [
        f"{module}:{node.lineno}"
        for module, path in MODULES.items()
        for node in ast.walk(syntax_of(path))
        if isinstance(node, ast.Call)
        and len(node.args) > 6
        and re.search(r"\b(cls|_?[A-Z]\w+)$", ast.unparse(node.func))
    ]
    assert not offenders


def test_one_module_splits_places_and_the_names_of_events() -> None:
    splits = re.compile(r'\.r(partition|split)\(":"')
    users = {name for name, path in MODULES.items() if splits.search(path.read_text("utf-8"))}
    assert users == {
        "tracekit.base.locations",
        "tracekit.base.usercode",  # These three split ``file.py:Model``.
        "tracekit.checks.consistency.history",
        "tracekit.history.models.user",
        "tracekit.record.systems.redis",  # It splits ``host:port``.
    }


CORE = re.search(r"(?m)^\| Promise .*\n(?:\|.*\n)+", PAGE)[0]
"""The table that leads from each promise to its code."""


def test_the_page_names_only_files_that_exist() -> None:
    folders = (ROOT, ROOT / "tracekit", ROOT / "tracekit/inputs")
    for name in re.findall(r"`([\w/]+\.py)`", PAGE.replace(CORE, "")):
        assert any((folder / name).is_file() for folder in folders), name


def test_the_map_of_the_core_names_only_files_and_functions_that_exist() -> None:
    titles, _, *rows = [line.strip("| ").split(" | ")[1:] for line in CORE.splitlines()]
    folders = [ROOT / title.split("`")[1] for title in titles]
    assert len(rows) == 12
    for row in rows:
        for folder, cell in zip(folders, row, strict=True):
            if cell == "none" and folder.name == "kernels":
                continue
            path, *names = re.findall("`(.+?)`", cell)
            source = (folder / path).read_text("utf-8")
            for name in names:
                assert re.search(rf"\b(?:def|class) {name}\b", source), cell


def test_commands_and_functions_do_not_join_logs_themselves() -> None:
    assert not users_of(
        r"^tracekit\.trace\.join$", "api", "explain.queries", "cli", "testing", "report"
    )
    joiners = {name for name, path in MODULES.items() if "join(align(" in path.read_text("utf-8")}
    assert joiners == {"tracekit.inputs.whole.runs", "tracekit.inputs.whole.wrapped_file"}


def test_reference_implementations_know_only_the_trace() -> None:
    """And what runs real processes, connects them and reads their logs, and what names the command
    of a run.
    """
    allowed = (
        "tracekit.base.processes",
        "tracekit.base.proxy",
        "tracekit.base.redaction",
        "tracekit.base.shell",
        "tracekit.base.statements",
        "tracekit.base.usercode",
        "tracekit.base.words",
        "tracekit.base.workers",
        "tracekit.results",
        "tracekit.history.models.alarm",
        "tracekit.inputs.find.samples",
        "tracekit.trace",
        "tracekit.vocabulary",
        "tracekit.errors",
        "tracekit.protocols",
        "tracekit.inputs.whole.one_file",
    )
    for path in (ROOT / "reference_impls").rglob("*.py"):
        # the scripts that simulate and analyse are users of both
        if path.name in ("cap.py", "matrix.py", "sweep.py"):
            continue
        for line, name in imports_of(path):
            assert not name.startswith("tracekit") or name.startswith(allowed), (
                f"{path}:{line}: {name}"
            )


def test_kernels_use_numpy_only() -> None:
    for path in (ROOT / "tracekit/kernels").rglob("*.py"):
        if path.name == "engine.py" or path.parent.name == "compiled":
            continue
        for line, name in imports_of(path):
            assert name.split(".")[0] in ("typing", "numpy", "tracekit"), f"{path}:{line}: {name}"


def test_help_imports_nothing_heavy() -> None:
    run = (
        "from tracekit.cli.main import tracekit_command\ntry: tracekit_command.main(['--help'])\n"
        "except SystemExit: 0"
    )
    assert not loaded_by(run) & HEAVY


def test_importing_tracekit_costs_nothing() -> None:
    assert not loaded_by("import tracekit") & HEAVY


@pytest.mark.slow
def test_a_small_analysis_needs_none_of_the_heavy_packages(tmp_path: Path) -> None:
    with Recorder(tmp_path / "a.jsonl", "a") as a, Recorder(tmp_path / "b.jsonl", "b") as b:
        b.receive(a.send("ping", to="b"), "ping")
    write_parquet(
        join([read_trace(tmp_path / "a.jsonl"), read_trace(tmp_path / "b.jsonl")]),
        tmp_path / "t.parquet",
    )
    code = (
        "import tracekit\nassert "
        f"tracekit.analyze(tracekit.read_trace({str(tmp_path / 't.parquet')!r})).exit_code == 0"
    )
    assert not loaded_by(code) & {"pandas", "llvmlite", "duckdb", "networkx", "jinja2"}


@pytest.mark.slow
def test_the_command_line_does_without_pandas() -> None:
    sample = str(ROOT / "sample_traces/raft-figure8.parquet")
    run = (
        "from tracekit.cli.main import main\ntry: main(['analyze', {!r}])\nexcept SystemExit: 0\n"
        "print()"
    )
    assert not loaded_by(run.format(sample)) & {"pandas", "llvmlite.binding", "duckdb", "jinja2"}
    assert "pandas" in loaded_by(f"import tracekit; tracekit.read_trace({sample!r}).to_pandas()")


@pytest.mark.slow
def test_a_report_imports_only_what_its_run_is_about(tmp_path: Path) -> None:
    arguments = ["analyze", "raft-healthy", "--report", str(tmp_path / "page.html")]
    loaded = loaded_by(
        f"from tracekit.cli.main import main\ntry: main({arguments!r})\nexcept SystemExit: 0"
    )
    assert "jinja2" in loaded
    unrelated = {"plotly", "pysat", "tracekit.checks.lock", "tracekit.checks.snapshot"}
    assert not loaded & unrelated


@pytest.mark.slow
def test_a_small_analysis_imports_only_what_the_run_is_about() -> None:
    loaded = loaded_by(
        "from tracekit.cli.main import main\ntry: main(['analyze', 'raft-figure8'])\n"
        "except SystemExit: 0"
    )
    assert "tracekit.checks.raft" in loaded
    assert not loaded & {
        "tracekit.checks.paxos",
        "tracekit.order.predicates",
        "llvmlite.binding",
        "pyarrow.compute",
    }


LOADERS = {"tracekit.trace.provenance.stored_sentences", "tracekit.trace.provenance.skip_codes"}
LISTS_OF_SENTENCES = re.compile(
    r"\.(reasons|rests_on|inferred|notes|tried|unsure|unread|not_checked|broken_assumptions)\b"
)
SENTENCE = re.compile(
    r"(reason|assumption|question|caveat|note)"
    r"|.*\.(reason|chosen|reading|if_so|if_not|remark|help)|(guess|other|fork)\.evidence"
)
SEARCHES = re.compile(
    r"(starts|ends)with|remove(prefix|suffix)|r?(partition|split|find|index)|replace|count"
    r"|(full)?match|search|sub|findall|finditer"
)


def searches_in(tree: ast.AST) -> Iterator[tuple[ast.expr, ast.expr]]:
    """Yields each text that is searched or cut up, with what is looked for."""
    for node in ast.walk(tree):
        match node:
            case ast.Compare(left=needle, ops=[ast.In() | ast.NotIn()], comparators=[text]):
                yield text, needle
            case ast.Compare(left=text, ops=[ast.Eq() | ast.NotEq()], comparators=[needle]):
                if isinstance(needle, ast.Constant | ast.JoinedStr):
                    yield text, needle
            case ast.Call(func=ast.Attribute(value=owner, attr=method), args=[first, *others]):
                if not SEARCHES.fullmatch(method):
                    continue
                if ast.unparse(owner) == "re":
                    yield others[-1], first
                elif ast.unparse(owner).isupper():
                    yield first, owner
                else:
                    yield owner, first


def is_wording(needle: ast.expr) -> bool:
    """Whether it is a constant or has words. Options and commands are an interface, and no wording."""
    source = ast.unparse(needle)
    has_words = re.search(r"""['"].*[a-z]{2}.*['"]""", source) or source.isupper()
    return bool(has_words) and not source.startswith(("'--", "EXPLAIN", "SEPARATE_TESTS"))


def matches_on_sentences(tree: ast.AST) -> Iterator[int]:
    """Yields the lines that look for words in a reason, an assumption, a guess or a note."""
    for function in ast.walk(tree):
        if not isinstance(function, ast.FunctionDef):
            continue
        members = {
            ast.unparse(loop.target)
            for loop in ast.walk(function)
            if isinstance(loop, ast.For | ast.comprehension)
            and LISTS_OF_SENTENCES.search(ast.unparse(loop.iter))
        }
        for text, needle in searches_in(function):
            name = ast.unparse(text)
            if (name in members or SENTENCE.fullmatch(name)) and is_wording(needle):
                yield text.lineno


@pytest.mark.slow
def test_only_the_loaders_match_on_our_own_sentences() -> None:
    """Give the statement a key or a fact instead. `tests/laws/test_rewording.py` finds the rest."""
    offenders = [
        f"{module}:{line}"
        for module, path in MODULES.items()
        if module not in LOADERS
        for line in matches_on_sentences(syntax_of(path))
    ]
    assert not offenders


@pytest.mark.parametrize(
    ("expression", "is_forbidden"),
    [
        ('any(one.startswith("model: unique-ids") for one in result.rests_on)', True),
        ('[one for one in result.not_checked if "(describe " in one]', True),
        ("re.search(LOST_LINES, reason)", True),
        ("RENAME.fullmatch(fork.if_so)", True),
        ('guess.chosen == "the newest line comes first"', True),
        ('[step for step in result.tried if step.startswith("--complete")]', False),
        ("key_of(reason) == Key.SUSPECTED", False),
    ],
)
def test_matching_on_a_sentence_is_noticed(expression: str, is_forbidden: bool) -> None:
    tree = ast.parse(f"def f(): return {expression}")
    assert any(matches_on_sentences(tree)) == is_forbidden
