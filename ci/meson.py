#!/usr/bin/python3
"""The builds of the tree, one folder each under build/, and their tests as TAP.

    ci/meson.py build CONFIG [TARGET...] configure if need be, build
    ci/meson.py product CONFIG           the same for all but tests and benchmarks
    ci/meson.py programs [TARGET...]     the programs, linked from build/bin, and the plugins; warnings do not fail it
    ci/meson.py only TARGET...           the same for these targets alone, as a story of ./demo needs them
    ci/meson.py test CONFIG [SUITE...]   build, run these suites (without names all but ct); -SUITE leaves one out
    ci/meson.py tier TIER sanitize|gcc   build, run this configuration's share of a tier: check, long or release
    ci/meson.py promises                 build, run the tests of both compatibility promises

ci/tiers.py says which tier has a test, and which of the two builds runs it.
"""
import contextlib
import fcntl
import functools
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

sys.dont_write_bytecode = True
from counts import NOTE, PROGRESS, TIERS
from meson_tests import Test, run_all
from passes import selected_scopes, sources
from tiers import is_sanitized, suites, tier_of, unknown_tests
from turns import costs, left_out

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
COMPILER = subprocess.run([os.path.join(ROOT, 'packaging', 'compiler')], stdout=subprocess.PIPE, text=True).stdout.strip()
CLANG = 'clang-22'
# For builds that only tests run: a report needs lines, not variables, and lld links fastest.
INSTRUMENTED = ['-Ddebug=false', '-Dc_link_args=-fuse-ld=lld -Wl,--threads=1,--build-id=none', '-Db_lundef=false',
                '-Doptimization=1',
                '-Dc_args=-gline-tables-only -fno-sanitize-recover=all -fno-omit-frame-pointer']
STRICT = ['-Dwerror=true', '-Db_pch=true']

CONFIGS = {
    # Debug information costs the compiler time, and also each test that measures a program by hashing it.
    'gcc': (shlex.join([os.path.join(ROOT, 'ci', 'check-gcc'), COMPILER]),
            ['-Doptimization=g', '-Ddebug=false', '-Db_pch=true', '-Dct_check=true']),
    # Optimising instrumented code takes longer than it saves the tests, except in what core/meson.build calls hot.
    'sanitize': (CLANG, ['-Db_sanitize=address,undefined', *INSTRUMENTED, '-Doptimization=0', *STRICT]),
    'threads': (CLANG, ['-Db_sanitize=thread', *INSTRUMENTED, *STRICT]),
    'coverage': (CLANG, ['-Db_lundef=false', '-Doptimization=0', '-Ddebug=false',
                         '-Dc_args=-fprofile-instr-generate -fcoverage-mapping',
                         '-Dc_link_args=-fprofile-instr-generate -fuse-ld=lld']),
    'fuzz': (CLANG, ['-Dfuzz=true', *INSTRUMENTED]),
    **{f'ct-{name}-O{o}': (cc, ['-Dct_check=true', f'-Doptimization={o}', '-Dwerror=true',
                               '-Dc_args=-gdwarf-4 -g1'])  # what valgrind reads
       for name, cc in (('gcc', COMPILER), ('clang', CLANG)) for o in (2, 3)},
}
SANITIZE_ENV = {'ASAN_OPTIONS': 'detect_leaks=1:strict_string_checks=1:detect_stack_use_after_return=1:'
                                f'suppressions={ROOT}/ci/asan.txt',
                'UBSAN_OPTIONS': 'print_stacktrace=1', 'PL_ASAN': '1',
                'TSAN_OPTIONS': 'halt_on_error=1',
                'LSAN_OPTIONS': f'suppressions={ROOT}/ci/lsan.txt:print_suppressions=0'}
HUGE_PAGES = {'GLIBC_TUNABLES': 'glibc.malloc.hugetlb=1:glibc.malloc.top_pad=16777216'}  # fewer page faults in compilers
PRODUCT = ('client/', 'daemons/', 'integrations/', 'tools/')  # folders whose targets are defined without the tests
SANITIZED = ('sanitize', 'fuzz', 'threads')


def folder(config):
    return os.path.join(ROOT, 'build', config)


def quiet(command, **more):
    """Runs a command; shows its output only when it fails."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **more)
    if done.returncode:
        print(done.stdout)
        print(f'not ok - {" ".join(command)}')
        sys.exit(1)
    return done.stdout


def configure(config, needs_tests):
    """Returns the build folder of a configuration, which starts empty again if its compiler or options have changed.

    Defining the tests takes most of meson's time, so a new folder lacks them until somebody needs them."""
    cc, options = CONFIGS[config]
    out = folder(config)
    stamp, extent = Path(out, 'configured-as'), Path(out, 'tests-as')
    wanted = ' '.join([cc] + options)
    present = extent.read_text().split() if extent.exists() else []
    tests = 'true' if needs_tests or '-Dtests=true' in present else 'false'
    wanted_extent = [f'-Dtests={tests}', f'-Dbenchmarks={tests}',
                     '-Dfull_size=' + ('true' if os.environ.get('CHECK_FULL') else 'false')]
    if not stamp.exists() or stamp.read_text() != wanted:
        print(f'Configuring build/{config}', file=sys.stderr)
        stamp.unlink(missing_ok=True)
        shutil.rmtree(out, ignore_errors=True)  # meson does not recover from an interrupted setup
        quiet(['meson', 'setup', out, ROOT, *options, *wanted_extent], env={**os.environ, 'CC': cc})
        extent.write_text(' '.join(wanted_extent))
        stamp.write_text(wanted)
    elif present != wanted_extent:  # No object of the product changes.
        extent.unlink(missing_ok=True)
        quiet(['meson', 'configure', out, *wanted_extent])
        quiet(['ninja', '-C', out, 'build.ninja'])
        extent.write_text(' '.join(wanted_extent))
    return out


@contextlib.contextmanager
def locked(config, needs_tests=True):
    """The configured build folder, for one process at a time: suites overlap, and ninja takes no lock."""
    os.makedirs(os.path.join(ROOT, 'build'), exist_ok=True)
    with open(folder(config) + '.lock', 'w') as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield configure(config, needs_tests)


def introspect(config, what, needs_tests=True):
    """What meson knows of a configuration: its tests, its targets."""
    with locked(config, needs_tests) as out:
        quiet(['ninja', '-C', out, 'build.ninja'])
        with open(os.path.join(out, 'meson-info', f'intro-{what}.json')) as f:
            return json.load(f)


def programs(needs_tests=True):
    """name -> path of the programs that an installation would have, and of the examples."""
    return {os.path.basename(t['filename'][0]): t['filename'][0] for t in introspect('gcc', 'targets', needs_tests)
            if t['type'] == 'executable' and (t['installed'] or '/examples/' in t['filename'][0])}


def libraries():
    """The paths of the shared libraries and plugins that an installation would have."""
    return [t['filename'][0] for t in introspect('gcc', 'targets') if t['type'] == 'shared library' and t['installed']]


def keep_links(place: Path, targets: dict[str, str]) -> None:
    """Makes a folder contain exactly these links. A link that is right stays, because another suite may be using it."""
    place.mkdir(parents=True, exist_ok=True)
    wanted = {place / name: os.path.relpath(path, place) for name, path in targets.items()}
    for link in list(place.iterdir()):
        if not link.is_symlink() or os.readlink(link) != wanted.get(link):
            link.unlink()
    for link in wanted.keys() - set(place.iterdir()):
        link.symlink_to(wanted[link])


def link_programs():
    """Links the built programs from build/bin, and the manual pages from build/man, where man looks for that PATH."""
    defined, pages = programs(needs_tests=False), list(Path(ROOT, 'docs', 'man').iterdir())
    with locked('gcc', needs_tests=False):
        built = {name: path for name, path in defined.items() if os.path.exists(path)}
        keep_links(Path(ROOT, 'build', 'bin'), built)
        for section in {page.suffix[1:] for page in pages}:
            keep_links(Path(ROOT, 'build', 'man', 'man' + section),
                       {page.name: str(page) for page in pages if page.suffix[1:] == section})


def run_ninja(config, *targets, needs_tests=True):
    """Shows on standard error a line for each hundredth of the work, and all that the compiler says."""
    told = 0
    env = {**os.environ, **HUGE_PAGES, 'NINJA_STATUS': '[%f/%t] '}
    with locked(config, needs_tests) as out, subprocess.Popen(['ninja', '-C', out, *targets], stdout=subprocess.PIPE,
                                                              text=True, errors='replace', env=env) as ninja:
        for line in ninja.stdout:
            if step := re.match(r'\[(\d+)/(\d+)\] ', line):
                hundredth = 100 * int(step[1]) // int(step[2])
                if hundredth != told:
                    print(f'{PROGRESS}{step[1]} of {step[2]}', file=sys.stderr)
                told = hundredth
            elif not line.startswith(('ninja: Entering', 'ninja: no work')):
                sys.stderr.write(line)
    if ninja.returncode:
        sys.exit(f'not ok - build/{config} does not build')


def warnings(config):
    """Maps objects of the build to the compiler's output, if ci/check-gcc has kept any."""
    objects = (step['output'] for step in json.loads(Path(folder(config), 'compile_commands.json').read_text()))
    kept = {name: Path(folder(config), name + '.warnings') for name in objects}
    return {name: said for name, file in kept.items() if file.exists() and (said := file.read_text(errors='replace'))}


def build(config, *targets):
    run_ninja(config, *targets)
    if objects := warnings(config):  # Those that the targets do not need may have been corrected since.
        run_ninja(config, *objects)
    if said := ''.join(warnings(config).values()):
        sys.exit(f'{said}not ok - the compiler has warned in build/{config}')
    if config == 'gcc' and not targets:
        link_programs()


def build_product(config):
    files = (os.path.relpath(t['filename'][0], folder(config)) for t in introspect(config, 'targets')
             if t['type'] not in ('run', 'alias'))
    build(config, *(f for f in files if not f.startswith(('tests/', 'bench/'))))
    if config == 'gcc':
        link_programs()


def reporting(path):
    """Sanitizers write to `path`.PID: nobody reads what a daemon says, and a test may pass with one vault less."""
    return {name: f'{value}:log_path={path}' if name.endswith('_OPTIONS') else value for name, value in SANITIZE_ENV.items()}


def test(config, names, wrapper=''):
    """Builds what the suites need and runs it. Fails when there is nothing to run."""
    without = {name[1:] for name in names if name[0] == '-'} | ({'plain'} if config in SANITIZED else set())
    named = {name for name in names if name[0] != '-'}
    wanted = [t for t in introspect(config, 'tests') if suites(t) & (named or suites(t) - {'ct'})
              and not suites(t) & without]
    if not names:
        build(config)
    return run_tests(config, wanted, wrapper)


def spare_malloc():
    """Filling every allocation adds a quarter to a scenario's time."""
    os.environ['MALLOC_PERTURB_'] = '0'


@functools.cache
def defined_tests(config):
    return introspect(config, 'tests')


def tests_of_suite(name):
    return [t for t in defined_tests('gcc') if name in suites(t)]


def tests_of_tier(tier, config):
    """The tests of this tier that belong to `config`."""
    sanitized = {t['name'] for t in defined_tests('sanitize') if is_sanitized(t)}
    return [t for t in defined_tests(config) if tier_of(t) == tier and (t['name'] in sanitized) == (config == 'sanitize')]


def tests_of_command(command):
    """The names of the tests for which this command of ci/suites.tsv is responsible. Each test has one such command."""
    match command.split():
        case ['ci/meson.py', 'tier', tier, config]:
            return {t['name'] for t in tests_of_tier(tier, config)}
        case ['ci/meson.py', 'promises']:
            return {t['name'] for t in tests_of_suite('promise')}
        case ['ci/ct.py', 'gcc']:
            return {t['name'] for t in tests_of_suite('ct')}
    return set()


def narrowed(tests):
    """Those of the tests that ./check --changed has selected, or that belong to the turn of ./check --turn."""
    if os.environ.get('CHECK_SELECTED'):
        selected = selected_scopes(None)
        return [t for t in tests if t['name'] in selected]
    if turn := os.environ.get('CHECK_TURN'):
        if later := left_out(int(turn)) & {t['name'] for t in tests}:
            print(f'{NOTE}turn {turn} leaves {len(later)} of {len(tests)} tests to the other turns.')
        return [t for t in tests if t['name'] not in later]
    return tests


def promises():
    build_product('gcc')
    spare_malloc()
    return run_tests('gcc', narrowed(tests_of_suite('promise')))


def run_tier(tier, config):
    """Runs the tests of this tier that belong to `config`, and compiles no other tests."""
    if unknown := unknown_tests(defined_tests('gcc')):
        sys.exit(f'not ok - ci/tiers.txt names tests that meson does not define: {" ".join(unknown)}')
    if config == 'gcc':
        build_product(config)
        spare_malloc()
    tests = tests_of_tier(tier, config)
    if (tier, config) == ('release', 'gcc') and not os.environ.get('CHECK_SELECTED'):
        repeated = {t['name'] for t in tests_of_tier('check', 'sanitize')}
        tests += [t for t in defined_tests('gcc') if t['name'] in repeated]
    return run_tests(config, narrowed(tests))


def described(config, test, files, wrapper):
    """A test as ci/meson_tests.py runs it. `files` has the built files of each target."""
    reports = Path(folder(config), 'meson-logs', 'report.' + test['name'])
    env = {**(reporting(reports) if config in SANITIZED else {}), **test['env']}
    libraries = [path for place in env.get('LD_LIBRARY_PATH', '').split(':') if place for path in Path(place).glob('*.so')]
    programs = [*(file for target in test['depends'] for file in files[target]), *map(str, libraries)]
    return Test(test['name'], [*wrapper.split(), *test['cmd']], Path(test['workdir'] or folder(config)), env,
                test['timeout'], speaks_tap=test['protocol'] == 'tap', runs_alone=not test['is_parallel'],
                reads_manual='manual' in suites(test), programs=programs, reports=reports)


def run_tests(config, wanted, wrapper=''):
    out = folder(config)
    if not wanted:
        print(f'not ok - {config}: no test to run')
        return False
    tree = sources()
    files = {t['id']: t['filename'] for t in introspect(config, 'targets')}
    needed = {file for t in wanted for target in t['depends'] for file in files[target]}
    build(config, 'build.ninja', *(os.path.relpath(file, out) for file in sorted(needed)))
    os.environ.setdefault('MALLOC_PERTURB_', '165')  # malloc fills its memory, as under `meson test`
    seconds = costs()  # The longest tests start first, so that no core is idle at the end.
    wanted = sorted(wanted, key=lambda t: (-t['priority'], -seconds.get(t['name'], 0)))
    tests = [described(config, t, files, wrapper) for t in wanted]
    return run_all(config, tests, Path(out, 'meson-logs', 'tests'), tree)


def main(args):
    if len(args) >= 2 and args[0] == 'build' and args[1] in CONFIGS:
        build(args[1], *args[2:])
        print(f'ok - {args[1]} builds')
    elif len(args) == 2 and args[0] == 'product' and args[1] in CONFIGS:
        build_product(args[1])
        print(f'ok - {args[1]} builds the product')
    elif args[:1] == ['programs']:
        paths = [*programs().values(), *libraries()]
        run_ninja('gcc', *(os.path.relpath(path, folder('gcc')) for path in paths), *args[1:])
        link_programs()
    elif len(args) >= 2 and args[0] == 'only':
        run_ninja('gcc', *args[1:], needs_tests=not all(target.startswith(PRODUCT) for target in args[1:]))
        link_programs()
    elif len(args) >= 2 and args[0] == 'test' and args[1] in CONFIGS:
        sys.exit(not test(args[1], args[2:]))
    elif len(args) == 3 and args[0] == 'tier' and args[1] in TIERS and args[2] in ('sanitize', 'gcc'):
        sys.exit(not run_tier(*args[1:]))
    elif args == ['promises']:
        sys.exit(not promises())
    else:
        sys.exit(__doc__ + '\nCONFIG: ' + ' '.join(CONFIGS))


if __name__ == '__main__':
    main(sys.argv[1:])
