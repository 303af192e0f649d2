#!/usr/bin/python3
"""The rules that keep the reviewers' pages true accept the tree, and refuse each kind of violation.

usage: review_rules.py BUILD"""
import os
import subprocess
import sys

sys.dont_write_bytecode = True
from harness.outside import load  # noqa: E402

build = os.path.abspath(sys.argv[1])
rule, _, mentions, order, unsealing = (load(f'ci/rules/{name}.py')
                                       for name in ('rule', 'rows', 'mentions', 'reading_order', 'unsealing'))
tap = rule.Tap()


def expect(name, violations, reason=None):
    """Without a reason, there must be no violation."""
    found = list(violations)
    holds = any(reason in line for line in found) if reason else not found
    tap.check(f'{"refuses" if reason else "accepts"} {name}', [] if holds else [repr(found)])


def edited(text, was, now):
    assert was in text, was
    return text.replace(was, now)


page, sources = rule.text(unsealing.PAGE), unsealing.vault_code()
graph = unsealing.uses(sources)


def with_code(file, source):
    return {place: names for place, names in graph.items() if place[0] != file} | unsealing.uses({file: source})


NEW, USE, PREPARE = 'daemons/vaultd/new.c', 'core/vault/ops/use.c', 'core/vault/prepare.c'
for name, changed, reason in [
        ('the vault', graph, None),
        ('a declaration', with_code(NEW, 'pl_err pl_record_open(int a);\n'), None),
        ('a new place', with_code(NEW, 'static int f(void)\n{\n    pl_version_open();\n}\n'), 'f uses pl_version_open'),
        ('one on a single line', with_code(NEW, 'int f(void) { pl_record_share(); }\n'), 'f uses pl_record_share'),
        ('a cipher without a row', with_code(NEW, 'int f(void) { pl_siv_open(); }\n'), 'f uses pl_siv_open'),
        ('a pointer in a table', with_code(NEW, 'static fn *const f[] = {pl_member_open};\n'), 'table or macro uses'),
        ('a macro', with_code(NEW, '#define OPEN(v) pl_version_open(v)\n'), 'table or macro uses'),
        ('a renamed place', with_code(USE, edited(sources[USE], 'open_whole', 'other')), 'other uses'),
        ('a moved place', with_code(USE, '') | unsealing.uses({NEW: sources[USE]}), f'{NEW}: open_whole uses'),
        ('a vanished place', with_code(USE, ''), 'has no open_whole'),
        ('another call in a place', with_code(USE, edited(sources[USE], 'pl_version_open', 'pl_gcm_open')),
         'open_whole uses pl_gcm_open')]:
    expect(name, unsealing.differences(page, changed), reason)
expect('an empty guard', unsealing.differences(edited(page, 'A permit to export a share', ''), graph), 'no guard')
expect('a page without ciphers', unsealing.differences(edited(page, '## Ciphers', '## Other'), graph), 'is missing')
expect("the vault's calls", unsealing.early_calls(page, graph))
early = with_code(PREPARE, edited(sources[PREPARE], 'pl_prepare_uses', 'pl_finish_uses'))
expect('a use before the decision', unsealing.early_calls(page, early), 'open_whole opens a key without a permit')

page, tree = rule.text(order.PAGE), rule.files('.c', whole=True)
for name, text, files, reason in [
        ('the reading order', page, tree, None),
        ('a new file in a folder that it names', page, [*tree, 'core/vault/ops/new.c'], None),
        ('a new file beside those that it names', page, [*tree, 'core/vault/new.c'], 'new.c is in neither'),
        ('a dropped folder', edited(page, '`rebuild/`, ', ''), tree, 'rebuild/steps.c is in neither'),
        ('a file in both lists', edited(page, '`boot.c`', '`turn.c`'), tree, 'turn.c is in both'),
        ('a file that is not linked', edited(page, '| `core/key` |', '| `client/base` |'), tree, 'is no source'),
        ('a page without the command', edited(page, 'git ls-files', 'find'), tree, 'selects no file')]:
    expect(name, order.violations(text, files), reason)
inputs = subprocess.check_output(['ninja', '-C', build, '-t', 'inputs', 'daemons/vaultd/pleiad-vaultd'], text=True)
built = {os.path.relpath(os.path.join(build, name)) for name in inputs.split() if name.endswith('.c')}
expect("the build's sources of pleiad-vaultd", sorted(built.intersection(tree) ^ set(order.vault_sources(page, tree))))

# With @ replaced by the first name, all that the text names exists. With the second, something does not.
for text, right, wrong in [
        ('`core/vault/@`', 'turn.c', 'roster.h'),
        ('In `core/vault`: `vault.h` and `@`', 'ops', 'roster'),
        ('in `core/vault`, `turn.c` for this, and\n  `@` for that', 'ops/use.c', 'use.c'),
        ('`core/vault/vault.h`; in that folder, `@`', 'turn.c', 'facts.c'),
        ('in `core/policy`: `facts.c`; `@`', 'core/policy/change.c', 'change.c'),
        ('| in `core/policy`: `facts.c` | `@` |', 'pl_name', 'change.c'),
        ('Read `@`.', 'table.h', 'turn.c'),
        ('Read `unit/@`.', 'rules', 'rule'),
        ('Include `pleiad/@`.', 'sdk.h', 'turn.h'),
        ('[`op.def`](../core/@/op.def)', 'key', 'api'),
        ('| `core/policy` | Its folders are team/ and @/. |', 'holds', 'member'),
        ('.Pa examples/@', 'sign.c', 'none.c')]:
    for name in right, wrong:
        found = mentions.mentions('tests/README.md', text.replace('@', name))
        expect(repr(text.replace('@', name)), (f'no {path}' for _, path, _ in found if not os.path.exists(path)),
               name if name == wrong else None)
tap.end()
