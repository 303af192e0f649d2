#!/usr/bin/python3
"""Every reader of a person's file either reads a copy from a chat, or names what has happened to it."""
import glob
import json
import os
import re
import shlex
import sys
import textwrap

from harness.reference import ANCHOR, HOME, PLEIAD, Reference, end, ok, play, policy, read, run, said, write

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), '../../unit'))
from man_docs import read_commands  # noqa: E402

EXAMPLES = os.environ['SOURCE'] + '/examples/'
# Each kind of damage has its words, and says whether a reader may accept it.
DAMAGE = {
    'in a Markdown fence': (lambda text: f'```\n{text.rstrip()}\n```\n', 'Markdown fence', True),
    'quoted': (lambda text: textwrap.indent(text, '> '), 'quoted', True),
    'with a no-break space': (lambda text: text.replace(' ', '\u00a0', 1) if ' ' in text[:20] else '\u00a0' + text,
                              'no-break space', True),
    'without its end': (lambda text: text[:len(text) * 4 // 5], 'incomplete|cut short|truncated', False),
}
# Who runs which command with which sample. The command must succeed each time that it is repeated.
READERS = [
    ('ann', 'team add dan={} --out out', 'dan/identity.pem.pub'),
    ('ann', 'team add dan={} --out out', 'ssh.pub'),
    ('ann', 'team add {} --out out', 'dan.reply'),
    ('ann', 'team add --policy {} mine --out out', policy('signing')),
    ('ann', 'team add --logins {} ci --out out', 'logins.json'),
    ('ann', 'team custodians --quorum 2 {} --out out', HOME + '/custodians.asc'),
    ('ann', 'constellation set --with {} --out out', 'limits.json'),
    ('dan', 'join {} --no-passphrase', 'team.json'),
    ('ben', 'approval show {}', 'request.json'),
    ('ben', 'approval sign {} --yes --out out', 'request.json'),
    ('ann', 'policy check {}', EXAMPLES + 'disk.json'),
    ('ann', 'policy diff {} ' + EXAMPLES + 'disk.json', EXAMPLES + 'disk-quota.json'),
    ('ann', 'policy simulate ' + EXAMPLES + 'disk.json {}', EXAMPLES + 'scenarios/disk.json'),
    ('ann', 'policy render ' + EXAMPLES + 'disk.json --set profiles.billing-v1=@{}', 'v1.profile'),
    ('ann', 'policy new secret --app shop={}', 'v1.profile'),
    ('agent1', 'profile stage --app shop --name v1 {}', 'v1.profile'),
    ('agent1', 'kv put secret/db --in {}', 'secret.json'),
    ('ann', 'key public --key {}', HOME + '/keys/release.key'),
    ('ann', 'key describe --descriptor {}', HOME + '/keys/release.key'),
    ('ann', 'key public --key release --as owner --anchor {}', ANCHOR),
    ('ann', 'identity show --identity {}', 'dan/identity.pem'),
    ('ann', 'key verify-attestation attestation --profile {}', HOME + '/vaults.profile'),
    ('ann', 'key verify-attestation attestation --anchor ' + ANCHOR + ' --rosters {}', 'rosters.json'),
    ('ann', 'verify --key release --format ssh --signature {} secret.json', 'ssh.sig'),
    ('ann', 'key verify-attestation {}', 'attestation'),
    ('ann', 'key verify-attestation attestation --public-key {}', 'release.pub'),
    ('ann', f'key verify-attestation attestation --anchor {ANCHOR} --rosters rosters.json '
            f'--collateral {HOME}/authority/collateral --dev-root {{}}', HOME + '/authority/root.pem'),
    ('ann', 'key import --type p256 --name imported-{n} --threshold 1 {}', 'dan/identity.pem'),
    ('ann', 'team add --group g{n} cy --sign-with {}', HOME + '/ben/identity.pem'),
    ('ann', 'secret new -k 2 --out bundle-{n} {}', HOME + '/custodians.asc'),
]
# Their output differs from one run to the next.
CHANGING = 'team add --group', 'key import', 'kv put', 'secret new'
# The other options that name a file.
OTHER_OPTIONS = {
    'Pleiad writes it, or keeps it for itself': 'out save state journal metrics invite request open seen',
    'binary data or a program': 'askpass ccel entry event-log evidence firmware header image initrd kernel module '
                                'program restart socket uki measured',
    'secret bytes, of which each one counts': 'key-file new-key-file passphrase-file pin-file env-file environment',
    'another program owns the format': 'events grub-config runtime-log jwks',
    'a bearer token, or a URL that is one': 'webhook token token-file to-token console-token listen-token',
    'PEM, as for --dev-root and --identity': 'ca-file console-ca to-ca tls-ca tls-cert tls-client-ca tls-key root '
                                             'issuer add-auditor recovery',
    "one of Pleiad's documents, as for --policy": 'approval build bundle config file grant keymaker-profile kv-policy '
                                                  'like offer passkey reviewed roster from head '
                                                  'clients issuers custodians',
}


def make_samples(team):
    team.does('ann', 'team', 'invite', '--out', 'team.json')
    team.does('dan', 'join', 'team.json', '--no-passphrase', '--out', 'dan.reply')
    team.does('ann', 'team', 'add', 'dan.reply', '--out', 'request.json')
    team.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    write('rosters.json', read(*glob.glob(HOME + '/rosters.*.json')))
    write('secret.json', json.dumps({'password': 'correct horse'}))
    write('limits.json', json.dumps({'limits': {'log_days': 90}}))
    role = {'audience': 'pleiad', 'policies': ['shop'], 'claims': {'repository': ['acme/shop']}}
    mount = {'type': 'jwt', 'issuer': 'https://ci.example.org', 'jwks_url': 'https://ci.example.org/keys',
             'roles': {'deploy': role}}
    write('logins.json', json.dumps({'pleiad_logins': 2, 'agents': 'agents', 'mounts': {'jwt': mount},
                                     'policies': {'shop': [{'paths': ['secret/shop/*'], 'operations': ['read']}]}}))
    for name, line in [('v1.profile', 'sim measure --as shop -- /bin/true'),
                       ('attestation', 'key attest --key release'), ('release.pub', 'key public --key release'),
                       ('ssh.pub', 'key public --key release --format ssh'),
                       ('ssh.sig', 'sign --key release --format ssh secret.json')]:
        write(name, team.does('ann', *line.split()))


def try_reader(team, who, line, sample):
    def attempt(text):
        if os.path.exists('out'):
            os.remove('out')
        return team.at(who, *shlex.split(line.format(write('copy.txt', text), n=next(team.numbers))))

    what = f'`{line.replace(EXAMPLES, "")}` with {os.path.basename(sample)}'
    clean = attempt(read(sample))
    ok(f'{what} works', clean.returncode == 0, said(clean))
    for damage, (change, words, may_be_read) in DAMAGE.items():
        done = attempt(change(read(sample)))
        is_named = done.returncode in (1, 2) and 'copy' in done.stderr and re.search(words, done.stderr)
        is_read = may_be_read and done.returncode == 0 and (line.startswith(CHANGING) or done.stdout == clean.stdout)
        ok(f'{what} {damage}', is_named or is_read, said(done)[:500])


def completeness():
    tried = {option for _, line, _ in READERS for option in re.findall(r'--([a-z-]+) \S*\{\}', line)}
    others = set(' '.join(OTHER_OPTIONS.values()).split())
    script = run(PLEIAD, 'completion', 'bash').stdout
    files = set(re.findall(r"--([a-z-]+)'\S*(?: \S* -\w')?\) COMPREPLY=\(\$\(compgen -f", script))
    ok('every option that names a file has a row or a reason', len(files) > 70 and files <= tried | others,
       len(files), files - tried - others)
    known = {word[1:] for command in read_commands(PLEIAD).values() for word in command.options.values()}
    ok('and no reason is left over', others <= known - tried, others - (known - tried))


def field_values(team):
    for what, value, warning in [('a byte order mark', '\ufeffsecret', 'byte order mark'),
                                 ('CRLF', 'secret\r\n', 'CRLF'), ('a line feed', 'secret\n', '')]:
        done = team.at('agent1', 'kv', 'put', 'secret/field', '--field', 'p', input=value)
        ok(f'a value with {what} gets {"a" if warning else "no"} warning, which does not show it',
           done.returncode == 0 and warning in done.stderr and bool(warning) == ('warning' in done.stderr)
           and 'secret' not in done.stderr, said(done))
        ok('it is stored as it is', team.does('agent1', 'kv', 'get', 'secret/field', '--field', 'p') == value)


def no_false_blame(team):
    valid = write('valid.json', json.dumps({'pleiad_policy': 1, 'note': '\u00a0'}, ensure_ascii=False))
    fenced = write('pasted.json', f'```\n{read(valid)}\n```\n')
    notes = write('notes.md', '```\n-----BEGIN NOTES-----\n')
    for what, line in [('a no-break space inside a value', f'policy check {valid}'),
                       ('a fence that the reader has removed', f'policy check {fenced}'),
                       ('a file that is only signed', f'sign --key none {notes}')]:
        done = team.at('ann', *line.split())
        ok(f'{what} is not blamed', done.returncode and not re.search('no-break|fence|incomplete', done.stderr),
           said(done))


def test():
    completeness()
    team = Reference()
    make_samples(team)
    for reader in READERS:
        try_reader(team, *reader)
    field_values(team)
    no_false_blame(team)


play(test, end)
