"""Keys and secrets in Pleiad's vaults, through libpleiad.

A Client and its keys may be shared between threads, and release the interpreter's lock during each call. They do not
survive a fork: the child opens its own Client.
"""
from ._client import Client
from ._errors import ClosedError, DeniedError, Error, MismatchError, NotFoundError
from ._key import Format, Key, Operation, Options, Result
from ._management import Review, Vault

__all__ = ['Client', 'ClosedError', 'DeniedError', 'Error', 'Format', 'Key', 'MismatchError', 'NotFoundError',
           'Operation', 'Options', 'Result', 'Review', 'Vault']
