"""Runs the commands that use typed keys, with their output in files."""
import os

from harness.agents import PLEIAD, must, ok, run

MODULE = os.path.abspath(os.environ['MODULE'])
PKCS11_TOOL = ('pkcs11-tool', '--module', MODULE)
MESSAGE = b'A message to sign.\n'


def to_file(name, *args):
    """Runs pleiad with its output in a file."""
    must('sh', '-c', 'exec "$@" > "$0"', name, PLEIAD, *args)
    return name


def contents(name):
    with open(name, 'rb') as f:
        return f.read()


def public(name, *options):
    return to_file(name + '.pem', 'key', 'public', '--key', name, *options)


def refused(title, code, *args):
    done = run(PLEIAD, *args)
    ok(title, done.returncode and code in done.stderr, done.stderr)
