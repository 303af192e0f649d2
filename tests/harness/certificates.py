"""Certificates for TLS, made with openssl."""
from harness.agents import must


def certify(name, *extensions, issuer='tls-ca'):
    signer = '-CA', f'{issuer}.crt', '-CAkey', f'{issuer}.key', '-addext', 'basicConstraints=CA:FALSE'
    must('openssl', 'req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-subj',
         '/CN=' + name.split('+')[0], '-keyout', name + '.key', '-out', name + '.crt', *(signer if issuer else ()),
         *(word for extension in extensions for word in ('-addext', extension)))
    return name + '.crt', name + '.key'
