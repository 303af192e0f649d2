#!/usr/bin/python3
"""Reading order: each source of the vault is in a step of docs/review/SOUNDNESS.md, or in its list of what is left out.

The vault's sources are those that the same page counts as its trusted code. The test review_rules checks that the build
uses no others. A step or the list may name a file or a whole folder.
"""
import re
from collections.abc import Iterator

from mentions import mentions
from rows import section_of
from rule import Tap, files, text

PAGE = 'docs/review/SOUNDNESS.md'
STEPS, LEFT_OUT = 'A reading order for auditors', 'What the reading order leaves out'


def is_in(file: str, paths: set[str]) -> bool:
    return any(f'{file}/'.startswith(f'{path}/') for path in paths)


def vault_sources(page: str, tree: list[str]) -> list[str]:
    """Selects the C files as the page's command `git ls-files` does."""
    words = ' '.join(re.findall(r'^git ls-files (.*?) \|$', page, re.M)).split()
    excluded = {word.strip("':!") for word in words if word.startswith("':!")}
    return [file for file in tree if file.endswith('.c') and is_in(file, set(words)) and not is_in(file, excluded)]


def named(page: str, heading: str) -> set[str]:
    table = '\n'.join(re.findall(r'^\|.*', section_of(page.replace('\n###', '\n##'), heading), re.M))
    return {path for _, path, introduces in mentions(PAGE, table) if not introduces}


def violations(page: str, tree: list[str]) -> Iterator[str]:
    sources, read, left_out = vault_sources(page, tree), named(page, STEPS), named(page, LEFT_OUT)
    if not sources:
        yield f'{PAGE}: the command that lists the trusted code selects no file'
    for file in sources:
        if is_in(file, read) == is_in(file, left_out):
            fault = 'both a step and' if is_in(file, read) else 'neither a step nor'
            yield f'{PAGE}: {file} is in {fault} "{LEFT_OUT}"'
    for path in sorted(left_out):
        if not any(is_in(file, {path}) for file in sources):
            yield f'{PAGE}: {path} is left out, but is no source of the vault'


if __name__ == '__main__':
    tap = Tap()
    tap.check("the reading order accounts for each of the vault's sources",
              list(violations(text(PAGE), files('.c', whole=True))))
    tap.end()
