#!/usr/bin/python3
"""A policy that names a container's digest, on the reference deployment."""
import re

from harness.reference import ANCHOR, APP, HOME, PLEIAD, Reference, end, ok, play, write

V1, V2 = 'sha256:' + '01' * 32, 'registry.example.com/billing@sha256:' + '02' * 32


def try_on(team, tee):
    def machine(image):
        return '--as', 'vm', '--tee', tee, '--measured', ANCHOR, *(('--image', image) if image else ()), '--', PLEIAD

    def inside(image, *command, **more):
        return team.at(team.folder(APP), 'sim', 'run', '--socket', HOME + '/machine-0/simd.sock', *machine(image),
                       *command, '--anchor', ANCHOR, **more)

    profile = write('profile', team.does('ann', 'sim', 'measure', *machine(V1)))
    policy = write('policy', team.does('ann', 'policy', 'new', 'secret', '--app', f'{tee}={profile}'))
    team.does('ann', 'team', 'add', '--policy', policy, tee, *team.quorum())
    split = inside(V1, 'key', 'split', '--name', tee, '--grant', policy, '--descriptor', tee + '.key', input='secret')
    named, other, none = (inside(image, 'key', 'recover', '--key', tee + '.key') for image in (V1, V2, None))
    ok(f'{tee}: the named container gets the secret', named.stdout == 'secret', split, named)
    ok(f'{tee}: the same machine with another container, or with none, does not',
       all(done.returncode == 1 and 'DENIED' in done.stderr for done in (other, none)), other, none)
    for done, words in (other, 'image sha256:020202'), (none, 'without a container image'):
        number = re.search(r'(?:request id |--refused[ =])([\w-]{22})', done.stderr)[1]
        cause = team.at('ann', 'policy', 'explain', '--key', tee + '.key', '--refused=' + number)
        ok(f'{tee}: an administrator is told "{words}"', words in cause.stdout, cause)


def test():
    team = Reference()
    for tee in 'tdx', 'snp':
        try_on(team, tee)
    done = team.at('ann', 'sim', 'measure', '--as', 'vm', '--tee', 'sgx', '--image', V1, '--', PLEIAD)
    ok('an enclave has no container', done.returncode == 2 and '--tee tdx' in done.stderr, done)


play(test, end)
