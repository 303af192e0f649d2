"""The known differences between Vault's Transit engine and the agent's."""
from dataclasses import dataclass
from typing import Callable


@dataclass(frozen=True)
class Difference:
    manual: str  # words of pleiad-agent(1) that state it
    note: str  # words of the move's note, if a request works with a key only in Vault
    covers: Callable


def refuses(*words):
    """The agent refuses, with any of these words, what Vault accepts."""
    return lambda case: case.refused and any(text in case.error for text in words)


def accepts(*words):
    """The agent accepts what Vault refuses with any of these words."""
    return lambda case: case.old == 'refused' and any(text in case.old_error for text in words)


def of_keys(keys, covers):
    return lambda case: case.key in keys and covers(case)


def ignores(case, name):
    return name in case.chosen and name in case.warnings


def binds_more(case):
    """The agent lets no ciphertext decrypt with other values, also where Vault ignores them."""
    unbound = {'context'} if case.key == 'aes' else {'context', 'associated_data'} if case.key == 'rsa' else set()
    unbound |= {'associated_data'} if case.route == 'rewrap' else set()
    return any(case.chosen.get(name) for name in unbound) and refuses('authentication failed', 'another context')(case)


def takes_associated_data(case):
    return bool(case.chosen.get('associated_data')) and (
        refuses('base64-decode associated_data')(case) or accepts('non-AEAD')(case)
        or case.route in ('rewrap', 'datakey') and not case.refused)


def signs_with_a_short_salt(case):
    """Each side verifies its own signature, which was made without salt_length."""
    return (case.route == 'verify' and case.key == 'rsa' and case.own and 'salt_length' in case.chosen
            and 'refused' not in (case.old, case.new))


def applies_to_the_batch(case):
    names = {'key_version', 'padding_scheme', 'encrypt_padding_scheme'} & set(case.chosen)
    return case.route in ('encrypt', 'rewrap') and 'batch_input' in case.chosen and (
        refuses('key_version must be')(case) or case.chosen.get('key_version') == 4 and not case.refused
        or any(ignores(case, name) for name in names))


ECDSA = 'p256', 'p384'
DIFFERENCES = [
    Difference('or a padding other than OAEP', 'padding_scheme=pkcs1v15',
               of_keys(['rsa'], refuses('padding_scheme must be oaep'))),
    Difference('a padding other than OAEP', 'a padding other than oaep', refuses('padding_scheme must be oaep')),
    Difference('HMAC only sha2-256', 'HMACs only with sha2-256',
               lambda case: 'hmac' in case.route and refuses('unsupported hash algorithm')(case)),
    Difference('RSA takes sha2-256 , sha2-384 and sha2-512', 'RSA keys sign and verify only with',
               of_keys(['rsa'], refuses('unsupported hash algorithm', 'an RSA key takes'))),
    Difference('ECDSA takes the SHA-2 and SHA-3 hashes', 'sha1 or none',
               of_keys(ECDSA, refuses('unsupported hash algorithm'))),
    Difference('Ed25519 and ML-DSA sign the input itself', 'Ed25519 keys refuse',
               of_keys(['ed25519'], lambda case: refuses('unsupported hash algorithm', 'only pure')(case)
                       or accepts('hash_algorithm=none')(case))),
    Difference('A prehashed input must have the length of a digest', 'prehashed input', refuses('must be a digest')),
    Difference('A new PSS signature has a salt as long as the hash', 'sign only with a salt as long as the hash',
               lambda case: refuses('or the length of the hash')(case) or signs_with_a_short_salt(case)),
    Difference('Only the newest version of a key encrypts', 'latest version encrypts', refuses('only the latest')),
    Difference('applies that value to each item, whereas Vault ignores it', 'whatever key_version says',
               applies_to_the_batch),
    Difference('A restored AES or ChaCha20 key has one more version', '',
               of_keys(['aes', 'derived'], lambda case: case.chosen.get('key_version') == 4 and not case.refused)),
    Difference('the same context as encryption, even if the key is not derived', 'count even where Vault ignores',
               binds_more),
    Difference('also applies to rewrap , datakey and RSA keys', 'count even where Vault ignores',
               takes_associated_data),
    Difference('its context and associated data 4 KiB', '4 KiB together', refuses('4096 bytes together')),
    Difference('A plaintext has at most 760 KiB', 'may have 760 KiB', refuses('at most 778240')),
    Difference('The input of Ed25519, ML-DSA and HMAC has at most 128 KiB', '128 KiB', refuses('at most 131072')),
    Difference('An HTTP body has at most 1 MiB, 4,096 items', '1 MiB or 4,096 items',
               refuses('larger than 1 MiB', '4096 items')),
    Difference('A managed key, a CMAC, an iv , a nonce , a signature_context', 'refuses nonce, iv',
               refuses('nonce not allowed', 'signature_context is not', 'support iv', 'support cmac',
                       'support mac_length', 'support managed_key')),
    Difference('The agent ignores any other value, with a warning', '',
               lambda case: ignores(case, 'partial_failure_response_code') and case.old == 'refused'),
    Difference('even if Vault would refuse its value', '',
               lambda case: case.old == 'refused' and any(
                   ignores(case, name) and words in case.old_error for name, words in (
                       ('padding_scheme', 'padding scheme'), ('decrypt_padding_scheme', 'padding scheme'),
                       ('encrypt_padding_scheme', 'padding scheme'), ('salt_length', 'salt length'),
                       ('context', 'context'), ('convergent_encryption', 'convergent'), ('drbg', 'drbg'),
                       ('key_size', 'key_size'), ('prehashed', 'prehashed')))),
    Difference('A parameter that is empty, zero or false counts as absent', '', accepts('unsupported encoding format')),
    Difference('at most 128 KiB at a time', '', refuses('bytes must be 1 to')),
    Difference('only source is platform', '', lambda case: refuses('the only source')(case)
               or case.refused and case.chosen.get('source', 'platform') != 'platform'),
    Difference('The types are aes256-gcm96 , ed25519', '', refuses('unknown key type')),
    Difference('key_size of 32 only, which is also the default', '',
               lambda case: refuses('key_size must be 32')(case)
               or accepts('key_size is not', 'invalid key size')(case)),
    Difference('There are no convergent keys', '', refuses('convergent_encryption is not')),
    Difference('Only an AES key can be derived', '', refuses('only an AES key')),
    Difference('requests to back up or trim a key', '', refuses('allow_plaintext_backup is not')),
    Difference('exportable is fixed when the key is created', '', refuses('exportable is fixed')),
    Difference('whole numbers with the units', '', refuses('auto_rotate_period must be a number')),
    Difference('may be below min_decryption_version', '', accepts('greater than or equal to min decryption')),
]
