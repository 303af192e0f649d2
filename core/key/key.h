/* What a key is and what can be done with one: the tables of operations, key types and states.
 *
 * Nothing here decides who may: that is policy/policy.h. Nothing holds key material. Everything is
 * constant; safe from any thread.
 */
#ifndef PL_KEY_KEY_H
#define PL_KEY_KEY_H

#include "base/base.h"

/* ---- Types ---------------------------------------------------------------------------------- */

enum pl_key_type {
    PL_KEY_NONE = 0,
#define PL_KEY_TYPE(name, ...) PL_KEY_##name,
#include "key/type.def"
#undef PL_KEY_TYPE
    PL_KEY_TYPE_COUNT
};

const char *pl_key_type_word(enum pl_key_type t);     /* "raw_share"; "none" otherwise */
enum pl_key_type pl_key_type_of(struct pl_span word); /* NONE when there is no such type */
/* The type of this name, or KEY_TYPE. *out is NONE on error. */
PL_CHECKED pl_err pl_key_type_parse(enum pl_key_type *out, struct pl_span word);

/* ---- Operations ----------------------------------------------------------------------------- */

enum pl_op {
    PL_OP_NONE = 0,
#define PL_OP(name, ...) PL_OP_##name,
#include "key/op.def"
#undef PL_OP
    PL_OP_COUNT
};
/* Sets of operations are 64-bit masks. */
#define PL_OP_BIT(op) (UINT64_C(1) << (unsigned)(op))

/* Which act of a key an operation is: a key allows the usages fixed at its birth, one at a time. */
enum pl_usage {
    PL_USAGE_NONE = 0, /* not a use of the key: only policy and state decide */
    PL_USAGE_EXPORT,
    PL_USAGE_SIGN,
    PL_USAGE_VERIFY,
    PL_USAGE_WRAP,
    PL_USAGE_UNWRAP,
    PL_USAGE_MAC,
    PL_USAGE_DERIVE,
    PL_USAGE_MAC_VERIFY,
    PL_USAGE_AGREE,
};

/* The key types that an operation works on. */
enum pl_scope {
    PL_SCOPE_NONE = 0,
    PL_SCOPE_ALL,
    PL_SCOPE_KEYS,  /* those that a vault can generate: neither shares nor stored blobs */
    PL_SCOPE_USAGE, /* those whose row lists it; `export` also fits those that a vault generates */
};

/* The parameters that a signed request or approval covers: see struct pl_params. */
enum pl_binds {
    PL_BINDS_UNSET = 0, /* no statement can be made or accepted */
    PL_BINDS_NOTHING,   /* the operation has no parameters */
    PL_BINDS_CREATION,  /* type and generation; for a typed key also its flags and source */
    PL_BINDS_DOCUMENT,  /* a policy, a staged profile or a profile's name */
    PL_BINDS_USE,       /* every member of every item */
    PL_BINDS_VERSION,   /* the key version, if the request names one */
    PL_BINDS_TARGET,    /* the vault that receives the key, and the owner's key there */
};

/* What the answer holds. Whoever asks for more than a receipt must be the connection that gets it:
 * a statement for such an operation names the connection's TLS key as its requester. */
enum pl_gives {
    PL_GIVES_NONE = 0, /* no such operation */
    PL_GIVES_RECEIPT,  /* that it happened, and public facts about it */
    PL_GIVES_RESULT,   /* what was computed or read */
    PL_GIVES_MATERIAL, /* key material leaves this vault: waits for cosignatures */
};

enum pl_audit { PL_AUDIT_NONE = 0, PL_AUDIT_LOOK, PL_AUDIT_USE, PL_AUDIT_CHANGE, PL_AUDIT_RELEASE };

/* Which part of the policy says who may. */
enum pl_ruled {
    PL_RULED_NOBODY = 0,
    PL_RULED_BIRTH,          /* consent of the owners: caller, request or grant */
    PL_RULED_OPERATIONS,     /* rules in `operations` */
    PL_RULED_CHANGED,        /* `mutability` of every field that changes */
    PL_RULED_STAGING,        /* `staging` */
    PL_RULED_PROFILES,       /* `mutability.profiles` */
    PL_RULED_THAW,           /* the same; the owners where it is not listed */
    PL_RULED_NARROW,         /* `mutability.narrow` */
    PL_RULED_VAULT_PROFILES, /* `mutability.transfer`, or else `mutability.vault_profiles` */
    PL_RULED_LIFECYCLE,      /* `mutability.lifecycle_acts` */
    PL_RULED_COUNT
};

enum pl_event {
    PL_EVENT_NONE = 0,
    PL_EVENT_CREATE, /* create, import, receive */
    PL_EVENT_ACTIVATE,
    PL_EVENT_USE,    /* export, sign, ... */
    PL_EVENT_LOOK,   /* describe, list, read_policy, audit */
    PL_EVENT_CHANGE, /* policy, profiles, versions, copies */
    PL_EVENT_NARROW, /* retire, revoke */
    PL_EVENT_FREEZE,
    PL_EVENT_UNFREEZE,
    PL_EVENT_DELETE,
    PL_EVENT_RESTORE,
    PL_EVENT_DESTROY,
    PL_EVENT_LAPSE, /* time: an hour in `prepared`, or 7 days in `deleted`, are over */
    PL_EVENT_HAND_OVER,
    PL_EVENT_COUNT
};

struct pl_op_row {
    const char *word; /* "mac_verify": in policies and paths; the CLI writes hyphens */
    enum pl_scope scope;
    enum pl_usage usage;
    enum pl_gives gives;
    bool changes; /* changes the vault's state beyond its log */
    bool narrows; /* only takes away: acts at once, also in a locked vault */
    enum pl_event event;
    enum pl_audit audit;
    enum pl_ruled ruled;
    enum pl_binds binds;
};

/* Every value answers; out of range is the row of NONE: no types, nobody. */
const struct pl_op_row *pl_op_row(enum pl_op op);
enum pl_op pl_op_of(struct pl_span word); /* NONE when there is no such operation */
bool pl_op_fits(enum pl_op op, enum pl_key_type type);
/* True for sign, verify, wrap, unwrap, mac, mac_verify, derive and agree: the key is used inside
 * the vault and nothing but the log and its counters changes. */
bool pl_op_is_use(enum pl_op op);

/* ---- The rows of key/type.def --------------------------------------------------------------- */

/* The largest values that a row may have. */
enum { PL_KEY_SECRET_MAX = 2400, PL_KEY_PUBLIC_MAX = 1952, PL_SIGNATURE_MAX = 3309 };
enum { PL_RSA_EXPONENT_BYTES = 4 };

enum pl_type_kind { PL_TYPE_NONE = 0, PL_TYPE_SHARE, PL_TYPE_KEY, PL_TYPE_BLOB };

/* The form of a type's public bytes, which decides how they are encoded for other programs. */
enum pl_family {
    PL_FAMILY_NONE = 0, /* it has no public key */
    PL_FAMILY_OKP,      /* an octet string (RFC 8410, RFC 8037) */
    PL_FAMILY_EC,       /* X || Y (RFC 5480); a signature is r || s */
    PL_FAMILY_RSA,      /* the modulus, and the exponent in PL_RSA_EXPONENT_BYTES (RFC 8017) */
    PL_FAMILY_ML_DSA,   /* an octet string (FIPS 204); a vault needs pl_has_post_quantum() */
};

struct pl_type_row {
    enum pl_key_type type;
    const char *word;
    enum pl_type_kind kind;
    uint64_t uses; /* PL_OP_BIT of each operation that uses the key */
    /* The use that a drill checks: the first, unless the caller is allowed only the second. */
    enum pl_op drill[2];
    /* Plain AES-GCM may encrypt under the caller's IV. Whoever may wrap can then repeat an IV, and
     * so read and forge plain ciphertexts. Blobs are not affected. */
    bool caller_iv;
    size_t raw_min, raw_max; /* bytes of a private key, as it is imported and exported */
    size_t public_n, signature_n;
    size_t digest_n; /* of the SHA-2 hash that it signs by default; 0: it signs the whole message */
    /* A use takes about a millisecond or more, the key is large, and generating it may take
     * seconds. The vault generates it in another thread, and PL_LIMIT_SLOW_VERSIONS and
     * PL_LIMIT_SLOW_BATCH apply. */
    bool slow;
    enum pl_family family;
    const char *curve; /* as JOSE names it */
    const char *oid;   /* of the curve or parameter set, as one DER element */
    /* Its names in other protocols; NULL or 0 where it has none. */
    const char *jws, *ssh, *transit;
    uint8_t agent; /* its number in the agent's protocol, which is never reassigned */
};

/* Every value answers; out of range is the row of NONE. */
const struct pl_type_row *pl_type_row(enum pl_key_type type);
/* The row with this number in the agent's protocol, or that of NONE. */
const struct pl_type_row *pl_type_row_of_agent(unsigned number);
/* The operations that the owner of a new key may perform by default, besides reading metadata. */
uint64_t pl_type_operations(enum pl_key_type type, bool exportable);

static inline bool pl_type_has(const struct pl_type_row *row, enum pl_op op)
{
    return (unsigned)op < PL_OP_COUNT && (row->uses & PL_OP_BIT(op));
}
static inline bool pl_type_is_ecdsa(const struct pl_type_row *row)
{
    return row->family == PL_FAMILY_EC && pl_type_has(row, PL_OP_SIGN);
}

/* ---- Schemes (scheme.c) --------------------------------------------------------------------- */

/* The numbers are those of the enumeration `scheme` in api/api.def. Approvals and the agent's
 * protocol contain them, so they never change. */
enum pl_scheme {
    PL_SCHEME_DEFAULT = 0, /* Ed25519; ECDSA with the type's hash; PKCS1_SHA256 or OAEP_SHA256 */
    PL_SCHEME_ECDSA,
    PL_SCHEME_BIP340,            /* secp256k1: signs the data as it is, digest or not */
    PL_SCHEME_ECDSA_RECOVERABLE, /* secp256k1: r || s || the recovery id, 0 to 3 */
    PL_SCHEME_PKCS1_SHA256,
    PL_SCHEME_PKCS1_SHA384,
    PL_SCHEME_PKCS1_SHA512,
    PL_SCHEME_PSS_SHA256,
    PL_SCHEME_PSS_SHA384,
    PL_SCHEME_PSS_SHA512,
    PL_SCHEME_OAEP_SHA1,
    PL_SCHEME_OAEP_SHA256,
    PL_SCHEME_OAEP_SHA384,
    PL_SCHEME_OAEP_SHA512,
    PL_SCHEME_PKCS1, /* only decrypts, with implicit rejection */
    PL_SCHEME_COUNT
};

enum pl_padding {
    PL_PADDING_NONE = 0,
    PL_PADDING_PKCS1, /* of signatures */
    PL_PADDING_PSS,
    PL_PADDING_OAEP,
    PL_PADDING_PKCS1_ENCRYPTION,
};

struct pl_scheme_row {
    const char *word;
    enum pl_padding padding; /* NONE unless it is for RSA */
    size_t digest_n;         /* of its hash; 0: the type's */
    const char *jws, *ssh;   /* NULL: the type's, or for RSA none */
};

const struct pl_scheme_row *pl_scheme_row(enum pl_scheme scheme); /* DEFAULT's when out of range */
enum pl_scheme pl_scheme_of(struct pl_span word);                 /* DEFAULT when there is none */
enum pl_scheme pl_scheme_of_rsa(enum pl_padding padding, size_t digest_n); /* likewise */
/* The scheme that this operation uses when `given` is asked for; COUNT if the type lacks it. */
enum pl_scheme pl_scheme_for(const struct pl_type_row *row, enum pl_op op, enum pl_scheme given);
/* The size of the hash that is signed; 0 when the whole message is. */
size_t pl_digest_bytes(const struct pl_type_row *row, enum pl_scheme scheme);
size_t pl_signature_bytes(const struct pl_type_row *row, enum pl_scheme scheme);
/* Whether the scheme is PSS, and the type's modulus has room for a salt of this many bytes. */
bool pl_salt_fits(const struct pl_type_row *row, enum pl_scheme scheme, uint64_t salt_length);

/* ---- Public keys (public.c) ----------------------------------------------------------------- */

/* The public bytes of a key version are what a vault shows of it: row->public_n bytes. The readers
 * below check the encoding, but not that a point is on its curve. */
enum { PL_KEY_SPKI_MAX = 2048 }; /* room for a writer of either encoding */

/* The two numbers of an RSA key's public bytes, without leading zeros. */
struct pl_rsa_public {
    struct pl_span n, e;
};
struct pl_rsa_public pl_public_to_rsa(const struct pl_type_row *row, const uint8_t *pub);
/* The reverse, which skips leading zeros. False unless n is odd and has exactly the type's size,
 * and e is odd and in [65537, 2^32). */
bool pl_public_from_rsa(uint8_t *out_pub, const struct pl_type_row *row, struct pl_rsa_public key);

struct pl_span pl_type_oid(const struct pl_type_row *row); /* empty without a curve */
/* Appends the key as a certificate's BIT STRING holds it, such as 0x04 || X || Y or an
 * RSAPublicKey. */
void pl_public_to_raw(struct pl_wr *out, const struct pl_type_row *row, const uint8_t *pub);
/* The reverse. False unless `raw` is that encoding of a key of this type. */
bool pl_public_from_raw(uint8_t *out_pub, const struct pl_type_row *row, struct pl_span raw);
/* Appends the DER SubjectPublicKeyInfo for a key that pl_public_to_raw() has encoded. */
void pl_public_raw_to_spki(struct pl_wr *out, const struct pl_type_row *row, struct pl_span raw);
/* Appends the DER SubjectPublicKeyInfo. Bytes after the key, such as a BIP-32 chain code, are
 * ignored. KEY_SIZE when `pub` is too short or the type has no public key. */
PL_CHECKED pl_err pl_public_to_spki(struct pl_wr *out, const struct pl_type_row *row,
                                    struct pl_span pub);
/* The reverse. KEY_SIZE unless `spki` is a SubjectPublicKeyInfo, and KEY_VALUE unless it is the one
 * encoding of a key of this type. */
PL_CHECKED pl_err pl_public_from_spki(uint8_t *out_pub, const struct pl_type_row *row,
                                      struct pl_span spki);

/* ---- States --------------------------------------------------------------------------------- */

enum pl_state {
    PL_STATE_NONE = 0, /* no key of this handle */
    PL_STATE_PREPARED, /* made, invisible, lapses after PL_PREPARED_S */
    PL_STATE_ACTIVE,
    PL_STATE_FROZEN,
    PL_STATE_DELETED,   /* tombstone, restorable for PL_TOMBSTONE_S */
    PL_STATE_DESTROYED, /* for ever: handles are never reused */
    /* Frozen by a hand-over alone, so the target may make it active. Shown as frozen. */
    PL_STATE_HANDED_OVER,
    PL_STATE_COUNT
};
enum { PL_PREPARED_S = 3600, PL_TOMBSTONE_S = 7 * 86400 };

const char *pl_state_word(enum pl_state s); /* "active" */
/* The state after the event; *out equals `from` for events that change nothing. STATE when this
 * state refuses the event (and then *out is NONE). Who may is not asked here. Total: values out of
 * range are refused. */
PL_CHECKED pl_err pl_state_next(enum pl_state *out, enum pl_state from, enum pl_event event);

#endif
