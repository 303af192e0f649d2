"""Single vaults on simulated machines, and a client that calls their routes."""
from harness.outside import stand_for

stand_for(__name__, 'tests/e2e/scene.py', 'tests/e2e/vaultd.py')
