"""Typed keys and their operations."""
import ctypes
import dataclasses
import enum
import json
import weakref
from collections.abc import Sequence
from typing import Any, NamedTuple

from . import _native as native
from ._native import Data


class Operation(enum.IntEnum):
    """What Key.run performs, and what Key.request_approval asks for."""
    SIGN = 1
    VERIFY = 2
    WRAP = 3
    UNWRAP = 4
    MAC = 5
    MAC_VERIFY = 6
    DERIVE = 7
    ROTATE = 8
    EXPORT = 9
    DESCRIBE = 10
    AGREE = 11


class Format(enum.IntEnum):
    """The encoding of a public key. RAW, DER and SSH_WIRE also apply to signatures."""
    RAW = 0
    DER = 1
    PEM = 2
    SSH = 3
    SSH_WIRE = 4
    JWK = 5
    JWKS = 6


class Result(NamedTuple):
    """The output of an operation, and the key version that it used or created."""
    data: bytes
    version: int

    def __repr__(self) -> str:
        """Leaves out the data, which may be a plaintext or a private key."""
        return f'Result(data=<{len(self.data)} bytes>, version={self.version})'


@dataclasses.dataclass(kw_only=True)
class Options:
    """All parameters of an operation. The methods of Key take the common ones as keywords.

    Attributes:
        version: The key version to use; by default the newest.
        digest: With ECDSA and RSA, the data is a digest.
        scheme: Such as 'pss_sha256', 'oaep_sha512' or 'bip340'; see pleiad/sdk.h.
        context: Data that a blob authenticates but does not contain.
        path: A BIP-32 derivation path.
        plain_gcm: Use plain AES-GCM instead of a blob.
        iv: With plain_gcm, the IV of a key of type 'aes256_gcm_caller_iv'. Never repeat one.
        min_version: A rotation adds no version, and retires those below this one.
        approvals: Signed requests for exactly this call.
        timeout: In seconds; by default the client's.
    """
    version: int = 0
    digest: bool = False
    scheme: str | None = None
    context: Data = b''
    path: str | None = None
    plain_gcm: bool = False
    iv: Data = b''
    min_version: int = 0
    approvals: Sequence[str] = ()
    timeout: float | None = None


def _call(operation: Operation, data: Data, proof: Data, o: Options, reason: str | None = None) -> native.HsmCall:
    options = native.HsmOptions(
        version=native.count(o.version), digest=native.flag(o.digest), scheme=native.optional_text(o.scheme),
        context=native.data(o.context), path=native.optional_text(o.path), plain_gcm=native.flag(o.plain_gcm),
        iv=native.data(o.iv), min_version=native.count(o.min_version), deadline_ms=native.milliseconds(o.timeout),
        reason=native.optional_text(reason), **native.approvals(o.approvals))
    return native.HsmCall(Operation(operation), native.data(data), native.data(proof), ctypes.pointer(options))


class Key:
    """A key that stays in its vaults. Get one from a Client. `type` is its type, such as 'ed25519'."""

    def __init__(self, handles: native.Handles, token: object) -> None:
        self._library, self._handles, self._token = handles.library, handles, token
        self._close = weakref.finalize(self, handles.close_key, token)
        with handles.use(token) as key:
            self.type: str = self._library.pl_hsm_key_type(key).decode()

    @property
    def descriptor(self) -> bytes:
        """What Client.load_key or Client.open_owner_key needs to find this key again. It holds no secret."""
        size = ctypes.c_size_t()
        with self._handles.use(self._token) as key:
            address = self._library.pl_hsm_key_descriptor(key, size)
            return ctypes.string_at(address, size.value)

    def close(self) -> None:
        """Releases the handle, not the key. Calls in other threads finish, and later ones raise ClosedError."""
        self._close()

    def __enter__(self) -> 'Key':
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _result(self, function: Any, *arguments: object) -> Result:
        return Result(*self._handles.result(self._token, function, *arguments))

    def run(self, operation: Operation, data: Data = b'', options: Options | None = None, *,
            proof: Data = b'') -> Result:
        """Performs any operation. `proof` is the signature or tag to verify."""
        verifies = operation in (Operation.VERIFY, Operation.MAC_VERIFY)
        return self._result(self._library.pl_hsm_verify_any if verifies else self._library.pl_hsm_run,
                            _call(operation, data, proof, options or Options()))

    def request_approval(self, operation: Operation, data: Data = b'', options: Options | None = None, *,
                         proof: Data = b'', reason: str | None = None, lifetime: int = 0) -> str:
        """Returns the request that approvers sign for exactly this call, by this client's identity.

        It is valid for `lifetime` seconds, by default five minutes.
        """
        call = _call(operation, data, proof, options or Options(), reason)
        return self._result(self._library.pl_hsm_approval_request, call, 1, None, native.count(lifetime)).data.decode()

    def sign(self, message: Data, *, digest: bool = False, scheme: str | None = None,
             approvals: Sequence[str] = ()) -> bytes:
        """Returns the raw signature, which for ECDSA is r || s."""
        return self.run(Operation.SIGN, message, Options(digest=digest, scheme=scheme, approvals=approvals)).data

    def verify(self, message: Data, signature: Data, *, digest: bool = False, scheme: str | None = None) -> None:
        """Raises MismatchError unless a usable version of the key made this raw signature."""
        self.run(Operation.VERIFY, message, Options(digest=digest, scheme=scheme), proof=signature)

    def wrap(self, plaintext: Data, *, context: Data = b'', approvals: Sequence[str] = ()) -> bytes:
        """Encrypts up to 64 KiB, and returns the blob."""
        return self.run(Operation.WRAP, plaintext, Options(context=context, approvals=approvals)).data

    def unwrap(self, blob: Data, *, context: Data = b'', approvals: Sequence[str] = ()) -> bytes:
        """Decrypts a blob that was made with the same context."""
        return self.run(Operation.UNWRAP, blob, Options(context=context, approvals=approvals)).data

    def store_blob(self, name: str, blob: Data, *, context: Data = b'', policy: str | Data | None = None,
                   grant: str | Data | None = None, descriptor: native.Path | None = None,
                   approvals: Sequence[str] = ()) -> 'Key':
        """Stores one of this key's blobs in its vault, as a key of type 'wrapped_blob'.

        The new key's unwrap(b'') returns the plaintext if both keys' policies allow it. This key must not be a
        threshold key. `policy`, `grant` and `descriptor` are as for Client.create_key.
        """
        call = _call(Operation.UNWRAP, blob, b'', Options(context=context, approvals=approvals))
        spec = native.HsmKeySpec(name=native.text(name), type=b'wrapped_blob', policy=native.document(policy),
                                 grant=native.document(grant), descriptor=native.optional_text(descriptor))
        return Key(self._handles, self._handles.add_key(self._library.pl_hsm_key_keep, call, spec, source=self._token))

    def mac(self, message: Data, *, approvals: Sequence[str] = ()) -> bytes:
        """Returns the HMAC-SHA-256 tag."""
        return self.run(Operation.MAC, message, Options(approvals=approvals)).data

    def verify_mac(self, message: Data, tag: Data) -> None:
        """Raises MismatchError unless a usable version of the key made this tag."""
        self.run(Operation.MAC_VERIFY, message, proof=tag)

    def agree(self, peer: Data, *, approvals: Sequence[str] = ()) -> bytes:
        """Returns the Diffie-Hellman secret with a public key in Format.RAW. Pass it through a KDF."""
        return self.run(Operation.AGREE, peer, Options(approvals=approvals)).data

    def derive(self, path: str, *, approvals: Sequence[str] = ()) -> str:
        """Returns the extended public key at a BIP-32 path."""
        return self.run(Operation.DERIVE, options=Options(path=path, approvals=approvals)).data.decode()

    def rotate(self, *, approvals: Sequence[str] = ()) -> int:
        """Adds a key version, and returns its number."""
        return self.run(Operation.ROTATE, options=Options(approvals=approvals)).version

    def export(self, *, version: int = 0, approvals: Sequence[str] = ()) -> bytes:
        """Returns the private bytes of a key that was created exportable."""
        return self.run(Operation.EXPORT, options=Options(version=version, approvals=approvals)).data

    def describe(self) -> dict[str, Any]:
        """Returns the key's state and versions."""
        return dict(json.loads(self.run(Operation.DESCRIBE).data))

    def public_key(self, format: Format = Format.PEM, *, version: int = 0) -> bytes:
        """Returns the public key of a version, by default the newest."""
        options = native.HsmOptions(version=native.count(version))
        return self._result(self._library.pl_hsm_public_key, Format(format), options).data

    def encode_signature(self, signature: Data, format: Format) -> bytes:
        """Converts a raw signature to Format.DER or Format.SSH_WIRE."""
        return self._result(self._library.pl_hsm_signature_encode, Format(format), native.data(signature)).data
