#!/usr/bin/python3
"""Verification finds any lost or damaged file of a folder of backups, and a backup fetches damaged KV values again."""
from pathlib import Path

from harness.reference import Reference, end, ok, play, refused, said, works
from harness.waiting import restore_secret


class Team(Reference):
    def put(self, path):
        self.does('agent1', 'kv', 'put', path, '--field=v', input=path)

    def lose_value(self, path):
        self.put(path)
        self.does('agent1', 'kv', 'delete', '--all', path)

    def back_up(self):
        self.does('ann', 'constellation', 'backup', 'backups')

    def maintain(self):
        return self.at('maintainer', 'maintain', '--once', '--backup=backups')

    def restore(self, path):
        return restore_secret(self, 'agent1', path, '--from', 'backups')

    def check_returns(self, name, path):
        done = self.restore(path)
        ok(name, done.returncode == 0 and self.at('agent1', 'kv', 'get', path, '--field=v').stdout == path, said(done))


def with_changed_bit(whole):
    changed = bytearray(whole)
    changed[len(changed) // 2] ^= 1
    return changed


def check_every_file(team):
    files = sorted(file for file in Path('backups').rglob('*') if file.is_file() and not file.name.startswith('.'))
    ok('the folder has each kind of file',
       {'backup.json', 'instance.json', 'index', 'ledger', 'secrets', 'log-positions', 'contents'}
       <= {file.name for file in files} and any(file.parent.name == 'replaced' for file in files), files)
    for file in files:
        whole = file.read_bytes()
        for how, damaged in ('a changed bit', with_changed_bit(whole)), ('a cut', whole[:len(whole) // 2]):
            file.write_bytes(damaged)
            done = team.at('stranger', 'constellation', 'backup', '--verify', 'backups')
            ok(f'anybody finds {how} in {file.parent.name}/{file.name[:20]}', done.returncode == 1, said(done))
        file.unlink()
        done = team.at('stranger', 'constellation', 'backup', '--verify', 'backups')
        ok('and notices that it is missing', done.returncode != 0, said(done))
        file.write_bytes(whole)


def test():
    team = Team()
    verify = 'ann', 'constellation', 'backup', '--verify', 'backups'
    team.put('secret/kept')
    team.lose_value('secret/first')
    team.back_up()
    check_every_file(team)
    first, = Path('backups/replaced').iterdir()
    team.lose_value('secret/second')
    team.back_up()
    second, = set(Path('backups/replaced').iterdir()) - {first}

    without_digest = first.read_bytes()[:-32].replace(b'replaced-2', b'replaced-1', 1)
    first.write_bytes(without_digest)
    works('a file without a digest verifies', team.at(*verify))
    first.write_bytes(without_digest[:20] + bytes([without_digest[20] ^ 1]) + without_digest[21:])
    refused("unless it is another team's", team.at(*verify), str(first), 'ROSTER_TEAM')
    first.write_bytes(with_changed_bit(without_digest))
    refused('a member finds its damage', team.at(*verify), str(first), 'take a backup')
    refused('which stops a restore', team.restore('secret/second'), str(first), 'take a backup')
    team.back_up()
    works('the next backup ends that', team.at(*verify))
    third, = set(Path('backups/replaced').glob('*.unsent')) - {second}
    ok('by fetching only what the file had', third.stat().st_size == len(without_digest) + 32)
    team.check_returns('which comes back', 'secret/first')

    second.write_bytes(with_changed_bit(second.read_bytes()))
    refused('the maintainer reports a damaged file', team.maintain(), second.name)
    team.check_returns('and fetches its values again', 'secret/second')
    works('after which all is well', team.maintain())
    earlier = min(Path('backups').glob('2*/secrets'))
    earlier.write_bytes(with_changed_bit(earlier.read_bytes()))
    refused('it also verifies earlier backups', team.maintain(), str(earlier))


play(test, end)
