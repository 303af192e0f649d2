/* The server side of integrations/agent_protocol/agent_protocol.h. */
#include "daemons/agent/native/native.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <string.h>

struct exchange {
    struct agent_client *client;
    struct pl_agent_request request;
    char name[PL_HSM_NAME_MAX + 1];
    struct agent_key *key; /* for the operations on an existing key */
    enum pl_hsm_op op;
    struct pl_wr data; /* of the response */
    uint32_t version;
    uint32_t sought;    /* the N of a search for NAME@N, or ALL_VERSIONS; 0: only pinned ones */
    size_t salt_length; /* of PL_AGENT_SIGN_SALTED */
};

enum { ALL_VERSIONS = INT32_MAX };

static bool was_generated(struct agent_key *key)
{
    if (!key->origin_known) {
        key->generated = pl_hsm_key_was_generated(key->handle);
        key->origin_known = true;
    }
    return key->generated;
}

/* Returns the N of a label or id that ends with @N, and removes that ending. Otherwise 0. */
static uint32_t cut_version(struct pl_span *name)
{
    const uint8_t *at = name->n ? memrchr(name->p, '@', name->n) : NULL;
    uint32_t version = 0;
    for (const uint8_t *p = at ? at + 1 : NULL; p && p < name->p + name->n; p++) {
        if (*p < '0' || *p > '9' || version > UINT16_MAX)
            return 0;
        version = 10 * version + (uint32_t)(*p - '0');
    }
    if (version)
        name->n = (size_t)(at - name->p);
    return version;
}

/* A name that is too long loses its last bytes. */
static struct pl_span with_version(uint8_t *room, size_t size, struct pl_span name,
                                   uint32_t version)
{
    char ending[sizeof("@4294967295")];
    const size_t n = (size_t)snprintf(ending, sizeof(ending), "@%u", (unsigned)version);
    struct pl_wr w = pl_wr_fixed(room, size);
    pl_wr_bytes(&w, pl_span(name.p, name.n + n <= size ? name.n : size - n));
    pl_wr_str(&w, ending);
    return pl_wr_span(&w);
}

static void write_numbered(struct pl_wr *out, struct pl_agent_key entry)
{
    uint8_t id[PL_AGENT_ID_MAX], label[3][PL_AGENT_LABEL_MAX];
    struct pl_span *const labels[] = {&entry.label, &entry.certificate_label, &entry.public_label};
    entry.id = with_version(id, sizeof(id), entry.id.n ? entry.id : entry.name, entry.version);
    for (size_t i = 0; i < sizeof(labels) / sizeof(*labels); i++)
        if (labels[i]->n)
            *labels[i] = with_version(label[i], sizeof(label[i]), *labels[i], entry.version);
    entry.restrictions |= PL_AGENT_NO_MODIFY | PL_AGENT_NO_COPY | PL_AGENT_NO_DESTROY;
    pl_agent_key_write(out, &entry);
}

static pl_err write_labels(struct exchange *x, struct agent_key *key, struct pl_agent_key entry,
                           bool is_numbered)
{
    struct agent_labels labels;
    json_auto_t *identity = agent_key_identity(key);
    PL_TRY(agent_labels_read(&labels, x->client->agent, key->name));
    entry.flags |= PL_AGENT_KEY_DETAILED | PL_AGENT_KEY_COMPLETE;
    entry.flags |= was_generated(key) ? PL_AGENT_KEY_GENERATED : 0;
    entry.identity = pl_span_str(json_string_value(identity));
    entry.restrictions = labels.restrictions;
    entry.mechanisms = agent_label_span(&labels.mechanisms);
    entry.public_label = agent_label_span(&labels.public_key);
    entry.subject = agent_label_span(&labels.subject);
    for (size_t i = 0; i < labels.n; i++) {
        entry.label = agent_label_span(&labels.label[i]);
        entry.certificate_label =
            labels.certificate.n ? agent_label_span(&labels.certificate) : entry.label;
        if (is_numbered)
            write_numbered(&x->data, entry);
        else
            pl_agent_key_write(&x->data, &entry);
    }
    return PL_OK;
}

/* What the key's own label and id stand for. */
static uint32_t plain_version(const struct agent_key *key)
{
    return key->type->public_n ? key->pinned : key->newest;
}

/* `numbered` is the version whose label and id end with its number, or 0 for the plain ones. */
static pl_err write_version(struct exchange *x, struct agent_key *key, uint32_t numbered)
{
    const struct agent *agent = x->client->agent;
    struct pl_hsm_result *point PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_wr id PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_ID_MAX);
    struct pl_agent_key entry = {.type = key->type->agent,
                                 .version = numbered ? numbered : plain_version(key),
                                 .name = pl_span_str(key->name)};
    if (key->type->public_n) {
        PL_TRY(agent_key_public(&point, key, entry.version, PL_HSM_RAW));
        entry.public_key = agent_result_span(point);
    }
    PL_TRY(agent_id_read(&id, agent, key->name));
    entry.id = pl_wr_span(&id);
    entry.flags |= key->exportable ? PL_AGENT_KEY_EXPORTABLE : 0;
    entry.flags |= pl_hsm_key_threshold(key->handle) ? PL_AGENT_KEY_THRESHOLD : 0;
    entry.flags |= agent_permits(x->client, key->name, true) ? PL_AGENT_KEY_MANAGED : 0;
    entry.flags |= agent_key_is_certified(agent, key->name) ? PL_AGENT_KEY_CERTIFIED : 0;
    return write_labels(x, key, entry, numbered > 0);
}

/* A key pair that was never rotated has only its plain label. */
static pl_err write_versions(struct exchange *x, struct agent_key *key)
{
    PL_TRY(write_version(x, key, 0));
    if (!key->type->public_n || key->newest == 1)
        return PL_OK;
    for (uint32_t version = key->oldest_usable; version <= key->newest; version++) {
        if (x->sought != ALL_VERSIONS && x->sought != version)
            continue;
        const pl_err e = write_version(x, key, version);
        if (pl_err_code(e) != PL_E_KEY_VERSION) /* or else a restore has lost it */
            PL_TRY(e);
    }
    return PL_OK;
}

static pl_err write_listed(struct exchange *x, struct agent_key *key)
{
    return key->type->agent <= x->request.version ? write_versions(x, key) : PL_OK;
}

static pl_err search_by(struct agent_matches *out, const struct exchange *x, uint8_t kind,
                        struct pl_span value)
{
    if (kind == PL_AGENT_BY_ID)
        return agent_catalog_find(out, x->client, AGENT_ID, value);
    PL_TRY(agent_catalog_find(out, x->client, AGENT_LABEL, value));
    return agent_catalog_find(out, x->client, AGENT_CERTIFICATE_LABEL, value);
}

static pl_err search(struct agent_matches *out, struct exchange *x)
{
    struct pl_rd r = pl_rd(x->request.data);
    const uint8_t kind = pl_rd_u8(&r);
    const struct pl_span value = pl_rd_bytes(&r, pl_rd_left(&r));
    if (kind != PL_AGENT_BY_ID && kind != PL_AGENT_BY_LABEL) {
        x->sought = ALL_VERSIONS;
        return agent_catalog_find(out, x->client,
                                  kind == PL_AGENT_WITH_CERTIFICATES ? AGENT_CERTIFIED : AGENT_ALL,
                                  PL_LIT(""));
    }
    struct pl_span plain = value;
    x->sought = cut_version(&plain);
    if (x->sought)
        PL_TRY(search_by(out, x, kind, plain));
    return search_by(out, x, kind, value);
}

/* A name that stands for no key of this client's is no error. */
static pl_err list_one(struct exchange *x)
{
    const pl_err e = agent_blame(agent_key_get(&x->key, x->client, x->name));
    const enum pl_agent_status status = agent_status(e);
    if (e != PL_OK)
        return status == PL_AGENT_FAILED || status == PL_AGENT_UNAVAILABLE ? e : PL_OK;
    PL_TRY(agent_keys_refresh(&(struct agent_keys){&x->key, 1}, false));
    return x->key->inactive ? PL_OK : write_listed(x, x->key);
}

static pl_err list(struct exchange *x)
{
    struct agent_matches found PL_CLEANUP(agent_matches_free) = {0};
    struct agent_keys keys PL_CLEANUP(agent_keys_free) = {0};
    PL_REQUIRE(x->request.extra.n, CLIENT_RELEASE);
    if (*x->name)
        return list_one(x);
    PL_TRY(search(&found, x));
    PL_TRY(agent_keys_list(&keys, x->client, &found));
    for (size_t i = 0; i < keys.n; i++) /* a key that cannot be listed hides no other */
        agent_log_failure(x->client, "list", keys.key[i]->name, write_listed(x, keys.key[i]));
    return PL_OK;
}

static pl_err create_object(struct exchange *x)
{
    struct pl_rd r = pl_rd(x->request.data);
    struct pl_agent_key wanted;
    PL_REQUIRE(pl_agent_key_read(&wanted, &r), TRUNCATED);
    PL_TRY(pl_rd_end(&r));
    PL_REQUIRE(pl_type_row_of_agent(wanted.type)->agent, KEY_TYPE);
    if (wanted.flags & PL_AGENT_KEY_SESSION)
        return agent_session_key_create(&x->data, x->client, wanted, x->request.extra);
    const bool decrypts = x->request.flags >> PL_AGENT_SCHEME_SHIFT == PL_SCHEME_PKCS1;
    PL_TRY(agent_object_create(&x->key, x->client, &wanted, decrypts, x->request.extra));
    x->version = x->key->newest;
    return write_version(x, x->key, 0);
}

/* Reads which label the client means, and refuses a handle of an earlier key with this name. */
static pl_err read_object(struct pl_span *out_label, struct exchange *x)
{
    struct pl_rd r = pl_rd(x->request.extra);
    const struct pl_span expected = pl_rd_vec(&r, PL_AGENT_ID_MAX);
    *out_label = pl_rd_vec(&r, PL_AGENT_LABEL_MAX);
    PL_TRY(pl_rd_end(&r));
    agent_key_put(&x->key);
    PL_TRY(agent_key_sync(x->name));
    agent_key_expire(x->name);
    PL_TRY(agent_key_get(&x->key, x->client, x->name));
    PL_TRY(agent_keys_refresh(&(struct agent_keys){&x->key, 1}, false));
    json_auto_t *identity = agent_key_identity(x->key);
    if (!pl_span_eq(expected, pl_span_str(json_string_value(identity))))
        return agent_explain(PL_FAIL(NAME_UNKNOWN), "another key has this name now");
    return PL_OK;
}

/* Whether the label is that of one version, and not the key's own. */
static bool is_numbered(const struct exchange *x, struct pl_span label)
{
    struct agent_labels labels;
    if (agent_labels_read(&labels, x->client->agent, x->key->name) != PL_OK)
        return false;
    for (size_t i = 0; i < labels.n; i++)
        if (pl_span_eq(label, agent_label_span(&labels.label[i])))
            return false;
    return cut_version(&label) > 0;
}

static pl_err set_attribute(struct exchange *x)
{
    struct pl_rd r = pl_rd(x->request.data);
    const uint8_t attribute = pl_rd_u8(&r);
    struct pl_span label;
    PL_TRY(read_object(&label, x));
    if (attribute == PL_AGENT_SET_CERTIFICATE_LABEL && is_numbered(x, label))
        return write_version(x, x->key, cut_version(&label)); /* it keeps its number */
    PL_TRY(agent_labels_set(x->client, x->key, label, attribute, pl_rd_bytes(&r, pl_rd_left(&r))));
    return write_version(x, x->key, 0);
}

static pl_err delete_key(struct exchange *x)
{
    struct pl_span label;
    PL_TRY(read_object(&label, x));
    return agent_labels_remove(x->client, x->key, label);
}

static pl_err split_iv(struct pl_bytes *out_iv, struct pl_bytes *out_rest, struct pl_span data)
{
    struct pl_rd r = pl_rd(data);
    *out_iv = agent_bytes(pl_rd_vec(&r, PL_AGENT_IV_MAX));
    *out_rest = agent_bytes(pl_rd_bytes(&r, pl_rd_left(&r)));
    PL_REQUIRE(!r.bad && out_iv->n > 0, IV_SIZE);
    return PL_OK;
}

static pl_err use_version(struct exchange *x, uint32_t version)
{
    const struct pl_agent_request *r = &x->request;
    const bool cipher = x->op == PL_HSM_WRAP || x->op == PL_HSM_UNWRAP;
    const bool rsa = x->key->type->family == PL_FAMILY_RSA;
    const enum pl_scheme scheme = r->flags >> PL_AGENT_SCHEME_SHIFT;
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_options options =
        PL_HSM_OPTIONS(.version = version, .plain_gcm = cipher && !rsa,
                       .has_salt_length = r->op == PL_AGENT_SIGN_SALTED,
                       .salt_length = x->salt_length,
                       .scheme = scheme ? pl_scheme_row(scheme)->word : NULL);
    struct pl_hsm_call call = {.op = x->op, .data = agent_bytes(r->data), .options = &options};
    uint8_t digest[AGENT_DIGEST_MAX];
    *(cipher ? &options.context : &call.proof) = agent_bytes(r->extra);
    if (r->flags & PL_AGENT_CALLER_IV)
        PL_TRY(split_iv(&options.iv, &call.data, r->data));
    options.digest = r->flags & PL_AGENT_DIGEST;
    if (options.digest && !rsa) {
        PL_REQUIRE(pl_type_is_ecdsa(x->key->type), DESCRIPTOR_KIND);
        PL_TRY(agent_ecdsa_digest(digest, x->key->type->digest_n, r->data));
        call.data = (struct pl_bytes){digest, x->key->type->digest_n};
    }
    PL_TRY(agent_call(&result, x->client, x->key, &call, 1));
    pl_wr_bytes(&x->data, agent_result_span(result));
    x->version = pl_hsm_result_version(result);
    return PL_OK;
}

static pl_err use(struct exchange *x)
{
    return use_version(x, x->op == PL_HSM_WRAP ? 0 : x->request.version);
}

/* A client may hold a handle of a key whose name has since been given to another key. */
static pl_err use_pair(struct exchange *x)
{
    struct pl_hsm_result *point PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_span *extra = &x->request.extra;
    const size_t proof_n = x->op == PL_HSM_VERIFY ? x->key->type->signature_n : 0;
    if (extra->n <= proof_n)
        return use(x);
    const struct pl_span expected = pl_span_sub(*extra, proof_n, extra->n - proof_n);
    extra->n = proof_n;
    PL_TRY(agent_key_public(&point, x->key, x->request.version, PL_HSM_RAW));
    if (!pl_span_eq(agent_result_span(point), expected))
        return agent_explain(PL_FAIL(NAME_UNKNOWN), "another key has this name now");
    return use(x);
}

static pl_err sign_salted(struct exchange *x)
{
    PL_TRY(pl_agent_take_salt_length(&x->salt_length, &x->request.data));
    return use_pair(x);
}

static pl_err try_downwards(struct exchange *x, pl_err e)
{
    for (uint32_t v = x->key->newest - 1; v > 0 && agent_status(e) == PL_AGENT_MISMATCH; v--)
        e = use_version(x, v);
    return e;
}

/* For a key whose newest version is unknown. KEY_VERSION ends the search. */
static pl_err try_upwards(struct exchange *x, pl_err e)
{
    for (uint32_t v = 1;
         agent_status(e) == PL_AGENT_MISMATCH || pl_err_code(e) == PL_E_KEY_VERSION_RETIRED; v++)
        e = use_version(x, v);
    return e;
}

/* A plain ciphertext does not name its key version. A denial or an outage during the search must
 * not be reported as a mismatch, for the application might then discard a good ciphertext. */
static pl_err decrypt(struct exchange *x)
{
    json_auto_t *description = NULL;
    if (x->request.flags >> PL_AGENT_SCHEME_SHIFT == PL_SCHEME_PKCS1)
        return use_pair(x);
    const pl_err first = use(x);
    const bool vault_searches = x->key->type->family == PL_FAMILY_RSA;
    if (x->request.version || vault_searches || agent_status(first) != PL_AGENT_MISMATCH)
        return first;
    const bool described = agent_key_describe(&description, x->key) == PL_OK;
    const pl_err e = (described ? try_downwards : try_upwards)(x, first);
    if (pl_err_code(e) != PL_E_KEY_VERSION && pl_err_code(e) != PL_E_KEY_VERSION_RETIRED)
        return e;
    agent_detail_clear();
    return first;
}

static pl_err certified_version(uint32_t *out, struct exchange *x)
{
    PL_TRY(agent_keys_refresh(&(struct agent_keys){&x->key, 1}, false));
    *out = x->request.version ? x->request.version : plain_version(x->key);
    return PL_OK;
}

static pl_err certificates(struct exchange *x)
{
    uint32_t version;
    PL_TRY(certified_version(&version, x));
    return agent_certificates_read(&x->data, x->client->agent, x->key, version);
}

static pl_err store_certificates(struct exchange *x)
{
    PL_TRY(agent_key_check_manager(x->client, x->name));
    uint32_t version;
    PL_TRY(certified_version(&version, x));
    return agent_certificates_store(x->client->agent, x->key, version, x->request.data);
}

static pl_err use_session_key(struct exchange *x)
{
    struct pl_agent_request inner;
    PL_TRY(pl_agent_request_read(&inner, x->request.data));
    return agent_session_key_use(&x->data, x->client, x->request.extra, &inner);
}

static pl_err ping(struct exchange *x)
{
    (void)x;
    return PL_OK;
}

static const struct operation {
    const char *name;
    pl_err (*run)(struct exchange *x);
    enum pl_hsm_op op;
    uint8_t flags;
    bool on_key;
} operations[] = {
    {"unknown", NULL, 0, 0, false},
    [PL_AGENT_LIST] = {"list", list, 0, 0, false},
    [PL_AGENT_SIGN] = {"sign", use_pair, PL_HSM_SIGN, PL_AGENT_DIGEST | PL_AGENT_SCHEME, true},
    [PL_AGENT_VERIFY] = {"verify", use_pair, PL_HSM_VERIFY, PL_AGENT_DIGEST | PL_AGENT_SCHEME,
                         true},
    [PL_AGENT_ENCRYPT] = {"encrypt", use, PL_HSM_WRAP, PL_AGENT_SCHEME | PL_AGENT_CALLER_IV, true},
    [PL_AGENT_DECRYPT] = {"decrypt", decrypt, PL_HSM_UNWRAP, PL_AGENT_SCHEME | PL_AGENT_CALLER_IV,
                          true},
    [PL_AGENT_MAC] = {"mac", use, PL_HSM_MAC, 0, true},
    [PL_AGENT_MAC_VERIFY] = {"mac-verify", use, PL_HSM_MAC_VERIFY, 0, true},
    [PL_AGENT_CERTIFICATES] = {"certificates", certificates, 0, 0, true},
    [PL_AGENT_STORE_CERTIFICATES] = {"store-certificates", store_certificates, 0, 0, true},
    [PL_AGENT_AGREE] = {"agree", use_pair, PL_HSM_AGREE, 0, true},
    [PL_AGENT_PING] = {"ping", ping, 0, 0, false},
    [PL_AGENT_SET] = {"set-attribute", set_attribute, 0, 0, true},
    [PL_AGENT_DELETE] = {"delete", delete_key, 0, 0, true},
    [PL_AGENT_CREATE_OBJECT] = {"create", create_object, 0, PL_AGENT_SCHEME, false},
    [PL_AGENT_USE_SESSION_KEY] = {"use-session-key", use_session_key, 0, 0, false},
    [PL_AGENT_SIGN_SALTED] = {"sign", sign_salted, PL_HSM_SIGN, PL_AGENT_DIGEST | PL_AGENT_SCHEME,
                              true},
};

static pl_err perform(struct exchange *x, const struct operation *operation)
{
    if (!operation->run || (x->request.flags & ~operation->flags))
        return agent_explain(PL_FAIL(KEY_TYPE_OP), "this agent lacks operation %u with flags %u",
                             x->request.op, x->request.flags);
    if (x->request.name.n || operation->on_key)
        PL_TRY(agent_name_read(x->name, x->request.name));
    if (operation->on_key)
        PL_TRY(agent_key_get_synced(&x->key, x->client, x->name));
    x->op = operation->op;
    PL_TRY(operation->run(x));
    return pl_wr_end(&x->data);
}

void agent_native_respond(struct agent_client *c, struct pl_span message, struct pl_wr *out)
{
    struct exchange x = {.client = c, .data = pl_wr_heap(PL_AGENT_RESPONSE_MAX - 64)};
    char text[AGENT_DETAIL_SIZE];
    pl_err e = pl_agent_request_read(&x.request, message);
    const bool known = x.request.op < sizeof(operations) / sizeof(*operations);
    const struct operation *operation = &operations[known ? x.request.op : 0];
    if (e == PL_OK)
        e = agent_blame(perform(&x, operation));
    struct pl_agent_response response = {(uint8_t)agent_status(e), x.version, pl_wr_span(&x.data)};
    if (e != PL_OK) {
        agent_log_failure(c, operation->name, x.name, e);
        agent_message(text, e);
        response.data = pl_span_str(text);
    }
    pl_agent_response_write(out, &response);
    agent_key_put(&x.key);
    pl_wr_free(&x.data);
}
