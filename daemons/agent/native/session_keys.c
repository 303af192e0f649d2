/* The session keys of PKCS#11. A vault's key is permanent, and deleting it may take a quorum, so no
 * vault gets these. The agent generates and uses them, and keeps nothing: the client holds each one
 * sealed under a key that lasts as long as this process, and sends it with every request.
 *
 *     sealed   IV, then AES-256-GCM of (u8 type, u8 exportable, vec secret, vec public bytes), with
 *              the client's user id as associated data
 */
#include "daemons/agent/native/native.h"
#include "key/type.h"

#include <pthread.h>
#include <string.h>

/* One request's secrets, in locked memory. */
struct secrets {
    struct pl_key_material material;
    struct pl_open_key key;
    uint8_t plain[PL_AGENT_SEALED_MAX - PL_GCM_IV_BYTES - PL_GCM_TAG_BYTES];
    uint8_t entropy[PL_KEY_ENTROPY_BYTES];
};

struct work {
    struct pl_locked memory;
    struct secrets *s;
    struct pl_crypto *crypto;
    const uint8_t *sealing_key;
    uid_t user;
    const struct pl_type_row *type;
    bool exportable;
    struct pl_span secret, pub;
};

static void work_end(struct work *w)
{
    if (w->s)
        pl_type_close(&w->s->key);
    pl_crypto_free(w->crypto);
    pl_locked_unmap(&w->memory);
}

static pl_err get_sealing_key(const uint8_t **out)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct pl_locked key;
    pthread_mutex_lock(&lock);
    const bool first = !key.base;
    pl_err e = first ? pl_locked_map(&key, PL_AES_KEY_BYTES) : PL_OK;
    if (first && e == PL_OK)
        e = pl_entropy(key.base, PL_AES_KEY_BYTES);
    if (e != PL_OK)
        pl_locked_unmap(&key);
    *out = key.base;
    pthread_mutex_unlock(&lock);
    return e;
}

static pl_err work_begin(struct work *w, const struct agent_client *c)
{
    w->user = c->user;
    PL_TRY(get_sealing_key(&w->sealing_key));
    PL_TRY(pl_locked_map(&w->memory, sizeof(*w->s)));
    w->s = (void *)w->memory.base;
    PL_TRY(pl_entropy(w->s->entropy, sizeof(w->s->entropy)));
    return pl_crypto_new(&w->crypto);
}

/* ---- Sealing --------------------------------------------------------------------------------- */

static pl_err seal(struct pl_wr *out, struct work *w, const struct pl_agent_key *wanted)
{
    const struct pl_key_material *m = &w->s->material;
    struct pl_wr plain = pl_wr_fixed(w->s->plain, sizeof(w->s->plain));
    pl_wr_u8(&plain, wanted->type);
    pl_wr_u8(&plain, (wanted->flags & PL_AGENT_KEY_EXPORTABLE) != 0);
    pl_wr_vec(&plain, pl_span(m->secret, m->secret_n));
    pl_wr_vec(&plain, pl_span(m->pub, m->pub_n));
    PL_TRY(pl_wr_end(&plain));
    uint8_t *iv = pl_wr_take(out, PL_GCM_IV_BYTES + plain.n + PL_GCM_TAG_BYTES);
    PL_REQUIRE(iv, NO_MEMORY);
    PL_TRY(pl_entropy(iv, PL_GCM_IV_BYTES));
    return pl_gcm_seal(w->crypto, iv + PL_GCM_IV_BYTES, w->sealing_key, iv,
                       pl_span(&w->user, sizeof(w->user)), pl_wr_span(&plain));
}

static pl_err unseal(struct work *w, const struct agent_client *c, struct pl_span sealed)
{
    enum { OVERHEAD = PL_GCM_IV_BYTES + PL_GCM_TAG_BYTES };
    PL_REQUIRE(sealed.n > OVERHEAD && sealed.n <= PL_AGENT_SEALED_MAX, ENCODING);
    PL_TRY(work_begin(w, c));
    if (pl_gcm_open(w->crypto, w->s->plain, w->sealing_key, sealed.p,
                    pl_span(&w->user, sizeof(w->user)),
                    pl_span_sub(sealed, PL_GCM_IV_BYTES, sealed.n - PL_GCM_IV_BYTES)) != PL_OK)
        return agent_explain(PL_FAIL(NAME_UNKNOWN),
                             "the session key is another user's, or the agent has restarted since "
                             "it was created");
    struct pl_rd r = pl_rd(pl_span(w->s->plain, sealed.n - OVERHEAD));
    w->type = pl_type_row_of_agent(pl_rd_u8(&r));
    w->exportable = pl_rd_u8(&r);
    w->secret = pl_rd_vec(&r, PL_KEY_SECRET_MAX);
    w->pub = pl_rd_vec(&r, PL_KEY_PUBLIC_MAX);
    pl_type_open(&w->s->key, w->crypto, w->type->type, w->secret, w->pub);
    return pl_rd_end(&r);
}

pl_err agent_session_key_create(struct pl_wr *out, const struct agent_client *c,
                                struct pl_agent_key wanted, struct pl_span raw)
{
    struct pl_wr sealed PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_SEALED_MAX);
    struct pl_wr point PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KEY_SPKI_MAX);
    struct work w PL_CLEANUP(work_end) = {0};
    const struct pl_type_row *type = pl_type_row_of_agent(wanted.type);
    PL_TRY(work_begin(&w, c));
    PL_TRY(pl_type_available(w.crypto, type->type));
    PL_TRY(raw.n ? pl_type_import(w.crypto, &w.s->material, type->type, raw)
                 : pl_type_generate(w.crypto, &w.s->material, type->type, w.s->entropy));
    PL_TRY(seal(&sealed, &w, &wanted));
    if (type->public_n)
        pl_public_to_raw(&point, type, w.s->material.pub);
    wanted.flags &= PL_AGENT_KEY_EXPORTABLE;
    wanted.flags |=
        PL_AGENT_KEY_DETAILED | PL_AGENT_KEY_COMPLETE | PL_AGENT_KEY_SESSION | PL_AGENT_KEY_MANAGED;
    wanted.public_key = pl_wr_span(&point);
    wanted.sealed = pl_wr_span(&sealed);
    pl_agent_key_write(out, &wanted);
    return pl_wr_end(&point);
}

pl_err agent_session_key_export(struct pl_wr *out, const struct agent_client *c,
                                const struct pl_agent_key *wanted)
{
    struct work w PL_CLEANUP(work_end) = {0};
    PL_TRY(unseal(&w, c, wanted->sealed));
    if (w.type->agent != wanted->type ||
        (!w.exportable && (wanted->flags & PL_AGENT_KEY_EXPORTABLE)))
        return agent_explain(PL_FAIL(CALL_ARGUMENT),
                             "a copy has its original's type, and cannot become exportable");
    return pl_type_export(&w.s->key, out);
}

/* ---- Uses ------------------------------------------------------------------------------------ */

static enum pl_scheme scheme_of(const struct pl_agent_request *r)
{
    return r->flags >> PL_AGENT_SCHEME_SHIFT;
}

static pl_err sign_or_verify(struct pl_wr *out, struct work *w, const struct pl_agent_request *r)
{
    uint8_t digest[AGENT_DIGEST_MAX];
    struct pl_sign_input in = {r->data, r->flags & PL_AGENT_DIGEST, scheme_of(r),
                               .entropy = w->s->entropy,
                               .has_salt_length = r->op == PL_AGENT_SIGN_SALTED};
    if (in.has_salt_length)
        PL_TRY(pl_agent_take_salt_length(&in.salt_length, &in.data));
    const size_t n = pl_signature_bytes(w->type, in.scheme);
    if (in.is_digest && pl_type_is_ecdsa(w->type)) {
        PL_TRY(agent_ecdsa_digest(digest, w->type->digest_n, r->data));
        in.data = pl_span(digest, w->type->digest_n);
    }
    PL_REQUIRE(n > 0, KEY_TYPE_OP);
    if (r->op == PL_AGENT_VERIFY) /* the public key that follows the signature is this key's */
        return pl_type_verify(&w->s->key, &in, pl_span(r->extra.p, r->extra.n < n ? 0 : n));
    uint8_t *signature = pl_wr_take(out, n);
    PL_REQUIRE(signature, NO_MEMORY);
    return pl_type_sign(&w->s->key, signature, &in);
}

static pl_err rsa_cipher(struct pl_wr *out, struct work *w, const struct pl_agent_request *r)
{
    const bool labelled = scheme_of(r) != PL_SCHEME_PKCS1;
    const struct pl_encrypt_input in = {r->data, labelled ? r->extra : PL_LIT(""), scheme_of(r)};
    return (r->op == PL_AGENT_ENCRYPT ? pl_type_encrypt : pl_type_decrypt)(&w->s->key, out, &in);
}

/* The key serves only the client that holds it, which may therefore choose the IV. */
static pl_err gcm_cipher(struct pl_wr *out, struct work *w, const struct pl_agent_request *r)
{
    const bool encrypts = r->op == PL_AGENT_ENCRYPT;
    struct pl_rd in = pl_rd(r->data);
    struct pl_span iv = pl_span(w->s->entropy, PL_GCM_IV_BYTES);
    if (r->flags & PL_AGENT_CALLER_IV)
        iv = pl_rd_vec(&in, PL_AGENT_IV_MAX);
    else if (encrypts)
        pl_wr_bytes(out, iv);
    else
        iv = pl_rd_bytes(&in, PL_GCM_IV_BYTES);
    const struct pl_span text = pl_rd_bytes(&in, pl_rd_left(&in));
    PL_REQUIRE(!in.bad && (encrypts || text.n >= PL_GCM_TAG_BYTES), BLOB_FORMAT);
    uint8_t *result = pl_wr_take(out, text.n + PL_GCM_TAG_BYTES);
    PL_REQUIRE(result, NO_MEMORY);
    out->n -= encrypts ? 0 : 2 * PL_GCM_TAG_BYTES;
    return (encrypts ? pl_type_wrap_raw : pl_type_unwrap_raw)(&w->s->key, result, iv, r->extra,
                                                              text);
}

static pl_err mac(struct pl_wr *out, struct work *w, const struct pl_agent_request *r)
{
    uint8_t *tag = pl_wr_take(out, PL_MAC_BYTES);
    PL_REQUIRE(tag, NO_MEMORY);
    return pl_type_mac(&w->s->key, tag, r->data);
}

static pl_err agree(struct pl_wr *out, struct work *w, const struct pl_agent_request *r)
{
    const struct pl_type_row *twin = pl_agent_agreeing_twin(w->type);
    if (twin->agent)
        pl_type_open(&w->s->key, w->crypto, twin->type, w->secret, w->pub);
    uint8_t *shared = pl_wr_take(out, w->type->raw_max);
    PL_REQUIRE(shared, NO_MEMORY);
    return pl_type_agree(&w->s->key, shared, r->data);
}

pl_err agent_session_key_use(struct pl_wr *out, const struct agent_client *c, struct pl_span sealed,
                             const struct pl_agent_request *r)
{
    struct work w PL_CLEANUP(work_end) = {0};
    PL_TRY(unseal(&w, c, sealed));
    switch (r->op) {
    case PL_AGENT_SIGN:
    case PL_AGENT_SIGN_SALTED:
    case PL_AGENT_VERIFY:
        return sign_or_verify(out, &w, r);
    case PL_AGENT_ENCRYPT:
    case PL_AGENT_DECRYPT:
        return (w.type->family == PL_FAMILY_RSA ? rsa_cipher : gcm_cipher)(out, &w, r);
    case PL_AGENT_MAC:
        return mac(out, &w, r);
    case PL_AGENT_MAC_VERIFY:
        return pl_type_mac_verify(&w.s->key, r->data, r->extra);
    case PL_AGENT_AGREE:
        return agree(out, &w, r);
    default:
        return PL_FAIL(KEY_TYPE_OP);
    }
}
