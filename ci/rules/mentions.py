"""Finds the files and folders of the source tree that a page names, for names.py and reading_order.py.

A name is in backticks, or follows .Pa in a manual page. It is relative to a folder in these cases:

* After "in `FOLDER`:", "in `FOLDER`," or "in that folder", up to a semicolon or the end of the sentence.
* A source file's name, or a path, that is otherwise not found may be relative to the page's own folder or to include/.
* In a table's row that begins with folders, a plain word such as team/ is a subfolder of one of them.
"""
import os
import re
from collections.abc import Iterator

TOP = ('core/', 'platform/', 'daemons/', 'client/', 'tools/', 'integrations/', 'tests/', 'bench/', 'ci/', 'docs/',
       'include/', 'examples/', 'sdk/', 'packaging/', 'demos/')
SOURCES = ('.c', '.h', '.def', '.py', '.sh', '.pml', '.tsv')
TOKEN = re.compile(r'\[`[^`\n]+`\]\((?P<link>[\w./-]+)\)'
                   r'|\b[Ii]n\s+`(?P<folder>[\w./-]+)`(?P<mark>[:,])'
                   r'|(?P<same>\b[Ii]n\s+(?:that|this|its|the\s+same)\s+folder)'
                   r'|`(?P<word>[^`\n]+)`|^\.Pa (?P<page_word>\S+)'
                   r'|(?<= )(?P<plain>[a-z_]+/)(?=[ ,.])'
                   r'|(?P<end>[;|]|\.(?=\s)|\n(?=\n|\s*(?:\*|\d+\.) ))', re.M)


def without_code_blocks(source: str) -> str:
    return re.sub(r'^```.*?^```', lambda m: '\n' * m[0].count('\n'), source, flags=re.M | re.S)


def first_existing(name: str, folders: list[str]) -> str:
    """The path of `name` in the first folder that has it, or else in the first folder."""
    paths = [os.path.normpath(os.path.join(folder, name)) for folder in folders]
    return next(filter(os.path.exists, paths), paths[0])


def free_name(word: str, here: str) -> str | None:
    """The path for a word outside any folder's scope, or None if the word names nothing in the tree."""
    if word.startswith('/'):
        return None
    if word.startswith(TOP) or word.endswith(SOURCES):
        return first_existing(word, ['', here, 'include'])
    first, slash, _ = word.partition('/')
    if here and slash and first[0] != '.' and os.path.isdir(os.path.join(here, first)):
        return first_existing(word, [here])
    return None


def mentions(page: str, source: str) -> Iterator[tuple[int, str, bool]]:
    """Yields the line and path of each name, and whether it only introduces the names in its folder."""
    source, here = without_code_blocks(source), os.path.dirname(page)
    lines = source.splitlines()
    scope, is_list, last = '', False, ''
    for m in TOKEN.finditer(source):
        line, path = source.count('\n', 0, m.start()) + 1, None
        word = m['word'] or m['page_word']
        if m['end']:
            scope = ''
            last = last if m['end'] in ';.' else ''
        elif m['link']:
            path = first_existing(m['link'], [here])
        elif m['folder']:
            path = free_name(m['folder'].rstrip('/') + '/', here)
            scope, is_list = path or '', m['mark'] == ':'
        elif m['same']:
            scope, is_list = last if os.path.isdir(last) else os.path.dirname(last), False
        elif m['plain']:
            row = re.match(r'\| (`.*?) \|', lines[line - 1])
            folders = [name for name in re.findall(r'`(.*?)`', row[1]) if name.startswith(TOP)] if row else []
            path = first_existing(m['plain'], folders) if folders else None
        elif re.fullmatch(r'[\w./-]+', word):
            is_relative = scope and not word.startswith(TOP) and (is_list or re.search(r'[./]', word))
            path = first_existing(word, [scope]) if is_relative else free_name(word, here)
        if path:
            last = path
            yield line, path, bool(m['folder'])
