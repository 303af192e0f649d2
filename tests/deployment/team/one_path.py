#!/usr/bin/python3
"""Commands warn alike for one key and for many, and take the same forms of --key. The argument names the part."""
import json
import os
import sys

from harness.constellation import holders, stop
from harness.reference import APP, HOME, Reference, end, ok, play, policy, read, said, write
from harness.waiting import Typed

team = None


def disk(name, image=None):
    team.does(APP, 'luks', 'format', '--grant', policy('disk'), '--name', name, image or name + '.img')


def create(name, *options):
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', name, *options)


def says(title, status, text, *command, who='ann'):
    done = team.at(who, *command)
    ok(title, done.returncode == status and text in said(done), said(done))
    return done


def last_build():
    build, = json.loads(read(policy('disk')))['profiles']
    for name in 'named', 'json', 'matched', 'listed', 'spare', 'typed':
        disk(name)
    retire = 'profile', 'retire', build, '--key'
    says('a named key warns of its last build, and asks nothing', 0, 'last build', *retire, 'disk/named')
    says('so does one with --json', 0, 'last build', *retire, 'json.img', '--json')
    for answer, status in ('no', 1), ('yes', 0):
        ann = Typed(team, 'ann', *retire, 'disk/typed', typing=answer + '\n')
        ok(f'at a terminal it asks first, and follows the answer {answer}',
           ann.ends() == status and 'Retire it anyway?' in ann.screen, ann.screen)
    says('a pattern warns too', 0, 'last build', *retire, 'disk/mat*', '--yes')
    done = says('so does a pattern with --json', 0, 'last build', *retire, 'disk/lis*', '--yes', '--json')
    ok('and names the key', 'disk/listed' in done.stderr and json.loads(done.stdout), said(done))
    profile = write('v2.profile', team.does('ann', 'sim', 'measure', '--as', 'v2', '--', team.program))
    spare = '--key', 'disk/spare'
    team.does('ann', 'profile', 'stage', *spare, '--app', 'billing', '--name', 'v2', profile)
    team.does('ann', 'profile', 'review', *spare, 'v2', '--out', 'seen')
    promote = 'profile', 'promote', *spare, 'v2', '--reviewed', 'seen'
    team.does('ann', *promote, *team.approval('ann', *promote))
    done = team.at('ann', *retire, 'disk/spare')
    ok('a key with another build gets no warning', done.returncode == 0 and 'last build' not in said(done), said(done))


def interrupt_rotation(name):
    """Leaves a new version at one of the key's two replicas."""
    create(name, '--threshold', '1', '--replicas', '2')
    stop(holders(name)[1])
    says(f'the rotation of {name} is interrupted', 3, '', 'key', 'rotate', '--key', name, '--deadline', '3000')
    team.set_up()


def rotation():
    interrupt_rotation('one')
    says('one key says that no version was added', 0, 'no version was added', 'key', 'rotate', '--key', 'one')
    interrupt_rotation('many')
    done = says('so does a list', 0, 'many: an unfinished rotation', 'key', 'rotate', '--key', 'many,one')
    ok('but only of that key', done.stderr.count('no version was added') == 1, said(done))
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'hidden', '--replicas', '3')
    stop(holders('hidden')[0])
    says('a member whom the policy does not name is refused, although the first vault is away', 1, 'DENIED',
         'key', 'rotate', '--key', 'hidden', who='agent1')


def advice():
    for name in 't1', 't2':
        create(name, '--threshold', '2', '-n', '4')
    reshare = 'key', 'reshare', '--key', 't1,t2'
    done = says('a list is told what a reshare does not do', 0, 'does not shut out', *reshare,
                *team.approval('ann', *reshare))
    ok('once', done.stderr.count('does not shut out') == 1, said(done))
    says('--name pins a threshold key', 1, 'ANCHOR_KEY', 'key', 'reshare', '--key', 't1', '--name', 't2')
    write('t2', read(f'{HOME}/keys/t1.key'))
    says("--descriptor means the file, even if the folder has a key of the file's name", 1, 'ANCHOR_KEY',
         'key', 'reshare', '--descriptor', 't2', '--name', 't2')
    os.remove('t2')
    delete = 'key', 'delete', '--descriptor', f'{HOME}/keys/t1.key', '--name'
    says('and the key of a request', 1, 'ANCHOR_KEY', *delete, 't2', '--out', 'wrong')
    says('which is written for the right name', 0, '1 waiting for approval', *delete, 't1', '--out', 'right')
    says('it cannot pin several keys', 2, 'for one key', 'key', 'freeze', '--key', 't1,t2', '--name', 't1')
    freeze = 'key', 'freeze', '--token', write('token', 'e30.e30.AA\n'), '--key'
    says('with --token alone, the caller for one key is a client, which learns nothing', 1, 'DENIED', *freeze, 't1')
    says("and for a list it is the owner, who is told the token's fault", 1, 'JWT_ALG', *freeze, 't1,t2')


def warnings():
    last_build()
    advice()


def readers(key):
    return [(*command, '--key', key) for command in (
        ('key', 'status'), ('key', 'describe'), ('key', 'access'), ('drill',), ('policy', 'render'),
        ('profile', 'list'),
        ('audit', 'read'), ('audit', 'read', '--since', '2020-01-01'),
        ('approval', 'request', '--op', 'delete', '--out', team.new_name('request')),
        ('key', 'delete', '--out', team.new_name('requests')))]


def names():
    disk('data')
    team.does(APP, 'key', 'split', '--grant', policy('secret'), '--name', 'password', '--generate', '32')
    create('release')
    create('kept', '--threshold', '1', '--descriptor', 'kept.key')
    team.does('ann', 'key', 'track', 'kept.key', '--name', 'outside')
    full, = [item['name'] for item in team.status()['items'] if item['name'].startswith('disk/data')]
    for key in 'release', 'secret/password', 'outside', 'kept.key', 'disk/data', full, 'data.img':
        failed = [said(done) for done in (team.at('ben', *command) for command in readers(key)) if done.returncode]
        ok(f'every command finds {key}', not failed, '\n'.join(failed))
    public = team.does('ann', 'key', 'public', '--key', 'kept.key')
    ok('a tracked name is the key of its descriptor', team.does('ann', 'key', 'public', '--key', 'outside') == public)
    says('it signs', 0, '', 'sign', '--key', 'outside', '--json')
    says('a list takes every form', 0, '4 frozen', 'key', 'freeze', '--key', 'release,secret/password,outside,data.img')
    says('an application takes its disk', 0, 'frozen', 'key', 'status', '--key', 'data.img', who=APP)

    for command in ('repair',), ('key', 'rotate'), ('key', 'replicate'), ('key', 'reshare'):
        says(f'{command[-1]} does not rewrite the copy of a descriptor', 1, 'only a copy', *command, '--key', 'outside')
    says('repair refuses a disk', 2, 'this is a disk', 'repair', '--key', 'data.img')
    disk('data', 'twin.img')
    for key, cause in ('disk/data', 'is ambiguous'), ('disk/dat', 'NAME_UNKNOWN'), ('./nothing', 'NAME_UNKNOWN'):
        others = ('key', 'freeze'), ('key', 'public'), ('repair',)
        commands = readers(key) + [(*command, '--key', key) for command in others]
        wrong = [said(done) for done in (team.at('ann', *command) for command in commands)
                 if done.returncode == 0 or cause not in said(done)]
        ok(f'every command refuses {key}', not wrong, '\n'.join(wrong))
    says('the full name still finds one of the two', 0, 'frozen', 'key', 'status', '--key', full)


def audit_patterns():
    disk('logs')
    says('an audit by pattern includes disks', 0, 'disk/logs', 'audit', 'read', '--key', 'disk/*')
    says('and refuses a pattern that fits nothing', 1, 'NAME_UNKNOWN', 'audit', 'read', '--key', 'disk/x*')
    says('a command for one key says that it takes no pattern', 1, 'takes one key', 'key', 'status', '--key', 'disk/*')


def given_twice():
    create('twice', '--threshold', '1', '--replicas', '2')
    create('twin', '--threshold', '1', '--replicas', '2')
    copy = write('copy.key', read(f'{HOME}/keys/twice.key'))
    done = says('a key that a list has by name and by file is rotated once', 0, '2 changed',
                'key', 'rotate', '--key', 'twi*', '--key', copy, '--yes')
    ok('and by its name', 'twice\n  copy.key' in said(done), said(done))
    holder = json.loads(team.does('ann', 'key', 'status', '--key', 'twin', '--json'))[0]['vault_id']
    says('a key that lacks a replica is not called done', 1, 'a target that lacks the key',
         'key', 'replicate', '--key', 'twin', '--replicas', '3', '--to', holder, '--out', 'more')


def items(prefix):
    return [item['name'] for item in team.status()['items'] if item['name'].startswith(prefix)]


def deleted_disk():
    """A deletion misses the shares from before a reshare only if an administrator has frozen them too."""
    disk('swap')
    team.does(APP, 'luks', 'reshare', '--grant', policy('disk'), 'swap.img')
    key = '--key', 'disk/swap'
    team.does('ann', 'key', 'delete', *key, *team.approval('ann', 'approval', 'request', '--op', 'delete', *key))
    team.at('ann', 'repair', '--all')
    ok('a deletion reaches the earlier shares', not items('disk/swap'), items('disk/swap'))
    disk('data')
    team.does(APP, 'luks', 'reshare', '--grant', policy('disk'), 'data.img')
    team.does('ann', 'key', 'freeze', '--key', *(name for name in items('disk/data') if '@' in name))
    key = '--key', 'disk/data'
    says('only the present shares are deleted', 3, 'only frozen', 'key', 'delete', *key,
         *team.approval('ann', 'approval', 'request', '--op', 'delete', *key))
    team.at('ann', 'repair', '--all')
    for command in ('key', 'unfreeze', '--out', 'thaw'), ('key', 'restore', '--out', 'undo'), ('drill',):
        done = team.at('ann', *command, *key)
        ok(f'{" ".join(command[:2])} does not take the earlier shares for the disk',
           done.returncode and 'earlier ones are called' in said(done), said(done))
    says('a restore says what to give instead', 1, 'its image or descriptor', 'key', 'restore', *key)
    says('nor does a pattern unfreeze them', 1, 'NAME_UNKNOWN', 'key', 'unfreeze', '--key', 'disk/da*', '--out', 'thaw')
    earlier, = items('disk/data')
    says('but their own name does', 0, '1 waiting for approval', 'key', 'unfreeze', '--key', earlier, '--out', 'thaw')
    says('a repeated deletion reaches them', 0, '1 deleted', 'key', 'delete', *key,
         *team.approval('ann', 'key', 'delete', *key))


def selection():
    audit_patterns()
    given_twice()
    deleted_disk()


def test():
    global team
    team = Reference()
    {'warnings': warnings, 'rotation': rotation, 'names': names, 'selection': selection}[sys.argv[1]]()


play(test, end)
