"""A vault, and an HTTP/2 client that sends it any frames."""
from harness.outside import stand_for

stand_for(__name__, 'tests/siege/siege.py')
