"""Finds text in the files of a node, in each form that the node stores.

    from storage import traces
    needle = traces.needle("subject")
    traces.kinds(node, [needle])   # {"wal", "groups", ...}
    traces.find(node, [needle])    # {path: the needles that it has}

Case is ignored. A test must first assert that it finds its text.
"""

import base64
import codecs
import contextlib
import ctypes
import functools
import hashlib
import os
import re
import sqlite3
import struct
from collections.abc import Iterable, Iterator
from pathlib import Path

import murder

ZSTD = ctypes.CDLL("libzstd.so.1")
ZSTD.ZSTD_createDCtx.restype = ctypes.c_void_p
ZSTD.ZSTD_findFrameCompressedSize.restype = ctypes.c_size_t
ZSTD.ZSTD_decompress_usingDict.restype = ctypes.c_size_t
ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"
FRAME_MAX = 1 << 20
UNUSED = bytes(256)  # most of a small database or log
SQLITE_MAGIC = b"SQLite format 3\0"
SEGMENT_BLOCK = 4096
SEGMENT_IMAGE_BLOCKS_AT = 44  # struct header in search/segment.c


def needle(name: str) -> bytes:
    """A word that no other text has, and whose trigrams are rare."""
    digest = hashlib.sha256(name.encode()).digest()
    return bytes(b"bcdfghjkmpqvwxyz"[byte % 16] for byte in digest[:24])


def dictionary() -> bytes:
    """The one that bodies are compressed with."""
    source = Path(murder.ROOT, "src/store/bodies/body_dictionary.c")
    pieces = re.findall(r'^\t"(.*)",$', source.read_text("ascii"), re.M)
    return codecs.decode("".join(pieces), "unicode_escape").encode("latin-1")


DICTIONARY = dictionary()
CONTEXT = ctypes.c_void_p(ZSTD.ZSTD_createDCtx())


def frames(data: bytes) -> Iterator[bytes]:
    """The content of each zstd frame, wherever it begins."""
    out = ctypes.create_string_buffer(FRAME_MAX)
    for match in re.finditer(re.escape(ZSTD_MAGIC), data):
        rest = data[match.start() : match.start() + FRAME_MAX]
        size = ZSTD.ZSTD_findFrameCompressedSize(
            rest, ctypes.c_size_t(len(rest))
        )
        if size > len(rest):
            continue
        length = ZSTD.ZSTD_decompress_usingDict(
            CONTEXT,
            out,
            ctypes.c_size_t(FRAME_MAX),
            rest,
            ctypes.c_size_t(size),
            DICTIONARY,
            ctypes.c_size_t(len(DICTIONARY)),
        )
        if length <= FRAME_MAX:
            yield ctypes.string_at(out, length)


def forms(word: bytes) -> list[bytes]:
    """The word, and its base64 at each of the three alignments."""
    encoded = [base64.b64encode(bytes(n) + word)[4:-4] for n in range(3)]
    return [form.lower() for form in (word, *encoded)]


@functools.cache
def trigram_words(word: bytes) -> str:
    """As trigram_word in src/imap/index/trigrams.c."""
    words = []
    for at in range(len(word) - 2):
        value = int.from_bytes(word[at : at + 3], "big") * 0x3779B1 % (1 << 24)
        value ^= value >> 12
        digits = (value >> shift & 31 for shift in range(20, -1, -5))
        words.append(
            "".join("0123456789abcdefghijklmnopqrstuv"[n] for n in digits)
        )
    return " ".join(f'"{each}"' for each in words)


def is_indexed(data: bytes, word: bytes) -> bool:
    """Whether a segment of the search index has a row with all trigrams."""
    start = data.find(SQLITE_MAGIC)
    if start < 0:
        return False
    (blocks,) = struct.unpack_from("=I", data, SEGMENT_IMAGE_BLOCKS_AT)
    image = data[start : start + blocks * SEGMENT_BLOCK]
    if len(image) < blocks * SEGMENT_BLOCK:  # it is being written
        return False
    # Segments are not synced, so a power cut may leave one that is torn.
    with (
        contextlib.suppress(sqlite3.DatabaseError),
        contextlib.closing(sqlite3.connect(":memory:")) as db,
    ):
        db.deserialize(image)
        return any(
            db.execute(
                "SELECT rowid FROM t WHERE t MATCH ?", [trigram_words(form)]
            ).fetchone()
            for form in (word.lower(), word.upper())
        )
    return False


def files(node: murder.Node) -> Iterator[tuple[str, bytes]]:
    """The node's files, and the deleted ones that its process has open."""
    paths = {
        str(path): path
        for path in (
            Path(folder, name)
            for folder, _, names in os.walk(node.data)
            for name in names
        )
    }
    if node.process and node.process.poll() is None:
        for link in Path(f"/proc/{node.process.pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                name = str(link.readlink())
                if name.startswith(node.data) and name.endswith("(deleted)"):
                    paths[name] = link
    for name, path in paths.items():
        with contextlib.suppress(FileNotFoundError):
            if path.is_file():
                yield os.path.relpath(name, node.data), path.read_bytes()


def find(node: murder.Node, needles: Iterable[bytes]) -> dict[str, set[bytes]]:
    """The needles in each file that has any, by its path below `data`."""
    words = {word: forms(word) for word in needles}
    found = {}
    for name, data in files(node):
        text = b"\0".join([data, *frames(data)]).replace(UNUSED, b"\0")
        text = text.replace(b"\r\n", b"").lower()
        here = {
            word
            for word, spellings in words.items()
            if any(spelling in text for spelling in spellings)
            or (name.startswith("search/") and is_indexed(data, word))
        }
        if here:
            found[name] = here
    return found


def kinds(node: murder.Node, needles: Iterable[bytes]) -> set[str]:
    """The folders directly below `data` in which `find` finds something."""
    return {Path(name).parts[0] for name in find(node, needles)}
