"""The fixtures that the tests of several folders share. tests/README.md says how a test finds this package."""
import os

# Tests reach the package through links, but its modules need their real paths.
__path__ = [os.path.dirname(os.path.realpath(__file__))]
ROOT = os.path.dirname(os.path.dirname(__path__[0]))
