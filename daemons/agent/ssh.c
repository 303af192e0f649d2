/* The SSH agent protocol (draft-ietf-sshm-ssh-agent): listing keys and signing. Every other
 * request, such as adding or removing a key, gets SSH_AGENT_FAILURE. */
#include "daemons/agent/internal.h"

enum {
    FAILURE = 5,
    REQUEST_IDENTITIES = 11,
    IDENTITIES_ANSWER = 12,
    SIGN_REQUEST = 13,
    SIGN_RESPONSE = 14,
    RSA_SHA2_256 = 2,
    RSA_SHA2_512 = 4,
    IDENTITIES_MAX = 1024,
    ANSWER_MAX = 255 * 1024, /* OpenSSH refuses an answer above 256 KiB */
};

pl_err agent_ssh_read(struct agent_ssh_request *out, struct pl_span message)
{
    struct pl_rd r = pl_rd(message);
    const uint8_t type = pl_rd_u8(&r);
    *out = (struct agent_ssh_request){0};
    if (type == REQUEST_IDENTITIES) {
        out->kind = AGENT_SSH_LIST;
    } else if (type == SIGN_REQUEST) {
        out->kind = AGENT_SSH_SIGN;
        out->key = pl_rd_vec(&r, PL_AGENT_REQUEST_MAX);
        out->data = pl_rd_vec(&r, PL_AGENT_REQUEST_MAX);
        out->flags = pl_rd_be32(&r);
    } else {
        return PL_OK;
    }
    return pl_rd_end(&r);
}

/* The public key's blob; NULL for a key that SSH cannot use. */
static struct pl_hsm_result *blob_of(struct agent_key *key)
{
    struct pl_hsm_result *blob = NULL;
    if (!key->type->ssh || agent_key_public(&blob, key, key->newest, PL_HSM_SSH_WIRE) != PL_OK)
        return NULL;
    return blob;
}

static pl_err list_identities(struct pl_wr *out, const struct agent_keys *keys)
{
    struct pl_wr entries PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_RESPONSE_MAX);
    uint32_t n = 0;
    for (size_t i = 0; i < keys->n && n < IDENTITIES_MAX; i++) {
        struct pl_hsm_result *blob PL_CLEANUP(agent_result_free) = blob_of(keys->key[i]);
        if (!blob)
            continue;
        if (entries.n + agent_result_span(blob).n + PL_HSM_NAME_MAX > ANSWER_MAX)
            break;
        pl_wr_vec(&entries, agent_result_span(blob));
        pl_wr_vec(&entries, pl_span_str(keys->key[i]->name));
        n++;
    }
    pl_wr_u8(out, IDENTITIES_ANSWER);
    pl_wr_be32(out, n);
    pl_wr_bytes(out, pl_wr_span(&entries));
    return pl_wr_end(&entries);
}

static pl_err sign_with(struct pl_wr *out, struct agent_client *c, struct agent_key *key,
                        uint32_t version, struct pl_span data)
{
    struct pl_hsm_result *raw PL_CLEANUP(agent_result_free) = NULL;
    struct pl_hsm_result *encoded PL_CLEANUP(agent_result_free) = NULL;
    const struct pl_hsm_call call = {.op = PL_HSM_SIGN,
                                     .data = agent_bytes(data),
                                     .options = &PL_HSM_OPTIONS(.version = version)};
    PL_TRY(agent_call(&raw, c, key, &call, 1));
    PL_TRY(agent_sdk(pl_hsm_signature_encode(key->handle, PL_HSM_SSH_WIRE,
                                             agent_bytes(agent_result_span(raw)), &encoded)));
    pl_wr_u8(out, SIGN_RESPONSE);
    pl_wr_vec(out, agent_result_span(encoded));
    return PL_OK;
}

/* RFC 8332. Without a flag the client asks for SHA-1. */
static pl_err sign_with_rsa(struct pl_wr *out, struct agent_client *c, struct agent_key *key,
                            uint32_t version, const struct agent_ssh_request *request)
{
    struct pl_hsm_result *raw PL_CLEANUP(agent_result_free) = NULL;
    const struct pl_scheme_row *scheme = pl_scheme_row(
        request->flags & RSA_SHA2_256 ? PL_SCHEME_PKCS1_SHA256 : PL_SCHEME_PKCS1_SHA512);
    const struct pl_hsm_call call = {
        .op = PL_HSM_SIGN,
        .data = agent_bytes(request->data),
        .options = &PL_HSM_OPTIONS(.version = version, .scheme = scheme->word)};
    if (!(request->flags & (RSA_SHA2_256 | RSA_SHA2_512)))
        return agent_explain(PL_FAIL(SIGN_SCHEME), "ssh-rsa signs with SHA-1; use rsa-sha2-512");
    PL_TRY(agent_call(&raw, c, key, &call, 1));
    const struct pl_span name = pl_span_str(scheme->ssh), signature = agent_result_span(raw);
    pl_wr_u8(out, SIGN_RESPONSE);
    pl_wr_be32(out, (uint32_t)(2 * sizeof(uint32_t) + name.n + signature.n));
    pl_wr_vec(out, name);
    pl_wr_vec(out, signature);
    return PL_OK;
}

static pl_err sign(struct pl_wr *out, const char **out_name, struct agent_client *c,
                   const struct agent_keys *keys, const struct agent_ssh_request *request)
{
    for (size_t i = 0; i < keys->n; i++) {
        struct pl_hsm_result *blob PL_CLEANUP(agent_result_free) = blob_of(keys->key[i]);
        if (blob && pl_span_eq(agent_result_span(blob), request->key)) {
            *out_name = keys->key[i]->name;
            if (keys->key[i]->type->family == PL_FAMILY_RSA)
                return sign_with_rsa(out, c, keys->key[i], pl_hsm_result_version(blob), request);
            return sign_with(out, c, keys->key[i], pl_hsm_result_version(blob), request->data);
        }
    }
    return agent_explain(PL_FAIL(DENIED),
                         "no active key that this user may use has the public key");
}

void agent_ssh_respond(struct agent_client *c, struct pl_span message, struct pl_wr *out)
{
    static const uint8_t failure[] = {FAILURE};
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_RESPONSE_MAX);
    struct agent_keys keys PL_CLEANUP(agent_keys_free) = {0};
    struct agent_ssh_request request;
    const char *name = "";
    pl_err e = agent_ssh_read(&request, message);
    const bool signs = request.kind == AGENT_SSH_SIGN;
    if (e == PL_OK && request.kind != AGENT_SSH_OTHER) {
        e = agent_keys_list(&keys, c, c->agent->config->ssh_keys);
        if (e == PL_OK)
            e = signs ? sign(&body, &name, c, &keys, &request) : list_identities(&body, &keys);
    }
    agent_log_failure(c, signs ? "sign" : "list", name, e);
    pl_wr_vec(out, e == PL_OK && body.n && !body.bad ? pl_wr_span(&body) : PL_ARR(failure));
}
