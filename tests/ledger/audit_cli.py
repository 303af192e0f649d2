#!/usr/bin/python3
"""`pleiad audit` and audit.py agree: on logs without a fault, and on each one that was tampered with.

    audit_cli.py MAKE_LOG SERVE_LOG PLEIAD
"""
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile

import audit
import daemon
import test_audit
from tap import Tap

MAKE_LOG, SERVE_LOG, PLEIAD = sys.argv[1:4]
ROLLED_BACK = 4
# What the command says of each fault of test_audit.py, which audit.py finds in the same folder; and its exit status.
SAYS = {
    'an entry edited': ('tile/entries/002: .*AUDIT_TILE', 1),
    'two entries swapped': ('tile/entries/001: .*AUDIT_TILE', 1),
    'an entry cut off': ('tile/entries/005.p/220: .*AUDIT_TILE', 1),
    'entries missing': ('tile/entries/003: .*AUDIT_MISSING', 1),
    'a leaf edited': ('tile/entries/004: .*AUDIT_TILE', 1),
    'a node edited': ('tile/1/000.p/5: .*AUDIT_TILE', 1),
    'a smaller size': ('checkpoint: .*NOTE_SIGNATURE', 1),
    'another root': ('checkpoint: .*NOTE_SIGNATURE', 1),
    'another origin': ('checkpoint: .*NOTE_SIGNATURE', 1),
    'the log did not sign': ('checkpoint: .*NOTE_SIGNATURE', 1),
    'one cosignature too few': ('checkpoint: .*not by witness.example/w0, witness.example/w2; try again later .TRUST_QUORUM', 1),
    'an older state': ('seen: the log was rolled back.*it has 1500 entries, this log 937; keep .* .AUDIT_SMALLER', ROLLED_BACK),
    'another history': ('heads/187: the log has forked.*AUDIT_FORKED', ROLLED_BACK),
    'a head that is ahead': ('tile/0/005: .*AUDIT_MISSING', 1),
    'more was signed than is there': ('heads/1: the log was rolled back.*it has 1600 entries, this log 1500', ROLLED_BACK),
    'a receipt for another entry': ('receipts/40.tlog-proof: .*TREE_PROOF', 1),
    'a receipt cut short': ('receipts/40.tlog-proof: .*(RECEIPT|NOTE)_FORM', 1),
}
WITNESS = {'a proof of growth edited', 'a proof of growth from elsewhere'}  # what a log sends to witnesses: not published


def pleiad(*args):
    done = subprocess.run([PLEIAD, 'audit', *args], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
    return done.returncode, done.stdout, done.stderr.decode()


def verify(folder, *more):
    heads = [f'{folder}/heads/{name}' for name in sorted(os.listdir(f'{folder}/heads'))]
    return pleiad('verify', '--policy', f'{folder}/policy', *(word for h in heads for word in ('--head', h)), *more, folder)


def receipt(folder, index):
    """The entry as the log shows it."""
    bundle = audit.read(folder, audit.tile_path('entries', index // 256, 256))
    with open(f'{folder}/entry', 'wb') as f:
        f.write(audit.bundle(bundle, 256, '')[index % 256])
    return pleiad('receipt', '--policy', f'{folder}/policy', '--entry', f'{folder}/entry', f'{folder}/receipts/{index}.tlog-proof')


def good_log(tap, folder):
    code, out, err = verify(folder, '--json')
    log = json.loads(out or '{}')
    want = audit.Log(folder)
    tap.check(code == 0 and (log['origin'].encode(), log['size'], log['root']) == (want.origin, want.size, want.root.hex())
              and log['entries_shown'], 'both find the same log without a fault', err)
    code, out, err = pleiad('receipt', folder, '364')
    tap.check(code == 0 and out == audit.read(folder, 'receipts/364.tlog-proof'), 'a receipt from tiles is the one of the log', err)
    try:
        want.receipt(out)
        tap.check(True, 'audit.py believes it')
    except audit.Fault as e:
        tap.check(False, 'audit.py believes it', e)
    tap.check(receipt(folder, 40)[0] == 0, 'a receipt holds for its entry')
    os.rename(f'{folder}/tile/entries', f'{folder}/entries')
    code, out, err = verify(folder)
    os.rename(f'{folder}/entries', f'{folder}/tile/entries')
    tap.check(code == 0 and b'only the hashes' in out, 'hashes alone are a log too, and it is said', err)


def growing(tap, work):
    """The head seen last is kept, and only while all holds."""
    small, seen = f'{work}/small', f'{work}/first.head'
    subprocess.run([MAKE_LOG, small, '900'], check=True)
    first = verify(small, '--seen', seen)
    again = verify(f'{work}/good', '--seen', seen)
    kept = audit.read(seen) == audit.read(work, 'good/checkpoint')
    tap.check(first[0] == again[0] == 0 and b'first verification' in first[1] and b'grown from the 900' in again[1] and kept,
              'a log that grew since it was seen', first[2] + again[2])
    code, _, err = verify(small, '--seen', seen)
    tap.check(code == ROLLED_BACK and 'it has 1500 entries, this log 900' in err, 'a log that shrank since', err)
    code, _, err = verify(f'{work}/other', '--seen', seen)
    tap.check(code == ROLLED_BACK and 'AUDIT_FORKED' in err, 'another history since', err)
    tap.check(audit.read(seen) == audit.read(work, 'good/checkpoint'), 'the head seen last stays')


def signed_for_others(tap, work):
    """The log signed a head that is not that of the entries it shows."""
    subprocess.run([MAKE_LOG, f'{work}/third', str(test_audit.SIZE), '3'], check=True)
    shutil.copytree(f'{work}/good/tile', f'{work}/third/tile', dirs_exist_ok=True)
    code, _, err = pleiad('verify', '--policy', f'{work}/third/policy', f'{work}/third')
    tap.check(code == 1 and 'AUDIT_ROOT' in err and audit.audit(f'{work}/third'), 'both find: a head of other entries', err)


def behind_a_url(tap, work):
    server = daemon.Daemon([SERVE_LOG, f'{work}/good'], f'{work}/server.log')
    code, out, err = pleiad('verify', '--policy', f'{work}/good/policy', f'{server.url}/')
    tap.check(code == 0 and b'every entry' in out, 'a log behind a URL, and a server that asks for patience', err)
    code, out, err = pleiad('receipt', server.url, '364')
    tap.check(out == audit.read(work, 'good/receipts/364.tlog-proof'), 'a receipt from there', err)
    code, _, err = pleiad('receipt', server.url + '/elsewhere', '364')
    tap.check(code == 1 and 'checkpoint: ' in err, 'a URL without a log', err)
    tap.check(server.end() == 0, 'the server ends')
    code, _, err = pleiad('receipt', server.url, '364')
    tap.check(code == 3, 'a URL without a server', err)


def tampered(tap, work):
    for what, change, _ in test_audit.FAULTS:
        if what in WITNESS:
            continue
        folder = f'{work}/bad'
        shutil.copytree(f'{work}/good', folder)
        shutil.copy(f'{folder}/checkpoint', f'{folder}/seen')
        change(folder)
        faults = audit.audit(folder)
        code, _, err = receipt(folder, 40) if 'receipt' in what else verify(folder, '--seen', f'{folder}/seen')
        want, status = SAYS[what]
        tap.check(faults and code == status and re.search(want, err), f'both find: {what}', f'{faults}, exit {code}: {err}')
        shutil.rmtree(folder)


def main():
    tap = Tap()
    with tempfile.TemporaryDirectory(prefix='pleiad-test.') as work:
        subprocess.run([MAKE_LOG, f'{work}/good', str(test_audit.SIZE)], check=True)
        subprocess.run([MAKE_LOG, f'{work}/other', '1600', '2'], check=True)
        good_log(tap, f'{work}/good')
        growing(tap, work)
        signed_for_others(tap, work)
        tampered(tap, work)
        behind_a_url(tap, work)
    return tap.end()


sys.exit(main())
