#!/usr/bin/python3
"""Constant time: the tests of suite ct under valgrind, built by gcc and clang at -O2 and -O3.

    ci/ct.py [CONFIG...]    of ct-gcc-O2 ct-gcc-O3 ct-clang-O2 ct-clang-O3; all without names
    ci/ct.py gcc            in the build of ./check, which compiles these tests and their subjects at -O2

The tests mark secrets as undefined memory; memcheck then reports every branch and
every address that depends on one, and the test fails. For threshold P-256, the suite
ct-traces compares Valgrind's traces for several secrets instead. It is slow, so in the build
of ./check only the release tier runs it.
"""
import sys
from meson import CONFIGS, test

VALGRIND = 'valgrind -q --error-exitcode=99 --track-origins=yes'


def passes(config):
    poisoned = test(config, ['ct'], VALGRIND)
    return (config == 'gcc' or test(config, ['ct-traces'])) and poisoned


every = [c for c in CONFIGS if c.startswith('ct-')]
wanted = sys.argv[1:] or every
if set(wanted) - {*every, 'gcc'}:
    sys.exit(__doc__)
failed = [config for config in wanted if not passes(config)]
if failed:
    print('# fails in ' + ' '.join(failed) + ', and passes in none' * (failed == wanted))
sys.exit(bool(failed))
