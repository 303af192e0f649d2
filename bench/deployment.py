"""The set-ups that rows claim, and the check that the running vaults have them."""
import contextlib
import json
import os
import shutil
import tempfile
from collections.abc import Iterator
from typing import Any, NamedTuple


class Setup(NamedTuple):
    """`witnesses` is the number for each vault. A sole owner has no administrators, quorum or custodians."""
    vaults: int
    witnesses: int = 0
    administrators: int = 0
    quorum: int = 0
    custodians: int = 0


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


@contextlib.contextmanager
def reference(w: Any) -> Iterator[str]:
    """The first administrator's folder of a new reference deployment. After a failure, the world stops it."""
    home = tempfile.mkdtemp(prefix='team.', dir=w.dir)
    w.homes.add(home)
    w.run(['pleiad', 'dev', 'up', '--team', '--no-maintainer', '--dir', home])
    require(w, home, REFERENCE)
    yield home
    w.run(['pleiad', 'dev', 'down', '--dir', home])
    w.homes.remove(home)
    shutil.rmtree(home)
