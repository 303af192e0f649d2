#!/usr/bin/python3
"""The fixtures of each release after 0.6.0 take at most 3 MB, because every clone keeps them for ever. TAP."""
import os
from pathlib import Path

from harness.e2e_scene import ok, play, work

HERE = Path(__file__).resolve().parent
LIMIT = 3_000_000
EXEMPT = "0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0"


def oversized(root):
    """Returns the bytes of each release's folder that exceeds the limit."""
    sizes = {folder.name: sum(file.stat().st_size for file in folder.rglob("*") if file.is_file())
             for folder in root.glob("[0-9]*") if folder.name not in EXEMPT}
    return {release: size for release, size in sizes.items() if size > LIMIT}


def test_cases():
    """Each folder has two files, of which one is in a subfolder."""
    for name, release, size, is_refused in [
            ("a folder at the limit passes", "0.7.0", LIMIT, False),
            ("one more byte is refused", "0.7.0", LIMIT + 1, True),
            ("so it is in the next patch release", "0.6.1", LIMIT + 1, True),
            ("and in a release whose name sorts before 0.6.0", "0.10.0", LIMIT + 1, True),
            ("release 0.6.0 is exempt", "0.6.0", LIMIT + 1, False)]:
        root = Path(work, name)
        (root / release / "folder").mkdir(parents=True)
        for file, part in ("first", size // 2), ("folder/second", size - size // 2):
            (root / release / file).touch()
            os.truncate(root / release / file, part)
        ok(name, oversized(root) == ({release: size} if is_refused else {}), oversized(root))


def test():
    test_cases()
    ok(f"no release after 0.6.0 has more than {LIMIT} bytes of fixtures", not oversized(HERE), oversized(HERE),
       "tests/compat/README.md says how to keep them small.")


play(test, lambda: None)
