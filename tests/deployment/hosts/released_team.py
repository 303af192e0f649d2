#!/usr/bin/python3
"""A team whose roster accepts any TPM of one authority, as release 0.3.0 founds it, and a team with sealed vaults."""
from harness import hosts

hosts.isolate()
from site_team import FOUR, approve, ask, check_health, create_keys, init, invite, profiles, roster  # noqa: E402

from harness.desks import at, does, end, ok, play, pleiad, refused, said  # noqa: E402
from harness.hosts import lose, make_site, must, on  # noqa: E402
from harness.tpm_host import apply_without_lists  # noqa: E402

REPLACE = 'constellation', 'add', 'host2', '--replace', 'host2'
SEALED = ['sealed1', 'sealed2']


def enrol(host, folder='.pleiad', certify='', operator=''):
    must(f'export PLEIAD_HOME={folder}; ssh {host} pleiad tpm key | pleiad tpm certify {certify} --name {host} |'
         f"ssh {host} 'cat > /etc/pleiad/tpm.pem';"
         f'ssh {host} pleiad-service enable vault --operator $(pleiad vault operator {operator})')


def found():
    """The released commands, and the profile that they drafted."""
    init()
    for host in FOUR:
        enrol(host)
    at('ann', 'constellation', 'add', *FOUR, '--yes', '--out', 'vaults.json')
    invite()
    apply_without_lists('vaults.json')
    invite()
    create_keys()


def without_lists():
    lose('host2')
    refused('another administrator is told how to enrol', at('ben', *REPLACE, '--ssh'), 'tpm-ca.key', '--list-tpms')
    ok('and the host is left as it was', not must('find host2/etc/pleiad ! -type d'))
    enrol('host2', 'ben', certify='--personal')
    refused('a personal authority is refused', at('ben', *REPLACE), 'personal authority', '--list-tpms')
    lose('host2')
    enrol('host2')
    pleiad(*REPLACE, '--sign-with', 'ben.pem')
    pleiad('repair', '--all')
    check_health('the released replacement')
    lose('host2')
    code = ask('ann', *REPLACE, '--ssh')
    done = approve('ben', code)
    ok('--ssh uses the shared authority, and nothing gets a list unasked',
       done.returncode == 0 and profiles() == {'custom-tpm': 'any'}, said(done), profiles())
    ok('the status says how to get it', '--list-tpms' in said(at('cy', 'status')), said(at('cy', 'status')))


def on_request():
    config = roster()['config']
    code = ask('ben', 'constellation', 'set', '--list-tpms')
    done = approve('cy', code)
    ok('the quorum lists the TPMs, and the signer has checked each', done.returncode == 0 and
       sorted(profiles()['custom-tpm']) == sorted(on(FOUR, 'pleiad tpm key --digest').split()) and
       'confirmed 4 new TPMs' in said(done), said(done), profiles())
    ok('that needs no new configuration', roster()['config'] == config)
    ok('the status no longer warns of the authority', 'forge' not in said(at('cy', 'status')))
    before = roster()
    does('ben', 'constellation', 'set', '--list-tpms')
    ok('repeating it changes nothing', roster() == before)
    lose('host2')
    code = ask('cy', *REPLACE, '--ssh')
    done = approve('ben', code)
    ok('any administrator then replaces a host', done.returncode == 0 and len(profiles()) == 2, said(done))
    check_health('the replacement with lists')


def sealed():
    def zoe(*args):
        return at('zoe', *args)

    does('zoe', 'team', 'init', 'zoe', '--no-passphrase')
    enrol('sealed1', 'zoe', operator='--sealed')
    does('zoe', 'constellation', 'add', 'sealed1', '--yes', '--force')
    refused('a team with sealed vaults gets no lists', zoe('constellation', 'set', '--list-tpms'), 'sealed vaults')
    done = zoe('constellation', 'add', 'sealed2', '--ssh', '--yes', '--force')
    shown = does('zoe', 'team', 'show', '--json')
    ok('--ssh starts a sealed vault there, under the shared authority', done.returncode == 0 and
       does('zoe', 'vault', 'operator', '--sealed').strip() in must('cat sealed2/etc/pleiad/vaultd.conf') and
       '"platforms":"any"' in shown and 'personal' not in shown, said(done), shown)


def test():
    make_site(FOUR + SEALED)
    for part in found, without_lists, on_request, sealed:
        part()


play(test, end)
