#include "client/ask.h"
#include "client/records/kinds/wanted.h"
#include "client/update.h"
#include "policy/change.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

void pl_update_free(struct pl_update *u)
{
    for (size_t i = 0; i < u->vaults; i++) {
        pl_policy_free(u->at[i].was);
        pl_policy_free(u->at[i].next);
    }
    *u = (struct pl_update){0};
}

static struct pl_update_seat *seat_of(const struct pl_reply *reply)
{
    return &((struct pl_update *)reply->ask->user)->at[reply->i];
}

/* ---- what stands ---- */

static pl_err take_policy(struct pl_reply *reply)
{
    struct pl_update_seat *s = seat_of(reply);
    struct pl_api_policy m;
    PL_TRY(pl_api_read_policy(&m, &reply->in));
    pl_policy_free(s->was);
    PL_TRY(pl_policy_load(&s->was, reply->app->crypto, m.policy, NULL));
    PL_REQUIRE(memcmp(pl_policy_sha256(s->was), m.policy_sha256, 32) == 0, VAULT_ANSWER);
    PL_REQUIRE(m.version > 0, VAULT_ANSWER);
    s->version = m.version;
    s->restrictions = m.restrictions;
    s->pending = m.pending;
    return PL_OK;
}

pl_err pl_update_begin(struct pl_update *u, struct pl_app *app, const struct pl_recover_order *key)
{
    struct pl_descriptor_info *info = malloc(sizeof(*info));
    PL_REQUIRE(info, NO_MEMORY);
    pl_err e = pl_descriptor_info(info, app, key->descriptor, key->descriptor_bytes);
    if (e == PL_OK) {
        *u = (struct pl_update){.k = info->k, .n = (unsigned)info->vaults, .vaults = info->vaults};
        for (size_t i = 0; i < u->vaults; i++)
            memcpy(u->at[i].vault_id, info->vault[i].place.vault_id, 32);
        pl_descriptor_follow(info, key->anchor);
        snprintf(u->name, sizeof(u->name), "%s", info->name);
    }
    for (size_t i = 0; e == PL_OK && i < u->vaults; i++) {
        u->at[i].successor = memcmp(u->at[i].vault_id, info->vault[i].place.vault_id, 32) != 0;
        memcpy(u->at[i].vault_id, info->vault[i].place.vault_id, 32);
        memcpy(u->at[i].handle, info->vault[i].handle, 16);
    }
    free(info);
    return e;
}

pl_err pl_update_read(struct pl_update *u, struct pl_app *app, const struct pl_recover_order *key,
                      bool needs_all, struct pl_report *report)
{
    struct pl_recover_order order = *key;
    struct pl_report own;
    report = report ? report : &own;
    order.approvals = 0; /* they are of the change, not of looking */
    PL_TRY(pl_update_begin(u, app, key));
    const struct pl_ask ask = {
        .method = "GET", .rest = "/policy", .needs_all = needs_all, .take = take_policy, .user = u};
    return pl_one_answered(pl_ask_each(app, &order, &ask, NULL, report), report);
}

/* ---- what it becomes ---- */

pl_err pl_update_plan(struct pl_update *u, struct pl_crypto *c, enum pl_op op,
                      struct pl_span document, struct pl_refusal *why)
{
    struct pl_refusal at = {.pointer = ""};
    pl_err first = PL_OK;
    size_t good = 0;
    u->op = op;
    u->document = document;
    for (size_t i = 0; i < u->vaults; i++) {
        struct pl_update_seat *s = &u->at[i];
        if (!s->was)
            continue;
        s->act = (struct pl_act){.op = op, .policy_version = s->version};
        memcpy(s->act.vault_id, s->vault_id, 32);
        memcpy(s->act.handle, s->handle, 16);
        memcpy(s->act.policy_sha256, pl_policy_sha256(s->was), 32);
        pl_policy_free(s->next);
        s->why = pl_change_next(&s->next, c, &s->act, document, s->was, &at);
        good += s->why == PL_OK;
        if (s->why == PL_OK || first != PL_OK)
            continue;
        first = s->why;
        if (why)
            *why = at;
    }
    return good ? PL_OK : first;
}

static pl_err check_co_owners(struct pl_app *app, const struct pl_policy *p,
                              const struct pl_policy *other, const char *name)
{
    uint8_t digest[2][32];
    if (!other || pl_same_co_owners(p, other, name))
        return PL_OK;
    PL_TRY(pl_policy_common(app->crypto, digest[0], pl_policy_text(p)));
    PL_TRY(pl_policy_common(app->crypto, digest[1], pl_policy_text(other)));
    if (memcmp(digest[0], digest[1], sizeof(digest[0])) != 0)
        return PL_OK;
    pl_app_say(app, "", "the vaults give an owner different keys; first run `pleiad policy set`");
    return PL_FAIL(CHANGE_ALONE);
}

pl_err pl_update_owner(const char **out, const struct pl_update *u, struct pl_app *app,
                       const struct pl_policy *p)
{
    const uint64_t owners = pl_policy_group(p, PL_GROUP_OWNER);
    *out = pl_policy_principal(p, (size_t)__builtin_ctzll(owners))->name;
    if (__builtin_popcountll(owners) == 1)
        return PL_OK;
    *out = NULL;
    for (const struct pl_update_seat *s = u->at; app->owner && s < u->at + u->vaults; s++) {
        uint8_t key[32];
        if (s->was != p && s->next != p)
            continue;
        PL_TRY(pl_owner_sha256_at(key, app, s->vault_id));
        *out = pl_owner_name(p, key);
    }
    PL_REQUIRE(*out, TRANSFER_OWNER);
    for (const struct pl_update_seat *s = u->at; s < u->at + u->vaults; s++) {
        PL_TRY(check_co_owners(app, p, s->was, *out));
        PL_TRY(check_co_owners(app, p, s->next, *out));
    }
    return PL_OK;
}

bool pl_update_due(const struct pl_update_seat *s)
{
    return s->next && !s->changed &&
           memcmp(pl_policy_sha256(s->next), pl_policy_sha256(s->was), 32) != 0;
}

pl_err pl_update_rests(const struct pl_update_seat *s)
{
    return s->pending ? PL_FAIL(KEYS_PENDING) : PL_OK;
}

static void leave(struct pl_update_seat *s, pl_err why)
{
    pl_policy_free(s->next);
    s->next = NULL;
    s->why = why;
}

/* Which policy most vaults have, or would have. */
struct common {
    uint8_t digest[PL_VAULTS_MAX][32]; /* pl_policy_common; zeros: none */
    size_t best, most;                 /* one that has it, and how many do */
};

static pl_err find_common(struct common *out, const struct pl_update *u, struct pl_crypto *c,
                          bool next)
{
    memset(out, 0, sizeof(*out));
    for (size_t i = 0; i < u->vaults; i++) {
        const struct pl_policy *p = next ? u->at[i].next : u->at[i].was;
        if (p)
            PL_TRY(pl_policy_common(c, out->digest[i], pl_policy_text(p)));
    }
    for (size_t i = 0; i < u->vaults; i++) {
        size_t n = 0;
        for (size_t k = 0; k < u->vaults; k++)
            n += memcmp(out->digest[i], out->digest[k], 32) == 0;
        if (!(next ? u->at[i].next : u->at[i].was) || n <= out->most)
            continue;
        out->best = i;
        out->most = n;
    }
    return PL_OK;
}

pl_err pl_update_alike(struct pl_update *u, struct pl_crypto *c)
{
    struct common is;
    PL_TRY(find_common(&is, u, c, true));
    PL_REQUIRE(is.most >= u->k, CHANGE_ALONE);
    for (size_t i = 0; i < u->vaults; i++)
        if (u->at[i].next && memcmp(is.digest[i], is.digest[is.best], 32) != 0)
            leave(&u->at[i], PL_FAIL(CHANGE_ALONE));
    return PL_OK;
}

pl_err pl_update_pass(struct pl_update *u, const bool over[static PL_VAULTS_MAX], pl_err why)
{
    size_t n = 0, others = 0;
    for (size_t i = 0; i < u->vaults; i++) {
        n += over[i];
        others += !over[i] && u->at[i].next;
    }
    if (n >= u->k || (n && !others))
        return why;
    for (size_t i = 0; i < u->vaults; i++)
        if (over[i])
            leave(&u->at[i], why);
    return PL_OK;
}

/* ---- the change ---- */

static pl_err take_changed(struct pl_reply *reply)
{
    struct pl_update_seat *s = seat_of(reply);
    struct pl_api_updated m;
    PL_TRY(pl_api_read_updated(&m, &reply->in));
    PL_REQUIRE(memcmp(m.handle, s->handle, 16) == 0, VAULT_ANSWER);
    PL_REQUIRE(memcmp(m.policy_sha256, pl_policy_sha256(s->next), 32) == 0, VAULT_ANSWER);
    PL_REQUIRE(m.version == s->version + 1, VAULT_ANSWER);
    s->version = m.version;
    s->pending = false; /* it answered when nobody could undo it any more */
    s->changed = true;
    return PL_OK;
}

pl_err pl_update_run(struct pl_update *u, struct pl_app *app, const struct pl_recover_order *key,
                     struct pl_report *report)
{
    bool has_it[PL_VAULTS_MAX] = {false};
    const struct pl_ask ask = {.method = "PUT",
                               .rest = "/policy",
                               .member = {{.name = "policy"}},
                               .meant = u,
                               .passed_over = has_it,
                               .needs_all = key->approvals > 0,
                               .take = take_changed,
                               .user = u};
    for (size_t i = 0; i < u->vaults; i++)
        has_it[i] = u->at[i].next && !pl_update_due(&u->at[i]);
    pl_err e = pl_ask_each(app, key, &ask, NULL, report);
    for (size_t i = 0; i < report->vaults; i++)
        if (u->at[i].pending && report->vault[i].step == PL_STEP_VERIFIED) {
            report->vault[i].why = pl_update_rests(&u->at[i]);
            e = PL_FAIL(KEYS_SOME);
        }
    return e;
}

/* ---- the journal ---- */

enum { JOURNAL_BYTES = PL_DOCUMENT_BYTES + 32768, REPLACED_MAX = 16 };

static const struct pl_api_change_vault *noted(const struct pl_api_change_journal *m,
                                               const struct pl_update_seat *s)
{
    return pl_change_noted(m, s->vault_id, s->handle);
}

bool pl_update_is_recorded(const struct pl_update *u, const struct pl_wanted *w)
{
    for (size_t i = 0; i < u->vaults; i++)
        if (noted(&w->change, &u->at[i]))
            return true;
    return false;
}

/* Did nobody else change anything since, by what vaults say that the journal knows? due: by those
 * alone where something is left to do; else all of them have to answer. */
static bool untouched(const struct pl_api_change_journal *m, const struct pl_update *u, bool due)
{
    for (const struct pl_update_seat *s = u->at; s < u->at + u->vaults; s++) {
        const struct pl_api_change_vault *v = due && !pl_update_due(s) ? NULL : noted(m, s);
        if (v && (!s->version || v->policy_version != s->version))
            return false;
    }
    return true;
}

/* What `old` knows of vaults that are silent now stays known; who was silent in an earlier change,
 * too, may have what that one replaced. */
static pl_err write_journal(struct pl_wr *out, const struct pl_update *u, struct pl_span document,
                            const uint8_t *replaced_now, const struct pl_api_change_journal *old)
{
    struct pl_api_change_vault v[PL_VAULTS_MAX];
    struct pl_span replaced[REPLACED_MAX + 1];
    struct pl_api_change_journal m = {.document = document, .vaults = {v, 0}};
    size_t n = 0;
    for (size_t i = 0; i < old->replaced.n; i++)
        if (!replaced_now || memcmp(old->replaced.v[i].p, replaced_now, 32) != 0)
            replaced[n++] = old->replaced.v[i];
    if (replaced_now)
        replaced[n++] = pl_span(replaced_now, 32);
    const size_t most = n < REPLACED_MAX ? n : REPLACED_MAX;
    m.replaced = (struct pl_spans){replaced + n - most, most}; /* the latest */
    for (size_t i = 0; i < u->vaults; i++) {
        const struct pl_update_seat *s = &u->at[i];
        const struct pl_api_change_vault *before = noted(old, s);
        struct pl_api_change_vault *to = &v[m.vaults.n];
        if (!s->version && !before)
            continue;
        /* 0: none that this change replaces, so that --resume leaves this vault behind, too */
        to->policy_version = !s->version ? before->policy_version : s->next ? s->version : 0;
        memcpy(to->vault_id, s->vault_id, 32);
        memcpy(to->handle, s->handle, 16);
        m.vaults.n++;
    }
    return pl_api_write_change_journal(out, &m);
}

/* So many say what is replaced that one does not lie: fewer could name a policy that somebody will
 * set later. */
pl_err pl_update_keep(const struct pl_update *u, struct pl_span document, struct pl_wanted *w)
{
    struct common was;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(JOURNAL_BYTES);
    struct pl_api_change_journal old = {0};
    if (pl_update_is_recorded(u, w))
        old = w->change;
    const bool more =
        old.vaults.n && pl_span_eq(old.document, document) && untouched(&old, u, true);
    if (!more && !untouched(&old, u, false))
        old.replaced.n = 0;
    old.vaults.n = more ? old.vaults.n : 0;
    PL_TRY(find_common(&was, u, w->crypto, false));
    if (more || was.most >= u->k)
        PL_TRY(write_journal(&text, u, document, more ? NULL : was.digest[was.best], &old));
    return pl_wanted_set_change(w, pl_wr_span(&text));
}

pl_err pl_update_overtaken(struct pl_update *u, const struct pl_wanted *w)
{
    bool over[PL_VAULTS_MAX] = {false};
    struct common was;
    PL_TRY(find_common(&was, u, w->crypto, false));
    for (size_t i = 0; i < u->vaults; i++) {
        const struct pl_update_seat *s = &u->at[i];
        over[i] = pl_update_due(s) &&
                  !pl_change_replaces(&w->change, noted(&w->change, s), s->version, was.digest[i]);
    }
    return pl_update_pass(u, over, PL_FAIL(CHANGE_OVERTAKEN));
}
