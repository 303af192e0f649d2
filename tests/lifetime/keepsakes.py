"""For the third check: the founder and each leaver keep their folder, and a vault's disk of their time."""
import shutil
from contextlib import contextmanager
from typing import NamedTuple

from user_model import Violation
from harness.reference import Host


class Keepsake(NamedTuple):
    who: str
    folder: str
    host: Host
    disk: str
    build: str


def keep(life, who):
    """Call this just before the administrators change."""
    if 'quorum' not in life.checks:
        return
    team, host = life.team, life.team.hosts[0]
    others = shutil.ignore_patterns('vault-[0-9]*', 'machine-*', 'custodian[0-9]', 'agent[0-9]', 'app', 'ben', 'cy')
    folder = shutil.copytree(team.folder(who), team.new_name('kept'), ignore=others)
    life.model.keepsakes.append(Keepsake(who, folder, host, host.keep_disk(team.new_name('kept-disk')), host.build))


@contextmanager
def running(team, kept):
    """The old disk runs on its own machine and address, and is sent the public rosters. It must never serve."""
    host, present = kept.host, (kept.host.disk, kept.host.build)
    team.note(f'vault {host.number} starts from the disk that {kept.who} has kept')
    host.kill()
    host.disk, host.build = kept.disk, kept.build
    host.start()
    team.at(team.admins[0], 'team', 'apply')
    yield
    if host.events('ready'):
        raise Violation('quorum', None, f'the disk that {kept.who} has kept serves')
    host.kill()
    host.disk, host.build = present
    host.start()
    team.await_vaults()
