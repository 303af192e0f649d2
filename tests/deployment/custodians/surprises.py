"""A team with keys and three custodians, whose hosts are updated without warning."""
import json

from harness.custodians import desks, ok, pleiad, read, roster, run, three, write

from harness.updates import all_serve, logged, new_build, states, status, update, vault  # noqa: F401


def set_up():
    desks.found('--witnesses')
    pleiad('key', 'create', '--type', 'ed25519', '--name', 'signer')
    pleiad('key', 'split', '--name', 'db', '-k', '3', '-n', '4', input='the secret')
    write('signature', pleiad('sign', '--key', 'signer', '--format', 'ssh', write('message', 'text')))
    return three()


def survived(name):
    ok(name, all_serve() and pleiad('sign', '--key', 'signer', '--format', 'ssh', 'message') == read('signature')
       and pleiad('key', 'recover', '--key', 'db') == 'the secret', states())


def surprise(*numbers):
    """Reboots these hosts into a new build. Returns the request that accepts it, which only Ann has signed."""
    request = f'accept-{new_build()[:8]}.json'
    pleiad('dev', 'update', *map(str, numbers))
    update('--build', 'next.profile', '--out', request, signer=None).check_returncode()
    return request


def recover(custodian, request=None, *options, **more):
    return custodian.at('constellation', 'recover', '--yes', *(['--roster', request] if request else []), *options,
                        **more)


def received():
    """How many parts each locked vault has."""
    answers = [desks.http(vault(number)['endpoint'], '/v1/unlock') for number in range(1, 5)]
    return [len(answer['received']) for answer in answers if 'request' in answer]


def drills():
    """Each custodian's row of the status, by name."""
    shown = json.loads(run(desks.PLEIAD, 'constellation', 'status', '--json').stdout)
    return {row['name']: row for row in shown['custodians']}


def is_in_force(request):
    return roster() == json.loads(read(request))['next']['roster']
