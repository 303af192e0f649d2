"""The locksmith over vsock, in the machine of guest.py. vsock.sh has the checks."""
import guest

PROGRAMS = ['tools/pleiad', 'tools/pleiad-secret', 'daemons/simd/pleiad-simd',
            'integrations/locksmith/pleiad-locksmithd', 'integrations/locksmith/pleiad-locksmith-oneshot',
            '/usr/bin/gpg', '/usr/bin/gpg-agent', '/usr/bin/gpgconf']
MODULES = ['vsock', 'vmw_vsock_virtio_transport_common', 'vsock_loopback']  # in this order


def main():
    guest.prepare('vsock.sh', PROGRAMS, MODULES)
    guest.boot(1, ())


guest.play(main)
