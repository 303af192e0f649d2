#!/usr/bin/python3
"""What the bindings and the manual repeat of pleiad/sdk.h agrees with it."""
import ctypes as c
import re
from pathlib import Path

from harness.outside import load
from harness.reference import ok, play, run

ROOT = Path(__file__).resolve().parents[3]
native = load('sdk/python/pleiad')._native


def text(*patterns):
    return ''.join(file.read_text() for pattern in patterns for file in ROOT.glob(pattern))


def rust_structs():
    types = {'bool': c.c_bool, 'u32': c.c_uint32, 'c_int': c.c_int, 'usize': c.c_size_t, 'Bytes': native.Bytes,
             'Text': c.c_void_p, 'Handle': c.c_void_p, '*const': c.c_void_p}
    for name, body in re.findall(r'#\[repr\(C\)\]\npub struct (\w+) \{(.*?)\}', text('sdk/rust/src/ffi.rs'), re.S):
        fields = [(field, types[kind]) for field, kind in re.findall(r'(\w+): ([*\w]+)', body)]
        yield type(name, (c.Structure,), {'_fields_': fields})


def conditions(struct):
    """A struct with a size may be shorter than C's, but must not end in padding, which C could read as a member."""
    name = 'struct pl' + re.sub('[A-Z]', lambda m: '_' + m[0].lower(), struct.__name__)
    for field, _ in struct._fields_:
        place = getattr(struct, field)
        yield f'offsetof({name}, {field}) == {place.offset} && sizeof((({name} *)0)->{field}) == {place.size}'
    yield f'{c.sizeof(struct)} == ' + (str(place.offset + place.size) if hasattr(struct, 'size') else f'sizeof({name})')


def test():
    python = [value for value in vars(native).values() if hasattr(value, '_fields_')]
    for language, structs in ('Python', python), ('Rust', list(rust_structs())):
        source = ''.join(f'_Static_assert({c}, "{c}");\n' for struct in structs for c in conditions(struct))
        done = run('gcc', '-fsyntax-only', '-xc', '-include', ROOT / 'include/pleiad/sdk.h', '-I', ROOT / 'include',
                   '-', input=source)
        ok(f"{language}'s structs have the layout of C's", structs and done.returncode == 0, done.stderr)
    actions = re.findall(r'^    \{"([a-z.]+)"', text('client/sdk/manage.c'), re.M)
    described = re.findall(r'^\.It Cm (\S+)', text('docs/man/libpleiad-sdk.3'), re.M)
    ok('the manual describes each action', actions and actions == described, str(set(actions) ^ set(described)))
    for language, example in ('python', 'billing.py'), ('go', 'billing/main.go'), ('rust', 'billing.rs'):
        ok(f'the README of sdk/{language} shows the example that is tested',
           (ROOT / 'sdk' / language / 'examples' / example).read_text() in text(f'sdk/{language}/README.md'))


play(test, lambda: None)
