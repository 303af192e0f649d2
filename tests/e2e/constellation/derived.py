#!/usr/bin/python3
"""An administrator finishes a replacement whose configuration neither their folder nor any vault has."""
from harness.constellation import holders
from harness.reference import Reference, end, ok, play, said
from harness.vault_host import Host


def test():
    team = Reference()
    team.does('ann', 'key', 'create', '--name', 'single', '--type', 'ed25519', '--replicas', '1')
    holder, = holders('single')
    team.does('ann', 'constellation', 'add', '--yes', Host(5).endpoint, '--replace', holder, '--force',
              '--out', 'request')
    team.does('ben', 'approval', 'sign', 'request', '--yes', '--force', '--out', 'signed')
    team.at('ann', 'team', 'apply', 'signed', '--force')
    done = team.at('cy', 'constellation', 'resume', '--force')
    ok('--force accepts no loss in a folder that lacks the configuration',
       done.returncode and 'was not retired' in said(done) and 'will be frozen' not in said(done), said(done))
    done = team.at('cy', 'constellation', 'resume', '--force')
    ok('it does when it is repeated', 'single is lost with this change' in said(done), said(done))


play(test, end)
