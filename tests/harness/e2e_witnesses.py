"""Vaults whose logs have witnesses."""
from harness.outside import stand_for

stand_for(__name__, 'tests/e2e/scene.py', 'tests/e2e/vaultd.py', 'tests/e2e/witnesses.py')
