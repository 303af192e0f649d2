"""Signing keys as private keys of the package `cryptography`, for certificates, CSRs and JWT libraries."""
from typing import Any, NoReturn, cast

from cryptography.exceptions import UnsupportedAlgorithm
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, padding, rsa, utils

from ._key import Format, Key, Operation, Options

__all__ = ['private_key']


def _digest(data: bytes, algorithm: utils.Prehashed | hashes.HashAlgorithm) -> tuple[bytes, hashes.HashAlgorithm]:
    if isinstance(algorithm, utils.Prehashed):
        return data, algorithm._algorithm  # the package has no public accessor
    state = hashes.Hash(algorithm)
    state.update(data)
    return state.finalize(), algorithm


class _Remote:
    def __init__(self, key: Key, version: int, public: Any) -> None:
        self._key, self._version, self._public = key, version, public

    def _sign(self, data: bytes, **options: Any) -> bytes:
        return self._key.run(Operation.SIGN, data, Options(version=self._version, **options)).data

    def public_key(self) -> Any:
        return self._public

    @property
    def key_size(self) -> int:
        return int(self._public.key_size)

    def __copy__(self) -> Any:
        return self

    def __deepcopy__(self, memo: object) -> Any:
        return self

    def _refuse(self, *arguments: Any, **keywords: Any) -> NoReturn:
        raise UnsupportedAlgorithm('this object only signs; use the methods of pleiad.Key')

    private_bytes = private_bytes_raw = private_numbers = exchange = decrypt = cast(Any, _refuse)


class _Ed25519(_Remote, ed25519.Ed25519PrivateKey):
    def sign(self, data: bytes) -> bytes:
        return self._sign(data)


class _Ecdsa(_Remote, ec.EllipticCurvePrivateKey):
    @property
    def curve(self) -> Any:
        return self._public.curve

    def sign(self, data: bytes, signature_algorithm: ec.EllipticCurveSignatureAlgorithm) -> bytes:
        digest, _ = _digest(data, signature_algorithm.algorithm)
        return self._key.encode_signature(self._sign(digest, digest=True), Format.DER)


def _rsa_scheme(pad: Any, algorithm: hashes.HashAlgorithm) -> str:
    if isinstance(pad, padding.PKCS1v15):
        return 'pkcs1_' + algorithm.name
    if (isinstance(pad, padding.PSS) and pad._salt_length in (algorithm.digest_size, padding.PSS.DIGEST_LENGTH)
            and pad._mgf._algorithm.name == algorithm.name):
        return 'pss_' + algorithm.name
    raise UnsupportedAlgorithm('use PKCS1v15, or PSS with one hash function and a salt as long as the digest')


class _Rsa(_Remote, rsa.RSAPrivateKey):
    def sign(self, data: bytes, padding: Any, algorithm: utils.Prehashed | hashes.HashAlgorithm) -> bytes:
        digest, algorithm = _digest(data, algorithm)
        return self._sign(digest, digest=True, scheme=_rsa_scheme(padding, algorithm))


def private_key(key: Key, version: int = 0) -> (ed25519.Ed25519PrivateKey | ec.EllipticCurvePrivateKey |
                                                rsa.RSAPrivateKey):
    """Returns an object with `sign` and `public_key`. It keeps one version, by default the one that is newest now."""
    version = version or key.run(Operation.DESCRIBE).version
    public = serialization.load_der_public_key(key.public_key(Format.DER, version=version))
    if isinstance(public, ed25519.Ed25519PublicKey):
        return _Ed25519(key, version, public)
    if isinstance(public, ec.EllipticCurvePublicKey):
        return _Ecdsa(key, version, public)
    if isinstance(public, rsa.RSAPublicKey):
        return _Rsa(key, version, public)
    raise UnsupportedAlgorithm(f'a key of type {key.type} cannot sign')
