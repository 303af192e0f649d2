#!/usr/bin/python3
"""The double gramine_host answers as Gramine does. The same questions go to `gramine-direct` if that is on PATH."""
import json
import os
import shutil
import subprocess
import sys

from harness.e2e_scene import ok, path, play

PROBE = os.environ['GRAMINE_PROBE']
# A row is a question to the probe with Gramine's answer, or a function that changes the folder from outside.
ROWS = [
    lambda: put('file', 'one'),
    ('size file', '3'),
    ('time file', '0'),
    ('time .', '0'),
    ('note-inode file', 'ok'),
    lambda: put('file', 'longer'),
    ('same-inode file', '1'),
    ('size file', '3'),
    ('read file', '6'),
    ('replace file', 'ok'),
    ('size file', '4'),
    ('same-inode file', '1'),
    ('ofd-lock file', 'EINVAL'),
    ('flock file', 'ENOSYS'),
    ('link file', 'ENOSYS'),
    ('rename-new file', 'ENOSYS'),
    ('punch file', 'ENOSYS'),
    lambda: os.symlink('file', here('link')),
    ('is-link link', '0'),
    lambda: os.remove(here('file')),
    ('size file', '4'),
    ('access file', 'ok'),
    ('read file', 'ENOENT'),
    ('create file', 'EEXIST'),
    ('list .', 'ok'),
    ('size file', 'ENOENT'),
    ('create file', 'ok'),
    ('size new', 'ENOENT'),
    lambda: put('new', 'seen'),
    ('size new', '4'),
    ('blocks .', '20000000'),
    ('lockable -', '65536'),
    ('lock-much -', 'ok'),
    ('no-dump -', 'ENOSYS'),
    ('prctl -', 'ENOSYS'),
    ('signalfd -', 'ENOSYS'),
    ('inotify -', 'ENOSYS'),
    ('usage -', 'ENOSYS'),
]
MANIFEST = """libos.entrypoint = "/probe"
loader.log_level = "none"
loader.env.LD_LIBRARY_PATH = "/lib"
fs.start_dir = "/folder"
fs.mounts = [{ path = "/lib", uri = "file:{{ gramine.runtimedir() }}" }, { path = "/probe", uri = "file:{{ probe }}" },
             { path = "/folder", uri = "file:{{ folder }}" }]
sgx.allowed_files = ["file:{{ gramine.runtimedir() }}", "file:{{ probe }}", "file:{{ folder }}"]
"""


def here(name=''):
    return path('folder', name).rstrip('/')


def put(name, text):
    with open(here('next'), 'w') as file:
        file.write(text)
    os.rename(here('next'), here(name))


def ask(who, command):
    os.mkdir(here())
    wrong = []
    with subprocess.Popen(command, cwd=here(), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as probe:
        for row in ROWS:
            if callable(row):
                row()
                continue
            print(row[0], file=probe.stdin, flush=True)
            answer = probe.stdout.readline().strip()
            if answer != row[1]:
                wrong.append([*row, answer])
    ok(f'{who} gives the listed answers', not wrong, json.dumps(wrong))
    shutil.rmtree(here())


def test():
    ask('the double', [os.environ['GRAMINE_HOST'], PROBE])
    if not shutil.which('gramine-direct'):
        return print('# gramine-direct is not on PATH, so the answers are not compared with its own.', file=sys.stderr)
    subprocess.run(['gramine-manifest', f'-Dprobe={os.path.abspath(PROBE)}', f'-Dfolder={here()}', '-',
                    path('probe.manifest')], input=MANIFEST, text=True, check=True)
    ask('Gramine', ['gramine-direct', path('probe')])


play(test, lambda: None)
