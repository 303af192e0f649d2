#include "client/update.h"
#include "client/ask.h"
#include "client/split.h"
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
    s->pending = m.pending;
    return PL_OK;
}

pl_err pl_update_begin(struct pl_update *u, struct pl_app *app, const struct pl_recover_order *key)
{
    struct pl_descriptor_info *info = malloc(sizeof(*info));
    PL_REQUIRE(info, NO_MEMORY);
    pl_err e = pl_descriptor_info(info, app, key->descriptor, key->descriptor_bytes);
    if (e == PL_OK) {
        *u = (struct pl_update){.k = info->k, .n = info->n, .vaults = info->vaults};
        snprintf(u->name, sizeof(u->name), "%s", info->name);
    }
    for (size_t i = 0; e == PL_OK && i < u->vaults; i++) {
        memcpy(u->at[i].vault_id, info->vault[i].place.vault_id, 32);
        memcpy(u->at[i].handle, info->vault[i].handle, 16);
    }
    free(info);
    return e;
}

pl_err pl_update_read(struct pl_update *u, struct pl_app *app, const struct pl_recover_order *key,
                      struct pl_report *report)
{
    struct pl_recover_order order = *key;
    struct pl_report own;
    report = report ? report : &own;
    order.approvals = 0; /* they are of the change, not of looking */
    PL_TRY(pl_update_begin(u, app, key));
    const struct pl_ask ask = {.method = "GET", .rest = "/policy", .take = take_policy, .user = u};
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

struct journal {
    struct pl_wr text;
    struct pl_api_change_journal m;
    void *scratch;
};
static void journal_end(struct journal *j)
{
    free(j->scratch);
    pl_wr_free(&j->text);
}

static pl_err journal_path(char out[static PL_SPLIT_PATH], const char *descriptor)
{
    int n = snprintf(out, PL_SPLIT_PATH, "%s.change", descriptor);
    PL_REQUIRE(n > 7 && n < PL_SPLIT_PATH - 32, FILE_MISSING);
    return PL_OK;
}

/* What the journal says of the key at this vault; NULL: nothing. */
static const struct pl_api_change_vault *noted(const struct pl_api_change_journal *m,
                                               const struct pl_update_seat *s)
{
    for (const struct pl_api_change_vault *v = m->vaults.v; v < m->vaults.v + m->vaults.n; v++)
        if (memcmp(v->vault_id, s->vault_id, 32) == 0 && memcmp(v->handle, s->handle, 16) == 0)
            return v;
    return NULL;
}

/* FILE_MISSING also where it is of another key, whose descriptor had this path. */
static pl_err read_journal(struct journal *j, const struct pl_update *u, const char *path)
{
    size_t room = pl_api_scratch(PL_API_change_journal) + 64;
    j->text = pl_wr_heap(JOURNAL_BYTES);
    PL_TRY(pl_file_read(&j->text, path, JOURNAL_BYTES));
    j->scratch = malloc(room);
    PL_REQUIRE(j->scratch, NO_MEMORY);
    struct pl_arena scratch = pl_arena(j->scratch, room);
    struct pl_api_in in = {.body = pl_wr_span(&j->text), .scratch = &scratch};
    PL_REQUIRE(pl_api_read_change_journal(&j->m, &in) == PL_OK, JOURNAL_FORM);
    for (size_t i = 0; i < u->vaults; i++)
        if (noted(&j->m, &u->at[i]))
            return PL_OK;
    return PL_FAIL(FILE_MISSING);
}

static bool is_replaced(const struct pl_api_change_journal *m, const uint8_t digest[static 32])
{
    for (size_t i = 0; i < m->replaced.n; i++)
        if (memcmp(m->replaced.v[i].p, digest, 32) == 0)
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
static pl_err write_journal(struct pl_wr *out, const struct pl_update *u,
                            const uint8_t *replaced_now, const struct pl_api_change_journal *old)
{
    struct pl_api_change_vault v[PL_VAULTS_MAX];
    struct pl_span replaced[REPLACED_MAX + 1];
    struct pl_api_change_journal m = {.document = u->document, .vaults = {v, 0}};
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

static pl_err forget(const char *path)
{
    pl_file_drop_torn(path);
    if (unlink(path) != 0)
        return errno == ENOENT ? PL_OK : pl_file_err(errno);
    return pl_folder_sync(path);
}

/* So many say what is replaced that one does not lie: fewer could name a policy that somebody will
 * set later. */
pl_err pl_update_keep(const struct pl_update *u, struct pl_crypto *c, const char *descriptor,
                      bool *out_kept)
{
    char path[PL_SPLIT_PATH];
    struct common was;
    struct journal old PL_CLEANUP(journal_end) = {.scratch = NULL};
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(JOURNAL_BYTES);
    PL_TRY(journal_path(path, descriptor));
    if (read_journal(&old, u, path) != PL_OK) /* there is none, or one that says nothing */
        old.m = (struct pl_api_change_journal){0};
    const bool more =
        old.m.vaults.n && pl_span_eq(old.m.document, u->document) && untouched(&old.m, u, true);
    if (!more && !untouched(&old.m, u, false))
        old.m.replaced.n = 0;
    old.m.vaults.n = more ? old.m.vaults.n : 0;
    PL_TRY(find_common(&was, u, c, false));
    *out_kept = more || was.most >= u->k;
    if (!*out_kept)
        return forget(path);
    PL_TRY(write_journal(&w, u, more ? NULL : was.digest[was.best], &old.m));
    return pl_file_write(path, pl_wr_span(&w), 0600, PL_FILE_REPLACE);
}

pl_err pl_update_lock(int *out_fd, const char *descriptor)
{
    *out_fd = open(descriptor, O_RDWR | O_CLOEXEC); /* NFS locks no other */
    if (*out_fd < 0)
        *out_fd = open(descriptor, O_RDONLY | O_CLOEXEC);
    if (*out_fd < 0)
        return pl_file_err(errno);
    /* Where files cannot be locked there is none. */
    PL_REQUIRE(flock(*out_fd, LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK, DESCRIPTOR_BUSY);
    return PL_OK;
}

pl_err pl_update_forget(const char *descriptor)
{
    char path[PL_SPLIT_PATH];
    PL_TRY(journal_path(path, descriptor));
    return forget(path);
}

pl_err pl_update_kept(struct pl_wr *document, const struct pl_update *u, const char *descriptor)
{
    char path[PL_SPLIT_PATH];
    struct journal j PL_CLEANUP(journal_end) = {.scratch = NULL};
    PL_TRY(journal_path(path, descriptor));
    PL_TRY(read_journal(&j, u, path));
    *document = pl_wr_heap(PL_DOCUMENT_BYTES);
    pl_wr_bytes(document, j.m.document);
    return pl_wr_end(document);
}

pl_err pl_update_overtaken(struct pl_update *u, struct pl_crypto *c, const char *descriptor)
{
    char path[PL_SPLIT_PATH];
    bool over[PL_VAULTS_MAX] = {false};
    struct common was;
    struct journal j PL_CLEANUP(journal_end) = {.scratch = NULL};
    PL_TRY(journal_path(path, descriptor));
    PL_TRY(read_journal(&j, u, path));
    PL_TRY(find_common(&was, u, c, false));
    for (size_t i = 0; i < u->vaults; i++) {
        const struct pl_update_seat *s = &u->at[i];
        const struct pl_api_change_vault *v = noted(&j.m, s);
        over[i] = pl_update_due(s) &&
                  (v ? v->policy_version != s->version : !is_replaced(&j.m, was.digest[i]));
    }
    return pl_update_pass(u, over, PL_FAIL(CHANGE_OVERTAKEN));
}
