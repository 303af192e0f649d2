#!/usr/bin/python3
"""Layers: who may include whom, read from the include lines.

The table in docs/ARCHITECTURE.md gives their order, and SEES must agree with it. Only a folder's
public header, named after the folder, may be included from outside; base offers all of its headers.
Subfolders (core/attest/snp/, core/vault/ops/, tools/key/) belong to the layer above them. Integrations
and the agent may use any outside library. rows.py divides client/, tools/ and the agent further.
"""
import os
import re
import rows
from rule import Exceptions, Tap, code, files, text

BASE = {'base'}
LEVEL2 = BASE | {'crypto', 'api'}
LEVEL3 = LEVEL2 | {'shamir', 'threshold', 'attest', 'key'}
LEVEL4 = LEVEL3 | {'ledger', 'policy'}
CORE = LEVEL4 | {'vault'}
CLIENT = LEVEL2 | {'shamir', 'threshold', 'attest', 'policy', 'ledger', 'key', 'include'}
INTEGRATION = LEVEL2 | {'shamir', 'attest', 'key', 'platform', 'include'}

SEES = {
    'base': set(), 'crypto': BASE, 'api': BASE,
    'shamir': LEVEL2, 'threshold': LEVEL2 | {'key'}, 'attest': LEVEL2, 'key': LEVEL2,
    'ledger': LEVEL2, 'policy': LEVEL3 | {'ledger'}, 'vault': LEVEL4,
    'platform': LEVEL2 | {'attest', 'ledger'},
    'daemons/common': LEVEL2 | {'attest', 'platform'},
    'daemons/vaultd': CORE | {'platform', 'daemons/common'},
    'daemons/registryd': LEVEL2 | {'attest', 'platform', 'daemons/common'},
    'daemons/witnessd': LEVEL2 | {'ledger', 'platform', 'daemons/common'},
    'daemons/image': LEVEL2 | {'attest', 'platform', 'daemons/common'},
    'daemons/simd': LEVEL2 | {'attest', 'platform'},
    'daemons/agent': INTEGRATION | {'daemons/common', 'integrations'},
    'client': CLIENT | {'platform', 'vault'},  # vault: to read entries of a log
    # Of client/, the tools see only include/.
    'tools': CLIENT | {'platform', 'integrations', 'daemons/agent', 'daemons/common', 'daemons/simd'},
    'include': set(),
    'integrations': INTEGRATION | {'daemons/common'},
    'examples': {'include', 'integrations'},
    'tests': None,  # everything
    'bench': None,
    'ci': None,  # the precompiled headers
}

# Core is pure: of the C library it sees bytes, numbers and memory.
CORE_HEADERS = {'inttypes.h', 'limits.h', 'stdalign.h', 'stdarg.h', 'stdbool.h', 'stddef.h',
                'stdint.h', 'stdlib.h', 'string.h'}
CPU_HEADERS = {'immintrin.h', 'cpuid.h'}
CRYPTO = re.compile(r'openssl/|sodium|secp256k1|gcrypt|nettle/|mbedtls/|gnutls/')
TLS_HEADERS = re.compile(r'openssl/(ssl|tls1|bio|err|x509|x509v3|evp|pem|crypto|ec|obj_mac|core_dispatch|core_names|params|provider)\.h$')
INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*([<"])([^>"]+)[>"]', re.M)


def folder(path):
    """The layer that a path of the tree belongs to."""
    parts = path.split('/')
    if parts[0] == 'core':
        return parts[1]
    return '/'.join(parts[:2]) if parts[0] == 'daemons' else parts[0]


def resolve(file, name):
    """A quoted include as a path of the tree; generated headers resolve by their first folder."""
    places = [os.path.dirname(file), 'core', 'include', 'tests', '', folder(file)]
    for place in places:
        path = os.path.normpath(os.path.join(place, name))
        if os.path.exists(path):
            return path
    first = name.split('/')[0]
    if '/' not in name:
        return os.path.join(os.path.dirname(file), name)
    return name if first in SEES or first == 'daemons' else 'core/' + name


# A folder with more than one contract.
PUBLIC_TOO = {'core/api/protocol.h', 'core/api/route.def',
              'core/attest/carrier.h', 'core/attest/entry.h', 'core/attest/identity.h',
              'core/attest/issued.h', 'core/attest/nitro/nitro.h', 'core/attest/path.h', 'core/attest/ratls.h',
              'core/attest/runtime.h', 'core/attest/session.h', 'core/attest/session_state.h', 'core/attest/snp/snp.h',
              'core/attest/tpm/authority.h', 'core/attest/tpm/eventlog.h', 'core/attest/tpm/personal.h',
              'core/attest/tpm/provider.h', 'core/attest/tpm/tpm.h', 'core/attest/x509.h', 'core/crypto/aead.h',
              'core/crypto/p256_math.h', 'core/threshold/ecdsa.h', 'core/threshold/ecdsa_sharing.h',
              'core/crypto/edwards.h', 'core/crypto/hpke.h', 'core/crypto/lattice.h', 'core/crypto/modular.h',
              'core/crypto/montgomery.h', 'core/crypto/verified.h', 'core/crypto/rsa.h', 'core/crypto/secp256k1.h',
              'core/crypto/signer.h', 'core/key/op.def', 'core/key/type.def', 'core/key/type.h', 'core/ledger/note.h',
              'core/ledger/pack.h', 'core/ledger/receipt.h', 'core/ledger/rounds.h', 'core/ledger/tree.h',
              'core/ledger/chained.h', 'core/ledger/witness.h',
              'core/policy/backup/backup.h', 'core/policy/backup/unlock.h',
              'core/policy/change.h', 'core/policy/config.h', 'core/policy/customer.h',
              'core/policy/data_owner.h', 'core/policy/denial.h',
              'core/policy/extraction.h', 'core/policy/holds/hold.h', 'core/policy/holds/numbered.h',
              'core/policy/jose.h', 'core/policy/jwt.h',
              'core/policy/params.h', 'core/policy/rights.h', 'core/policy/staged.h', 'core/policy/statement.h',
              'core/policy/team/agents.h', 'core/policy/team/closing.h', 'core/policy/team/withdrawn.h',
              'core/threshold/counting.h',
              'core/policy/team/annex.h', 'core/policy/team/builds.h', 'core/policy/team/generation.h',
              'core/policy/team/roster.h', 'core/policy/transfer.h', 'core/policy/webauthn.h',
              'core/shamir/commitment.h', 'core/threshold/agree.h', 'core/threshold/derive.h', 'core/threshold/dkg.h',
              'core/threshold/frost.h', 'core/threshold/membership.h', 'core/threshold/rsa.h',
              'core/threshold/subkeys.h', 'core/threshold/terms.h', 'core/vault/acceptance.h',
              'core/vault/backup/backup.h',
              'core/vault/backup/unlock.h', 'core/vault/collateral.h', 'core/vault/confirm.h', 'core/vault/cosign.h',
              'core/vault/holds/holds.h', 'core/vault/map.h', 'core/vault/records/guarded.h',
              'core/vault/records/guarded_batch.h', 'core/vault/records/kv_lock.h',
              'core/vault/records/logged_values.h',
              'core/vault/records/register.h', 'core/vault/team/application.h', 'core/vault/team/auditable.h',
              'core/vault/team/generation.h', 'core/vault/team/holdings.h', 'core/vault/team/lines.h',
              'core/vault/team/policy_voucher.h', 'core/vault/team/retired.h', 'core/vault/team/signer.h',
              'core/vault/team/survivor.h', 'core/vault/team/team.h', 'core/vault/version_limits.h',
              'core/vault/version_seed.h',
              'core/vault/wait.h', 'daemons/agent/kv/kv.h', 'daemons/agent/transit/transit.h',
              'daemons/common/boot_events.h', 'daemons/common/daemon.h', 'daemons/common/expiry.h',
              'daemons/common/service.h', 'daemons/simd/measure.h', 'integrations/locksmith/custodian.h',
              'integrations/luks/disk.h', 'integrations/luks/plugin/settings.h', 'platform/net/calls.h',
              'platform/net/lookup.h', 'platform/net/slots.h', 'platform/store/generation.h',
              'platform/tee/container.h'}


def public(path):
    """May files of other folders include it?"""
    parts = path.split('/')
    if path.startswith(('core/base/', 'include/', 'tests/')) or path in PUBLIC_TOO:
        return True
    if parts[0] == 'platform':  # platform/clock.h, platform/tls/tls.h
        return len(parts) == 2 or parts[-1] == parts[-2] + '.h'
    if parts[0] == 'integrations' or path.startswith('core/attest/'):  # integrations/luks/luks.h, core/attest/snp/snp.h
        return parts[-1] == parts[-2] + '.h'
    return parts[-1] == parts[-2] + '.h' and len(parts) == (3 if parts[0] in ('core', 'daemons') else 2)


def own_include(file, name):
    here, path = folder(file), resolve(file, name)
    there = folder(path)
    if here == there or SEES[here] is None:
        return None
    if here == 'examples' and path.startswith('include/private/'):
        return f'an example must not include "{name}", which is not installed'
    if there not in SEES[here]:
        return f'{here} must not include {there}: "{name}"'
    return None if public(path) else f'"{name}" is internal to {there}, include its public header'


def row_include(file, name, exceptions):
    why = rows.refuses_include(file, resolve(file, name))
    return why if why and not exceptions.allow(file, name) else None


def system_include(file, name, exceptions):
    here = folder(file)
    if name.startswith('pleiad/'):
        return own_include(file, name)
    if SEES[here] is None or exceptions.allow(file, name):
        return None
    if CRYPTO.match(name):
        if here in ('crypto', 'integrations', 'daemons/agent') or file.startswith('platform/tls/') and TLS_HEADERS.match(name):
            return None
        return f'<{name}> belongs in core/crypto only'
    pure = name in CORE_HEADERS or here == 'shamir' and name in CPU_HEADERS
    return None if pure or not file.startswith('core/') else f'core is pure and must not include <{name}>'


def documented_order():
    """Violations of the table in docs/ARCHITECTURE.md, which must list every layer below all that it may include."""
    table = text('docs/ARCHITECTURE.md').partition('## Source tree')[2].partition('\n## ')[0]
    row_of = {folder(name): number for number, cell in enumerate(re.findall(r'^\| (`.*?) \|', table, re.M))
              for name in re.findall(r'`(.*?)`', cell)}
    layers = {here: sees for here, sees in SEES.items() if sees is not None}
    return [f'docs/ARCHITECTURE.md: no row for {here}' for here in layers if here not in row_of] or [
        f'docs/ARCHITECTURE.md: {here} may include {there}, which is listed below it'
        for here, sees in layers.items() for there in sorted(sees) if row_of[there] > row_of[here]]


def main():
    bad, exceptions = [], Exceptions('layers')
    for file in files('.c', '.h', '.def'):
        if folder(file) not in SEES:
            bad.append(f'{file}: a folder without a layer')
            continue
        source = text(file)
        for m in INCLUDE.finditer(source):
            why = own_include(file, m[2]) if m[1] == '"' else system_include(file, m[2], exceptions)
            if not why and m[1] == '"':
                why = row_include(file, m[2], exceptions)
            if why:
                bad.append(f'{file}:{source.count(chr(10), 0, m.start()) + 1}: {why}')
    divided = [f for f in files('.c', '.h', '.def', whole=True) if f.startswith(('client/', 'tools/', 'daemons/agent/'))]
    graph = rows.calls({f: code(f) for f in divided if f.startswith('client/')})
    agent = rows.calls({f: code(f) for f in divided if f.startswith('daemons/agent/')}, prefix='')
    tap = Tap()
    tap.check('every file of client/, tools/ and the agent has a row', [*rows.misplaced(divided), *rows.stale(divided)])
    tap.check('calls in client/ follow its rows', rows.upward_calls(graph, exceptions.allow) + rows.large_cycles(graph))
    tap.check('calls in the agent follow its rows',
              [*rows.upward_calls(agent, exceptions.allow), *rows.large_cycles(agent),
               *rows.protocol_calls(agent, exceptions.allow, text('docs/ARCHITECTURE.md'))])
    tap.check('layers', bad + exceptions.errors())
    tap.check('ARCHITECTURE lists the layers in their order',
              [*documented_order(), *rows.undocumented(text('docs/ARCHITECTURE.md'))])
    tap.end()


main()
