"""`Texts` behaves like a list of strings."""

import random
from itertools import pairwise

import pyarrow as pa
import pytest

from tracekit.history.models.texts import Texts


@pytest.mark.parametrize("seed", range(40))
def test_strings_agree_with_a_list(seed):
    rng = random.Random(seed)
    first, recorded, added = (
        ["".join(rng.choices("aé", k=rng.randint(0, 2))) for _ in range(rng.randint(0, most))]
        for most in (2, 9, 3)
    )
    array = pa.array(["cut off", *recorded], rng.choice([pa.string(), pa.large_string()]))[1:]
    texts = Texts(first, array)
    plain = [*first, *recorded, *added, "\ud800"]
    for text in plain[len(texts) :]:
        texts.append(text)
    assert list(texts) == plain
    assert [texts[code] for code in range(-len(plain), len(plain))] == plain * 2
    for text in (*plain, "absent"):
        assert texts.positions(text) == [code for code, other in enumerate(plain) if other == text]
    data, offsets = texts.encode()
    parts = [data[start:end].tobytes() for start, end in pairwise(offsets)]
    assert parts == [text.encode(errors="surrogatepass") for text in plain]
