#!/usr/bin/python3
"""What the year of unattended.py does not reach: a secret id, a damaged renewal and a machine's certificate. TAP."""
import re
import time
import urllib.request

from harness import simulator_control
from harness.agents import PLEIAD, free_port, must, read, run, write
from harness.reference import end, ok, play, said, skip
from harness.workloads import Site

DAY_S = 86400


def agent_dates(site):
    done = run(PLEIAD, 'agent', '--dir', site.folder('agent1'), '--socket-dir', 'refused', '--metrics', 'nowhere')
    ok('an agent refuses a wrong address for its metrics', done.returncode and '--metrics nowhere' in done.stderr,
       said(done))
    site.approve()
    address = f'127.0.0.1:{free_port()}'
    must('openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '40',
         '-subj', '/CN=agent', '-keyout', 'tls.key', '-out', 'tls.crt')
    agent = site.agent('agent1', '--logins', 'main', '--metrics', address, '--listen', f'127.0.0.1:{free_port()}',
                       '--tls-cert', 'tls.crt', '--tls-key', 'tls.key')
    write('tls.crt', 'half a renewal')
    time.sleep(130)
    ok('it logs a damaged certificate once', len(agent.events('certificate-unusable')) == 1, read(agent.log))
    page = urllib.request.urlopen(f'http://{address}/metrics').read().decode()
    days = {name: round((int(value) - time.time()) / DAY_S)
            for name, value in re.findall(r'^pleiad_(\w+)_expiry_timestamp_seconds (\d+)$', page, re.M)}
    ok('it keeps the old one, and reports the dates that it has',
       days == {'collateral': 30, 'certificate': 40, 'secret_id': 1} and agent.stop(), page)


def status_after(site, days):
    site.does('ann', 'dev', 'down')
    simulator_control.skip(days * DAY_S)
    site.set_up()
    return site.at('ann', 'status')


def machine_certificate(site):
    """The development authority's certificates last seven years."""
    site.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    done = status_after(site, 7 * 365 - 15)
    ok("15 days before a machine's certificate expires, the status is silent",
       'release' in done.stdout and 'certificate' not in done.stdout, said(done))
    done = status_after(site, 2)
    ok('two days later, it names the vault', done.returncode == 1 and
       re.search(r'the machine certificate of 127\.0\.0\.1:\d+ expires', ' '.join(done.stdout.split())), said(done))


def test():
    site = Site()
    agent_dates(site)
    if simulator_control.IS_SIMULATED:
        machine_certificate(site)
    else:
        skip("a machine's certificate", 'waiting for hours needs the simulator')


play(test, end)
