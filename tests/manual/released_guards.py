#!/usr/bin/python3
"""released.py notices each kind of break, and each kind of wrong row. The release here is made up."""
from released import Release, Tap, apply, is_row_needed, row_faults
from shown_names import Names

PAGE, EXAMPLE = 'docs/guides/page.md', 'examples/program.c'
FILES = {
    'CHANGELOG.md': '# Release notes\n',
    'docs/man/pleiad.1': '.It Fl -dir Ar DIR\n',
    'docs/man/pleiad-key.1': '.Sh SYNOPSIS\n.Nm pleiad key list | vanish\n.Op Fl -faded\n.Op Fl Q\n'
                             '.Nm pleiad dissolve\n.Sh DESCRIPTION\n',
    'docs/man/pleiad-vaultd.8': '.Sh SYNOPSIS\n.Nm\n.Sh DESCRIPTION\n.It Fl -listen\n.It Fl -melted\n',
    'include/pleiad/sdk.h': 'bool pl_ok(pl_err e); void pl_vanish(void);\n',
    'sdk/python/pleiad/_client.py': '    def open_key(self):\n    def vanish_key(self):\n',
}
NOT_RUN = '<!-- no run: why -->\n```sh\n%s\n```\n'
RUN = '<!-- run: story -->\n```sh\n%s\n```\n'

# A page, and the names that must be found missing.
PAGES = [
    (NOT_RUN % 'pleiad key list --dir d | curl --faded; pleiad-vaultd --listen a', []),
    ('Call `pl_ok` or `open_key`.', []),
    (NOT_RUN % 'pleiad key vanish', ['pleiad key vanish']),
    (NOT_RUN % 'x=$(pleiad dissolve)', ['pleiad dissolve']),
    (NOT_RUN % 'pleiad key list \\\n    --faded=1 -Q', ['pleiad key list --faded', 'pleiad key list -Q']),
    (NOT_RUN % 'sudo pleiad-vaultd --melted', ['pleiad-vaultd --melted']),
    ('Run `pleiad key\nvanish`.', ['pleiad key vanish']),
    ('Run `key vanish`.', ['pleiad key vanish']),
    ('Add `--faded`.', ['--faded']),
    ('Call `pl_vanish` or `client.vanish_key()`.', ['pl_vanish', 'vanish_key']),
]

# A file, a row for it, and whether the row is needed, as `names` and as `run` see it. None leaves the answer to `run`.
NEEDS = [
    (PAGE, '`pleiad key vanish`', {'old': 'vanish', 'new': 'list'}, True, True),
    (PAGE, '`pleiad key list`', {'old': 'key list', 'new': 'key list --dir d'}, False, False),
    (PAGE, RUN % 'false', {'old': 'false', 'new': 'true'}, None, True),
    (PAGE, RUN % 'true', {'old': 'true', 'new': ':'}, None, False),
    (EXAMPLE, '#include <pleiad/sdk.h>\nint main(void) { pl_vanish(); }\n', {'ported': True}, True, True),
    (EXAMPLE, '#include <pleiad/sdk.h>\nint main(void) { return pl_ok(0); }\n', {'ported': True}, False, False),
]

# How a row differs from a valid one, and the words that refuse it.
VALID_ROW = {'files': [PAGE], 'old': 'vanish', 'new': 'list', 'step': 'Use `key list`\ninstead.'}
ROWS = [
    ({}, ''),
    ({'step': 'Use another command.'}, 'no such step'),
    ({'step': 'Release notes'}, 'no such step'),
    ({'old': 'other'}, 'lacks the old text'),
    ({'files': ['docs/guides/other.md']}, 'has no docs/guides/other.md'),
    ({'ported': True}, 'either'),
]

tap, names = Tap(), Names(FILES)
for page, expected in PAGES:
    found = names.gone_from(page)
    tap.check(f'{page!r} lacks {expected}', [] if found == expected else [f'found {found}'])
for path, text, change, *expected in NEEDS:
    files = {**FILES, path: text}
    release, without = Release(apply([{'files': [path], **change}], files), names), Release(files, names)
    found = [is_row_needed(path, without, release, may_run) for may_run in (False, True)]
    tap.check(f'{text!r} needs its row: {expected}', [] if found == expected else [f'found {found}'])
for change, words in ROWS:
    found = ' '.join(row_faults({**VALID_ROW, **change}, {**FILES, PAGE: 'vanish'},
                                '# Release notes\n* Use `key\n  list` instead.\n'))
    tap.check(f'a row with {change} gives "{words}"', [] if words in found and bool(words) == bool(found) else [found])
tap.end()
