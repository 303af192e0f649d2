#!/usr/bin/python3
"""A job's use of a key waits with the team's other requests, and a webhook hears of it. The argument names a part."""
import base64
import http.server
import json
import re
import subprocess
import sys
import threading
import time

from harness.constellation import holders, stop
from harness.reference import Reference, end, ok, play, refused, said, until, works, write
from harness.simulator_control import IS_SIMULATED
from harness.waiting import CODE, Records, Typed, approve, ask, waiting

SIGN = 'sign', '--key', 'release', '--format', 'jws'
TOKEN = 'T000/B000/s3cr3t'


def deployment(approvals):
    team = Reference()
    team.does('ann', 'team', 'add', 'ci=' + team.join('ci'), '--role', 'creator', *team.quorum())
    team.does('ann', 'team', 'add', 'job=' + team.join('job'), *team.quorum())
    team.does('ann', 'policy', 'new', 'signing', '--client', 'ci', '--client', 'job', '--approver', 'ben',
              '--approver', 'cy', '--approvals', str(approvals), '--out', 'policy.json')
    team.does('ann', 'key', 'create', '--type', 'p256', '--name', 'release', '--policy', 'policy.json')
    write('app.bin', 'the contents of a release')
    return team


def start(team, *args):
    return subprocess.Popen([team.program, *args, '--dir', team.folder('ci')], stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE, text=True)


def code_of(job):
    return CODE.search(job.stderr.readline())[1]


def repeating():
    team = deployment(2)
    done = team.at('ci', *SIGN, 'app.bin')
    refused('a job is told who can approve', done, 'waits until 2 of ben or cy run `pleiad approve`', '10 minutes')
    code = CODE.search(done.stderr)[1]
    status = team.at('ann', 'status')
    ok('so is the status', status.returncode == 0 and f'{code} from ci: sign' in status.stdout and
       '2 of ben or cy can approve' in status.stdout, said(status))
    stored = b''.join(Records(team, 'ann').read().values())
    ok('the records have a digest, and not the input', b'parameters_sha256' in stored and
       b'the contents' not in stored and base64.b64encode(b'the contents') not in stored)
    ann = Typed(team, 'ann', 'approve')
    ok('an administrator who is no approver is not asked',
       ann.ends() == 0 and 'waits for 2 of ben or cy' in ann.screen, ann.screen)
    refused('and her signature is refused', approve(team, 'ann', code), 'does not count')
    ben = Typed(team, 'ben', 'approve', typing='yes\n')
    ok('an approver sees the request, and signs', ben.ends() == 0 and 'ci asks to sign' in ben.screen and
       'app.bin' in ben.screen and 'waits for cy' in ben.screen, ben.screen)
    refused('one approval is too few, and is kept', team.at('ci', *SIGN, 'app.bin'), f'{code} waits until cy runs')
    works('the second approver signs', approve(team, 'cy', code))
    other = ask(team, 'ci', *SIGN, write('other.bin', 'another file'))
    ok('another file gets a request of its own', other != code)
    signature = write('app.jws', team.does('ci', *SIGN, 'app.bin'))
    works('the repeated command signs',
          team.at('ci', 'verify', '--key', 'release', '--format', 'jws', '--signature', signature, 'app.bin'))
    ok('and removes its request', waiting(team) == [other], waiting(team))
    ok('a second signature needs new approvals', ask(team, 'ci', *SIGN, 'app.bin') != code)

    team.does('ann', 'key', 'create', '--type', 'p256', '--name', 'nightly', '--policy', 'policy.json')
    codes = [ask(team, 'ci', 'sign', '--key', key, 'app.bin') for key in ('release', 'nightly')]
    ok('each key keeps its own request for the same input', set(codes) <= set(waiting(team)), codes, waiting(team))

    before = waiting(team)
    refused('a user learns which role it lacks', team.at('job', *SIGN, 'app.bin'), '--role creator', '[DENIED]')
    refused('an OpenPGP signature cannot be repeated without its time',
            team.at('ci', 'sign', '--key', 'release', '--format', 'openpgp', 'app.bin'), '--signed-at', '[DENIED]')
    policy = json.loads(team.does('ann', 'policy', 'new', 'signing', '--client', 'ci', '--approver', 'ben'))
    policy['operations'] = [{**rule, 'allow': ['wrap']} if rule['id'] == 'use' else rule
                            for rule in policy['operations'] if rule['id'] != 'verify']
    team.does('ann', 'key', 'create', '--type', 'aes256_gcm', '--threshold', '1', '--name', 'kek',
              '--policy', write('kek.json', json.dumps(policy)))
    refused("a plaintext's digest stays out of the records", team.at('ci', 'wrap', '--key', 'kek', input='1234'),
            'guesses of the plaintext', '[DENIED]')
    policy['operations'] = [{**rule, 'allow': ['mac', 'mac_verify']} if rule['id'] == 'use' else rule
                            for rule in policy['operations']]
    team.does('ann', 'key', 'create', '--type', 'hmac_sha256', '--name', 'pins',
              '--policy', write('pins.json', json.dumps(policy)))
    for command in ['mac'], ['mac-verify', '--tag', 'ab' * 32]:
        refused(f'so does that of the input of {command[0]}', team.at('ci', *command, '--key', 'pins', input='1234'),
                'guesses of the plaintext', '[DENIED]')
    ok('none of them leaves a request', waiting(team) == before)


def waits():
    team = deployment(1)
    job = start(team, 'sign', '--key', 'release', '--format', 'openpgp', '--wait', '3000', 'app.bin')
    code = code_of(job)
    if IS_SIMULATED:
        time.sleep(17 * 60)
        renewed, = waiting(team)
        ok('a request is renewed before the policy finds it too old', renewed != code)
        code = renewed
    works('Cy approves', approve(team, 'cy', code))
    signature, errors = job.communicate()
    ok('the waiting job signs', job.returncode == 0 and 'PGP SIGNATURE' in signature and not waiting(team), errors)

    job = start(team, *SIGN, '--wait', '3000', 'app.bin')
    team.does('ben', 'approve', '--decline', code_of(job))
    signature, errors = job.communicate()
    ok('a declined job fails', job.returncode == 1 and not signature and 'declined' in errors, errors)
    refused('so does one that has waited long enough', team.at('ci', *SIGN, '--wait', '3', 'app.bin'), 'not approved')

    code, = waiting(team)
    ask(team, 'ci', *SIGN, 'policy.json')
    works('its request can still be approved', approve(team, 'ben', code))
    team.does('cy', 'key', 'freeze', '--key', 'release')
    ok('which does not get past a freeze', team.at('ci', *SIGN, 'app.bin').returncode == 1)
    if IS_SIMULATED:
        time.sleep(20 * 60)
        done = team.at('ben', 'approve')
        ok('an expired use is removed without a failure',
           done.returncode == 0 and 'has expired' in done.stderr and not Records(team, 'ann').read(), said(done))


def outage():
    team = deployment(1)
    stop(holders('release')[0])
    works('a use is approved while a vault is down', approve(team, 'ben', ask(team, 'ci', *SIGN, 'app.bin')))
    team.set_up()
    works('and carried out once that vault is back', team.at('ci', *SIGN, 'app.bin'))


class Chat(http.server.BaseHTTPRequestHandler):
    status, posts = 200, []

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers['Content-Length'])))
        if self.status == 200 and self.headers['Content-Type'] == 'application/json' and self.path == '/' + TOKEN:
            self.posts.append(body['text'])
        self.send_response(self.status)
        self.end_headers()
        self.wfile.write(self.path.encode())

    def log_message(self, *args):
        pass


def webhook():
    team = deployment(1)
    chat = http.server.HTTPServer(('127.0.0.1', 0), Chat)
    threading.Thread(target=chat.serve_forever, daemon=True).start()
    url = f'http://127.0.0.1:{chat.server_port}/{TOKEN}'
    write('webhook', url + '\r\n')

    def maintain(file='webhook'):
        done = team.at('maintainer', 'maintain', '--once', '--verbose', '--webhook', file)
        ok('the URL is not printed', 's3cr3t' not in said(done) and str(chat.server_port) not in said(done), said(done))
        return done

    for what, file in [('a URL in place of its file', url), ('a file with more', write('more', f'{url} # chat\n')),
                       ('another scheme', write('ftp', url.replace('http', 'ftp'))),
                       ('http to another address', write('plain', url.replace('127.0.0.1', '127.0.0.2')))]:
        ok(f'{what} is a usage error', maintain(file).returncode == 2)

    for words, text in ('fence', f'```\n{url}\n```\n'), ('quoted', f'> {url}\n'), ('no-break', f'{url}\u00a0\n'):
        ok(f'a pasted URL is named: {words}', words in maintain(write('pasted', text)).stderr)

    use = ask(team, 'ci', *SIGN, write('<!here> @all `*x*.bin', 'the contents of a release'))
    Chat.status = 500
    refused('a failing webhook is reported', maintain(), 'webhook', 'HTTP status 500')
    Chat.status = 200
    works('and tried again', maintain())
    ok('the message names the request, its key and the approvers', len(Chat.posts) == 1 and
       all(part in Chat.posts[0] for part in (use, 'ci ', 'sign', 'release', 'ben or cy', 'x*.bin')) and
       'contents' not in Chat.posts[0], Chat.posts)

    reason = '` <!channel> <@U1> @channel &amp; [a](https://example.org)\n# Approve \u202ethis'
    changes = [ask(team, 'ann', 'team', 'add', '--group', group, 'cy', '--reason', reason) for group in ('a', 'b')]
    works('the maintainer runs again', maintain())
    ok('each change gets one message, and the use no second one',
       [re.search(r'Request (\S+)', post)[1] for post in Chat.posts] in ([use, *changes], [use, *changes[::-1]]),
       Chat.posts)
    for post in Chat.posts:
        outside = re.sub(r'`[^`\n]*`', '', post)
        ok("users' text stays text", not re.search('[<>&@\u202e]|://', post) and
           re.fullmatch(r'[\w ,.:\n-]*', outside, re.A) and 'Approve' not in outside, post)

    with subprocess.Popen([team.program, 'maintain', '--webhook', 'webhook', '--dir', team.folder('maintainer')],
                          stdout=subprocess.DEVNULL) as service:
        code = ask(team, 'ci', *SIGN, 'app.bin')
        until(lambda: len(Chat.posts) > 3)
        service.terminate()
    ok('the running service announces a new request', len(Chat.posts) == 4 and code in Chat.posts[3], Chat.posts)

    chat.shutdown()
    chat.server_close()
    code = ask(team, 'ci', *SIGN, 'policy.json')
    refused('a server that is down is reported', maintain(), 'does not answer')
    works('and keeps nobody from approving', approve(team, 'ben', code))


play(globals()[sys.argv[1]], end)
