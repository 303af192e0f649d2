"""The set-ups that rows claim, and the check that the running vaults have them."""
import collections
import contextlib
import fnmatch
import json
import os
import shutil
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple


class Setup(NamedTuple):
    """`witnesses` is the number for each vault. A sole owner has no administrators, quorum or custodians."""
    vaults: int
    witnesses: int = 0
    administrators: int = 0
    quorum: int = 0
    custodians: int = 0


class Custody(NamedTuple):
    """So many vaults hold the key, and `threshold` of them can use it. With a threshold of 1, each has it whole."""
    threshold: int
    vaults: int


SINGLE, REPLICATED, THRESHOLD = Custody(1, 1), Custody(1, 3), Custody(2, 4)
WITNESSED = Setup(vaults=4, witnesses=3)
REFERENCE = Setup(vaults=4, witnesses=3, administrators=3, quorum=2, custodians=3)


def require(w: Any, home: str, claimed: Setup) -> None:
    """Asks the vaults of this folder for their set-up, and fails the row unless each has the claimed one."""
    lines = w.run(['pleiad', 'vault', 'status', '--json', '--dir', home]).splitlines()
    roster = {}
    if os.path.exists(os.path.join(home, 'team.json')):
        roster = json.loads(w.run(['pleiad', 'team', 'show', '--json', '--dir', home]))['roster']
    administrators = sum(member['role'] == 'admin' for member in roster.get('members', []))
    found = {Setup(len(lines), json.loads(line)['status'].get('witnesses', 0), administrators, roster.get('quorum', 0),
                   len(roster.get('custodians', []))) for line in lines}
    if found != {claimed}:
        raise RuntimeError(f'the row claims {claimed}, but the vaults of {home} report {found}')
    print(f'  {claimed}', file=sys.stderr)


def require_custody(w: Any, folder: str, pattern: str, claimed: Custody) -> None:
    """Asks the vaults for their copies, and fails the row unless each key with such a name has the claimed custody."""
    copies = json.loads(w.run(['pleiad', 'key', 'list', '--json', '--dir', folder]))
    keys = collections.Counter((copy['name'], copy.get('threshold', 1)) for copy in copies
                               if fnmatch.fnmatch(copy.get('name', ''), pattern) and copy['state'] == 'active')
    found = {Custody(threshold, vaults) for (_, threshold), vaults in keys.items()}
    if found != {claimed}:
        raise RuntimeError(f'the row claims {claimed} for {pattern}, but the vaults report {found or "no such key"}')
    print(f'  {pattern}: {claimed}', file=sys.stderr)


def require_kv_custody(w: Any, folder: str, claimed: Custody) -> None:
    """The same for the threshold key that protects the team's secrets, which `key list` leaves out."""
    items = json.loads(w.run(['pleiad', 'status', '--json', '--dir', folder]))['items']
    found = [(item['custody'], item['spare']) for item in items if item['name'].startswith('pleiad.kv.')]
    if found != [('threshold', claimed.vaults - claimed.threshold)]:
        raise RuntimeError(f'the row claims {claimed} for the KV key, but its custody and spare vaults are {found}')
    print(f'  the KV key: {claimed}', file=sys.stderr)


def install_vault(w: Any, vault: str) -> str:
    """Returns a copy of `pleiad` whose `dev up` runs this program of the build as its vaults.

    The copy is in a new folder, since `dev up` runs the programs that are beside its own."""
    folder = Path(tempfile.mkdtemp(dir=w.dir))
    for name, program in {'pleiad-vaultd-sim': vault, 'pleiad-simd': 'daemons/simd/pleiad-simd',
                          'pleiad-registryd': 'daemons/registryd/pleiad-registryd',
                          'pleiad-secret': 'tools/pleiad-secret'}.items():
        (folder / name).symlink_to(Path(w.build, program))
    return str(shutil.copy(Path(w.build, 'tools/pleiad'), folder))


@contextlib.contextmanager
def reference(w: Any, program: str = 'pleiad') -> Iterator[str]:
    """The first administrator's folder of a new reference deployment. After a failure, the world stops it."""
    home = tempfile.mkdtemp(prefix='team.', dir=w.dir)
    w.homes.add(home)
    w.run([program, 'dev', 'up', '--team', '--no-maintainer', '--dir', home])
    require(w, home, REFERENCE)
    yield home
    w.run(['pleiad', 'dev', 'down', '--dir', home])
    w.homes.remove(home)
    shutil.rmtree(home)
