/* The PKCS#11 module: a client of pleiad-agent that starts no thread and keeps no key material
 * but the shared secrets that an application derives, and session keys that the agent has sealed.
 * pleiad-pkcs11(7) describes what applications see. Section numbers refer to PKCS#11 2.40. */
#ifndef PL_INTEGRATIONS_PKCS11_INTERNAL_H
#define PL_INTEGRATIONS_PKCS11_INTERNAL_H

#include "integrations/agent_protocol/agent_protocol.h"

#include <openssl/sha.h>
#include <p11-kit/pkcs11.h>

#define P11_TRY(expr)                                                                              \
    do {                                                                                           \
        const CK_RV p11_rv = (expr);                                                               \
        if (p11_rv != CKR_OK)                                                                      \
            return p11_rv;                                                                         \
    } while (0)

#define P11_REQUIRE(cond, rv)                                                                      \
    do {                                                                                           \
        if (!(cond))                                                                               \
            return (rv);                                                                           \
    } while (0)

#define P11_COUNT(array) (sizeof(array) / sizeof(*(array)))
#define P11_BIT(n)       (1U << (n))

/* libp11 0.4.12 finds no private key on a token that has an Ed25519 one, hence the second slot.
 * X25519 and ML-DSA keys are there too. */
enum { P11_SLOT_MAIN, P11_SLOT_ED25519, P11_SLOTS };

/* From PKCS#11 3.0, which the header predates: CKK_EC_MONTGOMERY and its way to generate keys. */
enum { P11_MONTGOMERY = 0x41, P11_MONTGOMERY_KEY_PAIR_GEN = 0x1056 };
/* From PKCS#11 3.2: CKK_ML_DSA, its two mechanisms, CKP_ML_DSA_65 and some attributes. */
enum {
    P11_ML_DSA_KEY = 0x4a,
    P11_ML_DSA_KEY_PAIR_GEN = 0x1c,
    P11_ML_DSA = 0x1d,
    P11_PARAMETER_SET = 0x61d,
    P11_ML_DSA_65 = 2,
    P11_ENCAPSULATE = 0x633,
    P11_DECAPSULATE = 0x634,
    P11_SEED = 0x637,
};

/* ---- module.c -------------------------------------------------------------------------------- */

/* One lock guards the connection pool and the tables of sessions and objects. It is never held
 * while waiting for the agent. p11_wait releases it until the next p11_wake. */
void p11_lock(void);
void p11_unlock(void);
void p11_wait(void);
void p11_wake(void);

#define P11_IV_VARIABLE "PLEIAD_PKCS11_IV"
/* What that variable says. */
enum p11_iv_setting { P11_IV_DEFAULT, P11_IV_CALLER, P11_IV_WRITE_BACK };
enum p11_iv_setting p11_iv_setting(void);

CK_RV p11_check_initialized(void);
/* Returns rv, and prints the reason if PLEIAD_PKCS11_DEBUG is set. */
__attribute__((format(printf, 2, 3))) CK_RV p11_refuse(CK_RV rv, const char *format, ...);
/* Fills a field of an information structure, padded with blanks. */
void p11_pad(CK_UTF8CHAR *field, size_t size, const char *text);
#define P11_PAD(field, text) p11_pad((field), sizeof(field), (text))
CK_VERSION p11_version(void);

/* ---- connections.c --------------------------------------------------------------------------- */

struct p11_reply {
    struct pl_wr frame; /* the caller frees it with p11_reply_free, also after an error */
    struct pl_agent_response response;
};

/* The caller of these two holds the lock. */
void p11_connections_configure(void);
void p11_connections_close(bool also_busy);

/* Sends one request, and maps the response's status to a return value. */
CK_RV p11_call(struct p11_reply *out, const struct pl_agent_request *request);
/* The same for a use of a key, which may be a session key. It fills in the request's name. */
CK_RV p11_call_with(struct p11_reply *out, const struct pl_agent_key *key,
                    struct pl_agent_request request);
void p11_reply_free(struct p11_reply *reply);
/* Whether the agent has answered since C_Initialize, or does now. */
bool p11_agent_is_present(void);

/* ---- hash.c ---------------------------------------------------------------------------------- */

enum p11_hash { P11_UNHASHED, P11_SHA256, P11_SHA384, P11_SHA512, P11_SHA1, P11_SHA224 };

union p11_hash_state {
    SHA_CTX sha1;
    SHA256_CTX sha256;
    SHA512_CTX sha512;
};

/* Only these two take P11_UNHASHED. */
size_t p11_hash_bytes(enum p11_hash kind);
void p11_hash_start(union p11_hash_state *h, enum p11_hash kind);
void p11_hash_update(union p11_hash_state *h, enum p11_hash kind, struct pl_span part);
/* Writes p11_hash_bytes() to `out`, and returns them. */
struct pl_span p11_hash_finish(uint8_t *out, union p11_hash_state *h, enum p11_hash kind);

/* ---- slots.c --------------------------------------------------------------------------------- */

struct p11_mechanism {
    CK_MECHANISM_TYPE type;
    CK_FLAGS flags;
    CK_KEY_TYPE key_type;
    enum p11_hash hash;
    CK_ULONG
    key_size; /* if there is only one, in the unit that the standard gives this mechanism */
};

extern const struct p11_mechanism p11_mechanisms[]; /* ends with an entry without flags */

CK_SLOT_ID p11_slot_of(unsigned type);
/* Whether the mechanism works with keys of the type that has this number. */
bool p11_mechanism_takes(const struct p11_mechanism *m, unsigned type);
/* The highest number of a type, for the `version` of a listing. */
uint32_t p11_newest_type(void);
/* Finds a mechanism that the slot offers for `use`, a flag such as CKF_SIGN. */
CK_RV p11_mechanism_find(const struct p11_mechanism **out, CK_SLOT_ID slot,
                         const CK_MECHANISM *wanted, CK_FLAGS use);
/* Copies a parameter of exactly n bytes. Nothing may look at the parameter of a mechanism that has
 * none, because programs such as PowerDNS leave both its pointer and its length uninitialised. */
CK_RV p11_mechanism_parameter(void *out, size_t n, const CK_MECHANISM *given);
CK_RV p11_random(uint8_t *out, size_t n);

/* ---- rsa.c ----------------------------------------------------------------------------------- */

/* Reads the parameter of an RSA mechanism, but for the length of a salt. The scheme stays DEFAULT
 * for CKM_RSA_PKCS. *out_label is that of OAEP, and borrows from the parameter. */
CK_RV p11_rsa_scheme(enum pl_scheme *out, struct pl_span *out_label, const struct p11_mechanism *m,
                     const CK_MECHANISM *given);
/* Replaces the input of CKM_RSA_PKCS, a DigestInfo, by its digest, and finds its scheme. */
CK_RV p11_rsa_digest_info(enum pl_scheme *out, struct pl_span *input);
bool p11_rsa_is_digest_info(struct pl_span input); /* whether that function takes it */

/* ---- public_rsa.c ---------------------------------------------------------------------------- */

enum { P11_RSA_BYTES_MAX = 512, P11_PKCS1_PADDING_BYTES = 11 };

/* n is the length of the key's modulus, and must leave room for the padding. */
CK_RV p11_rsa_encrypt(uint8_t *out, size_t n, const struct pl_agent_key *key,
                      struct pl_span plaintext);
/* Finds what was signed, which borrows from `block`. The signature is as long as the modulus. */
CK_RV p11_rsa_recover(struct pl_span *out, uint8_t block[static P11_RSA_BYTES_MAX],
                      const struct pl_agent_key *key, struct pl_span signature);
/* CKR_SIGNATURE_INVALID unless a valid PSS signature has a salt of this length, which must fit. */
CK_RV p11_rsa_check_salt(const struct pl_agent_key *key, struct pl_span signature,
                         enum pl_scheme scheme, size_t salt_length);

/* ---- certificates.c -------------------------------------------------------------------------- */

/* Parts of an X.509 certificate: whole DER elements, and the bytes of the public key. */
struct p11_certificate {
    struct pl_span der, serial, issuer, subject, public_key;
};

struct p11_chain {
    struct p11_reply reply; /* what the certificates borrow from */
    struct p11_certificate at[PL_AGENT_CERTIFICATES_MAX];
    size_t n;
};

bool p11_certificate_parse(struct p11_certificate *out, struct pl_span der);
/* The chain is empty if its first certificate is for another version of the key. */
CK_RV p11_chain_read(struct p11_chain *out, const struct pl_agent_key *key);
void p11_chain_free(struct p11_chain *chain);
struct p11_object;
struct p11_session;
struct p11_template {
    const CK_ATTRIBUTE *at;
    CK_ULONG n;
};
CK_RV p11_certificate_create(CK_OBJECT_HANDLE *out, const struct p11_session *s,
                             struct p11_template t);
CK_RV p11_certificate_destroy(const struct p11_object *o);

/* ---- changes.c ------------------------------------------------------------------------------- */

/* Sends PL_AGENT_SET, and updates *key, which then borrows from the reply. */
CK_RV p11_key_set(struct pl_agent_key *key, struct p11_reply *reply,
                  enum pl_agent_attribute attribute, struct pl_span value);

/* ---- objects.c ------------------------------------------------------------------------------- */

/* An object is one version of a key, a certificate or a shared secret. A token object stays in
 * memory until C_Finalize. Only `handle`, `destroyed`, `references` and `next` ever change, so the
 * rest can be read without the lock. */
struct p11_object {
    CK_OBJECT_CLASS kind;
    struct pl_agent_key key; /* a shared secret and a session's certificate have type 0 */
    struct p11_certificate certificate;
    size_t position;           /* of a certificate in its chain */
    CK_SESSION_HANDLE session; /* that owns it; 0 for a token object */
    CK_SLOT_ID slot;           /* of that session */
    struct pl_span secret;     /* the value of a shared secret */
    CK_KEY_TYPE secret_type;
    CK_OBJECT_HANDLE handle;
    _Atomic bool destroyed;
    _Atomic unsigned references;
    size_t size;                 /* of its allocation */
    struct p11_object *next;     /* among the session objects */
    _Atomic bool decrypts_pkcs1; /* the vaults have done that once */
};

struct pl_span p11_object_label(const struct p11_object *o);
/* The copy has one reference, and owns the bytes that it refers to. NULL without memory. */
struct p11_object *p11_object_copy(const struct p11_object *from);
void p11_object_put(struct p11_object **object); /* NULL is allowed */
/* Stores a copy, unless an equal token object is stored already, and returns its handle. */
CK_RV p11_object_add(CK_OBJECT_HANDLE *out, const struct p11_object *object);
/* Makes a handle refer to a changed object. */
CK_RV p11_object_replace(CK_OBJECT_HANDLE handle, const struct p11_object *object);
/* The object stays valid until the session is put, or gets another one. */
struct p11_object *p11_object_get(struct p11_session *session, CK_OBJECT_HANDLE handle);
void p11_objects_free(void); /* the caller holds the lock */
CK_RV p11_keys_list(struct p11_reply *out, enum pl_agent_search search, struct pl_span value);
/* Reads the next key of a listing that belongs to this slot. */
bool p11_key_next(struct pl_agent_key *out, struct pl_rd *listing, CK_SLOT_ID slot);
/* The listed key with this public key, preferably one with this id. Its type is 0 if there is none.
 */
struct pl_agent_key p11_key_with_public(struct pl_span listing, CK_SLOT_ID slot,
                                        struct pl_span public_key, struct pl_span id);

/* ---- session_objects.c: the caller holds the lock -------------------------------------------- */

/* With CK_INVALID_HANDLE in *handle this adds an object, and otherwise it replaces one. */
CK_RV p11_session_object_store(CK_OBJECT_HANDLE *handle, const struct p11_object *object);
struct p11_object *p11_session_object_find(CK_OBJECT_HANDLE handle);
void p11_session_object_remove(CK_OBJECT_HANDLE handle);
void p11_session_objects_end(CK_SESSION_HANDLE session);
/* Appends the handle of each that matches. */
void p11_session_objects_search(struct pl_wr *out, CK_SLOT_ID slot, struct p11_template t);

/* ---- restrictions.c -------------------------------------------------------------------------- */

/* The template of a public key has no say about these. */
enum { P11_PRIVATE_USES = PL_AGENT_NO_SIGN | PL_AGENT_NO_DECRYPT | PL_AGENT_NO_DERIVE };

struct p11_restrictions {
    uint8_t forbidden; /* enum pl_agent_restriction */
    uint8_t mechanisms[sizeof(uint32_t) * PL_AGENT_MECHANISMS_MAX];
    size_t mechanisms_n;
};

/* Adds what the template of a new object restricts, and refuses what cannot be enforced. */
CK_RV p11_restrictions_read(struct p11_restrictions *out, struct p11_template t);
/* Gives a key those that make a difference to its type. It then borrows from *r. */
void p11_restrictions_apply(struct pl_agent_key *key, const struct p11_restrictions *r);
/* What the key may do, as flags such as CKF_SIGN. */
CK_FLAGS p11_key_uses(const struct pl_agent_key *key);
/* Whether the mechanism works with the key's type, and whether its attributes list it. */
bool p11_key_takes(const struct pl_agent_key *key, const struct p11_mechanism *m);
/* Refuses a use that the key's attributes rule out. */
CK_RV p11_key_check_use(const struct pl_agent_key *key, const struct p11_mechanism *m,
                        CK_FLAGS use);

/* ---- attributes.c ---------------------------------------------------------------------------- */

/* Whether a CKA_EC_PARAMS value names the curve of this type. */
bool p11_names_curve(struct pl_span parameters, const struct pl_type_row *row);
CK_KEY_TYPE p11_key_type_of(unsigned type);

CK_RV p11_template_check(struct p11_template t);
bool p11_template_matches(struct p11_template t, const struct p11_object *object);
/* Whether any object can have this attribute. */
bool p11_attribute_is_known(CK_ATTRIBUTE_TYPE type);
bool p11_object_has(const struct p11_object *object, CK_ATTRIBUTE_TYPE type);
/* The attribute's value; empty if it is absent. */
struct pl_span p11_template_get(struct p11_template t, CK_ATTRIBUTE_TYPE type);
bool p11_template_is_true(struct p11_template t, CK_ATTRIBUTE_TYPE type);
/* Whether a numeric attribute is absent or has this value. */
bool p11_template_allows(struct p11_template t, CK_ATTRIBUTE_TYPE type, CK_ULONG number);

/* ---- generate.c ------------------------------------------------------------------------------ */

/* The templates of a new key. `public_key` is empty unless a pair is generated. */
struct p11_new_key {
    struct p11_template main, public_key;
    unsigned type;
    struct pl_span material; /* empty: the key is generated */
};

/* Finds the type of a key on a curve, from CKA_EC_PARAMS and its uses. */
CK_RV p11_choose_curve(struct p11_new_key *k, CK_KEY_TYPE key_type);
/* A big-endian number without its leading zeros. */
struct pl_span p11_without_zeros(struct pl_span number);
CK_RV p11_choose_modulus(struct p11_new_key *k, CK_ULONG bits);
CK_RV p11_choose_parameter_set(struct p11_new_key *k);
uint8_t p11_secret_type(bool aes);
/* Whether the class and the key type in a template, as far as it has them, are these. */
bool p11_template_describes(struct p11_template t, CK_OBJECT_CLASS kind, unsigned type);
/* Has the agent create a key. All of *out but its kind is set, and borrows from the reply. */
CK_RV p11_key_create(struct p11_object *out, struct p11_reply *reply, const struct p11_session *s,
                     const struct p11_new_key *k);
/* Imports a session key into the vaults. *key then describes that, and borrows from the reply. */
CK_RV p11_key_persist(struct pl_agent_key *key, struct p11_reply *reply);

/* ---- sessions.c and operations.c ------------------------------------------------------------- */

enum p11_use { P11_SIGN, P11_VERIFY, P11_ENCRYPT, P11_DECRYPT, P11_RECOVER, P11_DIGEST, P11_USES };
/* Makes C_SetOperationState() refuse all states that have been saved so far. */
CK_RV p11_states_invalidate(void);

struct p11_operation;

struct p11_session {
    CK_SESSION_HANDLE handle;
    CK_SLOT_ID slot;
    CK_FLAGS flags;
    bool busy, searching;
    struct pl_wr found; /* the handles of a search */
    size_t returned;    /* how many of them the application has */
    struct p11_operation *operations[P11_USES];
    struct p11_object *held; /* for the present call; see p11_object_get() */
    struct p11_session *next;
};

/* Takes a session for one call, waiting while another thread has it. */
CK_RV p11_session_take(struct p11_session **out, CK_SESSION_HANDLE handle);
void p11_session_put(struct p11_session **session);
/* CKR_SESSION_READ_ONLY if the template is for a token object that the session cannot create. */
CK_RV p11_session_may_create(const struct p11_session *s, struct p11_template t);
#define P11_SESSION(name, handle)                                                                  \
    struct p11_session *name PL_CLEANUP(p11_session_put) = NULL;                                   \
    P11_TRY(p11_session_take(&(name), (handle)))

/* The caller of these three holds the lock. */
void p11_sessions_close(CK_SLOT_ID slot);
void p11_sessions_after_fork(void);
CK_ULONG p11_sessions_count(CK_SLOT_ID slot, CK_FLAGS flags);

void p11_operation_free(struct p11_operation **operation);

#endif
