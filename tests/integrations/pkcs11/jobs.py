#!/usr/bin/python3
"""Everyday jobs of real programs with the module, on the reference deployment. The jobs are in jobs.sh.

    jobs.py GROUP [JOB...]
"""
import ctypes
import os
import re
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
MODULE = os.environ['MODULE'] = os.path.abspath(os.environ['MODULE'])

from harness.agents import isolate, must  # noqa: E402
from harness.reference import Agent, Reference, end, ok, path, play, read, run, said, skip, write  # noqa: E402

CLONE_NEWNS = 0x20000
GROUPS = {
    'java': 'keytool_list keytool_ec keytool_rsa keytool_in_vault keytool_import jarsigner apksigner',
    'tls': 'p11tool_generate p11tool_import certtool gnutls_serv openssl_ca cms_sign cms_decrypt s_server nginx '
           'pss_longest_salt',
    'nss': 'nss_list nss_rsa nss_ec nss_request nss_import',
    'system': 'label_with_space label_twice write_pair knot knot_label opendnssec osslsigncode sbsign cryptenroll '
              'beside_a_key ssh_ca ssh_add p11kit_server powerdns mkimage',
    'provider': 'provider_request provider_generate provider_tls provider_preferred provider_decrypt '
                'provider_leaves_no_key',
}
# An administrator's agent cannot delete keys, which takes the quorum.
WITH_SERVICE = {'java': 'keytool_delete keytool_ec keytool_import', 'system': 'delete knot_delete opendnssec_speed'}
# Each job that lacks a mechanism, with the reason that the module or the program gives.
LACKING = {
    'java': {'apksigner_sha1': 'SHA1withRSA|DigestInfo'},
    'system': {'aes_cbc': 'lacks mechanism', 'wrap': 'lacks C_WrapKey', 'own_iv': "the vault chooses this key's IVs",
               'sign_and_derive': 'either signs or derives'},
}


def job(name, agent, base):
    folder = path(f'{os.path.basename(base)}-{name}')
    os.mkdir(folder)
    write(folder + '/message', 'hello\n')
    return run('bash', HERE + '/jobs.sh', name, cwd=base if name == 'base' else folder,
               env={'PLEIAD_AGENT': agent.env['PLEIAD_AGENT'], 'BASE': base})


def perform(agent, who, names, lacking):
    base = path(who)
    os.mkdir(base)
    wanted = sys.argv[2:] or [*names.split(), *lacking]
    if who == 'administrator':
        done = job('base', agent, base)
        ok('pkcs11-tool generates keys and stores their certificates', done.returncode == 0, said(done))
    for name in names.split():
        if name in wanted:
            done = job(name, agent, base)
            ok(f'{name}, with the agent of the {who}', done.returncode == 0, said(done), read(agent.log)[-2000:])
    for name, reasons in lacking.items():
        if name in wanted:
            done = job(name, agent, base)
            ok(f'{name} fails with a reason', done.returncode and re.search(reasons, said(done)), said(done))


def register_module():
    """systemd finds tokens only through p11-kit's folder. False if no private mounts can be made."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        return False
    os.mkdir('modules')
    write('modules/pleiad.module', f'module: {MODULE}\n')
    must('mount', '--make-rprivate', '/')
    must('mount', '--bind', 'modules', '/usr/share/p11-kit/modules')
    must('mount', '-t', 'tmpfs', 'none', '/run')
    return True


def test():
    group = sys.argv[1]
    modules = os.environ.get('OPENSSL_MODULES') or must('openssl', 'info', '-modulesdir').strip()
    if group == 'provider' and not os.path.exists(modules + '/pkcs11.so'):
        return skip("OpenSSL's pkcs11-provider", 'pkcs11-provider is not installed')
    if not isolate():
        return skip('the jobs', 'no network of its own can be made here')
    if group == 'system' and not register_module():
        return skip('the jobs', 'nothing can be mounted here')
    team = Reference()
    perform(Agent('run'), 'administrator', GROUPS[group], LACKING.get(group, {}))
    if group in WITH_SERVICE:
        perform(team.agent(), 'service', WITH_SERVICE[group], {})


play(test, end)
