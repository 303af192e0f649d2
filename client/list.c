/* What vaults hold for this caller: listed page after page, and described. */
#include "client/hsm/round.h"
#include "client/vault_list/list.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    LIST_MAX = 65536, /* keys of one vault: it shall not use up the others' part */
    STALE = 60,       /* deadlines that are left once one vault is over */
    PAGES_MAX = 4096, /* of 256 keys each: as many as a vault holds */
};

/* Of one vault. */
struct shelf {
    struct pl_key_info *key;
    size_t n, cap, pages;
    uint64_t page; /* which is being read */
    bool listed;
    size_t asked; /* which key is being described */
    char path[96];
    char at_successor[PL_KEY_PREFIX_SIZE]; /* the key's path, if the descriptor's vault has gone */
};

struct list {
    const struct pl_list_order *o;
    struct pl_crypto *crypto;
    struct pl_replica vault[PL_VAULTS_MAX];
    struct pl_round_request request[PL_VAULTS_MAX];
    struct pl_vault_self self[PL_VAULTS_MAX];
    struct shelf v[PL_VAULTS_MAX];
    struct pl_report report;
    size_t total;
    int64_t until_ms; /* 0: no vault is over yet */
};

static pl_err add(struct list *l, struct shelf *v, struct pl_key_info **out)
{
    PL_REQUIRE(v->n < LIST_MAX, LIST_LONG);
    if (v->n == v->cap) {
        size_t cap = v->cap ? 2 * v->cap : 16;
        struct pl_key_info *more = realloc(v->key, cap * sizeof(*more));
        PL_REQUIRE(more, NO_MEMORY);
        v->key = more;
        v->cap = cap;
    }
    l->total++;
    *out = &v->key[v->n++];
    **out = (struct pl_key_info){0};
    return PL_OK;
}

/* Is this the vault that signed for the handle? At a successor, the path names the owner instead.
 */
static pl_err check_signer(const struct list *l, size_t i)
{
    uint8_t sha256[32];
    PL_TRY(pl_pub_sha256(l->crypto, sha256, &l->self[i].use[PL_USE_ATTESTATION]));
    PL_REQUIRE(*l->v[i].at_successor || memcmp(sha256, l->o->only->vault[i].signer_sha256, 32) == 0,
               ANCHOR_STATEMENT);
    return PL_OK;
}

static pl_err take_page(struct list *l, size_t at, struct pl_span body)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct shelf *v = &l->v[at];
    struct pl_api_key_page m;
    struct pl_key_info *k;
    PL_TRY(pl_parse(&parsed, PL_API_key_page, &m, body));
    for (size_t i = 0; i < m.keys.n; i++) {
        const struct pl_api_key_item *item = &m.keys.v[i];
        PL_TRY(add(l, v, &k));
        memcpy(k->vault_id, l->vault[at].place.vault_id, sizeof(k->vault_id));
        memcpy(k->handle, item->handle, sizeof(k->handle));
        snprintf(k->type, sizeof(k->type), "%s", item->type);
        snprintf(k->state, sizeof(k->state), "%s", item->state);
        k->policy_version = item->policy_version;
        k->pending = item->pending;
    }
    PL_REQUIRE(!m.has_next || m.next > v->page, VAULT_ANSWER); /* pages end */
    PL_REQUIRE(v->pages++ < PAGES_MAX, LIST_LONG);             /* and they may be empty */
    v->listed = !m.has_next;
    v->page = m.next;
    return PL_OK;
}

static void join_allowed(struct pl_key_info *k, const struct pl_spans *allowed)
{
    size_t at = 0;
    for (size_t i = 0; i < allowed->n && at < sizeof(k->allowed); i++)
        at += (size_t)snprintf(k->allowed + at, sizeof(k->allowed) - at, "%s%s", i ? "," : "",
                               (const char *)allowed->v[i].p);
}

static pl_err take_key(struct pl_key_info *k, struct pl_span body)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key m;
    PL_TRY(pl_parse(&parsed, PL_API_key, &m, body));
    PL_REQUIRE(memcmp(m.handle, k->handle, sizeof(m.handle)) == 0, VAULT_ANSWER);
    snprintf(k->type, sizeof(k->type), "%s", m.type);
    snprintf(k->state, sizeof(k->state), "%s", m.state);
    memcpy(k->policy_sha256, m.policy_sha256, sizeof(k->policy_sha256));
    k->policy_version = m.policy_version;
    k->pending = m.pending;
    k->generation = m.generation;
    k->index = m.index;
    k->created_earliest_s = m.created_earliest;
    k->created_latest_s = m.created_latest;
    k->exportable = m.exportable;
    k->custody = pl_api_custody_word(m.custody);
    k->origin = pl_api_origin_word(m.origin);
    k->memory = pl_api_memory_word(m.memory);
    join_allowed(k, &m.allowed);
    k->described = true;
    return PL_OK;
}

static pl_err take(struct list *l, size_t i, const struct pl_hsm_result *answer)
{
    struct shelf *v = &l->v[i];
    const struct pl_span body = pl_span(answer->bytes, answer->n);
    if (l->request[i].only_connect)
        return check_signer(l, i);
    return v->listed ? take_key(&v->key[v->asked++], body) : take_page(l, i, body);
}

/* Returns false when there is nothing more to ask this vault. */
static bool next_request(struct list *l, size_t i)
{
    struct shelf *v = &l->v[i];
    if (!v->listed)
        snprintf(v->path, sizeof(v->path), "/v1/keys?page=%" PRIu64, v->page);
    else if (*v->at_successor && v->asked < v->n)
        memcpy(v->path, v->at_successor, sizeof(v->at_successor));
    else if ((l->o->only || l->o->describe) && v->asked < v->n)
        pl_key_path(v->path, v->key[v->asked].handle, "");
    else
        return false;
    l->request[i] = (struct pl_round_request){.path = v->path};
    return true;
}

/* A vault that never comes to an end would withhold what the others said: once one of them is over,
 * the rest have sixty times the deadline. */
static bool answered(struct pl_round *r, size_t i)
{
    struct list *l = r->user;
    const struct pl_hsm_result *answer = r->answer[i];
    const bool refused = answer->status >= 400 && answer->status != 429;
    if (answer->error == PL_OK) {
        pl_round_reject(r, i, take(l, i, answer));
    } else if (refused && l->v[i].listed && !l->o->only) { /* a policy may allow listing alone */
        pl_round_accept(r, i);
        l->v[i].asked++;
    }
    const bool more = !r->report->vault[i].why && next_request(l, i);
    if (!more && !l->until_ms)
        l->until_ms = pl_now_ms() + STALE * (int64_t)r->deadline_ms;
    r->stop = l->until_ms && pl_now_ms() >= l->until_ms;
    return more;
}

static pl_err open_list(struct list *l, struct pl_app *app, const struct pl_list_order *o)
{
    struct pl_key_info *k;
    const size_t n = o->only ? o->only->vaults : o->places;
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = l->vault,
                                                   .vaults = pl_first_vaults(n),
                                                   .method = "GET",
                                                   .path = "/v1/keys",
                                                   .each = l->request,
                                                   .deadline_ms = o->deadline_ms ? o->deadline_ms
                                                                                 : PL_RECOVER_MS,
                                                   .need = 1,
                                                   .answered = answered,
                                                   .user = l,
                                                   .report = &l->report,
                                                   .self = l->self};
    PL_REQUIRE(o->anchor, ANCHOR_FORM);
    PL_REQUIRE(n > 0 && n <= PL_VAULTS_MAX, DESCRIPTOR_FORM);
    pl_app_say(app, "", "");
    l->crypto = app->crypto;
    for (size_t i = 0; i < n; i++) {
        if (!o->only) {
            l->vault[i].place = o->place[i];
            continue;
        }
        const struct pl_api_listed_vault *successor =
            pl_anchor_locate_info(&l->vault[i].place, o->anchor, o->only, i);
        if (successor || o->anchor->customer)
            pl_holder_prefix(l->v[i].at_successor, o->anchor, NULL, o->only->vault[i].handle,
                             successor);
        l->request[i].only_connect = l->v[i].listed = true;
        PL_TRY(add(l, &l->v[i], &k));
        memcpy(k->vault_id, l->vault[i].place.vault_id, sizeof(k->vault_id));
        memcpy(k->handle, o->only->vault[i].handle, sizeof(k->handle));
    }
    PL_TRY(pl_round_run_as(&r, app, o->anchor));
    const bool some = pl_answered(&l->report) > 0 || (!o->only && l->total > 0);
    return some ? PL_OK : PL_FAIL(RECOVER_FEW);
}

static pl_err gather(const struct list *l, struct pl_key_info **out, size_t *out_n)
{
    size_t n = 0;
    *out = l->total ? calloc(l->total, sizeof(**out)) : NULL;
    PL_REQUIRE(*out || !l->total, NO_MEMORY);
    for (size_t i = 0; i < l->report.vaults; i++)
        for (size_t k = 0; k < l->v[i].n; k++)
            if (!l->o->only || l->v[i].key[k].described)
                (*out)[n++] = l->v[i].key[k];
    *out_n = n;
    return PL_OK;
}

pl_err pl_keys_list(struct pl_app *app, const struct pl_list_order *order, struct pl_key_info **out,
                    size_t *out_n, struct pl_report *report)
{
    *out = NULL;
    *out_n = 0;
    if (report)
        memset(report, 0, sizeof(*report));
    struct list *l = calloc(1, sizeof(*l));
    PL_REQUIRE(l, NO_MEMORY);
    l->o = order;
    pl_err e = open_list(l, app, order);
    if (e == PL_OK)
        e = gather(l, out, out_n);
    if (report)
        *report = l->report;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++)
        free(l->v[i].key);
    free(l);
    return e;
}
