"""Vaults on simulated machines, an owner and an application, for the tests of the client library."""
from harness.outside import stand_for

stand_for(__name__, 'tests/client/world.py')
