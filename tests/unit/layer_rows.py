#!/usr/bin/python3
"""The rule for client/ and tools/ accepts what the architecture allows, and refuses each kind of violation."""
import sys

sys.dont_write_bytecode = True
from harness.outside import load  # noqa: E402

rule, rows = load('ci/rules/rule.py'), load('ci/rules/rows.py')
tap, text = rule.Tap(), rule.text


def expect(refused, name, violations):
    verb = 'refuses' if refused else 'accepts'
    tap.check(f'{verb} {name}', [] if bool(violations) == refused else [repr(violations)])


for refused, file, header in [
        (False, 'client/custody/a.c', 'client/store/store.h'), (False, 'client/store/a.c', 'client/identity/a.h'),
        (True, 'client/store/a.c', 'client/custody/custody.h'), (True, 'client/app.c', 'client/team/team.h'),
        (False, 'tools/agent/a.c', 'tools/cli/launch.h'), (True, 'tools/cli/a.c', 'tools/agent/command.h'),
        (True, 'tools/secret/a.c', 'tools/agent/command.h'), (False, 'tools/attest/a.c', 'core/attest/attest.h'),
        (True, 'tools/key/a.c', 'core/attest/attest.h'), (True, 'tools/console/a.c', 'daemons/agent/agent.h')]:
    expect(refused, f'{header} in {file}', rows.refuses_include(file, header))

for refused, file in [(False, 'client/app.c'), (False, 'tools/boot/grub/a.c'), (True, 'client/a.c'),
                      (True, 'tools/a.h'), (True, 'client/new/a.c')]:
    expect(refused, file, list(rows.misplaced([file])))
expect(True, 'a listed file that is gone', rows.stale([]))

for refused, file, code in [
        (False, 'client/kv/a.c', 'void pl_a(void)\n{\n    pl_b();\n}\n'),
        (True, 'client/base/a.c', 'void pl_a(void)\n{\n    pl_b();\n}\n'),
        (True, 'client/base/pointer.c', 'static void (*const a)(void) = pl_b;\n'),
        (True, 'client/base/inline.h', 'static inline void pl_a(void) { pl_b(); }\n'),
        (False, 'client/internal.h', 'void pl_b(void);\n')]:
    graph = rows.calls({file: code, 'client/keys/b.c': 'void pl_b(void) {}\n'})
    expect(refused, f'a function of keys/ in {file}', rows.upward_calls(graph, lambda *_: False))

for n in 15, 16:
    ring = {f'client/hsm/{i}.c': f'void pl_{i}(void) {{ pl_{(i + 1) % n}(); }}\n' for i in range(n)}
    expect(n == 16, f'a cycle of {n} files', rows.large_cycles(rows.calls(ring)))

page = text('docs/ARCHITECTURE.md')
expect(False, 'the documented tables', list(rows.undocumented(page)))
expect(True, 'another row in them', list(rows.undocumented(page.replace('| `client/base`', '| `client/kv`'))))
tap.end()
