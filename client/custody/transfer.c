#include "client/custody/transfer.h"
#include "client/custody/stored.h"
#include "client/place.h"

#include <stdio.h>
#include <string.h>

void pl_transfer_reply_free(struct pl_transfer_reply *r)
{
    pl_hsm_result_free(r->result);
    pl_parsed_free(&r->parsed);
}

static struct pl_span reply_text(const struct pl_transfer_reply *r)
{
    return pl_span(r->result->bytes, r->result->n);
}

static void free_policy(struct pl_policy **p) { pl_policy_free(*p); }

void pl_transfer_free(struct pl_transfer *t)
{
    pl_wr_free(&t->statement);
    pl_wr_free(&t->certificate);
}

static pl_err send_to(struct pl_transfer_reply *out, struct pl_hsm *hsm,
                      const struct pl_place *place, struct pl_exchange x)
{
    const struct pl_replica vault = {.place = *place};
    x.replica = &vault;
    x.replicas = 1;
    PL_TRY(pl_hsm_exchange(hsm, &x, &out->result));
    out->signer = x.signer;
    return PL_OK;
}

/* A POST if there is a body, and otherwise a GET. */
static pl_err ask(struct pl_transfer_reply *out, struct pl_hsm *hsm, const struct pl_place *place,
                  const char *path, struct pl_span body)
{
    const struct pl_exchange x = {.method = body.n ? "POST" : "GET", .path = path, .body = body};
    return send_to(out, hsm, place, x);
}

static struct pl_place source_place(const struct pl_transfer *t)
{
    struct pl_place place;
    pl_place_of(&place, t->source);
    return pl_newest_place(place, t->hsm->place, t->hsm->places);
}

/* A vault keeps a limited number of idempotency keys for each caller. These requests do no harm
 * when they are repeated, so they take one only to avoid spending approvals. */
static pl_err ask_source(struct pl_transfer_reply *out, const struct pl_transfer *t, enum pl_op op,
                         struct pl_span body)
{
    const struct pl_place place = source_place(t);
    char rest[32] = "", path[96];
    struct pl_exchange x = {
        .method = "POST", .path = path, .body = body, .repeatable = t->statements.n == 0};
    if (op == PL_OP_DELETE)
        x.method = "DELETE";
    else if (op == PL_OP_DESCRIBE || op == PL_OP_READ_POLICY)
        x.method = "GET";
    if (op != PL_OP_DELETE && op != PL_OP_DESCRIBE)
        snprintf(rest, sizeof(rest), "/%s",
                 op == PL_OP_READ_POLICY ? "policy" : pl_op_row(op)->word);
    pl_key_path(path, t->source->handle, rest);
    return send_to(out, t->hsm, &place, x);
}

static pl_err describe_at_target(struct pl_transfer_reply *out, const struct pl_transfer *t)
{
    char path[96];
    pl_key_path(path, t->source->handle, "");
    return ask(out, t->hsm, &t->target, path, (struct pl_span){0});
}

/* ---- The copies ------------------------------------------------------------------------------ */

/* `e` is the outcome of a describe request, and `r` its response. */
static pl_err read_copy(enum pl_copy *out, struct pl_api_key *m, struct pl_transfer_reply *r,
                        pl_err e)
{
    static const char *const words[] = {[PL_COPY_ACTIVE] = "active",
                                        [PL_COPY_FROZEN] = "frozen",
                                        [PL_COPY_DELETED] = "deleted",
                                        [PL_COPY_DESTROYED] = "destroyed"};
    *out = PL_COPY_NONE;
    if (pl_err_code(e) == PL_E_DENIED) { /* also the answer for a handle that is not there */
        pl_hsm_enter();
        return PL_OK;
    }
    PL_TRY(e);
    PL_TRY(pl_parse(&r->parsed, PL_API_key, m, reply_text(r)));
    PL_REQUIRE(!m->pending, KEYS_PENDING);
    for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
        if (words[i] && strcmp(m->state, words[i]) == 0)
            *out = (enum pl_copy)i;
    PL_REQUIRE(*out != PL_COPY_NONE, VAULT_ANSWER);
    if (*out == PL_COPY_FROZEN && m->has_handed_over)
        *out = PL_COPY_HANDED_OVER;
    return PL_OK;
}

pl_err pl_transfer_source_copy(enum pl_copy *out, const struct pl_transfer *t)
{
    struct pl_transfer_reply r PL_CLEANUP(pl_transfer_reply_free) = {0};
    struct pl_api_key m;
    return read_copy(out, &m, &r, ask_source(&r, t, PL_OP_DESCRIBE, (struct pl_span){0}));
}

pl_err pl_transfer_target_copy(enum pl_copy *out, const struct pl_transfer *t)
{
    struct pl_transfer_reply r PL_CLEANUP(pl_transfer_reply_free) = {0};
    struct pl_api_key m;
    return read_copy(out, &m, &r, describe_at_target(&r, t));
}

pl_err pl_transfer_change_source(const struct pl_transfer *t, enum pl_op op)
{
    struct pl_transfer_reply r PL_CLEANUP(pl_transfer_reply_free) = {0};
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    struct pl_jw j = pl_jw(&body);
    struct pl_api_receipt m;
    pl_jw_open(&j, '{');
    pl_jw_key(&j, "statements");
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < t->statements.n; i++)
        pl_jw_raw(&j, t->statements.v[i]);
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
    PL_TRY(pl_wr_end(&body));
    PL_TRY(ask_source(&r, t, op, pl_wr_span(&body)));
    PL_TRY(pl_parse(&r.parsed, PL_API_receipt, &m, reply_text(&r)));
    PL_REQUIRE(!m.pending, KEYS_PENDING);
    return PL_OK;
}

pl_err pl_transfer_source_policy(struct pl_api_policy *out, struct pl_transfer_reply *r,
                                 const struct pl_transfer *t)
{
    PL_TRY(ask_source(r, t, PL_OP_READ_POLICY, (struct pl_span){0}));
    return pl_parse(&r->parsed, PL_API_policy, out, reply_text(r));
}

/* ---- The target's entry ---------------------------------------------------------------------- */

static pl_err certify(struct pl_transfer *t, struct pl_app *app, const struct pl_pub *vault_key)
{
    struct pl_api_descriptor_vault *v = &t->entry;
    struct pl_owner_cert cert = {.is_key = true};
    struct pl_span text;
    struct pl_pub signer;
    PL_REQUIRE(app->owner, TRANSFER_OWNER);
    PL_TRY(pl_signed_read(app->crypto, &text, &signer, "pleiad-key-1", v->statement));
    PL_REQUIRE(signer.type == vault_key->type &&
                   memcmp(signer.raw, vault_key->raw, sizeof(signer.raw)) == 0,
               ANCHOR_STATEMENT);
    PL_TRY(pl_key_statement_peek(app->crypto, v->handle, v->policy_sha256, v->statement));
    PL_REQUIRE(memcmp(v->handle, t->source->handle, sizeof(v->handle)) == 0, ANCHOR_STATEMENT);
    memcpy(cert.id, t->key_id, sizeof(cert.id));
    memcpy(cert.vault_id, v->vault_id, sizeof(cert.vault_id));
    memcpy(cert.policy_sha256, v->policy_sha256, sizeof(cert.policy_sha256));
    PL_TRY(pl_owner_sha256_at(cert.owner_sha256, app, v->vault_id));
    PL_TRY(pl_owner_cert_sign(&t->certificate, app->crypto, &cert, app->owner));
    v->certificate = pl_wr_span(&t->certificate);
    return PL_OK;
}

static pl_err set_entry(struct pl_transfer *t, struct pl_span statement,
                        const struct pl_pub *vault_key)
{
    pl_transfer_free(t);
    t->statement = pl_wr_heap((size_t)2 * PL_STATEMENT_BYTES);
    t->certificate = pl_wr_heap(PL_STATEMENT_BYTES);
    PL_TRY(pl_jcs(&t->statement, statement));
    t->endpoint = pl_span_str(t->target.endpoint);
    t->entry = (struct pl_api_descriptor_vault){.endpoints = {&t->endpoint, 1},
                                                .statement = pl_wr_span(&t->statement)};
    memcpy(t->entry.vault_id, t->target.vault_id, PL_ID_BYTES);
    struct pl_app *app = pl_hsm_lock(t->hsm);
    return pl_hsm_unlock(t->hsm, certify(t, app, vault_key));
}

pl_err pl_transfer_find(bool *out_found, struct pl_transfer *t)
{
    struct pl_transfer_reply r PL_CLEANUP(pl_transfer_reply_free) = {0};
    struct pl_api_key m;
    enum pl_copy copy;
    *out_found = false;
    PL_TRY(read_copy(&copy, &m, &r, describe_at_target(&r, t)));
    if (copy == PL_COPY_NONE)
        return PL_OK;
    PL_REQUIRE(copy != PL_COPY_DELETED && copy != PL_COPY_DESTROYED, KEY_EXISTS);
    *out_found = true;
    return set_entry(t, m.statement, &r.signer);
}

/* ---- The owner ------------------------------------------------------------------------------- */

/* The caller's name among the policy's owners, and the caller's key at the target. */
struct owner {
    char name[PL_POLICY_NAME + 1];
    uint8_t at_target[32];
};

static pl_err find_owner(struct owner *out, const struct pl_transfer *t, struct pl_app *app,
                         struct pl_span text)
{
    struct pl_policy *policy PL_CLEANUP(free_policy) = NULL;
    struct pl_refusal why = {0};
    uint8_t at_source[32];
    PL_REQUIRE(app->owner, TRANSFER_OWNER);
    PL_TRY(pl_owner_sha256_at(at_source, app, t->source->vault_id));
    PL_TRY(pl_policy_load(&policy, app->crypto, text, &why));
    /* Descriptors accept no other key, and that would show only after the source had acted. */
    if (__builtin_popcountll(pl_policy_group(policy, PL_GROUP_OWNER)) != 1)
        return pl_hsm_explain(PL_FAIL(TRANSFER_OWNER), "only a key with one owner can be moved");
    for (size_t i = 0; i < pl_policy_principals(policy); i++) {
        const struct pl_principal *who = pl_policy_principal(policy, i);
        if (who->group != PL_GROUP_OWNER || who->kind != PL_KIND_KEY ||
            memcmp(who->spki_sha256, at_source, sizeof(at_source)) != 0)
            continue;
        snprintf(out->name, sizeof(out->name), "%s", who->name);
        return pl_owner_sha256_at(out->at_target, app, t->target.vault_id);
    }
    return PL_FAIL(TRANSFER_OWNER);
}

static pl_err read_owner(struct owner *out, const struct pl_transfer *t)
{
    struct pl_transfer_reply r PL_CLEANUP(pl_transfer_reply_free) = {0};
    struct pl_api_policy m;
    PL_TRY(pl_transfer_source_policy(&m, &r, t));
    struct pl_app *app = pl_hsm_lock(t->hsm);
    return pl_hsm_unlock(t->hsm, find_owner(out, t, app, m.policy));
}

/* ---- The source's count of replicas ---------------------------------------------------------- */

enum { COUNTED_MAX = 16 }; /* holders that a vault reports */

struct ids {
    uint8_t id[PL_TRANSFER_IDS + COUNTED_MAX][PL_ID_BYTES];
    struct pl_span span[PL_TRANSFER_IDS + COUNTED_MAX];
    size_t n;
};

static void add_id(struct ids *to, const uint8_t *id)
{
    memcpy(to->id[to->n], id, PL_ID_BYTES);
    to->span[to->n] = pl_span(to->id[to->n], PL_ID_BYTES);
    to->n++;
}

static bool has_id(const struct ids *in, struct pl_span id)
{
    for (size_t i = 0; i < in->n; i++)
        if (pl_span_eq(in->span[i], id))
            return true;
    return false;
}

/* A listed vault that does not answer may still serve the key, so only the caller can give it up.
 */
static bool is_gone(const struct pl_transfer *t, const uint8_t *id)
{
    struct pl_transfer at = {.hsm = t->hsm, .source = t->source};
    enum pl_copy copy;
    for (size_t i = 0; i < t->hsm->places; i++) {
        at.target = t->hsm->place[i];
        if (memcmp(at.target.vault_id, id, PL_ID_BYTES) == 0)
            return pl_transfer_target_copy(&copy, &at) == PL_OK && copy != PL_COPY_ACTIVE;
    }
    return true;
}

/* A source does not hear of transfers between other vaults, nor of a parcel that never arrived. */
static pl_err add_outdated(struct ids *gone, const struct ids *holders, const struct pl_transfer *t)
{
    struct pl_transfer_reply r PL_CLEANUP(pl_transfer_reply_free) = {0};
    const struct pl_place source = source_place(t);
    struct pl_api_key m;
    char path[96];
    pl_key_path(path, t->source->handle, "?copies");
    PL_TRY(ask(&r, t->hsm, &source, path, (struct pl_span){0}));
    PL_TRY(pl_parse(&r.parsed, PL_API_key, &m, reply_text(&r)));
    for (size_t i = 0; i < m.holders.n && i < COUNTED_MAX; i++) {
        const struct pl_span id = m.holders.v[i];
        if (!has_id(holders, id) && !has_id(gone, id) && is_gone(t, id.p))
            add_id(gone, id.p);
    }
    return PL_OK;
}

static pl_err send_transfer(struct pl_transfer_reply *out, struct pl_transfer *t,
                            struct pl_api_transfer m, const struct ids *gone,
                            const struct ids *holders)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    m.has_replaces = gone->n > 0;
    m.replaces = (struct pl_spans){gone->span, gone->n};
    m.has_holders = holders->n > 0;
    m.holders = (struct pl_spans){holders->span, holders->n};
    PL_TRY(pl_api_write_transfer(&body, &m));
    pl_hsm_enter();
    const pl_err e = ask_source(out, t, t->op, pl_wr_span(&body));
    t->sent = e == PL_OK || pl_err_class(e) != PL_C_DENIED;
    return e;
}

static pl_err send_counted(struct pl_transfer_reply *out, struct pl_transfer *t,
                           const struct pl_api_transfer *m)
{
    struct ids gone = {.n = 0}, holders = {.n = 0};
    PL_ASSERT(t->replaces_n <= PL_TRANSFER_IDS && t->holders_n <= PL_TRANSFER_IDS);
    for (size_t i = 0; i < t->replaces_n; i++)
        add_id(&gone, t->replaces[i]);
    for (size_t i = 0; i < t->holders_n; i++)
        add_id(&holders, t->holders[i]);
    const pl_err e = send_transfer(out, t, *m, &gone, &holders);
    if (pl_err_code(e) == PL_E_JSON_UNKNOWN && gone.n + holders.n > 0)
        gone.n = holders.n = 0; /* the source is of a release that keeps no count */
    else if (pl_err_code(e) == PL_E_REPLICA_LIMIT && holders.n > 0)
        PL_TRY(add_outdated(&gone, &holders, t));
    else
        return e;
    pl_transfer_reply_free(out);
    *out = (struct pl_transfer_reply){0};
    return send_transfer(out, t, *m, &gone, &holders);
}

/* ---- Sealing and receiving ------------------------------------------------------------------- */

static pl_err seal(struct pl_transfer_reply *out, struct pl_transfer *t)
{
    struct pl_transfer_reply offer PL_CLEANUP(pl_transfer_reply_free) = {0};
    struct owner owner = {0};
    PL_TRY(read_owner(&owner, t));
    PL_TRY(ask(&offer, t->hsm, &t->target, "/v1/import-key", (struct pl_span){0}));
    struct pl_api_transfer m = {.offer = reply_text(&offer),
                                .has_owner = true,
                                .has_owner_name = true,
                                .owner_name = owner.name,
                                .has_statements = t->statements.n > 0,
                                .statements = t->statements};
    memcpy(m.owner, owner.at_target, sizeof(m.owner));
    memcpy(m.vault_id, t->target.vault_id, sizeof(m.vault_id));
    return send_counted(out, t, &m);
}

pl_err pl_transfer_run(struct pl_transfer *t)
{
    struct pl_transfer_reply sealed PL_CLEANUP(pl_transfer_reply_free) = {0};
    struct pl_transfer_reply received PL_CLEANUP(pl_transfer_reply_free) = {0};
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    struct pl_api_transferred parcel;
    struct pl_api_created created;
    PL_TRY(seal(&sealed, t));
    PL_TRY(pl_parse(&sealed.parsed, PL_API_transferred, &parcel, reply_text(&sealed)));
    const struct pl_api_create m = {
        .has_parcel = true, .parcel = parcel.parcel, .policy = parcel.policy, .type = parcel.type};
    PL_TRY(pl_api_write_create(&body, &m));
    PL_TRY(ask(&received, t->hsm, &t->target, "/v1/keys", pl_wr_span(&body)));
    PL_TRY(pl_parse(&received.parsed, PL_API_created, &created, reply_text(&received)));
    return set_entry(t, created.statement, &received.signer);
}
