#!/usr/bin/python3
"""Docs: the commands that README.md, CONTRIBUTING.md and docs/ (with its folders) show are commands that work.

    ci/docs.py [FILE...]     without names: all

A fenced block ```sh right after a line <!-- run: NAME --> is executed. Blocks of one name in one
file run in order in one shell (bash -e) in one folder that holds nothing but a link to examples/,
with build/bin on PATH. A block ```console after such a line lists `$ command` lines, and what
follows each must be what the command prints (`...` stands for any lines). A fenced sh or console
block without a run line needs <!-- no run: WHY -->.

After <!-- run: NAME, with PROGRAM... -->, a block runs only if those programs are on PATH. They may
use fixed ports, so such a story then gets a network namespace that has only loopback.

A line that starts with `pleiad approve` and lacks --yes runs at a terminal, where it must ask, and
gets the answer yes. The command before it may exit with 1, as one does whose request waits. The
promotion of a list's staged build asks too.
"""
import glob
import os
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), 'rules'))
from rule import ROOT, files, text  # noqa: E402

BLOCK = re.compile(r'(?:^<!-- (no run|run): (.*?) -->\n+)?^```(sh|console)\n(.*?)^```', re.M | re.S)
APPROVE = r'pleiad approve\b(?!.*--yes)'
PROMOTE = r'pleiad profile promote --app (?!.*--(yes|name))'
TYPED = 'typed() { echo yes >&%d; "$@" <&%d; if read -rt 0 <&%d; then echo "$*: nothing was asked"; exit 1; fi; }\n'
SECONDS = 120
ISOLATION = ['unshare', '--map-root-user', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh']
# The second and following are those of a plain `meson setup build`.
PROGRAMS = ('bin', 'tools', 'daemons/simd', 'daemons/vaultd', 'daemons/registryd', 'daemons/witnessd', 'examples')


def with_approvals(lines: str) -> str:
    """Shell text in which each `pleiad approve` runs as if a person had typed it."""
    lines = re.sub(rf'( +#.*)?\n+(?=(\{{ )?{APPROVE})', ' || [ $? = 1 ]\n', lines)
    return re.sub(rf'^(\{{ )?(?={APPROVE}|{PROMOTE})', r'\1typed ', lines, flags=re.M)


def script(kind, body, number, out):
    """Shell text of one block; a console block becomes its commands and comparisons of their output."""
    if kind == 'sh':
        return body
    lines = []
    for i, part in enumerate(re.split(r'^\$ ', body, flags=re.M)[1:]):
        command, _, expected = part.partition('\n')
        path = f'{out}/{number}-{i}'
        with open(path + '.want', 'w') as f:
            f.write(expected)
        lines.append(f'{{ {command}\n}} > {path}.got 2>&1')
    return '\n'.join(lines) + '\n'


def matches(want, got):
    parts = [re.escape(p) for p in re.split(r'^\.\.\.\n', want, flags=re.M)]
    return re.fullmatch(r'(?:.*\n)*?'.join(parts), got) is not None


def stories(name, source):
    """(story name, [(kind, body, is_optional)]) of a document, and its blocks that nothing accounts for."""
    found, bad = {}, []
    for m in BLOCK.finditer(source):
        if m[1] == 'run':
            story, _, programs = m[2].partition(', with ')
            if missing := [program for program in programs.split() if not shutil.which(program)]:
                print(f'# {name}: a block is left out, because {missing[0]} is not installed')
            else:
                found.setdefault(story, []).append((m[3], m[4], bool(programs)))
        elif not m[1]:
            bad.append(f'{name}:{source.count(chr(10), 0, m.start()) + 1}: shows commands and does not say whether they run')
    return found, bad


def stop_deployments(work, env):
    """A story that has failed has not reached its own `dev down`."""
    for folder, _, names in os.walk(work):
        if os.path.basename(folder) == 'run' and any(name.endswith('.pid') for name in names):
            subprocess.run(['pleiad', 'dev', 'down', '--dir', os.path.dirname(folder)], env=env, capture_output=True)


def run_story(blocks, examples=os.path.join(ROOT, 'examples'), programs=()):
    """What is wrong, as lines; none when every command worked and printed what the text says.

    The folders in `programs` come first on PATH."""
    out, work = tempfile.mkdtemp(), tempfile.mkdtemp()
    os.symlink(examples, os.path.join(work, 'examples'))
    path = [*programs, *(os.path.join(ROOT, 'build', d) for d in PROGRAMS), os.environ['PATH']]
    env = {**os.environ, 'PATH': ':'.join(path), 'HOME': work}
    for module in glob.glob(ROOT + '/build/gcc/integrations/pkcs11/pleiad-pkcs11.so'):
        env['PKCS11_MODULE_PATH'] = module
    isolation = ISOLATION if any(is_optional for _, _, is_optional in blocks) else []
    keyboard, terminal = os.openpty()
    try:
        story = '\n'.join(script(kind, body, i, out) for i, (kind, body, _) in enumerate(blocks))
        shell = 'set -eu\n' + TYPED % (keyboard, terminal, terminal) + with_approvals(story)
        done = subprocess.run([*isolation, 'bash', '-c', shell], cwd=work, env=env, stdin=subprocess.DEVNULL, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=SECONDS,
                              pass_fds=(keyboard, terminal))
        bad = [f'exit {done.returncode}'] + done.stdout.splitlines()[-20:] if done.returncode else []
        for name in sorted(f for f in os.listdir(out) if f.endswith('.want')):
            want = open(os.path.join(out, name)).read()
            got_file = os.path.join(out, name[:-4] + 'got')
            got = open(got_file).read() if os.path.exists(got_file) else ''
            if not matches(want, got):
                bad += ['the text shows:', *want.splitlines(), 'the command prints:', *got.splitlines()]
        return bad
    except subprocess.TimeoutExpired:
        return [f'no end after {SECONDS} s']
    finally:
        stop_deployments(work, env)
        os.close(keyboard)
        os.close(terminal)
        shutil.rmtree(out)
        shutil.rmtree(work)


def main():
    failed = 0
    wanted = sys.argv[1:]
    for name in [f for f in files('.md') if f in wanted or not wanted and (f in ('README.md', 'CONTRIBUTING.md') or f.startswith('docs/'))]:
        found, bad = stories(name, text(name))
        results = [(f'{name}: {story}', run_story(blocks)) for story, blocks in found.items()]
        results.append((f'{name}: every shown command is run or says why not', bad))
        for what, lines in results:
            failed += bool(lines)
            print('\n'.join(['# ' + line for line in lines] + [f'{"not ok" if lines else "ok"} - {what}']))
    sys.exit(failed > 0)


if __name__ == '__main__':
    main()
