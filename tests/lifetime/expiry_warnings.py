#!/usr/bin/python3
"""What the year of unattended.py does not reach: a secret id, a damaged renewal, an initramfs, and the certificates of
clients and machines. TAP."""
import datetime
import http.client
import json
import os
import re
import ssl
import time
import urllib.request

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from harness import ROOT, simulator_control
from harness.agents import PLEIAD, free_port, must, path, read, run, write
from harness.certificates import certify
from harness.reference import end, ok, play, said, skip
from harness.vendor import Vendor
from harness.workloads import READER, SELF, Site

DAY_S, START_S = 86400, time.time()


def days_left(address):
    page = urllib.request.urlopen(f'http://{address}/metrics').read().decode()
    return {name: round((int(value) - time.time()) / DAY_S)
            for name, value in re.findall(r'^pleiad_(\w+)_expiry_timestamp_seconds (\d+)$', page, re.M)}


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
    days = days_left(address)
    ok('it keeps the old one, and reports the dates that it has',
       days == {'collateral': 30, 'certificate': 40, 'secret_id': 1} and agent.stop(), days)


def call_with_certificate(port, name, age, days):
    """The certificate was issued `age` days ago, and has `days` left. Returns the status."""
    key, now = serialization.load_pem_private_key(read('tls-ca.key').encode(), None), datetime.datetime.utcnow()
    issuer, subject = (x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, n)]) for n in ('tls-ca', name))
    certificate = x509.CertificateBuilder(issuer, subject, key.public_key(), 1, now - datetime.timedelta(age),
                                          now + datetime.timedelta(days)).sign(key, hashes.SHA256())
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(write('client.crt', certificate.public_bytes(serialization.Encoding.PEM)), 'tls-ca.key')
    connection = http.client.HTTPSConnection('127.0.0.1', port, context=context)
    connection.request('GET', '/v1/' + SELF)
    return connection.getresponse().status


def client_certificates(site):
    address, port, names = f'127.0.0.1:{free_port()}', free_port(), ['shop', 'pod', *(f'host{i}' for i in range(70))]
    authority, _ = certify('tls-ca', issuer=None)
    chain, key = certify('server')
    write('clients.json', json.dumps({'clients': {name: {'certificate': name, 'allow': READER} for name in names}}))
    agent = site.agent('agent1', '--metrics', address, '--listen', f'127.0.0.1:{port}', '--tls-cert', chain,
                       '--tls-key', key, '--tls-client-ca', authority, '--clients', 'clients.json')
    for what, callers, age, days, status, reported, logged in [
            ('an unlisted client is not reported', ['other'], 80, 5, 403, None, []),
            ('nor is a short-lived certificate', ['pod'], 1, 1, 200, None, []),
            ('many clients with 20 days left are reported, but not logged', names[2:], 80, 20, 200, 20, []),
            ('one with 13 days left is found among them, and logged once', ['shop'] * 2, 80, 13, 200, 13, ['shop']),
            ('its renewal clears that', ['shop'], 1, 90, 200, 20, ['shop'])]:
        got = ({call_with_certificate(port, name, age, days) for name in callers},
               days_left(address).get('caller_certificate'),
               [event['caller'] for event in agent.events('caller-certificate-expiring')])
        ok(what, got == ({status}, reported, logged), got)
    if simulator_control.IS_SIMULATED:
        simulator_control.skip(7 * DAY_S + 60)
        ok('clients that have not called for a week are forgotten', 'caller_certificate' not in days_left(address))
    agent.stop()


def initramfs():
    """tar takes the place of the generator and of unmkinitramfs, and `pleiad` trusts the development authority."""
    def build(image, *files):
        must('tar', '-cf', 'root/boot/' + image, '-C', 'root', 'etc/hosts', *files)

    def hook():
        done = run(ROOT + '/packaging/stage/stage-next-boot', '--if-changed', env={
            'DPKG_ROOT': path('root'), 'PLEIAD_HOME': path('root/etc/pleiad'),
            'PATH': path('root/bin') + ':' + os.environ['PATH']})
        found = re.findall(r'^pleiad_collateral_expiry_timestamp_seconds{initramfs="/boot/(.*)"} (\d+)$',
                           read(exporter + '/pleiad-initramfs.prom'), re.M)
        return {image: int(at) and round((int(at) - time.time()) / DAY_S) for image, at in found}, done.stderr

    def fetch(*platform):
        Vendor.publish()
        must(PLEIAD, 'collateral', 'fetch', '--collateral', 'root/' + collateral, *vendor, *platform)

    exporter, collateral, vendor = 'root/var/lib/prometheus/node-exporter', 'etc/pleiad/collateral', Vendor.open()
    must('mkdir', '-p', exporter, 'root/bin', 'root/boot', 'root/etc/pleiad')
    write('root/etc/hosts', '')
    write('root/bin/unmkinitramfs', '#!/bin/sh\nexec tar -xf "$1" -C "$2"\n', 0o755)
    write('root/bin/pleiad', f'#!/bin/sh\nexec {PLEIAD} "$@" --roots {path("roots")}\n', 0o755)
    fetch('--tee', 'sgx', '--fmspc', '0053494d0000')
    build('initrd.img-6.0')
    build('initrd.img-6.1', collateral)
    build('initrd.img-6.1.dpkg-bak', collateral)
    ok('the hook reports the initramfs that has collateral', hook() == ({'initrd.img-6.1': 30}, ''), hook())
    dates = dict(re.findall(r'^pleiad_collateral_(\w+)_timestamp\S+ (\d+)$',
                            read(exporter + '/pleiad-initramfs.prom'), re.M))
    ok('with the beginning of its warning', int(dates['expiry']) - int(dates['warning']) == 14 * DAY_S, dates)
    write('root/boot/initrd.img-6.0', 'damaged')
    days, errors = hook()
    ok('one that it cannot read counts as expired', days['initrd.img-6.0'] == 0 and 'initrd.img-6.0' in errors, errors)
    os.remove('root/boot/initrd.img-6.0')
    if simulator_control.IS_SIMULATED:
        simulator_control.skip(17 * DAY_S)
        fetch()
        ok("renewing the machine's folder does not renew the image", hook() == ({'initrd.img-6.1': 13}, ''), hook())
        build('initrd.img-6.1', collateral)
        ok('rebuilding it does', hook() == ({'initrd.img-6.1': 30}, ''), hook())


def status_after(site, days):
    site.does('ann', 'dev', 'down')
    simulator_control.skip(days * DAY_S)
    site.set_up()
    return site.at('ann', 'status')


def machine_certificate(site):
    """The development authority's certificates last seven years."""
    done = status_after(site, 7 * 365 - 15 - round((time.time() - START_S) / DAY_S))
    ok("15 days before a machine's certificate expires, the status is silent",
       'release' in done.stdout and 'certificate' not in done.stdout, said(done))
    done = status_after(site, 2)
    ok('two days later, it names the vault', done.returncode == 1 and
       re.search(r'the machine certificate of 127\.0\.0\.1:\d+ expires', ' '.join(done.stdout.split())), said(done))


def test():
    site = Site()
    site.does('ann', 'key', 'create', '--type', 'ed25519', '--name', 'release')
    agent_dates(site)
    client_certificates(site)
    initramfs()
    if simulator_control.IS_SIMULATED:
        machine_certificate(site)
    else:
        skip("a machine's certificate", 'waiting for hours needs the simulator')


play(test, end)
