"""One suite for every place that files come from: disk, an archive, S3 and the follower."""

import glob
import gzip
import io
import os
import pickle
from itertools import count
from pathlib import Path

import pytest

import tracekit
from tests.analysis.follow.files import Reader, follow_files
from tests.analysis.follow.logs import END, append, rounds
from tests.inputs.forms import PACKERS, tar, zipped
from tests.inputs.support import run, save
from tests.support.platforms import needs_unix
from tests.support.s3_server import serve_s3
from tracekit.analysis.follow.sources import Feed
from tracekit.analysis.parts.estimate import file_bytes
from tracekit.cli.follow import log_names
from tracekit.errors import TracekitError
from tracekit.inputs.chunked.reader import bytes_in_chunks, read_in_chunks
from tracekit.inputs.find.paths import existing, expand_glob, find_files
from tracekit.inputs.open import compression
from tracekit.inputs.open.files import read_binary
from tracekit.inputs.open.text import HEAD, head_of, open_stream
from tracekit.trace.files import storage
from tracekit.trace.files.storage import as_path

pytestmark = pytest.mark.usefixtures("in_own_folder")
FRESH = rounds(1, 3)
STALE = rounds(3, 5, stale=[3])
CODECS = {"plain": bytes, **PACKERS}
LONG_HOLE = bytes(20 * HEAD + 1)


class Disk:
    root = "top"

    def store(self, files):
        save({f"{self.root}/{name}": data for name, data in files.items()})

    def expand(self, argument):
        files = find_files([argument])
        for error in files.errors.values():
            raise error
        return list(files.paths)

    def find(self, pattern):
        names = self.expand(f"{self.root}/{pattern}")
        return sorted(name.replace(os.sep, "/").removeprefix(f"{self.root}/") for name in names)

    def read_back(self, data):
        """Returns the contents of a file with these bytes, which every way of reading must agree
        on.
        """
        self.store({"app.log": data})
        path = existing(f"{self.root}/app.log")
        whole = read_binary(path)
        with open_stream(path) as stream:
            assert stream.read() == whole
        assert (
            b"".join(block for block, _ in bytes_in_chunks(path, HEAD, lambda done, total: None))
            == whole
        )
        assert head_of(path)[:HEAD] == whole[:HEAD]
        return whole

    def analyze(self, pattern):
        return tracekit.analyze(f"{self.root}/{pattern}")

    def analyze_rotated(self, older, pack, live):
        self.store({"app.log.1": pack(older), "app.log": live})
        return self.analyze("app.log*")


class Archive(Disk):
    root = "top.tar"

    def store(self, files):
        save({self.root: tar(files)})


class Bucket(Disk):
    numbers = count()

    def __init__(self, client):
        self.client = client
        self.prefix = f"top{next(self.numbers)}"
        self.root = f"s3://bucket/{self.prefix}"

    def store(self, files):
        for name, data in files.items():
            self.client.put_object(Bucket="bucket", Key=f"{self.prefix}/{name}", Body=data)


class Followed(Disk):
    def expand(self, argument):
        return log_names([argument], {})

    def read_back(self, data):
        """The follower finds these bytes in a file that was rotated while it was not looking."""
        self.store({"app.log": b"first\n"})
        read = Reader(Path("top/app.log"), restarts=False, size=HEAD)
        try:
            read()
            read.path.rename("top/app.log.2")
            self.store({"app.log.1": data})
            return read()
        finally:
            read.tail.close()

    def analyze(self, pattern):
        return follow_files(self.expand(f"top/{pattern}"))[0]

    def analyze_rotated(self, older, pack, live):
        def rotate():
            append(Path("top/app.log"), older[-100:])
            Path("top/app.log").unlink()
            self.store({"app.log.1": pack(older), "app.log": live})

        self.store({"app.log": older[:-100]})
        return follow_files(["top/app.log"], rotate)[0]


@pytest.fixture(scope="module")
def client():
    from botocore.session import Session

    with serve_s3() as endpoint:
        client = Session().create_client("s3", endpoint_url=endpoint)
        client.create_bucket(Bucket="bucket")
        yield client
        client.close()


@pytest.fixture
def bucket(client):
    return Bucket(client)


@pytest.fixture(params=[Disk, Archive, Followed, pytest.param(Bucket, marks=pytest.mark.slow)])
def place(request):
    return request.getfixturevalue("bucket") if request.param is Bucket else request.param()


class TestEveryPlace:
    def test_globs(self, place):
        place.store(
            dict.fromkeys(
                ["a.log", "x/b.log", "x/y/c.log", "x/d.txt", ".e.log", ".git/f.log"], FRESH
            )
        )
        assert place.find("**/*.log") == ["a.log", "x/b.log", "x/y/c.log"]
        assert place.find("**/y/**/c.log") == ["x/y/c.log"]
        assert place.find("*/[!d].???") == ["x/b.log"]
        assert place.find(".*.log") == [".e.log"]
        with pytest.raises(TracekitError, match="TK343"):
            place.find("a.log/**/*.csv")

    @pytest.mark.sweep(quick=1)
    def test_an_existing_name_is_not_a_glob(self, place):
        place.store(
            dict.fromkeys(["run[1].log", "run1.log", "test[a]/n.log", "testa/n.log"], FRESH)
        )
        assert place.find("run[1].log") == ["run[1].log"]
        assert place.find("run[12].log") == ["run1.log"]
        assert place.find("test[a]/*.log") == ["test[a]/n.log"]

    @pytest.mark.sweep(quick=1)
    def test_odd_names_and_a_doubled_slash(self, place):
        place.store({"x/a b+%20é#.log": FRESH + STALE})
        assert place.analyze("x//a b+%20é#.log").exit_code == 1
        assert len(place.find("x//*.log")) == 1

    @pytest.mark.sweep(quick=7, slow=14)
    @pytest.mark.parametrize("codec", CODECS)
    @pytest.mark.parametrize("hole", [1, len(LONG_HOLE)])
    def test_contents_are_decompressed_and_lose_their_hole(self, place, codec, hole):
        assert place.read_back(CODECS[codec](bytes(hole) + FRESH + b"\0\n")) == FRESH + b"\0\n"

    @pytest.mark.sweep(slow=3)
    @pytest.mark.parametrize("codec", ["plain", "gzip"])
    def test_a_rotated_log_with_holes_is_one_log(self, place, codec):
        result = place.analyze_rotated(
            LONG_HOLE + FRESH, CODECS[codec], 2 * LONG_HOLE + STALE + END
        )
        assert (result.exit_code, result.trace.events) == (1, 16)

    def test_a_hole_does_not_prevent_a_pass(self, place):
        place.store({"app.log": LONG_HOLE + FRESH + END})
        assert place.analyze("app.log").exit_code == 0

    @pytest.mark.parametrize("codec", PACKERS)
    def test_truncated_data_is_an_error(self, place, codec):
        with pytest.raises(TracekitError, match="TK202"):
            place.read_back(PACKERS[codec](FRESH)[:-9])

    @pytest.mark.sweep(quick=7)
    @pytest.mark.parametrize("codec", PACKERS)
    def test_a_flood_of_empty_lines_is_refused(self, place, codec):
        with pytest.raises(TracekitError, match="nearly empty lines"):
            place.read_back(PACKERS[codec](b"\n" * 100_000) * 50)


@pytest.mark.parametrize(
    "pattern", ["**", "./top/**/*.log", "top/**/", "top/*/", "t*/../top/*", "*/x/**", "*/link/*"]
)
@needs_unix
def test_globs_on_disk_match_what_python_matches(pattern):
    Disk().store(dict.fromkeys(["a.log", "x/b.log", "x/y/c.log", ".git/f.log"], b""))
    Path("top/link").symlink_to("x")
    expected = {name.rstrip("/") for name in glob.glob(pattern, recursive=True)}  # noqa: PTH207
    assert {name.rstrip("/") for name, _ in expand_glob(pattern)} == expected


@needs_unix
def test_a_glob_ends_despite_loops():
    Disk().store({"a.log": FRESH})
    for name in ("up", "up-too"):
        Path("top", name).symlink_to(".")
    assert Disk().find("**/*.log") == ["a.log"]


class TestHoles:
    @pytest.mark.parametrize("codec", ["plain", "zstd"])
    @pytest.mark.parametrize(
        "data",
        [
            bytes(40) + b"A" + bytes(7) + b"x" * 65,
            b"\0\0\0z\nx\n0\n.\n " + b"k" * 32 + b"\x12",
            LONG_HOLE,
        ],
        ids=["dbcop", "otlp", "only zeros"],
    )
    def test_binary_files_keep_their_zeros(self, codec, data):
        assert Disk().read_back(CODECS[codec](data)) == data

    def test_standard_input(self):
        assert run("analyze -", LONG_HOLE + FRESH + STALE)[0] == 1
        feed = Feed()
        for data in (b"\0", b"\0a", b"\0b"):
            feed.write(data)
        assert feed.read(9).data == b"a\0b"

    def test_a_hole_takes_no_memory_and_no_lines(self):
        with Path("app.log").open("wb") as file:
            file.seek(100_000_000)
            file.write(FRESH)
        assert file_bytes(Path("app.log"), 1 << 30).loaded == len(FRESH)
        assert sum(map(len, read_in_chunks(Path("app.log"), (), 200))) == 8


class TestExpansion:
    @pytest.mark.sweep(quick=2)
    @pytest.mark.parametrize("line", [b"\n", b"\r", b"\r\n", b"y\n", b"a line like any other\n"])
    def test_the_refusal_comes_before_much_is_parsed(self, line, monkeypatch):
        monkeypatch.setattr(compression, "SMALL", 20_000_000)
        monkeypatch.setattr(compression, "MAX_RATIO", 1000)
        packed = PACKERS["zstd"](FRESH + line * (21_000_000 // len(line)))
        with compression.decompressed(io.BytesIO(packed), "log") as stream:
            for _ in range(2):
                with pytest.raises(TracekitError, match="TK117"):
                    stream.read(2_000_000)

    @pytest.mark.sweep(quick=2)
    @pytest.mark.parametrize("codec", PACKERS)
    def test_a_repetitive_log_is_read(self, codec, monkeypatch):
        monkeypatch.setattr(compression, "FEW_SHORT_LINES", 0)
        lines = b"retrying\n\n" * 10_000
        assert Disk().read_back(PACKERS[codec](lines) * 12) == lines * 12

    def test_the_members_of_an_archive_share_the_limit(self):
        save({"logs.zip": zipped(dict.fromkeys("abcde", b"\n" * 1_000_000))})
        assert "nearly empty lines" in run("analyze logs.zip")[1]


@pytest.mark.slow
class TestObjectStorage:
    def test_hadoop_s_scheme(self, bucket):
        bucket.store({"a.log": FRESH})
        for name in ("", "/a.log", "/*.log"):
            assert bucket.expand(f"s3a://bucket/{bucket.prefix}{name}") == [f"{bucket.root}/a.log"]

    @pytest.mark.parametrize("key", ["x//a.log", "/x///./a.log"])
    def test_keys_with_nameless_segments(self, bucket, key):
        bucket.store({key: gzip.compress(FRESH + STALE), "x/a.log": FRESH})
        assert bucket.find("") == bucket.find("**/a.log") == sorted([key, "x/a.log"])
        assert (
            read_binary(pickle.loads(pickle.dumps(as_path(f"{bucket.root}/{key}"))))
            == FRESH + STALE
        )

    def test_a_doubled_slash_hides_no_key(self, bucket):
        bucket.store({"x//a.log": FRESH + STALE, "x/a.log": FRESH})
        for name in ("x", "x/*.log", "x//a.log"):
            assert run(f"analyze {bucket.root}/{name}")[0] == 1

    def test_a_public_object_needs_no_credentials(self, bucket, monkeypatch):
        key = f"{bucket.prefix}/a.log"
        bucket.client.put_object(Bucket="bucket", Key=key, Body=FRESH, ACL="public-read")
        monkeypatch.setattr("botocore.session.Session.get_credentials", lambda self: None)
        monkeypatch.setattr(storage, "_connect", storage._connect.__wrapped__)  # without its cache
        assert read_binary(as_path(f"s3://bucket/{key}")) == FRESH

    def test_archives_and_parquet(self, bucket):
        folder = "x//"
        save({"a.log": FRESH + STALE})
        run("convert a.log -o a.parquet")
        bucket.store({f"{folder}logs.tar": tar({"a.log": FRESH + STALE})})
        bucket.store({f"{folder}table/part-0.parquet": Path("a.parquet").read_bytes()})
        for name in ("logs.tar/a.log", "logs.tar/*.log", "table"):
            assert bucket.analyze(folder + name).exit_code == 1

    @pytest.mark.sweep(slow=1)
    @pytest.mark.parametrize(
        "settings",
        [
            "endpoint_url = {0}",
            "endpoint_url = {0}/no\nservices = own\n[services own]\ns3 =\n  endpoint_url = {0}",
        ],
    )
    def test_the_endpoint_of_a_profile(self, bucket, settings, monkeypatch):
        endpoint = os.environ["AWS_ENDPOINT_URL"]
        bucket.store({"a.log": FRESH})
        Path("config").write_text(
            f"[default]\nendpoint_url = {endpoint}/no\n[profile ci]\n{settings.format(endpoint)}"
        )
        monkeypatch.setenv("AWS_CONFIG_FILE", str(Path("config").absolute()))
        monkeypatch.delenv("AWS_ENDPOINT_URL_S3")
        assert storage._client().meta.endpoint_url == endpoint  # The environment comes first.
        monkeypatch.delenv("AWS_ENDPOINT_URL")
        monkeypatch.setenv("AWS_PROFILE", "ci")
        # This must hold before any request is sent.
        assert storage._client().meta.endpoint_url == endpoint
        assert bucket.find("*") == ["a.log"]
