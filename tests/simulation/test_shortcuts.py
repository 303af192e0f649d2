#!/usr/bin/python3
"""The simulator's shortcuts skip repeated work, and change no result and no trace.

    test_shortcuts.py SIMULATOR CASES PLEIAD        CASES is the program of shortcut_cases.c
"""
import hashlib
import os
import re
import subprocess
import sys

from harness import simulator_launch as launch
from harness.e2e_scene import ok, play, work

SIMULATOR, CASES, PLEIAD = map(os.path.abspath, sys.argv[1:])
BUILD = os.path.dirname(os.path.dirname(PLEIAD))
ALWAYS, SECOND_TIME, NEVER = ['skipped'] * 2, ['computed', 'skipped'], ['computed'] * 2
# The cases that take a shortcut. Every other one is computed, and every other signature or point is refused.
SHORTCUTS = {
    **{f'{curve}: a signature of this run': ALWAYS for curve in ('P-256', 'P-384')},
    **{f'{kind}: a signature from elsewhere': SECOND_TIME for kind in ('P-256', 'P-384', 'Ed25519')},
    'point: a public key': SECOND_TIME,
    'product: a public key by -1': SECOND_TIME,
    **{f'hash: {name}': SECOND_TIME for name in ('a large file', 'a shorter one', 'after another byte',
                                                 'with SHA-224', 'with another last byte')},
    'write: zeros at the end': ['skipped'],
}
DEPLOYMENT = '''cd /mnt/t && $0 dev up --sole-owner --replicas 1 --threshold 1 --vaults 2 && echo message >message &&
    $0 key create --name joint --type ed25519 --threshold 2 -n 2 && $0 sign --key joint --json message &&
    $0 key create --name plain --type p384 && $0 sign --key plain --json message'''


def parsed(output):
    """Maps each case to its results, and to whether each of them was skipped."""
    results, ways = {}, {}
    for name, result, way in (line.split('\t') for line in output.splitlines()):
        results.setdefault(name, []).append(result)
        ways.setdefault(name, []).append(way)
    return results, ways


def simulated(program, *options, argument=''):
    """Runs the cases under this program's name, which decides the shortcuts that they get."""
    run = launch.simulate(SIMULATOR, *options, 'bash', '-c', f'cd /mnt/t && exec -a {program} "$0" {argument}', CASES,
                          folders={'build': BUILD})
    assert run.status == 0, run.output
    return parsed(run.output)


def skipped(ways):
    return {name for name, each in ways.items() if 'skipped' in each}


def test_cases():
    real, _ = parsed(subprocess.run([CASES], cwd=work, stdout=subprocess.PIPE, text=True, check=True).stdout)
    results, ways = simulated('pleiad-simd')
    ok('the table names only cases that exist', SHORTCUTS.keys() <= real.keys(), real)
    for name, wanted in real.items():
        way = SHORTCUTS.get(name, NEVER[:len(wanted)])
        is_verdict = name.startswith(('P-', 'Ed25519', 'point'))
        verdicts = ['accepted' if name in SHORTCUTS else 'refused'] * 2
        ok(f"{name} has the library's result, and is {' and then '.join(dict.fromkeys(way))}",
           (results[name], ways[name]) == (wanted, way) and (wanted == verdicts or not is_verdict),
           wanted, results[name], ways[name])
    results, ways = simulated('pleiad-simd', '--no-shortcuts')
    ok('--no-shortcuts computes everything', results == real and not skipped(ways), results, ways)
    results, ways = simulated('pleiad')
    ok('only a simulated machine remembers what it hashes',
       results == real and skipped(ways) == {name for name in SHORTCUTS if not name.startswith('hash')}, results, ways)
    results, ways = simulated('openssl')
    ok("other programs' cryptography takes no shortcut",
       results == real and skipped(ways) == {'write: zeros at the end'}, results, ways)


def test_loaded_library():
    """Python loads OpenSSL with dlopen(), and that library's calls of its own functions reach the simulator's."""
    run = launch.simulate(SIMULATOR, '/usr/bin/python3', '-BIS', '-c',
                          'import _hashlib; print(_hashlib.openssl_sha256(bytes(100000)).hexdigest())')
    ok('a library that is loaded later still works', run.output.strip() == hashlib.sha256(bytes(100000)).hexdigest(),
       run.output)


def test_random_bytes():
    small, large, other = (simulated('pleiad', f'--seed={seed}', argument=size)[0]
                           for seed, size in ((1, 16), (1, 5000), (2, 16)))
    ok("OpenSSL's random bytes depend on the seed, but not on earlier allocations", small == large != other,
       small, large, other)


def test_trace():
    """The summary has the hash of the trace, and then the number of shortcuts."""
    def run(*options):
        status, output, _ = launch.measured([SIMULATOR, f'--bind=build={BUILD}', *options, 'sh', '-c', DEPLOYMENT,
                                             PLEIAD], launch.ENVIRONMENT)
        assert status == 0, output
        return re.fullmatch(r'(.*), (\d+) shortcuts\n', output, re.S).groups()

    (short, taken), (full, none) = run(), run('--no-shortcuts')
    ok('a deployment takes shortcuts unless they are turned off', int(taken) > 0 and none == '0', taken, none)
    ok('and has the same output and trace either way', short == full, short, full)


def test():
    if reason := launch.obstacle(SIMULATOR):
        ok('the shortcuts # SKIP ' + reason, True)
        return
    test_cases()
    test_loaded_library()
    test_random_bytes()
    test_trace()


play(test, lambda: None)
