/* The protocol on the socket that PLEIAD_AGENT names, between pleiad-agent and the PKCS#11 module.
 *
 * The socket is a Unix stream socket; the agent identifies the client by its peer credentials and
 * closes the connection of a user whom it does not serve. A client sends one request and reads its
 * response before it sends the next, so it needs one connection for each concurrent call. A
 * connection may stay idle indefinitely. A response may take as long as an approval does.
 *
 *     frame     be32 length, then that many bytes
 *     request   u8 op, u8 flags, be32 version, vec name, vec data, vec extra
 *     response  u8 status, be32 version, vec data
 *     vec       be32 length, then that many bytes
 *
 * `version` selects a key version, where 0 is the newest; the response has the one that was used.
 * Unless the status is PL_AGENT_OK, the response's data is a message for a person. Numbers are
 * never reassigned, and an agent answers an unknown op or flag with PL_AGENT_UNSUPPORTED. */
#ifndef PL_INTEGRATIONS_AGENT_PROTOCOL_H
#define PL_INTEGRATIONS_AGENT_PROTOCOL_H

#include "key/key.h"

#define PL_AGENT_VARIABLE "PLEIAD_AGENT"
/* The socket of the system-wide unit, for programs whose environment lacks the variable. */
#define PL_AGENT_SYSTEM_SOCKET "/run/pleiad-agent/agent.sock"

enum {
    PL_AGENT_REQUEST_MAX = 256 * 1024, /* a longer frame closes the connection */
    PL_AGENT_RESPONSE_MAX = 16 << 20,
    PL_AGENT_NAME_MAX = 128,
    PL_AGENT_ID_MAX = 128,
    PL_AGENT_LABEL_MAX = 1024,
    PL_AGENT_MECHANISMS_MAX = 64,
    PL_AGENT_SEALED_MAX = 8192,
    PL_AGENT_CERTIFICATES_MAX = 16,
    PL_AGENT_IV_MAX = 128,
};

enum pl_agent_op {
    /* Lists the keys that this user may use, or only `name` if it is not empty. version: the
     * highest type number that the client knows; other keys are left out. data: one byte, enum
     * pl_agent_search, and the value to search for. The response has each key once for each label,
     * and may have more than those that match. extra: the byte 1, which older modules lack.
     * A rotated key pair is followed by its versions, whose labels and ids end with @N.
     * -> a sequence of struct pl_agent_key, ordered by name. */
    PL_AGENT_LIST = 1,
    /* data: a message of at most 128 KiB, or with PL_AGENT_DIGEST a digest, for ECDSA of 20 to 64
     * bytes. ECDSA hashes a message with the type's hash. extra: empty, or the public key that the
     * client expects; PL_AGENT_NO_KEY if the name now stands for another key.
     * -> the signature: r || s, or as in RFC 8032. */
    PL_AGENT_SIGN = 3,
    /* data: as for signing. extra: the signature, and then as for signing.
     * -> nothing, or PL_AGENT_MISMATCH. */
    PL_AGENT_VERIFY,
    /* AES-256-GCM, always with the newest version. data: at most 64 KiB. extra: at most 4 KiB of
     * associated data.
     * -> the 12-byte IV, which the vault chooses, the ciphertext and the 16-byte tag.
     * With PL_AGENT_CALLER_IV, data starts with a vec that holds the IV, and the response has none.
     */
    PL_AGENT_ENCRYPT,
    /* data: IV || ciphertext || tag, where with PL_AGENT_CALLER_IV the IV is a vec. extra: the
     * associated data. Version 0 tries each version.
     * -> the plaintext, or PL_AGENT_MISMATCH. */
    PL_AGENT_DECRYPT,
    /* HMAC-SHA-256. data: at most 128 KiB. -> 32 bytes. */
    PL_AGENT_MAC,
    /* data: the message. extra: a tag of 16 to 32 bytes. -> nothing, or PL_AGENT_MISMATCH. */
    PL_AGENT_MAC_VERIFY,
    /* -> a vec with the DER of each certificate in the chain of `version`, its own first. Here 0
     * is the version that the key's own label stands for. */
    PL_AGENT_CERTIFICATES,
    /* Replaces them by `data`, in the same form; empty removes them. The first certificate must
     * hold a public key of this key. -> nothing. */
    PL_AGENT_STORE_CERTIFICATES,
    /* Shows that the agent serves this user, without asking a vault. -> nothing. */
    PL_AGENT_PING,
    /* data: one byte, enum pl_agent_attribute, and its value. extra: vec identity, vec label, from
     * a detailed key; PL_AGENT_NO_KEY if they no longer apply. PL_AGENT_EXISTS if another key has
     * the value. -> the detailed key, once for each label. */
    PL_AGENT_SET,
    /* Removes a label, and with the last one deletes the key. extra: as above. -> nothing. */
    PL_AGENT_DELETE,
    /* data: the peer's public key, in the form of a listing. extra: as for signing.
     * -> the shared secret. */
    PL_AGENT_AGREE,
    /* Creates a key under a name that the agent derives from its label. data: a complete struct
     * pl_agent_key, of which the version, name, public key and identity are ignored. extra: empty
     * to generate the key, or else its bytes. With PL_AGENT_KEY_SESSION no vault gets the key, and
     * the bytes may be a SubjectPublicKeyInfo. Otherwise `sealed` may be a session key to import.
     * With PL_SCHEME_PKCS1 in the flags, an RSA key may decrypt so. -> one complete key. */
    PL_AGENT_CREATE_OBJECT,
    /* data: a request without its length, from PL_AGENT_SIGN to PL_AGENT_MAC_VERIFY or
     * PL_AGENT_AGREE. extra: the session key that performs it. PL_AGENT_NO_KEY if the agent has
     * restarted since it sealed that key. -> as for that request. */
    PL_AGENT_USE_SESSION_KEY,
    /* As PL_AGENT_SIGN with a PSS scheme, but data starts with the salt's length as a be32. A
     * session key takes it too. */
    PL_AGENT_SIGN_SALTED,
};

enum pl_agent_search {
    PL_AGENT_ANY = 1,
    PL_AGENT_BY_LABEL, /* of the key, its public key or its certificate */
    PL_AGENT_BY_ID,
    PL_AGENT_WITH_CERTIFICATES,
};

enum pl_agent_attribute {
    PL_AGENT_SET_ID = 1,
    PL_AGENT_SET_LABEL,
    PL_AGENT_ADD_LABEL,
    PL_AGENT_SET_CERTIFICATE_LABEL, /* empty: that of the key */
    PL_AGENT_SET_PUBLIC_LABEL,      /* likewise */
    PL_AGENT_SET_SUBJECT,
};

enum pl_agent_flag {
    PL_AGENT_DIGEST = 1,    /* sign and verify */
    PL_AGENT_CALLER_IV = 4, /* encrypt and decrypt */
    /* Uses of an RSA key: the upper four bits are an enum pl_scheme. To encrypt and decrypt is then
     * OAEP, and `extra` is its label. PL_SCHEME_PKCS1 decrypts with one `version`, and takes
     * `extra` as for signing. */
    PL_AGENT_SCHEME = 0xf0,
};
enum { PL_AGENT_SCHEME_SHIFT = 4 };

enum pl_agent_status {
    PL_AGENT_OK = 0,
    PL_AGENT_INVALID,     /* a malformed request or input */
    PL_AGENT_UNSUPPORTED, /* an unknown op, flag or type, or one that the key's type lacks */
    PL_AGENT_TOO_LARGE,
    PL_AGENT_NO_KEY,
    PL_AGENT_EXISTS,
    PL_AGENT_DENIED,      /* by the agent, by the key's policy, or for lack of an approval */
    PL_AGENT_MISMATCH,    /* a signature, tag or ciphertext does not verify */
    PL_AGENT_UNAVAILABLE, /* no vault answers; the request may succeed later */
    PL_AGENT_FAILED,
};

/* Types have the numbers in the member `agent` of core/key/type.def. These are the first ones. */
enum pl_agent_type {
    PL_AGENT_ED25519 = 1,
    PL_AGENT_P256,
    PL_AGENT_SECP256K1,
    PL_AGENT_AES256_GCM,
    PL_AGENT_HMAC_SHA256,
};

struct pl_agent_request {
    uint8_t op, flags;
    uint32_t version;
    struct pl_span name, data, extra;
};

struct pl_agent_response {
    uint8_t status;
    uint32_t version;
    struct pl_span data;
};

enum pl_agent_key_flag {
    PL_AGENT_KEY_EXPORTABLE = 1,
    PL_AGENT_KEY_MANAGED = 2,   /* this user may change and delete it */
    PL_AGENT_KEY_CERTIFIED = 4, /* certificates are stored beside it */
    PL_AGENT_KEY_DETAILED = 8,
    PL_AGENT_KEY_THRESHOLD = 16, /* it is whole in no vault, so it cannot encrypt or decrypt here */
    PL_AGENT_KEY_COMPLETE = 32,  /* implies DETAILED */
    PL_AGENT_KEY_GENERATED = 64, /* in a vault */
    PL_AGENT_KEY_SESSION = 128,  /* it exists only as `sealed`, which only this agent can open */
};

/* What the creator of a key has ruled out. */
enum pl_agent_restriction {
    PL_AGENT_NO_SIGN = 1,
    PL_AGENT_NO_VERIFY = 2,
    PL_AGENT_NO_ENCRYPT = 4,
    PL_AGENT_NO_DECRYPT = 8,
    PL_AGENT_NO_DERIVE = 16,
    PL_AGENT_NO_MODIFY = 32,
    PL_AGENT_NO_COPY = 64,
    PL_AGENT_NO_DESTROY = 128,
};

/* u8 type, u8 flags, be32 version, vec name, vec id, vec public_key, and in a detailed key
 * vec label, vec certificate_label, vec identity, and in a complete key
 * u8 restrictions, vec mechanisms, vec public_label, vec subject, vec sealed */
struct pl_agent_key {
    uint8_t type, flags;
    uint32_t version;          /* sign with it to match `public_key` */
    struct pl_span name, id;   /* id: as a client has set it, and otherwise empty */
    struct pl_span public_key; /* as pl_public_to_raw() writes it; empty for a symmetric key */
    struct pl_span label, certificate_label; /* unless it is detailed, both are the name */
    struct pl_span identity;                 /* differs between keys that have had the same name */
    uint8_t restrictions;
    struct pl_span mechanisms;   /* a be32 for each PKCS#11 mechanism that is allowed; empty: all */
    struct pl_span public_label; /* of the public key; empty: `label` */
    struct pl_span subject, sealed;
};

/* Whether the key allows this PKCS#11 mechanism. */
static inline bool pl_agent_key_lists(const struct pl_agent_key *key, uint64_t mechanism)
{
    bool listed = key->mechanisms.n == 0;
    for (struct pl_rd r = pl_rd(key->mechanisms); pl_rd_left(&r);)
        listed |= pl_rd_be32(&r) == mechanism;
    return listed;
}

/* The type that agrees on secrets with the same key as a type that signs with ECDSA; NONE's row if
 * there is none. A session key has the uses of both. */
static inline const struct pl_type_row *pl_agent_agreeing_twin(const struct pl_type_row *row)
{
    return pl_type_row(row->type == PL_KEY_P256   ? PL_KEY_P256_ECDH
                       : row->type == PL_KEY_P384 ? PL_KEY_P384_ECDH
                                                  : PL_KEY_NONE);
}

/* The writers append a whole frame. The readers take a frame without its length, and their results
 * borrow from it. */

static inline void pl_agent_request_write(struct pl_wr *w, const struct pl_agent_request *r)
{
    pl_wr_be32(w, (uint32_t)(6 + 3 * sizeof(uint32_t) + r->name.n + r->data.n + r->extra.n));
    pl_wr_u8(w, r->op);
    pl_wr_u8(w, r->flags);
    pl_wr_be32(w, r->version);
    pl_wr_vec(w, r->name);
    pl_wr_vec(w, r->data);
    pl_wr_vec(w, r->extra);
}

PL_CHECKED static inline pl_err pl_agent_request_read(struct pl_agent_request *out,
                                                      struct pl_span frame)
{
    struct pl_rd r = pl_rd(frame);
    out->op = pl_rd_u8(&r);
    out->flags = pl_rd_u8(&r);
    out->version = pl_rd_be32(&r);
    out->name = pl_rd_vec(&r, PL_AGENT_NAME_MAX);
    out->data = pl_rd_vec(&r, PL_AGENT_REQUEST_MAX);
    out->extra = pl_rd_vec(&r, PL_AGENT_REQUEST_MAX);
    return pl_rd_end(&r);
}

/* Removes the salt's length from the start of the data of PL_AGENT_SIGN_SALTED. */
PL_CHECKED static inline pl_err pl_agent_take_salt_length(size_t *out, struct pl_span *data)
{
    struct pl_rd r = pl_rd(*data);
    *out = pl_rd_be32(&r);
    *data = pl_rd_bytes(&r, pl_rd_left(&r));
    return pl_rd_end(&r);
}

static inline void pl_agent_response_write(struct pl_wr *w, const struct pl_agent_response *r)
{
    pl_wr_be32(w, (uint32_t)(5 + sizeof(uint32_t) + r->data.n));
    pl_wr_u8(w, r->status);
    pl_wr_be32(w, r->version);
    pl_wr_vec(w, r->data);
}

PL_CHECKED static inline pl_err pl_agent_response_read(struct pl_agent_response *out,
                                                       struct pl_span frame)
{
    struct pl_rd r = pl_rd(frame);
    out->status = pl_rd_u8(&r);
    out->version = pl_rd_be32(&r);
    out->data = pl_rd_vec(&r, PL_AGENT_RESPONSE_MAX);
    return pl_rd_end(&r);
}

static inline void pl_agent_key_write(struct pl_wr *w, const struct pl_agent_key *key)
{
    pl_wr_u8(w, key->type);
    pl_wr_u8(w, key->flags);
    pl_wr_be32(w, key->version);
    pl_wr_vec(w, key->name);
    pl_wr_vec(w, key->id);
    pl_wr_vec(w, key->public_key);
    if (key->flags & PL_AGENT_KEY_DETAILED) {
        pl_wr_vec(w, key->label);
        pl_wr_vec(w, key->certificate_label);
        pl_wr_vec(w, key->identity);
    }
    if (key->flags & PL_AGENT_KEY_COMPLETE) {
        pl_wr_u8(w, key->restrictions);
        pl_wr_vec(w, key->mechanisms);
        pl_wr_vec(w, key->public_label);
        pl_wr_vec(w, key->subject);
        pl_wr_vec(w, key->sealed);
    }
}

/* Reads the next key of a listing. Returns false at its end, and with r->bad when it is malformed.
 */
static inline bool pl_agent_key_read(struct pl_agent_key *out, struct pl_rd *r)
{
    if (pl_rd_left(r) == 0)
        return false;
    *out = (struct pl_agent_key){.type = pl_rd_u8(r)};
    out->flags = pl_rd_u8(r);
    out->version = pl_rd_be32(r);
    out->name = pl_rd_vec(r, PL_AGENT_NAME_MAX);
    out->id = pl_rd_vec(r, PL_AGENT_ID_MAX);
    out->public_key = pl_rd_vec(r, PL_KEY_SPKI_MAX);
    const bool detailed = out->flags & PL_AGENT_KEY_DETAILED;
    out->label = detailed ? pl_rd_vec(r, PL_AGENT_LABEL_MAX) : out->name;
    out->certificate_label = detailed ? pl_rd_vec(r, PL_AGENT_LABEL_MAX) : out->name;
    out->identity = detailed ? pl_rd_vec(r, PL_AGENT_ID_MAX) : pl_span(NULL, 0);
    if (out->flags & PL_AGENT_KEY_COMPLETE) {
        out->restrictions = pl_rd_u8(r);
        out->mechanisms = pl_rd_vec(r, sizeof(uint32_t) * PL_AGENT_MECHANISMS_MAX);
        out->public_label = pl_rd_vec(r, PL_AGENT_LABEL_MAX);
        out->subject = pl_rd_vec(r, PL_AGENT_LABEL_MAX);
        out->sealed = pl_rd_vec(r, PL_AGENT_SEALED_MAX);
        r->bad |= out->mechanisms.n % sizeof(uint32_t) != 0;
    }
    return !r->bad;
}

#endif
