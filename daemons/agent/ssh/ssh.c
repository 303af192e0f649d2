/* The SSH agent protocol (draft-ietf-sshm-ssh-agent): listing keys and signing. Every other
 * request, such as adding or removing a key, gets SSH_AGENT_FAILURE.
 *
 * OpenSSH lists the keys before each signature. A listing therefore comes from the catalog, and
 * asks a vault only about keys that are new to it or known to have changed. */
#include "daemons/agent/ssh/ssh.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    FAILURE = 5,
    REQUEST_IDENTITIES = 11,
    IDENTITIES_ANSWER = 12,
    SIGN_REQUEST = 13,
    SIGN_RESPONSE = 14,
    RSA_SHA2_256 = 2,
    RSA_SHA2_512 = 4,
    /* OpenSSH refuses a larger answer altogether. */
    IDENTITIES_MAX = 2048,
    IDENTITIES_BYTES_MAX = 256 * 1024 - 5,
    /* When to ask again about a key, since a change would otherwise go unnoticed. */
    UNANSWERED_MS = 5000,
    FROZEN_MS = 60000,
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

/* A certificate has a nonce, and then the fields of its key; see OpenSSH's PROTOCOL.certkeys. */
void agent_ssh_plain_key(struct pl_wr *out, struct pl_span blob)
{
    const struct pl_span suffix = PL_LIT("-cert-v01@openssh.com");
    struct pl_rd r = pl_rd(blob);
    struct pl_span type = pl_rd_vec(&r, PL_AGENT_REQUEST_MAX);
    if (type.n <= suffix.n || !pl_span_eq(pl_span_sub(type, type.n - suffix.n, suffix.n), suffix)) {
        pl_wr_bytes(out, blob);
        return;
    }
    type.n -= suffix.n;
    pl_wr_vec(out, type);
    pl_rd_vec(&r, PL_AGENT_REQUEST_MAX);
    for (int fields = pl_span_is(type, "ssh-ed25519") ? 1 : 2; fields > 0; fields--)
        pl_wr_vec(out, pl_rd_vec(&r, PL_AGENT_REQUEST_MAX));
}

/* The blob of a version's public key; NULL for one that SSH cannot use. */
static struct pl_hsm_result *blob_of(struct agent_key *key, uint32_t version)
{
    struct pl_hsm_result *blob = NULL;
    if (key->inactive || !key->type->ssh ||
        agent_key_public(&blob, key, version, PL_HSM_SSH_WIRE) != PL_OK)
        return NULL;
    return blob;
}

/* ---- Listing --------------------------------------------------------------------------------- */

static void write_identity(struct pl_wr *out, struct agent_key *key, uint32_t version,
                           bool is_pinned)
{
    struct pl_hsm_result *blob PL_CLEANUP(pl_result_cleanup) = blob_of(key, version);
    char comment[PL_HSM_NAME_MAX + sizeof("@4294967295")];
    if (!blob)
        return;
    snprintf(comment, sizeof(comment), is_pinned ? "%s" : "%s@%u", key->name, (unsigned)version);
    pl_wr_vec(out, agent_result_span(blob));
    pl_wr_vec(out, pl_span_str(comment));
}

/* The pinned version comes first, and then the others from the newest on. */
static void record(const struct agent_match *match, struct agent_key *key)
{
    struct agent_ssh_state state = {key->newest, key->oldest_usable, key->inactive, 0};
    struct pl_wr identities PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_RESPONSE_MAX);
    const uint32_t pinned = key->pinned;
    write_identity(&identities, key, pinned, true);
    if (key->unanswered || key->frozen || (!identities.n && !key->inactive))
        state.due_ms = pl_clock_mono_ms() + (key->frozen ? FROZEN_MS : UNANSWERED_MS);
    for (uint32_t v = state.version; identities.n && v >= state.oldest_usable; v--)
        if (v != pinned)
            write_identity(&identities, key, v, false);
    agent_catalog_set_ssh(match, state, identities.bad ? PL_LIT("") : pl_wr_span(&identities));
}

/* Opens a key that is to be offered. Any other is recorded as such, and one that fails is tried
 * again later. */
static struct agent_key *open_candidate(const struct agent_client *c,
                                        const struct agent_match *match)
{
    struct agent_key *key = NULL;
    struct agent_ssh_state state = {0};
    pl_err e = PL_OK;
    const char *offered = c->agent->config->ssh_keys;
    if (offered && agent_name_matches(offered, match->name))
        e = agent_key_get(&key, c, match->name);
    if (key && key->type->ssh)
        return key;
    agent_key_put(&key);
    if (e != PL_OK && pl_err_code(e) != PL_E_DESCRIPTOR_KIND) {
        agent_log_failure(c, "list", match->name, e);
        state.due_ms = pl_clock_mono_ms() + UNANSWERED_MS;
    }
    agent_detail_clear();
    agent_catalog_set_ssh(match, state, PL_LIT(""));
    return NULL;
}

static pl_err update_catalog(const struct agent_client *c)
{
    struct agent_matches due PL_CLEANUP(agent_matches_free) = {0};
    struct agent_keys keys PL_CLEANUP(agent_keys_free) = {0};
    PL_TRY(agent_catalog_find(&due, c, AGENT_SSH_DUE, PL_LIT("")));
    keys.key = calloc(due.n + 1, sizeof(struct agent_key *));
    PL_REQUIRE(keys.key, NO_MEMORY);
    for (size_t i = 0; i < due.n; i++) {
        keys.key[keys.n] = open_candidate(c, due.at[i]);
        keys.n += keys.key[keys.n] != NULL;
    }
    PL_TRY(agent_keys_refresh(&keys, true));
    for (size_t i = 0, k = 0; i < due.n && k < keys.n; i++)
        if (strcmp(due.at[i]->name, keys.key[k]->name) == 0)
            record(due.at[i], keys.key[k++]);
    return PL_OK;
}

struct identities {
    struct pl_wr entries;
    uint32_t n;
    const char *first_omitted;
};

/* Adds either the key's first identity, or all its further ones. */
static void add_identities(struct identities *list, const struct agent_match *key, bool further)
{
    struct pl_rd r = pl_rd(key->identities);
    for (size_t i = 0; pl_rd_left(&r) && !list->first_omitted; i++) {
        const struct pl_span blob = pl_rd_vec(&r, PL_AGENT_RESPONSE_MAX);
        const struct pl_span comment = pl_rd_vec(&r, PL_AGENT_RESPONSE_MAX);
        const size_t before = list->entries.n;
        if (further != (i > 0))
            continue;
        pl_wr_vec(&list->entries, blob);
        pl_wr_vec(&list->entries, comment);
        if (list->n < IDENTITIES_MAX && list->entries.n <= IDENTITIES_BYTES_MAX) {
            list->n++;
        } else {
            list->entries.n = before;
            list->first_omitted = key->name;
        }
    }
}

static void identities_free(struct identities *list) { pl_wr_free(&list->entries); }

/* A server allows only a few attempts, so one key's rotation must not delay another key's offer. */
static pl_err list_identities(struct pl_wr *out, const struct agent_client *c)
{
    struct agent_matches offered PL_CLEANUP(agent_matches_free) = {0};
    struct identities list PL_CLEANUP(identities_free) = {.entries =
                                                              pl_wr_heap(PL_AGENT_RESPONSE_MAX)};
    PL_TRY(update_catalog(c));
    PL_TRY(agent_catalog_find(&offered, c, AGENT_SSH_OFFERED, PL_LIT("")));
    for (size_t i = 0; i < offered.n; i++)
        add_identities(&list, offered.at[i], false);
    for (size_t i = 0; i < offered.n; i++)
        add_identities(&list, offered.at[i], true);
    if (!c->agent->config->ssh_keys)
        pl_event(PL_LOG_WARN, "ssh-keys-unset", "uid", pl_num(c->user), "text",
                 "the agent of a team's member offers only the keys that --ssh-keys names", NULL);
    if (list.first_omitted)
        pl_event(PL_LOG_WARN, "ssh-list-truncated", "uid", pl_num(c->user), "listed",
                 pl_num(list.n), "keys", pl_num(offered.n), "first_omitted", list.first_omitted,
                 "text", "OpenSSH takes no longer list; choose the keys with --ssh-keys", NULL);
    pl_wr_u8(out, IDENTITIES_ANSWER);
    pl_wr_be32(out, list.n);
    pl_wr_bytes(out, pl_wr_span(&list.entries));
    return pl_wr_end(&list.entries);
}

/* ---- Signing --------------------------------------------------------------------------------- */

static pl_err sign_with(struct pl_wr *out, struct agent_client *c, struct agent_key *key,
                        uint32_t version, struct pl_span data)
{
    struct pl_hsm_result *raw PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_result *encoded PL_CLEANUP(pl_result_cleanup) = NULL;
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
    struct pl_hsm_result *raw PL_CLEANUP(pl_result_cleanup) = NULL;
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

/* The usable version that has this blob, or 0. */
static uint32_t find_version(struct agent_key *key, struct pl_span wanted)
{
    for (uint32_t version = key->oldest_usable; version <= key->newest; version++) {
        struct pl_hsm_result *blob PL_CLEANUP(pl_result_cleanup) = blob_of(key, version);
        if (blob && pl_span_eq(agent_result_span(blob), wanted))
            return version;
    }
    return 0;
}

/* A signature also refreshes its own key's description, which is how the socket learns of a change
 * that was made on another machine. */
static pl_err sign(struct pl_wr *out, char out_name[static PL_HSM_NAME_MAX + 1],
                   struct agent_client *c, const struct agent_ssh_request *request)
{
    struct pl_wr wanted PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_REQUEST_MAX);
    struct agent_matches found PL_CLEANUP(agent_matches_free) = {0};
    struct agent_keys keys PL_CLEANUP(agent_keys_free) = {0};
    agent_ssh_plain_key(&wanted, request->key);
    PL_TRY(pl_wr_end(&wanted));
    PL_TRY(agent_catalog_find(&found, c, AGENT_SSH_KEY, pl_wr_span(&wanted)));
    if (found.n == 0) {
        PL_TRY(update_catalog(c));
        PL_TRY(agent_catalog_find(&found, c, AGENT_SSH_KEY, pl_wr_span(&wanted)));
    }
    PL_TRY(agent_keys_list(&keys, c, &found));
    for (size_t i = 0; i < keys.n; i++) {
        const uint32_t version = find_version(keys.key[i], pl_wr_span(&wanted));
        if (!version)
            continue;
        snprintf(out_name, PL_HSM_NAME_MAX + 1, "%s", keys.key[i]->name);
        if (keys.key[i]->type->family == PL_FAMILY_RSA)
            return sign_with_rsa(out, c, keys.key[i], version, request);
        return sign_with(out, c, keys.key[i], version, request->data);
    }
    return agent_explain(PL_FAIL(DENIED),
                         "no active key that this user may use has the public key");
}

void agent_ssh_respond(struct agent_client *c, struct pl_span message, struct pl_wr *out)
{
    static const uint8_t failure[] = {FAILURE};
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_RESPONSE_MAX);
    struct agent_ssh_request request;
    char name[PL_HSM_NAME_MAX + 1] = "";
    pl_err e = agent_ssh_read(&request, message);
    const bool signs = request.kind == AGENT_SSH_SIGN;
    if (e == PL_OK && request.kind != AGENT_SSH_OTHER)
        e = signs ? sign(&body, name, c, &request) : list_identities(&body, c);
    agent_log_failure(c, signs ? "sign" : "list", name, e);
    pl_wr_vec(out, e == PL_OK && body.n && !body.bad ? pl_wr_span(&body) : PL_ARR(failure));
}
