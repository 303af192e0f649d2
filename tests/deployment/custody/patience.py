#!/usr/bin/env python3
"""What the rule for trying again must not repeat, and how long it waits. The times are the simulator's."""
import fnmatch
import json
import os
import re
import time
from concurrent.futures import ThreadPoolExecutor

from harness import simulator_control as control
from harness.constellation import holders, vaults
from harness.reference import Host, Reference, end, ok, play, read, said, write

DEADLINE_S, REST_S, LEASE_S, TROUBLE_S = 15, 12, 60, 90


class Team(Reference):
    def set_up(self):
        super().set_up()
        self.stop_for_hosts()
        Host.restarts_after_failure = True
        self.start_hosts()
        time.sleep(REST_S)

    def traced(self, *args, **more):
        """Runs Ann's command, and notes its duration and its requests."""
        points, start = os.path.abspath(self.new_name('points')), control.now()
        done = self.at('ann', *args, env=control.on_node('ann', {'SIMULATION_POINTS': points}), **more)
        done.seconds = control.now() - start
        done.sent = lambda pattern: len(fnmatch.filter(read(points).splitlines(), 'send:' + pattern))
        return done

    def states(self, key):
        rows = json.loads(self.at('ann', 'key', 'status', '--key', key, '--json').stdout)
        return sorted(row['state'] for row in rows)

    def version(self, key):
        return json.loads(self.does('ann', 'sign', '--key', key, '--json', input='text'))['version']

    @staticmethod
    def recover():
        control.end_faults()
        time.sleep(REST_S)


def final_errors(team):
    done = team.traced('key', 'delete', '--key', 'signer')
    ok('a denied change is sent to each vault once', done.returncode == 1 and done.sent('*:DELETE:*') == 4, said(done))
    done = team.traced('key', 'split', '--name', 'wide', '-n', '5', input='secret')
    ok('a split for more vaults than there are does not wait', 'SPLIT_FEW' in done.stderr and done.seconds < 1,
       done.seconds, said(done))


def vault_stays_away(team):
    control.arm('kill on=vault-1 for=600000')
    done = team.traced('key', 'rotate', '--fresh', '--key', 'signer')
    ok('a fresh rotation waits for a missing member until its deadline, and then fails for now',
       done.returncode == 3 and DEADLINE_S <= done.seconds < DEADLINE_S + 2, done.seconds, said(done))
    ok('it has added no version', team.version('signer') == 1)
    done = team.traced('approval', 'request', '--op', 'delete', '--key', 'signer', '--out', 'partial.json')
    ok('a request says that it leaves that vault out',
       done.returncode == 0 and f'{team.hosts[0].endpoint} did not answer' in done.stderr, said(done))
    team.recover()


def stuck_split(team):
    for vault in 3, 4:
        control.arm(f'kill on=vault-{vault} for=600 when=ann at=file:create:*.key.new*')
    done = team.traced('key', 'split', '--name', 'stuck', input='secret')
    ok('a split whose activation reaches only two vaults is finished', done.returncode == 0, said(done))
    ok('with the same shares', done.sent('*:POST:/v1/keys') == 4 and done.sent('*/activate') >= 4)
    team.recover()
    ok('which recover the secret', team.does('ann', 'key', 'recover', '--key', 'stuck') == 'secret')


def interrupted_unfreeze(team):
    team.does('ann', 'key', 'freeze', '--key', 'signer')
    approval = team.approval('ann', 'approval', 'request', '--op', 'unfreeze', '--key', 'signer', '--minutes', '30')
    control.arm('kill on=vault-1 for=600')
    control.arm('kill on=vault-4 for=600 when=ann at=send:*/unfreeze')
    done = team.traced('key', 'unfreeze', '--key', 'signer', *approval)
    team.recover()
    ok('an unfreeze waits for a vault before it is sent, and is not repeated where it could overtake a freeze',
       done.returncode == 3 and team.states('signer') == ['active'] * 3 + ['frozen'], said(done), team.states('signer'))


def unrecorded_activation(team):
    """Ann's key is active and her folder has it, but its record still calls it pending."""
    create = 'key', 'create', '--name', 'lonely', '--type', 'ed25519', '--replicas', '1'
    control.arm('reset on=ann for=600000 at=file:rename:*/lonely.key')
    team.traced(*create)
    team.recover()
    anns = team.does('ann', 'key', 'public', '--key', team.folder('ann') + '/keys/lonely.key')
    time.sleep(LEASE_S)
    fault = control.arm(f'pause on=peer for={(DEADLINE_S + 1) * 1000} when=ben at=send:*:GET:/v1/keys/*')
    done = team.at('ben', *create, env=control.on_node('ben'))
    ok('a vault that does not describe a pending key frees no name', control.fired(fault) and done.returncode,
       said(done))
    team.recover()
    team.does('ben', 'repair', '--all')
    ok('everybody gets the first key', team.does('cy', 'key', 'public', '--key', 'lonely') == anns)


def abandoned_source(team):
    def items():
        return [item['name'] for item in team.status()['items'] if item['name'].startswith('second')]

    control.arm('partition on=peer to=all for=600000 when=ann at=send:*:POST:/v1/keys/*/activate')
    done = team.traced('key', 'create', '--name', 'second', '--type', 'ed25519', '--replicas', '3')
    team.recover()
    ok('a key whose source has stopped is abandoned for another',
       done.returncode == 0 and items() == ['second', 'second (abandoned)'], said(done), items())
    team.does('ann', 'key', 'track', team.folder('ann') + '/keys/second.key.lapsed', '--name', 'second-revived')
    ok('whoever tracks its descriptor revives it', items() == ['second', 'second-revived'], items())


def silent_during_rotation(team):
    control.arm('pause on=vault-2 for=600000 when=ann at=send:*/ceremony')
    done = team.traced('key', 'rotate', '--fresh', '--key', 'signer', '--deadline', '1000')
    ok('a rotation without an answer says that it may have taken effect',
       done.returncode == 3 and 'may have taken effect' in done.stderr, said(done))
    team.recover()
    team.does('ann', 'repair', '--all')


def moved_during_restriction(team):
    """Ben's command pauses after its plan. Meanwhile the key moves, and perhaps gets another policy."""
    def may_sign(who):
        return team.at(who, 'sign', '--key', key, input='text').returncode == 0

    for is_overtaken in False, True:
        key = team.new_name('moving')
        team.does('ann', 'key', 'create', '--name', key, '--type', 'p256')
        for agent in 'agent1', 'agent2':
            allow = 'key', 'allow', '--key', key, '--op', 'sign', '--to', agent
            team.does('ann', *allow, *team.approval('ann', *allow))
        disallow = 'key', 'disallow', '--key', key, '--op', 'sign', '--to'
        spare, = set(vaults()) - set(holders(key))
        move = 'key', 'hand-over', '--key', key, '--from', holders(key)[0], '--to', spare
        control.arm('pause on=ben for=2000 when=ben nth=6 at=send:*:GET:/v1/keys/*/policy')
        with ThreadPoolExecutor(1) as pool:
            paused = pool.submit(team.at, 'ben', *disallow, 'agent1', env=control.on_node('ben'))
            time.sleep(0.5)
            team.does('ann', *move)
            if is_overtaken:
                team.does('ann', *disallow, 'agent2')
        done = paused.result()
        if is_overtaken:
            ok('a restriction does not follow a key whose policy has changed too',
               done.returncode == 3 and 'has moved' in said(done) and not may_sign('agent2'), said(done))
        else:
            ok('a restriction follows a key that has moved',
               done.returncode == 0 and not may_sign('agent1') and may_sign('agent2'), said(done))


def first_replica_cannot_serve(team):
    """These commands send all their requests to one replica. The first one answers a status, but nothing else."""
    for kind, name in ('ed25519', 'whole'), ('bip32_seed', 'wallet'), ('aes256_gcm', 'kek'):
        team.does('ann', 'key', 'create', '--name', name, '--type', kind, '--threshold', '1', '--replicas', '3')
    policy = json.loads(team.does('ann', 'policy', 'render', '--key', 'wallet', '--json'))[0]['policy']
    policy['operations'].append({'id': 'keep', 'allow': ['keep'], 'to': ['clients/ann']})
    allow = 'policy', 'set', '--key', 'wallet', write('keeps.json', json.dumps(policy))
    team.does('ann', *allow, '--yes', *team.approval('ann', 'approval', 'request', '--op', 'update-policy', '--key',
                                                     'wallet', '--policy', 'keeps.json'))
    write('blob', os.fsencode(team.does('ann', 'wrap', '--key', 'kek', input='a secret')))
    commands = {
        'whole': lambda name: ('approval', 'request', '--op', 'sign', '--key', 'whole', '--out', name, 'blob'),
        'wallet': lambda name: ('derive', '--key', 'wallet', '--path', 'm/0h', '--name', name),
        'kek': lambda name: ('key', 'create', '--type', 'wrapped_blob', '--kek', 'kek', '--name', name, 'blob'),
    }
    troubles = {'a stalled disk': lambda node: [f'slow-write on={node}'],
                'no witnesses': lambda node: [f'partition on={node} to={host.node}' for host in team.hosts]}
    for key, command in commands.items():
        for trouble, faults in troubles.items():
            first = f'vault-{vaults()[holders(key)[0]]["number"]}'
            for fault in faults(first):
                control.arm(f'{fault} for={TROUBLE_S * 1000}')
            time.sleep(REST_S)
            args = command(team.new_name('kept'))
            done = team.traced(*args)
            ok(f'{" ".join(args[:2])} passes over a replica with {trouble}',
               done.returncode == 0 and done.sent(f'{first}:*:/v1/keys/*') > 0, said(done))
            time.sleep(TROUBLE_S)
    del commands['whole']  # That command only reads metadata, for which a vault needs no witnesses.
    for key, command in commands.items():
        first, *others = (f'vault-{vaults()[holder]["number"]}' for holder in holders(key))
        for fault in *troubles['no witnesses'](first), *(f'reset on={other}' for other in others):
            control.arm(f'{fault} for={TROUBLE_S * 1000}')
        time.sleep(REST_S)
        args = command(team.new_name('kept'))
        done = team.traced(*args)
        ok(f'{" ".join(args[:2])} gives the cause at the only replica that answers',
           done.returncode != 0 and 'witness' in done.stderr, said(done))
        time.sleep(TROUBLE_S)


def silent_during_repair(team):
    """Another host has been replaced, so both secrets lack a share."""
    for name in 'cold', 'warm':
        team.does('ann', 'key', 'split', '--name', name, input=name)
    team.does('ann', 'key', 'freeze', '--key', 'cold')
    old, new = team.hosts[0], Host(5)
    vaults = json.loads(team.does('ann', 'constellation', 'status', '--json'))['vaults']
    old_id, = (vault['vault_id'] for vault in vaults if vault['endpoint'] == old.endpoint)
    old.switch_off()
    team.does('ann', 'constellation', 'add', '--yes', new.endpoint, '--replace', old_id, '--force', *team.quorum())
    for host in team.hosts[1:3]:
        control.arm(f'pause on={host.node} for=600000')
        for name in 'cold', 'warm':
            done = team.traced('repair', '--key', name)
            ok(f'the repair of the {name} secret advises no change while {host.node} is silent',
               done.returncode == 3 and not re.search('unfreeze|lower n|add one', said(done)), said(done))
        team.recover()
    team.at('ann', 'repair', '--all')
    ok('when it returns, the frozen secret gets its share', team.states('cold') == ['frozen'] * 4, team.states('cold'))


def test():
    team = Team()
    team.does('ann', 'key', 'create', '--name', 'signer', '--type', 'ed25519')
    for case in (final_errors, vault_stays_away, stuck_split, unrecorded_activation, abandoned_source,
                 silent_during_rotation, interrupted_unfreeze, moved_during_restriction,
                 first_replica_cannot_serve, silent_during_repair):
        case(team)


play(test, end)
