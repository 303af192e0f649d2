/* The server side of integrations/agent_protocol/agent_protocol.h. */
#include "daemons/agent/internal.h"

struct exchange {
    struct agent_client *client;
    struct pl_agent_request request;
    char name[PL_HSM_NAME_MAX + 1];
    struct agent_key *key; /* for the operations on an existing key */
    enum pl_hsm_op op;
    struct pl_wr data; /* of the response */
    uint32_t version;
};

static pl_err write_key(struct exchange *x, struct agent_key *key)
{
    const struct agent *agent = x->client->agent;
    struct pl_hsm_result *point PL_CLEANUP(agent_result_free) = NULL;
    struct pl_wr id PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_ID_MAX);
    struct pl_agent_key entry = {
        .type = key->type->agent, .version = key->newest, .name = pl_span_str(key->name)};
    if (key->type->public_n) {
        PL_TRY(agent_key_public(&point, key, entry.version, PL_HSM_RAW));
        entry.public_key = agent_result_span(point);
    }
    PL_TRY(agent_id_read(&id, agent, key));
    entry.id = pl_wr_span(&id);
    entry.flags |= key->exportable ? PL_AGENT_KEY_EXPORTABLE : 0;
    entry.flags |= agent_permits(x->client, key->name, true) ? PL_AGENT_KEY_MANAGED : 0;
    entry.flags |= agent_key_is_certified(agent, key) ? PL_AGENT_KEY_CERTIFIED : 0;
    pl_agent_key_write(&x->data, &entry);
    return PL_OK;
}

static pl_err list(struct exchange *x)
{
    struct agent_keys keys PL_CLEANUP(agent_keys_free) = {0};
    const uint32_t known = x->request.version ? x->request.version : PL_AGENT_HMAC_SHA256;
    PL_TRY(agent_keys_list(&keys, x->client, *x->name ? x->name : "*"));
    for (size_t i = 0; i < keys.n; i++) /* a key that cannot be listed hides no other */
        if (keys.key[i]->type->agent <= known)
            agent_log_failure(x->client, "list", keys.key[i]->name, write_key(x, keys.key[i]));
    return PL_OK;
}

static pl_err create(struct exchange *x)
{
    const struct pl_agent_request *r = &x->request;
    const struct pl_type_row *type = pl_type_row_of_agent(r->data.n == 1 ? r->data.p[0] : 0);
    PL_REQUIRE(type->agent, KEY_TYPE);
    PL_REQUIRE(r->extra.n <= PL_AGENT_ID_MAX, INPUT_SIZE);
    PL_TRY(agent_key_create(&x->key, x->client, x->name, type, r->flags & PL_AGENT_EXPORTABLE));
    PL_TRY(agent_id_store(x->client->agent, x->key, r->extra));
    x->version = x->key->newest;
    return write_key(x, x->key);
}

static pl_err use_version(struct exchange *x, uint32_t version)
{
    const struct pl_agent_request *r = &x->request;
    const bool cipher = x->op == PL_HSM_WRAP || x->op == PL_HSM_UNWRAP;
    const bool rsa = x->key->type->family == PL_FAMILY_RSA;
    const enum pl_scheme scheme = r->flags >> PL_AGENT_SCHEME_SHIFT;
    struct pl_hsm_result *result PL_CLEANUP(agent_result_free) = NULL;
    struct pl_hsm_options options =
        PL_HSM_OPTIONS(.version = version, .plain_gcm = cipher && !rsa,
                       .scheme = scheme ? pl_scheme_row(scheme)->word : NULL);
    struct pl_hsm_call call = {.op = x->op, .data = agent_bytes(r->data), .options = &options};
    uint8_t digest[AGENT_DIGEST_MAX];
    *(cipher ? &options.context : &call.proof) = agent_bytes(r->extra);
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
    struct pl_hsm_result *point PL_CLEANUP(agent_result_free) = NULL;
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

static pl_err certificates(struct exchange *x)
{
    return agent_certificates_read(&x->data, x->client->agent, x->key);
}

static pl_err store_certificates(struct exchange *x)
{
    PL_TRY(agent_key_check_manager(x->client, x->name));
    return agent_certificates_store(x->client->agent, x->key, x->request.data);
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
    [PL_AGENT_CREATE] = {"create", create, 0, PL_AGENT_EXPORTABLE, false},
    [PL_AGENT_SIGN] = {"sign", use_pair, PL_HSM_SIGN, PL_AGENT_DIGEST | PL_AGENT_SCHEME, true},
    [PL_AGENT_VERIFY] = {"verify", use_pair, PL_HSM_VERIFY, PL_AGENT_DIGEST | PL_AGENT_SCHEME,
                         true},
    [PL_AGENT_ENCRYPT] = {"encrypt", use, PL_HSM_WRAP, PL_AGENT_SCHEME, true},
    [PL_AGENT_DECRYPT] = {"decrypt", decrypt, PL_HSM_UNWRAP, PL_AGENT_SCHEME, true},
    [PL_AGENT_MAC] = {"mac", use, PL_HSM_MAC, 0, true},
    [PL_AGENT_MAC_VERIFY] = {"mac-verify", use, PL_HSM_MAC_VERIFY, 0, true},
    [PL_AGENT_CERTIFICATES] = {"certificates", certificates, 0, 0, true},
    [PL_AGENT_STORE_CERTIFICATES] = {"store-certificates", store_certificates, 0, 0, true},
    [PL_AGENT_PING] = {"ping", ping, 0, 0, false},
};

static pl_err perform(struct exchange *x, const struct operation *operation)
{
    if (!operation->run || (x->request.flags & ~operation->flags))
        return agent_explain(PL_FAIL(KEY_TYPE_OP), "this agent lacks operation %u with flags %u",
                             x->request.op, x->request.flags);
    if (x->request.name.n || operation->on_key || operation->run == create)
        PL_TRY(agent_name_read(x->name, x->request.name));
    if (operation->on_key)
        PL_TRY(agent_key_get(&x->key, x->client, x->name));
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
        e = perform(&x, operation);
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
