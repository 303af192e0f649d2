"""The declarations of pleiad/sdk.h, and checked conversions to its types. ctypes alone would truncate silently."""
import ctypes
import functools
import math
import operator
import os
import threading
import weakref
from collections.abc import Callable, Sequence
from ctypes import POINTER, c_bool, c_char_p, c_int, c_int64, c_size_t, c_uint, c_uint32, c_void_p
from typing import Any, TypeAlias

from ._errors import ClosedError, error_for

Data: TypeAlias = bytes | bytearray | memoryview
Path: TypeAlias = str | os.PathLike[str]
EXIT_PATIENCE_S = 20


class Bytes(ctypes.Structure):
    _fields_ = [('p', c_char_p), ('n', c_size_t)]


class Sized(ctypes.Structure):
    """A struct that starts with its size, so that a later library accepts it."""

    def __init__(self, **members: object) -> None:
        super().__init__(size=ctypes.sizeof(self), **members)


class AppConfig(ctypes.Structure):
    _fields_ = [('tee', c_char_p), ('must_attest', c_bool), ('no_tee', c_bool), ('collateral', c_char_p),
                ('root', c_void_p), ('roots', c_size_t), ('client_key', c_char_p), ('owner_key', c_char_p),
                ('token', c_char_p)]


class HsmConfig(Sized):
    _fields_ = [('size', c_size_t), ('folder', c_char_p), ('anchor', c_char_p), ('measured_anchor', c_bool),
                ('as_owner', c_bool), ('app', POINTER(AppConfig)), ('place', c_void_p), ('places', c_size_t),
                ('connections', c_uint), ('deadline_ms', c_uint), ('give_up', c_void_p),
                ('give_up_arg', c_void_p), ('patience_ms', c_uint), ('parallel_values', c_uint)]


class HsmKeySpec(Sized):
    _fields_ = [('size', c_size_t), ('name', c_char_p), ('type', c_char_p), ('policy', Bytes),
                ('owner_name', c_char_p), ('grant', Bytes), ('descriptor', c_char_p), ('vault', c_char_p),
                ('exportable', c_bool), ('fault_check', c_bool), ('auto_migrate', c_bool), ('replicas', c_size_t),
                ('threshold', c_size_t), ('members', c_size_t), ('vendors', c_size_t)]


class HsmOptions(Sized):
    _fields_ = [('size', c_size_t), ('version', c_uint32), ('digest', c_bool), ('bip340', c_bool), ('path', c_char_p),
                ('context', Bytes), ('plain_gcm', c_bool), ('min_version', c_uint32), ('approval', POINTER(Bytes)),
                ('approvals', c_size_t), ('deadline_ms', c_uint), ('scheme', c_char_p), ('key_id', c_bool),
                ('iv', Bytes), ('reason', c_char_p)]


class HsmCall(ctypes.Structure):
    _fields_ = [('op', c_int), ('data', Bytes), ('proof', Bytes), ('options', POINTER(HsmOptions))]


class HsmSecretSpec(Sized):
    _fields_ = [('size', c_size_t), ('name', c_char_p), ('policy', Bytes), ('grant', Bytes), ('descriptor', c_char_p),
                ('threshold', c_size_t), ('shares', c_size_t), ('vendors', c_size_t)]


class HsmSecretOptions(Sized):
    _fields_ = [('size', c_size_t), ('descriptor', Bytes), ('deadline_ms', c_uint), ('approval', POINTER(Bytes)),
                ('approvals', c_size_t)]


ERROR = HANDLE = c_void_p
OUT = POINTER(c_void_p)
FUNCTIONS: dict[str, tuple[Any, ...]] = {  # the type of the result, then those of the parameters
    'pl_hsm_open': (ERROR, OUT, POINTER(HsmConfig)),
    'pl_hsm_close': (None, HANDLE),
    'pl_hsm_key_add': (ERROR, OUT, HANDLE, POINTER(HsmKeySpec)),
    'pl_hsm_key_keep': (ERROR, OUT, HANDLE, POINTER(HsmCall), POINTER(HsmKeySpec)),
    'pl_hsm_key_get': (ERROR, OUT, HANDLE, c_char_p),
    'pl_hsm_key_load': (ERROR, OUT, HANDLE, c_char_p, c_size_t, c_char_p),
    'pl_hsm_owner_key': (ERROR, OUT, HANDLE, Bytes, Bytes),
    'pl_hsm_key_type': (c_char_p, HANDLE),
    'pl_hsm_key_close': (None, HANDLE),
    'pl_hsm_run': (ERROR, HANDLE, POINTER(HsmCall), OUT),
    'pl_hsm_verify_any': (ERROR, HANDLE, POINTER(HsmCall), OUT),
    'pl_hsm_approval_request': (ERROR, HANDLE, POINTER(HsmCall), c_size_t, c_void_p, c_int64, OUT),
    'pl_hsm_public_key': (ERROR, HANDLE, c_int, POINTER(HsmOptions), OUT),
    'pl_hsm_signature_encode': (ERROR, HANDLE, c_int, Bytes, OUT),
    'pl_hsm_secret_create': (ERROR, HANDLE, POINTER(HsmSecretSpec), Bytes),
    'pl_hsm_secret_recover': (ERROR, HANDLE, c_char_p, POINTER(HsmSecretOptions), OUT),
    'pl_hsm_secret_given': (ERROR, HANDLE, c_char_p, c_uint, OUT),
    'pl_hsm_manage': (ERROR, HANDLE, c_char_p, Bytes, OUT),
}
# These never wait, so they keep the interpreter's lock: handing it over would cost more than they do.
INSTANT_FUNCTIONS: dict[str, tuple[Any, ...]] = {
    'pl_hsm_key_descriptor': (c_void_p, HANDLE, POINTER(c_size_t)),
    'pl_hsm_result_bytes': (c_void_p, HANDLE, POINTER(c_size_t)),
    'pl_hsm_result_version': (c_uint32, HANDLE),
    'pl_hsm_result_free': (None, HANDLE),
    'pl_ok': (c_bool, ERROR),
    'pl_error_name': (c_char_p, ERROR),
    'pl_error_class': (c_char_p, ERROR),
    'pl_error_message': (c_char_p, ERROR, c_char_p),
    'pl_hsm_detail': (c_char_p,),
}


class Library(ctypes.CDLL):
    def __init__(self, name: str) -> None:
        super().__init__(name)
        for function, types in (FUNCTIONS | INSTANT_FUNCTIONS).items():
            prototype = ctypes.CFUNCTYPE(*types) if function in FUNCTIONS else ctypes.PYFUNCTYPE(*types)
            setattr(self, function, prototype((function, self)))

    def check(self, error: int) -> None:
        """Raises the error of the call that this thread has just made."""
        if not self.pl_ok(error):
            message = self.pl_error_message(error, self.pl_hsm_detail()).decode(errors='replace')
            raise error_for(self.pl_error_name(error).decode(), self.pl_error_class(error).decode(), message)

    def result(self, function: Callable[..., int], *arguments: object) -> tuple[bytes, int]:
        """Calls a function whose last parameter receives a result, and returns its bytes and key version."""
        result, size = c_void_p(), c_size_t()
        try:
            self.check(function(*arguments, result))
            address = self.pl_hsm_result_bytes(result, size)
            return ctypes.string_at(address, size.value), self.pl_hsm_result_version(result)
        finally:
            self.pl_hsm_result_free(result)


@functools.cache
def library(simulated: bool) -> Library:
    return Library('libpleiad-sim.so.1' if simulated else 'libpleiad.so.1')


class _Handle:
    """Owns a C object, and frees it when the last reference is dropped. Its parent stays alive until then."""

    def __init__(self, pointer: c_void_p, free: Callable[[c_void_p], None], parent: '_Handle | None' = None) -> None:
        self.pointer = pointer
        weakref.finalize(self, _free, pointer, free, os.getpid(), parent).atexit = False


def _free(pointer: c_void_p, free: Callable[[c_void_p], None], pid: int, _: object) -> None:
    if pid == os.getpid():  # a child process lacks the thread that libpleiad would wait for
        free(pointer)


def _free_client(library: Library, freed: threading.Event, client: c_void_p) -> None:
    library.pl_hsm_close(client)
    del _clients[freed]
    freed.set()


class Use:
    """Keeps a handle alive during a `with` block, but not in the traceback of an exception that leaves it."""

    def __init__(self, handle: _Handle) -> None:
        self.handle = handle

    def __enter__(self) -> c_void_p:
        return self.handle.pointer

    def __exit__(self, *exception: object) -> None:
        del self.handle


class Handles:
    """The open handles of one client: its own under None, and each key's under a token.

    Closing only drops references. It therefore takes no lock, and is safe in a finalizer or a signal handler.
    """

    def __init__(self, library: Library, config: HsmConfig) -> None:
        self.library, self._pid = library, os.getpid()
        client, freed = c_void_p(), threading.Event()
        self._open: dict[object, _Handle] = {None: _Handle(client, functools.partial(_free_client, library, freed))}
        _clients[freed] = weakref.ref(self)
        try:
            if not _at_exit.alive and threading.current_thread().daemon:
                raise ClosedError('CALL_ARGUMENT', 'INVALID', 'the interpreter is exiting')
            with self.use():
                library.check(library.pl_hsm_open(client, config))
        except BaseException:
            self.close()
            raise

    def use(self, token: object = None) -> Use:
        if self._pid != os.getpid():
            raise ClosedError('CALL_ARGUMENT', 'INVALID', 'the client was opened before a fork; open a new one')
        try:
            return Use(self._open[token])
        except KeyError:
            raise ClosedError('CALL_ARGUMENT', 'INVALID', 'the client or key is closed; open it again') from None

    def result(self, token: object, function: Callable[..., int], *arguments: object) -> tuple[bytes, int]:
        with self.use(token) as pointer:
            return self.library.result(function, pointer, *arguments)

    def add_key(self, function: Callable[..., int], *arguments: object, source: object = None) -> object:
        """Calls a function that opens a key, on the client or on the key `source`. Returns the new key's token."""
        key, token, client = c_void_p(), object(), self.use()
        with client, self.use(source) as pointer:
            self.library.check(function(key, pointer, *arguments))
            self._open[token] = _Handle(key, self.library.pl_hsm_key_close, client.handle)
        if None not in self._open:  # another thread has closed the client meanwhile
            self.close()
        return token

    def close_key(self, token: object) -> None:
        self._open.pop(token, None)

    def close(self) -> None:
        self._open.clear()


def _close_all() -> None:
    """OpenSSL frees its tables when the process exits, so the calls of daemon threads must end first."""
    for freed, reference in _clients.copy().items():
        if handles := reference():
            handles.close()
        freed.wait(EXIT_PATIENCE_S)


# A client is listed from before pl_hsm_open until after pl_hsm_close, which sets its event.
_clients: dict[threading.Event, weakref.ref[Handles]] = {}
os.register_at_fork(after_in_child=_clients.clear)
_at_exit = weakref.finalize(Handles, _close_all)  # unlike `atexit`, it runs while other finalizers still work


def text(value: Path) -> bytes:
    encoded = os.fsencode(value)
    if b'\0' in encoded:
        raise ValueError('a name or path contains a NUL character')
    return encoded


def optional_text(value: Path | None) -> bytes | None:
    return None if value is None else text(value)


def immutable(value: Data) -> bytes:
    """Copies a buffer that another thread could resize during the call."""
    return value if type(value) is bytes else memoryview(value).tobytes()


def data(value: Data) -> Bytes:
    value = immutable(value)
    return Bytes(value, len(value))


def document(value: str | Data | None) -> Bytes:
    """Only None selects the default, so that an empty policy file does not."""
    if value is None:
        return Bytes()
    if not len(value):
        raise ValueError('a policy, grant, descriptor or approval is empty')
    return data(value.encode() if isinstance(value, str) else value)


def approvals(files: Sequence[str]) -> dict[str, object]:
    """The members `approval` and `approvals` of a struct."""
    if isinstance(files, (str, bytes)):
        raise TypeError('approvals must be a list of signed requests')
    items = [document(file) for file in files]
    return {'approval': (Bytes * len(items))(*items), 'approvals': len(items)} if items else {}


def flag(value: bool) -> bool:
    """ctypes alone would take 'false' for True, and None for False."""
    if not isinstance(value, bool):
        raise TypeError(f'a flag must be True or False, not of type {type(value).__name__}')
    return value


def count(value: int) -> int:
    if not 0 <= operator.index(value) < 1 << 31:
        raise ValueError(f'{value} is negative or too large')
    return value


def milliseconds(seconds: float | None) -> int:
    if seconds is None:
        return 0
    if not 0 < seconds < math.inf:
        raise ValueError('a timeout must be a positive number of seconds')
    return count(math.ceil(seconds * 1000))
