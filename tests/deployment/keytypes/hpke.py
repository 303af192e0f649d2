"""An HPKE sender (RFC 9180, base mode, X25519, HKDF-SHA256, AES-256-GCM) that shares no code with Pleiad's."""
import ctypes
import hmac
import os

# ctypes.util.find_library would run ldconfig, a static program that blocks the simulator if its output fills a pipe.
sodium = ctypes.CDLL("libsodium.so")
openssl = ctypes.CDLL("libcrypto.so")
openssl.EVP_CIPHER_CTX_new.restype = openssl.EVP_aes_256_gcm.restype = ctypes.c_void_p
KEM, HPKE = b"KEM\x00\x20", b"HPKE\x00\x20\x00\x01\x00\x02"
BASE_POINT = (9).to_bytes(32, "little")
GET_TAG = 0x10


def x25519(scalar, point):
    out = ctypes.create_string_buffer(32)
    assert sodium.crypto_scalarmult(out, scalar, point) == 0
    return out.raw


def gcm(key, iv, aad, plain):
    """Ciphertext and tag, for a 12-byte IV."""
    context, n = ctypes.c_void_p(openssl.EVP_CIPHER_CTX_new()), ctypes.byref(ctypes.c_int())
    out, tag = ctypes.create_string_buffer(len(plain) + 1), ctypes.create_string_buffer(16)
    assert openssl.EVP_EncryptInit(context, ctypes.c_void_p(openssl.EVP_aes_256_gcm()), key, iv) == 1
    assert openssl.EVP_EncryptUpdate(context, None, n, aad, len(aad)) == 1
    assert openssl.EVP_EncryptUpdate(context, out, n, plain, len(plain)) == 1
    assert openssl.EVP_EncryptFinal(context, tag, n) == 1
    assert openssl.EVP_CIPHER_CTX_ctrl(context, GET_TAG, 16, tag) == 1
    openssl.EVP_CIPHER_CTX_free(context)
    return out.raw[:-1] + tag.raw


def extract(suite, salt, label, ikm):
    return hmac.digest(salt, b"HPKE-v1" + suite + label + ikm, "sha256")


def expand(suite, prk, label, info, n):
    return hmac.digest(prk, n.to_bytes(2, "big") + b"HPKE-v1" + suite + label + info + b"\x01", "sha256")[:n]


def encrypt(dh, enc, recipient, info, aad, plain):
    """enc || ciphertext || tag, from the result of the key agreement."""
    shared = expand(KEM, extract(KEM, b"", b"eae_prk", dh), b"shared_secret", enc + recipient, 32)
    context = b"\x00" + extract(HPKE, b"", b"psk_id_hash", b"") + extract(HPKE, b"", b"info_hash", info)
    secret = extract(HPKE, shared, b"secret", b"")
    key, nonce = expand(HPKE, secret, b"key", context, 32), expand(HPKE, secret, b"base_nonce", context, 12)
    return enc + gcm(key, nonce, aad, plain)


def seal(recipient, info, aad, plain, ephemeral=None):
    ephemeral = ephemeral or os.urandom(32)
    return encrypt(x25519(ephemeral, recipient), x25519(ephemeral, BASE_POINT), recipient, info, aad, plain)
