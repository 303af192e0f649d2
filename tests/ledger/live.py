#!/usr/bin/python3
"""The log of a running vault, read by auditors that know only the specifications: audit.py and `pleiad audit`. It is
one log across a kill -9 and a stop; an older copy of the vault's folder, put back, is told from it; what the host writes
into the files of the tree is never shown."""
import json
import os
import shutil
import signal
import subprocess
import sys

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), '..', 'e2e'))
import audit
import vaultd
from harness.configuration import verifier_key
from tap import Tap

tap = Tap()
place = vaultd.work


def get(base, paths):
    """{path: (status, content type, cache, bytes)}, over one connection."""
    lines = []
    for i, path in enumerate(paths):
        lines += ['next'] * bool(lines) + ['silent', 'insecure', 'http2', f'url = "{base}{path}"', f'output = "{place}/got-{i}"',
                                           'write-out = "%{http_code}|%{content_type}|%header{cache-control}\\n"']
        open(f'{place}/got-{i}', 'w').close()
    out = subprocess.run(['curl', '-K', '-'], input='\n'.join(lines), text=True, stdout=subprocess.PIPE).stdout.splitlines()
    return {path: (*line.split('|'), open(f'{place}/got-{i}', 'rb').read()) for i, (path, line) in enumerate(zip(paths, out))}


def base_of(vault):
    return vault.url.replace('/v1/', '/log/')


def log_key(vault):
    """The log's verifier key, as the vault's identity names it."""
    return verifier_key(json.loads(get(vault.url, ['identity'])['identity'][3]), 'log')


def head(vault):
    return get(base_of(vault), ['checkpoint'])['checkpoint']


def size(vault):
    return int(head(vault)[3].split(b'\n')[1])


def mirror(vault, name, heads=()):
    """The whole log, as any reader can have it, in a folder; with heads that were shown before."""
    folder = os.path.join(place, name)
    for part in 'heads', 'requests', 'receipts':
        os.makedirs(f'{folder}/{part}')
    shown = head(vault)[3]
    n = int(shown.split(b'\n')[1])
    paths = [p for kind in ('entries', 0, 1, 2) for p, _ in audit.tiles(kind, n if kind == 'entries' else n >> 8 * kind)]
    got = get(base_of(vault), paths)
    files = {path: got[path][3] for path in paths if got[path][0] == '200'}
    files |= {'checkpoint': shown, 'policy': f'log {log_key(vault)}\nquorum none\n'.encode()}
    files |= {f'heads/{i}': old for i, old in enumerate(heads)}
    for path, data in files.items():
        os.makedirs(os.path.dirname(f'{folder}/{path}'), exist_ok=True)
        with open(f'{folder}/{path}', 'wb') as f:
            f.write(data)
    return folder


def make_keys(vault, client, n):
    made = client.calls([('POST', vault.url + 'keys', client.key()) for _ in range(n)])
    return sum(s == 201 for s, _ in made) == n


def grown(vault, client, n):
    """So many keys are made, and a head is out that has them."""
    before = size(vault)
    return make_keys(vault, client, n) and vaultd.until(lambda: size(vault) >= before + 2 * n)


def speaks_tlog_tiles(vault):
    status, kind, cache, _ = head(vault)
    tap.check((status, kind, cache) == ('200', 'text/plain; charset=utf-8', 'no-cache'), 'the checkpoint is served as such')
    got = get(base_of(vault), ['tile/0/000.p/1', 'tile/entries/000.p/1', 'tile/0/999', 'tile/0/000.p/0', 'tile/0/0', 'tile/63/000'])
    leaf, entry = got['tile/0/000.p/1'], got['tile/entries/000.p/1']
    tap.check(leaf[1] == 'application/octet-stream' and 'immutable' in leaf[2] and entry[3][:2] == b'\0\x20' and
              leaf[3] == audit.leaf_hash(entry[3][2:]), 'so are tiles and bundles', got)
    tap.check([a[0] for a in list(got.values())[2:]] == ['404'] * 4, 'what no tree has is not found', got)


def audited(vault, name, heads, what):
    folder = mirror(vault, name, heads)
    faults = audit.audit(folder)
    tap.check(not faults, what, faults)
    return folder


def tampered(machine, folder, config, vault):
    """The host's bytes do not come out; and the vault mends its files."""
    with open(f'{folder}/tree.0', 'r+b') as f:
        f.seek(32 * 300)
        f.write(b'\x55' * 32)
    got = get(base_of(vault), ['tile/0/000', 'tile/0/001', 'tile/entries/001', 'checkpoint'])
    tap.check([a[0] for a in got.values()] == ['200', '503', '503', '200'], 'a tile that the host altered is not shown', got)
    tap.check('STORE_TREE' in vault.text(), 'and the vault says so', vault.text()[-600:])
    vault.end(signal.SIGTERM)
    return vaultd.Vault(machine, folder, config)


def main():
    authority, folder = place + '/authority', place + '/vault'
    subprocess.run([vaultd.SIMD, '--new-authority', authority], check=True, stdout=subprocess.DEVNULL)
    machine, client = vaultd.Machine('machine', authority), vaultd.Client('one')
    try:
        vault = vaultd.Vault(machine, folder, client.config)
        speaks_tlog_tiles(vault)
        tap.check(grown(vault, client, 150), 'a head with the new entries comes out')
        heads = [head(vault)[3]]
        first = audited(vault, 'first', [], 'its log has no fault')
        done = subprocess.run([vaultd.PLEIAD, 'audit', 'verify', '--policy', first + '/policy', base_of(vault)[:-1]],
                              capture_output=True, text=True)
        tap.check(done.returncode == 0, '`pleiad audit` says the same of the vault itself', done.stdout + done.stderr)
        vault.end(signal.SIGKILL)
        vault = vaultd.Vault(machine, folder, client.config)
        heads += [head(vault)[3]]
        tap.check(grown(vault, client, 20), 'after a kill -9 it goes on')
        audited(vault, 'killed', heads, 'and is the same log')
        vault.end(signal.SIGTERM)
        shutil.copytree(folder, folder + '-old')
        vault = vaultd.Vault(machine, folder, client.config)
        grown(vault, client, 20)
        heads += [head(vault)[3]]
        vault = tampered(machine, folder, client.config, vault)
        audited(vault, 'stopped', heads, 'after a stop, with its files made anew, it is the same log')
        vault.end(signal.SIGTERM)
        vault = vaultd.Vault(machine, folder + '-old', client.config)
        faults = audit.audit(mirror(vault, 'older', heads))
        tap.check(len(faults) == 1 and ('forked' in faults[0] or 'rolled back' in faults[0]),
                  'an older copy that was put back is told from it', faults)
        vault.end(signal.SIGTERM)
    finally:
        machine.end()
        shutil.rmtree(place, ignore_errors=True)
    return tap.end()


if __name__ == '__main__':
    sys.exit(main())
