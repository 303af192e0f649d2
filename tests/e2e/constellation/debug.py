#!/usr/bin/python3
"""An update of a team whose roster accepts debug mode."""
import json

from harness.reference import Reference, end, ok, play, read, until, write


def request_update(team, build):
    """Returns the request, and its vault profile for that build."""
    file = team.new_name('request')
    team.does('ann', 'constellation', 'update', '--measurement', build, '--out', file)
    request = json.loads(read(file))
    profile, = [p for p in request['next']['roster']['vault_profiles'] if build in p['measurements']['mrenclave']]
    return request, profile


def test():
    team = Reference()
    team.take_over_hosts()
    until(lambda: team.at('ann', 'constellation', 'status').returncode == 0)
    machines = [json.loads(team.does('ann', 'vault', 'status', host.endpoint, '--json'))['evidence']['platform']
                for host in team.hosts]
    machines[0] = machines[0].upper()
    request, profile = request_update(team, 'ab' * 32)
    profile.update(debug=True, platforms=machines)
    request['next']['proofs'] = []
    team.does('ann', 'approval', 'sign', write('edited', json.dumps(request, sort_keys=True)), '--yes', '--out', 'once')
    team.does('ben', 'approval', 'sign', 'once', '--yes', '--out', 'twice')
    team.does('ann', 'team', 'apply', 'twice')

    _, profile = request_update(team, 'cd' * 32)
    ok('a new build does not inherit debug mode', 'debug' not in profile and profile['platforms'] == machines, profile)
    team.hosts[0].kill()
    request, profile = request_update(team, 'ef' * 32)
    ok('nor does it while a vault is silent', 'debug' not in profile and profile['platforms'] == machines, profile)
    old = request['next']['roster']['vault_profiles'][0]
    ok('that vault keeps what it may need for its own build', old.get('debug') and old['platforms'] == machines, old)


play(test, end)
