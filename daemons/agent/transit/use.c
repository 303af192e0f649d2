/* Transit's uses of a key: encrypt, decrypt, rewrap, datakey, sign, verify and hmac. */
#include "api/api.h"
#include "daemons/agent/transit/transit.h"
#include "private/cleanup.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <stdlib.h>
#include <string.h>

/* A vault takes 256 KiB in a request: the inputs in base64, field names, and approvals. */
enum {
    CHUNK_BYTES = 140 * 1024,
    DATAKEY_BITS = 256,
    DATAKEY_BITS_MAX = 512,
    VAULT_VERSION_MAX = 1024
};

/* One operation at the vault for every item that has not failed yet. */
struct pass {
    struct transit_exchange *x;
    struct agent_key *key;
    struct transit_items *items;
    enum pl_hsm_op op;
    bool older;      /* the pass is for the items that need an older version, or for the others */
    uint32_t offset; /* from a version of `key` to Transit's number for it */
    /* The items of one request to the vault. */
    size_t n, bytes;
    struct transit_item **item;
    struct pl_hsm_call *call;
    struct pl_hsm_options *options;
};

json_t *transit_encode(struct pl_span bytes, uint32_t version, bool url_safe)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(TRANSIT_BODY_MAX);
    if (version) {
        pl_wr_str(&text, "vault:v");
        pl_wr_decimal(&text, version);
        pl_wr_u8(&text, ':');
    }
    (url_safe ? pl_wr_b64u : pl_wr_b64)(&text, bytes);
    return text.bad ? NULL : json_stringn_nocheck(text.n ? (const char *)text.p : "", text.n);
}

static json_t *versioned(const char *field, struct pl_span bytes, uint32_t version, bool url_safe)
{
    return json_pack("{so sI}", field, transit_encode(bytes, version, url_safe), "key_version",
                     (json_int_t)version);
}

static pl_err take_signature(const struct pass *p, struct transit_item *item,
                             const struct pl_hsm_result *result)
{
    struct pl_hsm_result *der PL_CLEANUP(pl_result_cleanup) = NULL;
    const struct pl_span raw = agent_result_span(result);
    if (pl_type_is_ecdsa(p->key->type) && !p->items->jws)
        PL_TRY(pl_hsm_signature_encode(p->key->handle, PL_HSM_DER, agent_bytes(raw), &der));
    item->output = versioned("signature", der ? agent_result_span(der) : raw,
                             pl_hsm_result_version(result) + p->offset, p->items->jws);
    return PL_OK;
}

/* A rewrap goes on to encrypt it. */
static pl_err deliver_plaintext(const struct pass *p, struct transit_item *item,
                                struct pl_span plaintext)
{
    if (p->x->request.op == TRANSIT_DECRYPT) {
        item->output = json_pack("{so}", "plaintext", transit_encode(plaintext, 0, false));
        return PL_OK;
    }
    item->data.n = 0;
    item->version = item->new_version;
    pl_wr_bytes(&item->data, plaintext);
    return pl_wr_end(&item->data);
}

static pl_err take_plaintext(const struct pass *p, struct transit_item *item,
                             const struct pl_hsm_result *result)
{
    struct pl_wr opened PL_CLEANUP(pl_wr_free) = {0};
    PL_REQUIRE(pl_hsm_result_version(result) + p->offset == item->version, BLOB_CONTEXT);
    if (item->envelope.n == 0)
        return deliver_plaintext(p, item, agent_result_span(result));
    PL_TRY(transit_envelope_open(&opened, item, agent_result_span(result)));
    return deliver_plaintext(p, item, pl_wr_span(&opened));
}

static pl_err take_ciphertext(struct transit_item *item, struct pl_span blob, uint32_t version)
{
    struct pl_wr whole PL_CLEANUP(pl_wr_free) = pl_wr_heap(TRANSIT_BODY_MAX);
    transit_envelope_join(&whole, item, blob);
    PL_TRY(pl_wr_end(&whole));
    item->output = versioned("ciphertext", pl_wr_span(&whole), version, false);
    return PL_OK;
}

static void free_bio(BIO **bio) { BIO_free(*bio); }

static void free_public_key(EVP_PKEY **key) { EVP_PKEY_free(*key); }

static void free_verifier(EVP_PKEY_CTX **context) { EVP_PKEY_CTX_free(*context); }

/* Verifies a PSS signature again with the salt's length that the request demands, because a vault
 * accepts any length. */
static pl_err check_salt(bool *out_valid, const struct pass *p, const struct transit_item *item)
{
    struct pl_hsm_result *pem PL_CLEANUP(pl_result_cleanup) = NULL;
    const EVP_MD *hash = EVP_get_digestbyname(p->items->hash);
    uint8_t digest[EVP_MAX_MD_SIZE];
    PL_TRY(agent_key_public(&pem, p->key, item->version - p->offset, PL_HSM_PEM));
    BIO *text PL_CLEANUP(free_bio) = BIO_new_mem_buf(pl_hsm_result_bytes(pem, NULL), -1);
    EVP_PKEY *key PL_CLEANUP(free_public_key) =
        text ? PEM_read_bio_PUBKEY(text, NULL, NULL, NULL) : NULL;
    EVP_PKEY_CTX *c PL_CLEANUP(free_verifier) = key ? EVP_PKEY_CTX_new(key, NULL) : NULL;
    PL_REQUIRE(c && EVP_PKEY_verify_init(c) == 1 &&
                   EVP_PKEY_CTX_set_rsa_padding(c, RSA_PKCS1_PSS_PADDING) == 1 &&
                   EVP_PKEY_CTX_set_signature_md(c, hash) == 1 &&
                   EVP_PKEY_CTX_set_rsa_pss_saltlen(c, (int)p->items->salt_bytes) == 1 &&
                   EVP_Digest(item->data.p, item->data.n, digest, NULL, hash, NULL) == 1,
               CRYPTO_FAILED);
    *out_valid =
        EVP_PKEY_verify(c, item->proof.p, item->proof.n, item->digest ? item->data.p : digest,
                        (size_t)EVP_MD_get_size(hash)) == 1;
    ERR_clear_error();
    return PL_OK;
}

static pl_err take_verdict(const struct pass *p, struct transit_item *item, pl_err e)
{
    bool valid = e == PL_OK;
    PL_TRY(agent_status(e) == PL_AGENT_MISMATCH ? PL_OK : e);
    if (valid && p->items->salt_bytes)
        PL_TRY(check_salt(&valid, p, item));
    item->output = json_pack("{sb}", "valid", valid);
    return PL_OK;
}

/* `result` is NULL if the call failed. */
static pl_err take(const struct pass *p, struct transit_item *item, pl_err e,
                   const struct pl_hsm_result *result)
{
    if (p->op == PL_HSM_VERIFY || p->op == PL_HSM_MAC_VERIFY)
        return take_verdict(p, item, e);
    PL_TRY(e);
    if (p->op == PL_HSM_SIGN)
        return take_signature(p, item, result);
    if (p->op == PL_HSM_UNWRAP)
        return take_plaintext(p, item, result);
    const struct pl_span bytes = agent_result_span(result);
    const uint32_t version = pl_hsm_result_version(result) + p->offset;
    if (item->version && item->version != version)
        return agent_explain(PL_FAIL(CALL_ARGUMENT), "only the latest version, %u, encrypts",
                             version);
    if (p->op == PL_HSM_WRAP)
        return take_ciphertext(item, bytes, version);
    item->output = json_pack("{so}", "hmac", transit_encode(bytes, version, false));
    return PL_OK;
}

/* An item of a batch fails alone. */
static pl_err settle(const struct pass *p, struct transit_item *item, pl_err e)
{
    if (e == PL_OK || !p->items->batch)
        return e;
    transit_item_fail(item, e);
    return PL_OK;
}

static bool concerns_only_the_item(pl_err e)
{
    return pl_err_class(e) == PL_C_INVALID || pl_err_code(e) == PL_E_KEY_VERSION_RETIRED;
}

/* A denial or an outage fails the whole request; a bad input fails only its item. */
static pl_err flush(struct pass *p)
{
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    const size_t n = p->n;
    p->n = p->bytes = 0;
    if (n == 0)
        return PL_OK;
    const pl_err all = agent_call(&result, p->x->client, p->key, p->call, n);
    if (all != PL_OK && (n > 1 || !concerns_only_the_item(all)))
        return all;
    for (size_t i = 0; i < n; i++) {
        const struct pl_hsm_result *one = n > 1 ? pl_hsm_result_item(result, i) : result;
        const pl_err e = take(p, p->item[i], n > 1 ? pl_hsm_result_error(one) : all, one);
        PL_TRY(settle(p, p->item[i], e));
        if (p->items->batch && p->item[i]->output)
            transit_item_drop_input(p->item[i]);
    }
    return PL_OK;
}

static size_t batch_limit(const struct pass *p)
{
    if (!p->key->type->slow)
        return PL_HSM_BATCH_MAX;
    return p->op == PL_HSM_SIGN && pl_hsm_key_threshold(p->key->handle) ? 1 : PL_LIMIT_SLOW_BATCH;
}

static pl_err run_chunks(struct pass *p)
{
    const size_t batch_max = batch_limit(p);
    /* Only the newest version encrypts, and a blob names its own. */
    const bool no_version =
        p->op == PL_HSM_WRAP || (p->op == PL_HSM_UNWRAP && p->key->type->family != PL_FAMILY_RSA);
    for (size_t i = 0; i < p->items->n; i++) {
        struct transit_item *item = &p->items->item[i];
        const struct pl_wr *context = item->envelope.n ? &item->envelope_context : &item->context;
        const size_t bytes = agent_call_bytes(p->key, item->data.n + item->proof.n + context->n);
        if (item->error != PL_OK || item->older != p->older)
            continue;
        if (p->n == batch_max || p->bytes + bytes > CHUNK_BYTES)
            PL_TRY(flush(p));
        p->options[p->n] =
            PL_HSM_OPTIONS(.version = no_version || !item->version ? 0 : item->version - p->offset,
                           .scheme = p->items->scheme, .digest = item->digest,
                           .context = {context->p, context->n});
        p->call[p->n] = (struct pl_hsm_call){
            p->op, {item->data.p, item->data.n}, {item->proof.p, item->proof.n}, &p->options[p->n]};
        p->item[p->n++] = item;
        p->bytes += bytes;
    }
    return flush(p);
}

static pl_err ask_vault(struct pass p)
{
    struct transit_item *item[PL_HSM_BATCH_MAX];
    const size_t n = p.items->n < PL_HSM_BATCH_MAX ? p.items->n : PL_HSM_BATCH_MAX;
    PL_ASSERT(n > 0);
    p.item = item;
    p.call = calloc(n, sizeof(*p.call));
    p.options = calloc(n, sizeof(*p.options));
    const pl_err e = p.call && p.options ? run_chunks(&p) : PL_FAIL(NO_MEMORY);
    free(p.call);
    free(p.options);
    return e;
}

/* ---- Versions that came from Vault ----------------------------------------------------------- */

/* *key caches the version's key for the rest of this request. */
static pl_err decrypt_older(const struct pass *p, struct transit_item *item,
                            struct pl_hsm_result **key)
{
    struct pl_wr blob PL_CLEANUP(pl_wr_free) = {0}, plaintext PL_CLEANUP(pl_wr_free) = {0};
    const struct transit_settings *s = &p->x->settings;
    if (!*key) {
        PL_TRY(transit_bytes(&blob, transit_older_version(s, item->version), "blob", true));
        PL_TRY(
            transit_older_call(key, p->x, p->key, PL_HSM_UNWRAP, item->version, pl_wr_span(&blob)));
    }
    PL_TRY(transit_older_decrypt(&plaintext, s, agent_result_span(*key), item));
    return deliver_plaintext(p, item, pl_wr_span(&plaintext));
}

static pl_err use_older_key(struct pass p, struct transit_item *item)
{
    struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
    PL_TRY(transit_older_key(&key, p.x, item->version));
    struct transit_items one = *p.items;
    one.item = item;
    one.n = 1;
    one.batch = false;
    return ask_vault((struct pass){p.x, key, &one, p.op, true, .offset = item->version - 1});
}

static pl_err run_older(const struct pass *p)
{
    const uint32_t versions = p->x->settings.older;
    struct pl_hsm_result **keys = calloc(versions, sizeof(struct pl_hsm_result *));
    pl_err e = keys ? PL_OK : PL_FAIL(NO_MEMORY);
    for (size_t i = 0; e == PL_OK && i < p->items->n; i++) {
        struct transit_item *item = &p->items->item[i];
        if (item->error != PL_OK || !item->older)
            continue;
        e = transit_is_aes(p->key->type) ? decrypt_older(p, item, &keys[item->version - 1])
                                         : use_older_key(*p, item);
        if (concerns_only_the_item(e))
            e = settle(p, item, e);
    }
    for (uint32_t v = 0; keys && v < versions; v++)
        pl_hsm_result_free(keys[v]);
    free((void *)keys);
    return e;
}

/* Each version's HMAC key takes all items of that version in one pass. */
static pl_err run_hmac_keys(struct transit_exchange *x, struct transit_items *items)
{
    struct pass p = {x, NULL, items, x->request.op == TRANSIT_HMAC ? PL_HSM_MAC : PL_HSM_MAC_VERIFY,
                     .older = true};
    struct transit_item *const end = items->item + items->n;
    for (struct transit_item *item = items->item; item < end; item++)
        if (item->error == PL_OK)
            PL_TRY(settle(&p, item, transit_hmac_choose(item, x)));
    for (const struct transit_item *next = items->item; next < end; next++) {
        struct agent_key *key PL_CLEANUP(agent_key_put) = NULL;
        if (next->output)
            continue;
        PL_TRY(transit_hmac_key(&key, x, next->version));
        for (struct transit_item *item = items->item; item < end; item++)
            item->older = item->version == next->version;
        p.key = key;
        p.offset = next->version - 1;
        PL_TRY(ask_vault(p));
    }
    return PL_OK;
}

/* ---- Requests -------------------------------------------------------------------------------- */

static bool produces(enum pl_hsm_op op)
{
    return op == PL_HSM_WRAP || op == PL_HSM_SIGN || op == PL_HSM_MAC;
}

/* Applies the key's settings, and makes a large text fit the vault. */
static pl_err prepare(const struct pass *p, struct transit_item *item)
{
    const struct transit_settings *s = &p->x->settings;
    if (s->derived && item->derivation.n == 0)
        return TRANSIT_INVALID("missing context, which this key needs because it is derived");
    if (produces(p->op) && item->version && item->version < s->min_encryption_version)
        return TRANSIT_INVALID("key_version is below the key's min_encryption_version");
    PL_REQUIRE(item->version <= s->older + VAULT_VERSION_MAX, KEY_VERSION);
    item->older = p->op != PL_HSM_WRAP && item->version && item->version <= s->older;
    if (item->older) {
        PL_REQUIRE(item->version >= s->min_decryption_version &&
                       transit_older_version(s, item->version),
                   KEY_VERSION_RETIRED);
        return PL_OK;
    }
    PL_REQUIRE(item->version <= s->older || item->version - s->older >= p->key->oldest,
               KEY_VERSION_RETIRED);
    if (!transit_is_aes(p->key->type))
        return PL_OK;
    if (p->op == PL_HSM_WRAP && item->data.n > PL_HSM_WRAP_MAX)
        return transit_envelope_seal(item);
    return p->op == PL_HSM_UNWRAP ? transit_envelope_split(item, p->key) : PL_OK;
}

static pl_err run(struct transit_exchange *x, struct agent_key *key, struct transit_items *items,
                  enum pl_hsm_op op)
{
    const struct pass p = {x, key, items, op, .offset = x->settings.older};
    for (size_t i = 0; i < items->n; i++)
        if (items->item[i].error == PL_OK)
            PL_TRY(settle(&p, &items->item[i], prepare(&p, &items->item[i])));
    if (produces(op))
        transit_rotate_when_due(x, key);
    PL_TRY(ask_vault(p));
    return x->settings.older ? run_older(&p) : PL_OK;
}

static pl_err make_datakey(struct transit_exchange *x, struct agent_key *key,
                           struct transit_items *items)
{
    struct transit_item *item = items->item;
    const bool reveal = strcmp(x->request.argument, "plaintext") == 0;
    uint32_t bits = DATAKEY_BITS;
    if (!reveal && strcmp(x->request.argument, "wrapped") != 0)
        return agent_explain(PL_FAIL(CALL_ARGUMENT), "the path must have plaintext or wrapped");
    PL_TRY(transit_number(&bits, x->request.body, "bits"));
    if (bits != DATAKEY_BITS / 2 && bits != DATAKEY_BITS && bits != DATAKEY_BITS_MAX)
        return agent_explain(PL_FAIL(CALL_ARGUMENT), "bits must be 128, 256 or 512");
    item->data = pl_wr_heap(DATAKEY_BITS_MAX / 8);
    PL_REQUIRE(pl_wr_take(&item->data, bits / 8), NO_MEMORY);
    PL_TRY(pl_random(item->data.p, item->data.n));
    PL_TRY(run(x, key, items, PL_HSM_WRAP));
    if (reveal && json_object_set_new(item->output, "plaintext",
                                      transit_encode(pl_wr_span(&item->data), 0, false)) != 0)
        return PL_FAIL(NO_MEMORY);
    return PL_OK;
}

static pl_err perform(struct transit_exchange *x, struct agent_key *key,
                      struct transit_items *items)
{
    static const enum pl_hsm_op first[] = {
        [TRANSIT_ENCRYPT] = PL_HSM_WRAP,  [TRANSIT_DECRYPT] = PL_HSM_UNWRAP,
        [TRANSIT_REWRAP] = PL_HSM_UNWRAP, [TRANSIT_SIGN] = PL_HSM_SIGN,
        [TRANSIT_VERIFY] = PL_HSM_VERIFY, [TRANSIT_HMAC] = PL_HSM_MAC,
    };
    const enum transit_op op = x->request.op;
    if (op == TRANSIT_DATAKEY)
        return make_datakey(x, key, items);
    const bool tag = op == TRANSIT_VERIFY && !key->type->public_n;
    PL_TRY(run(x, key, items, tag ? PL_HSM_MAC_VERIFY : first[op]));
    return op == TRANSIT_REWRAP ? run(x, key, items, PL_HSM_WRAP) : PL_OK;
}

static bool is_status(uint32_t code) { return code >= 200 && code <= 599; }

static pl_err collect_batch(struct transit_exchange *x, const struct transit_items *items)
{
    json_auto_t *results = json_array();
    const enum transit_op op = x->request.op;
    size_t failed = 0;
    for (size_t i = 0; i < items->n; i++) {
        const struct transit_item *item = &items->item[i];
        json_t *reference = item->reference ? json_incref(item->reference) : json_string("");
        PL_REQUIRE(json_object_set_new(item->output, "reference", reference) == 0 &&
                       json_array_append(results, item->output) == 0,
                   NO_MEMORY);
        if (!json_object_get(item->output, "error"))
            continue;
        if (op == TRANSIT_VERIFY)
            json_object_set_new(item->output, "valid", json_false());
        if (failed++ == 0)
            agent_log_failure(x->client, x->request.operation, x->request.name,
                              agent_explain(item->error, "item %zu of a batch", i + 1));
    }
    const bool chosen = is_status(items->partial_status);
    if (failed && (op == TRANSIT_ENCRYPT || op == TRANSIT_DECRYPT)) /* else Vault answers 200 */
        x->status = chosen && failed < items->n ? items->partial_status : 400;
    x->data = json_pack("{sO}", "batch_results", results);
    return PL_OK;
}

static bool has_text(const struct transit_exchange *x, const char *field, const char *text)
{
    const char *given = json_string_value(json_object_get(x->request.body, field));
    return given && strcmp(given, text) == 0;
}

/* Names the fields that the route takes, but that mean nothing for this key or with this value. */
static pl_err note_ignored(struct transit_exchange *x, const struct pl_type_row *type)
{
    const bool rsa = type->family == PL_FAMILY_RSA;
    const bool pss = rsa && !has_text(x, "signature_algorithm", "pkcs1v15");
    uint32_t code = 0;
    PL_TRY(transit_number(&code, x->request.body, "partial_failure_response_code"));
    const struct {
        const char *name;
        bool fits;
        const char *harmless; /* a value that gets no warning in any case */
    } fields[] = {
        {"partial_failure_response_code", is_status(code), ""},
        {"algorithm", !type->public_n, ""},
        {"prehashed", type->public_n, ""},
        {"marshaling_algorithm", type->public_n, "asn1"},
        {"signature_algorithm", rsa, "pss"},
        {"salt_length", pss, "auto"},
        {"padding_scheme", rsa, ""},
        {"decrypt_padding_scheme", rsa, ""},
        {"encrypt_padding_scheme", rsa, ""},
        {"type", false, type->transit},
    };
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
        if (!fields[i].fits && !has_text(x, fields[i].name, fields[i].harmless))
            transit_field_ignore(x->ignored, x->request.body, fields[i].name);
    return PL_OK;
}

pl_err transit_use_key(struct transit_exchange *x, struct agent_key *key)
{
    struct transit_items items PL_CLEANUP(transit_items_free) = {0};
    const bool hmac = transit_hmac_is_wanted(x);
    PL_TRY(hmac ? transit_hmac_check_state(key) : PL_OK);
    const struct pl_type_row *type = hmac ? pl_type_row(PL_KEY_HMAC_SHA256) : key->type;
    PL_TRY(note_ignored(x, type));
    PL_TRY(transit_items_read(&items, &x->request, type));
    PL_TRY(hmac ? run_hmac_keys(x, &items) : perform(x, key, &items));
    if (items.batch)
        return collect_batch(x, &items);
    x->data = json_incref(items.item->output);
    return PL_OK;
}
