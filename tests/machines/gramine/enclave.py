#!/usr/bin/python3
"""build-enclave and the templates with Gramine's own tools, and the production vault under gramine-direct."""
import os
import re
import shutil
import signal
import tomllib
from pathlib import Path

from enclave_hosts import (INSTALLED, PACKAGED, SIGNED, EnclaveApplication, EnclaveHost, begin_team, build_enclave,
                           play_under_gramine)
from harness import ROOT
from harness.agents import PLEIAD, WAIT_S, must, ok, read, run, start, until, write
from harness.constellation import said
from harness.vault_host import program

VAULT = program('pleiad-vaultd')
MISCSELECT, MRENCLAVE, EXINFO = 900, 960, 1  # two offsets in a SIGSTRUCT, and a bit of the first field
# What each signal that the vault handles on Linux does to it here: its exit status, or None if it goes on.
SIGNALS = {'SIGHUP': None, 'SIGPIPE': None, 'SIGINT': 0, 'SIGTERM': 0}


def build(folder, *options, vault=VAULT, **more):
    return run(PACKAGED + '/build-enclave', '--vault', vault, '--out', folder, *options, **more)


def signed(folder):
    return Path(folder, 'pleiad-vaultd.sig').read_bytes()


def contents(folder):
    return {file: file.read_bytes() for file in Path(folder).rglob('*') if file.is_file()}


def refuses(name, done, cause, status=1):
    ok(name, done.returncode == status and not done.stdout and cause in done.stderr, done)


def building():
    first = build('operator')
    ok("the script prints the SIGSTRUCT's MRENCLAVE",
       first.stdout == signed('operator')[MRENCLAVE:MRENCLAVE + 32].hex() + '\n', first)
    os.mkdir('else where')
    second = build('auditor', vault=shutil.copy(VAULT, 'else where/program'),
                   env={'TMPDIR': os.path.abspath('else where')})
    ok('an auditor with other paths and another signing key gets the same',
       second.stdout == first.stdout and signed('auditor') != signed('operator'), second)
    before = contents('operator')
    ok('the command can be repeated', build('operator').stdout == first.stdout)
    refuses('it does not overwrite another enclave', build('operator', '-Denclave_size=1G'), first.stdout.strip())
    ok('and neither has changed a file', contents('operator') == before)
    os.remove('operator/start-vault')
    next(Path('operator/lib').iterdir()).write_bytes(b'damaged')
    ok('it repairs its own enclave', build('operator').stdout == first.stdout and contents('operator') == before and
       os.access('operator/start-vault', os.X_OK))
    refuses('it needs a vault', build('none', vault='missing'), 'no program missing')
    refuses('which must be a program', build('none', vault=write('text', 'text')), 'libraries of text')
    refuses("it reports the template's refusal", build('none', '-Dedmm=yes'), 'edmm must be true or false')
    refuses('it takes no setting that moves a file', build('none', '-Dstate=/etc'), 'usage', 2)
    refuses('it names a folder that it cannot write', build('text/folder'), 'cannot write to text/folder')
    ok('a refusal leaves nothing behind', not os.path.exists('none'))


def edmm():
    """With EDMM and without EXINFO, Gramine exits at the first use of a page that was mapped lazily."""
    application = EnclaveApplication('app', os.environ['SHOP'])
    must('gramine-sgx-gen-private-key', 'key.pem')
    for setting, expected in ('-Dedmm=false', 0), ('-Dedmm=true', EXINFO):
        build(setting[2:], setting)
        application.build([write('anchor.json', '{}')], settings=[setting])
        must('gramine-sgx-sign', '--key', 'key.pem', '--manifest', application.manifest, '--output', 'app.sgx',
             '--sigfile', 'app.sig')
        for name, sigstruct in ('vault', signed(setting[2:])), ('application', Path('app.sig').read_bytes()):
            ok(f"with {setting}, the {name}'s MISCSELECT is {expected}", sigstruct[MISCSELECT] == expected)


def trusted_files(host):
    manifest = tomllib.loads(read(host.files / 'enclave' / SIGNED))
    trusted = [file['uri'].removeprefix('file:') for file in manifest['sgx']['trusted_files']]
    linked = {os.path.basename(name) for name in re.findall(r'(/\S+) \(0x', must('ldd', VAULT))}
    ok('the enclave trusts only the files that the vault loads',
       sorted(map(os.path.basename, trusted)) == sorted({'pleiad-vaultd', *linked}), trusted, linked)
    return [name.removeprefix(INSTALLED + '/') for name in trusted if name.startswith(INSTALLED)]


def signals(host, vault_id):
    source = Path(ROOT, 'daemons/common/signals.c').read_text()
    ok('the table has each signal that the vault handles', set(re.findall(r'\bSIG[A-Z]{3,}\b', source)) == set(SIGNALS))
    for name, status in SIGNALS.items():
        for whom in 'the script', 'the script and the enclave':
            script = host.main_pid()
            for pid in [script, *enclaves_of(script)] if 'enclave' in whom else [script]:
                os.kill(pid, signal.Signals[name])
            if status is None:
                os.kill(script, signal.SIGTERM)
            ok(f'{name} to {whom} ' + ('does no harm' if status is None else 'stops the vault cleanly'),
               (status is None or until(lambda: not host.process)) and host.wait() == 0 and host.events('stopping'),
               host.status, read(host.log))
            host.start()
    enclave, = enclaves_of(host.main_pid())
    os.kill(host.main_pid(), signal.SIGKILL)
    ok('SIGKILL to the script ends the enclave too', host.wait() != 0 and until(lambda: has_ended(enclave)))
    host.start()
    ok('the vault has unsealed after each of them', host.vault_id() == vault_id, read(host.log))


def stopped_while_loading():
    os.mkdir('slow')
    write('slow/gramine-sgx', '#!/bin/sh\ntouch loading\nexec sleep 600\n', 0o755)
    script = start(PACKAGED + '/start-vault', 'vault', 'slow/state', env={'PATH': 'slow:' + os.environ['PATH']})
    until(lambda: os.path.exists('loading'))
    script.terminate()
    ok('a stop while the enclave loads ends the script by SIGTERM', script.wait(WAIT_S) == -signal.SIGTERM)


def enclaves_of(script):
    return list(map(int, read(f'/proc/{script}/task/{script}/children').split()))


def has_ended(pid):
    try:
        return read(f'/proc/{pid}/stat').rpartition(')')[2].split()[0] == 'Z'
    except (FileNotFoundError, ProcessLookupError):
        return True


def altered_files(host, names):
    os.kill(host.main_pid(), signal.SIGTERM)
    host.wait()
    for name in names:
        file = host.files / 'enclave' / name
        genuine = file.read_bytes()
        file.write_bytes(genuine + b'\0')
        host.start()
        ok(f'an altered {name} stops the start', not host.events('ready') and host.wait() != 0, read(host.log))
        host.kill()
        file.write_bytes(genuine)


def production_vault():
    host = EnclaveHost(1, build_enclave('enclave', 'pleiad-vaultd'))
    ok("the production vault starts with the unit's command", host.events('ready')[0]['tee'] == 'sgx', read(host.log))
    checked = run(PLEIAD, 'vault', 'status', host.endpoint)
    ok('its simulated evidence does not pass for SGX', checked.returncode == 1 and 'VAULT_ANSWER' in said(checked),
       said(checked))
    signals(host, host.vault_id())
    altered_files(host, trusted_files(host))


def test():
    begin_team()
    building()
    edmm()
    production_vault()
    stopped_while_loading()


play_under_gramine(test)
