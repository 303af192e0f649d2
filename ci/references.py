"""Finds the files that a C source includes, and those that a script imports or names by a path.

This reads the text and runs nothing, so it misses a path that a script computes. In doubt it finds too much."""
import os
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator

from counts import ROOT

C_SOURCES = '.c', '.h', '.def'
SCRIPTS = '.py', '.sh', 'meson.build'
INCLUDE = re.compile(r'^\s*#\s*(?:include|embed)\s*["<](.*?)[">]', re.M)
DOCSTRING = re.compile(r'(?:\A(?:#[^\n]*\n)*|:\n *)""".*?"""', re.S)
COMMENT = re.compile(r'(?:^|  )# .*', re.M)
IMPORT = re.compile(r'^\s*(?:from ([\w.]+) )?import (\([^)]*|.*)', re.M)
JOINED_PATH = re.compile(r'''['"]tests['"](?:, ['"][\w.]+['"])+''')  # the arguments of os.path.join()
BETWEEN_PARTS = re.compile(r'''['"] / f?['"]''')  # of a pathlib.Path
VARIABLE_START = re.compile(r''' / f?['"]|\$\w+/''')  # a variable stands for the start of the path


def folders_above(name: str) -> Iterator[str]:
    while name := os.path.dirname(name):
        yield name


class References:
    """The references from `readers` to `names`. Paths are relative to the tree, and a name may have been deleted."""

    def __init__(self, readers: Iterable[str], names: Iterable[str]) -> None:
        self.names = set(names)
        self.below: dict[str, set[str]] = defaultdict(set)
        self.by_basename: dict[str, set[str]] = defaultdict(set)
        for name in self.names:
            self.by_basename[os.path.basename(name)].add(name)
            for folder in folders_above(name):
                self.below[folder].add(name)
        self.named_by = {reader: self.find(reader) - {reader} for reader in readers
                         if reader.endswith(C_SOURCES + SCRIPTS) and (ROOT / reader).is_file()}

    def find(self, reader: str) -> set[str]:
        text = (ROOT / reader).read_text(errors='replace')
        if reader.endswith(C_SOURCES):
            return {name for word in INCLUDE.findall(text) for name in self.included(reader, word)}
        text = COMMENT.sub('', DOCSTRING.sub('', text))
        return self.imported(reader, text) | self.mentioned(reader, text)

    def included(self, reader: str, word: str) -> set[str]:
        """Returns the file beside the reader, or else every file that some include folder could give."""
        beside = os.path.normpath(os.path.join(os.path.dirname(reader), word))
        if beside in self.names and (ROOT / beside).exists():
            return {beside}
        ending = '/' + word.rpartition('../')[2]
        return {name for name in self.by_basename[os.path.basename(word)] if f'/{name}'.endswith(ending)}

    def imported(self, reader: str, text: str) -> set[str]:
        modules = [f'{package}.{word}'.strip('.') for package, words in IMPORT.findall(text)
                   for word in ['', *re.findall(r'[\w.]+', words)]]
        return self.names & {f'{folder}/{module.replace(".", "/")}{suffix}' for module in modules
                             for folder in (os.path.dirname(reader), 'tests') for suffix in ('.py', '/__init__.py')}

    def mentioned(self, reader: str, text: str) -> set[str]:
        """A word without a slash can name only a file beside the reader. A path to another folder of tests/ names all
        files in it, but must begin with tests/ or ../, because many routes of the API look like such folders."""
        here, own_folders = os.path.dirname(reader), set(folders_above(reader))
        words = set(re.findall(r'[\w./-]+', VARIABLE_START.sub(' /', BETWEEN_PARTS.sub('/', text))))
        words |= {'/'.join(re.findall(r'[\w.]+', parts)) for parts in JOINED_PATH.findall(text)}
        found = self.names & {os.path.join(here, word) for word in words}
        for word in (word for word in words if '/' in word):
            for path in {os.path.normpath(os.path.join(start, word.lstrip('/'))) for start in (here, 'tests', '')}:
                if path in self.names:
                    found.add(path)
                elif path.startswith('tests/') and path not in own_folders and re.search(r'(tests|\.\.)/', word):
                    found |= self.below.get(path, set())
        return found

    def readers_of(self, names: Iterable[str]) -> dict[str, str]:
        """Maps each file that refers to one of these, directly or through others, to one that it reaches."""
        reached = {name: name for name in names}
        latest = set(reached)
        while latest:
            found = {reader: reached[min(named & latest)] for reader, named in self.named_by.items()
                     if reader not in reached and not named.isdisjoint(latest)}
            reached.update(found)
            latest = set(found)
        return {reader: name for reader, name in reached.items() if reader != name}

    def reached_from(self, readers: Iterable[str]) -> set[str]:
        """Returns these files, and all that they refer to, directly or through others."""
        reached: set[str] = set()
        latest = set(readers)
        while latest:
            reached |= latest
            latest = {name for reader in latest for name in self.named_by.get(reader, ())} - reached
        return reached
