/* What clients can do with a key in Vault, and not at the agent. Vault does not record how a key
 * has been used, so the move names every such use. tests/integrations/agent/transit_comparison.py
 * checks this table against a real Vault. */
#include "tools/move/move.h"

#define SYMMETRIC "aes*,*chacha*"

static const struct limit {
    const char *types; /* patterns */
    bool per_key;      /* it can strand stored data, so the report names each key */
    const char *text;
} limits[] = {
    {"rsa-*", true,
     "the agent does not decrypt what was encrypted with padding_scheme=pkcs1v15; rewrap such "
     "ciphertexts in Vault with decrypt_padding_scheme=pkcs1v15, and have clients use OAEP"},
    {"rsa-*", false,
     "what Vault has encrypted with an RSA key decrypts only without a context, which Vault "
     "ignores"},
    {"rsa-*", false,
     "RSA keys sign and verify only with sha2-256, sha2-384 and sha2-512, and sign only with a "
     "salt as long as the hash, even if salt_length is auto"},
    {"ecdsa-*", false, "ECDSA keys neither sign nor verify with the hash_algorithm sha1 or none"},
    {"rsa-*,ecdsa-*", false, "a prehashed input must have the length of a digest"},
    {"ed25519", false,
     "Ed25519 keys refuse prehashed, a hash_algorithm other than sha2-256, and an input of more "
     "than 128 KiB"},
    {SYMMETRIC, false,
     "a plaintext may have 760 KiB, so keep Vault if it has encrypted larger ones"},
    {SYMMETRIC ",rsa-*", false,
     "only a key's latest version encrypts, whatever key_version says; an AES or ChaCha20 key gets "
     "a new one"},
    {SYMMETRIC ",rsa-*", false,
     "context and associated_data count even where Vault ignores them, so pass the same ones to "
     "encrypt, rewrap and decrypt; they may have 4 KiB together, also for Vault's ciphertexts"},
    {"rsa-*,ecdsa-*,hmac", false,
     "RSA, ECDSA and HMAC keys will be whole in each of their vaults, because the default of "
     "threshold keys does not cover them; to extend it to P-256, first run `pleiad team set --p256 "
     "threshold`"},
    {"*", false,
     "the agent computes HMACs only with sha2-256, of at most 128 KiB; keep Vault if a client "
     "needs "
     "others"},
    {"*", false,
     "the agent refuses nonce, iv, signature_context, cmac, mac_length, a padding other than oaep, "
     "and a request of more than 1 MiB or 4,096 items"},
    {"*", false,
     "moved keys lack the export of secret keys, and the routes byok-export, backup, trim, "
     "import_version and derive-key"},
};

void move_report_limits(struct move *m, struct move_address key, const char *type,
                        unsigned *reported)
{
    for (size_t i = 0; i < sizeof(limits) / sizeof(*limits); i++) {
        const struct limit *l = &limits[i];
        if (!agent_name_matches(l->types, type) || (*reported >> i & 1 && !l->per_key))
            continue;
        move_report(m, MOVE_NOTE, l->per_key ? key : (struct move_address){.mount = key.mount},
                    l->text);
        *reported |= 1U << i;
        m->limited = true;
    }
}
