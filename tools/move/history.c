/* Moves one secret of version 2 through the agent's route `restore` (daemons/agent/kv/restore.c).
 * The newest value goes first, so that no client of the agent takes an older one for current. */
#include "tools/move/move.h"

#include <signal.h>
#include <string.h>

#define REMEDY                                                                                     \
    "; to erase the agent's and take Vault's, run `pleiad kv delete --all` on it with the "       \
    "agent's --dir, and repeat the move"

struct secret {
    struct move *m;
    struct move_address at;
    struct move_answer metadata; /* Vault's */
    struct kv_secret old, new;
    bool is_copy;        /* no client has changed it at the agent */
    uint32_t undeleting; /* the version that an interrupted run may have left undeleted in Vault */
};

static void secret_free(struct secret *s)
{
    move_answer_free(&s->metadata);
    kv_secret_free(&s->old);
    kv_secret_free(&s->new);
}

static struct move_address route(const struct secret *s, const char *name)
{
    return (struct move_address){.mount = s->at.mount, name, s->at.name};
}

/* ---- Reading both sides ---------------------------------------------------------------------- */

static pl_err read_histories(struct secret *s)
{
    struct move_answer a PL_CLEANUP(move_answer_free) = {0};
    kv_secret_free(&s->old);
    kv_secret_free(&s->new);
    PL_TRY(move_get(&s->metadata, &s->m->vault, route(s, "metadata/")));
    if (!s->metadata.data)
        return TRANSIT_INVALID("Vault lists it, but has no metadata for it; repeat the command");
    PL_TRY(kv_history_read(&s->old, s->metadata.data));
    PL_TRY(move_get(&a, &s->m->agent, route(s, "metadata/")));
    return a.data ? kv_history_read(&s->new, a.data) : PL_OK;
}

static pl_err read_mark(struct secret *s)
{
    struct move_answer a PL_CLEANUP(move_answer_free) = {0};
    PL_TRY(s->new.exists ? move_get(&a, &s->m->agent, route(s, "restore/")) : PL_OK);
    s->is_copy = a.data && kv_history_continues(&s->old, &s->new);
    return s->is_copy ? transit_number(&s->undeleting, a.data, "undeleting") : PL_OK;
}

static pl_err read_value(struct pl_wr *out, const struct secret *s, struct move_server *server,
                         uint32_t version)
{
    struct move_answer a PL_CLEANUP(move_answer_free) = {0};
    char query[32];
    snprintf(query, sizeof(query), "?version=%u", version);
    PL_TRY(move_get(&a, server,
                    (struct move_address){.mount = s->at.mount, "data/", s->at.name, query}));
    return move_answer_value(out, &a, true);
}

/* ---- Comparing ------------------------------------------------------------------------------- */

static bool lacks_value(const struct secret *s, const struct kv_version *v)
{
    const struct kv_version *copy = kv_version_find(&s->new, v->number);
    return !v->destroyed && (!copy || copy->destroyed);
}

static size_t lacking_deleted(const struct secret *s)
{
    size_t n = 0;
    for (const struct kv_version *v = s->old.version; v < s->old.version + s->old.versions; v++)
        n += lacks_value(s, v) && !kv_version_is_readable(v);
    return n;
}

/* Whether the version is readable in Vault, although it was deleted when the agent learnt of it and
 * its value never arrived. An interrupted --undelete leaves that state, and so does a person. */
static bool is_revived(const struct secret *s, uint32_t number)
{
    const struct kv_version *old = kv_version_find(&s->old, number);
    const struct kv_version *new = kv_version_find(&s->new, number);
    return old && new && kv_version_is_readable(old) &&
           old->created_us ==
               new->created_us &&new->destroyed &&new->deleted_us &&new->deleted_us !=
               old->deleted_us;
}

/* --undelete gives a version in Vault a later time of deletion than the one that was copied. */
static bool is_same_version(const struct kv_version *old, const struct kv_version *new)
{
    if (old->number != new->number || old->created_us != new->created_us ||
        (old->destroyed && !new->destroyed))
        return false;
    if (kv_version_is_readable(old) || kv_version_is_readable(new))
        return !new->destroyed && old->deleted_us == new->deleted_us;
    return !old->deleted_us == !new->deleted_us;
}

static bool is_same_history(const struct kv_secret *old, const struct kv_secret *new)
{
    bool same =
        new->exists && old->created_us == new->created_us && old->updated_us == new->updated_us &&
        old->current == new->current && old->oldest == new->oldest &&
        old->versions == new->versions &&kv_settings_equal(&old->settings, &new->settings) &&
        (old->custom == new->custom || json_equal(old->custom, new->custom));
    for (size_t i = 0; same && i < old->versions; i++)
        same = is_same_version(&old->version[i], &new->version[i]);
    return same;
}

static pl_err compare_values(bool *out_same, const struct secret *s)
{
    *out_same = true;
    for (size_t i = 0; *out_same && i < s->old.versions; i++) {
        struct pl_wr old PL_CLEANUP(pl_wr_free) = {0}, new PL_CLEANUP(pl_wr_free) = {0};
        if (!kv_version_is_readable(&s->old.version[i]))
            continue;
        PL_TRY(read_value(&old, s, &s->m->vault, s->old.version[i].number));
        PL_TRY(read_value(&new, s, &s->m->agent, s->old.version[i].number));
        *out_same = pl_span_eq(pl_wr_span(&old), pl_wr_span(&new));
    }
    return PL_OK;
}

/* ---- Copying --------------------------------------------------------------------------------- */

/* Sends Vault's metadata, with a version's value or with a version that is about to be undeleted.
 */
static pl_err restore(const struct secret *s, uint32_t version, struct pl_span value)
{
    struct move_answer a PL_CLEANUP(move_answer_free) = {0};
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(MOVE_ANSWER_MAX);
    pl_wr_str(&body, value.n ? "{\"version\":" : "{\"undeleting\":");
    pl_wr_decimal(&body, version);
    pl_wr_str(&body, value.n ? ",\"data\":" : "");
    pl_wr_bytes(&body, value);
    pl_wr_str(&body, ",\"metadata\":");
    PL_REQUIRE(transit_json_write(&body, s->metadata.data), NO_MEMORY);
    pl_wr_u8(&body, '}');
    PL_TRY(pl_wr_end(&body));
    const pl_err e = move_call(&a, &s->m->agent, route(s, "restore/"), pl_wr_span(&body));
    /* An earlier attempt has arrived. The values are compared at the end. */
    return move_agent_refuses(&a, MOVE_HAS_VALUE) ? PL_OK : e;
}

static pl_err change_in_vault(const struct secret *s, const char *action, uint32_t version)
{
    struct move_answer a PL_CLEANUP(move_answer_free) = {0};
    return move_post(&a, &s->m->vault, route(s, action),
                     json_pack("{s[I]}", "versions", (json_int_t)version));
}

static pl_err delete_again(const struct secret *s, uint32_t version)
{
    return agent_explain(change_in_vault(s, "delete/", version),
                         "version %u of %s%s may be undeleted in Vault until the move is repeated "
                         "with --undelete: %s",
                         version, s->at.mount, s->at.name, agent_detail());
}

/* Vault shows a deleted value only after it is undeleted. The first call changes nothing, and
 * proves that the token may delete. The agent then stores which version is undeleted, so that the
 * next run deletes it again if this one is killed. */
static pl_err copy_deleted(const struct secret *s, uint32_t version)
{
    struct pl_wr value PL_CLEANUP(pl_wr_free) = {0};
    char why[AGENT_DETAIL_SIZE];
    sigset_t all, before;
    PL_TRY(change_in_vault(s, "delete/", version));
    PL_TRY(restore(s, version, (struct pl_span){0}));
    sigfillset(&all); /* a signal such as Ctrl-C waits until the version is deleted again */
    pthread_sigmask(SIG_BLOCK, &all, &before);
    pl_err e = change_in_vault(s, "undelete/", version);
    if (e == PL_OK)
        e = read_value(&value, s, &s->m->vault, version);
    snprintf(why, sizeof(why), "%s", agent_detail());
    const pl_err deleted = delete_again(s, version);
    if (deleted != PL_OK) /* a waiting signal would end the command before its report */
        tool_note(s->m->t,
                  "version %u of a secret in %s may be undeleted in Vault; repeat the command",
                  version, s->at.mount);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    PL_TRY(deleted);
    if (e == PL_OK)
        return restore(s, version, pl_wr_span(&value));
    PL_TRY(restore(s, 0, (struct pl_span){0}));
    return agent_explain(e, "%s", why);
}

static pl_err copy(const struct secret *s, bool undeletes)
{
    bool sent = false;
    for (size_t i = s->old.versions; i-- > 0;) {
        struct pl_wr value PL_CLEANUP(pl_wr_free) = {0};
        const struct kv_version *v = &s->old.version[i];
        if (!lacks_value(s, v) || !kv_version_is_readable(v))
            continue;
        PL_TRY(read_value(&value, s, &s->m->vault, v->number));
        PL_TRY(restore(s, v->number, pl_wr_span(&value)));
        sent = true;
    }
    PL_TRY(sent ? PL_OK : restore(s, 0, (struct pl_span){0}));
    for (size_t i = s->old.versions; undeletes && i-- > 0;) {
        const struct kv_version *v = &s->old.version[i];
        if (lacks_value(s, v) && !kv_version_is_readable(v))
            PL_TRY(copy_deleted(s, v->number));
    }
    return PL_OK;
}

static pl_err report(const struct secret *s, enum move_outcome outcome)
{
    const size_t lacking = lacking_deleted(s);
    bool same = outcome == MOVE_PLANNED;
    if (!same && is_same_history(&s->old, &s->new))
        PL_TRY(compare_values(&same, s));
    if (!same && outcome == MOVE_MOVED)
        move_report(s->m, MOVE_DIFFERS, s->at, "it changed while it was moved; repeat the command");
    else if (!same || (lacking && s->new.exists && !s->is_copy))
        move_report(
            s->m, MOVE_DIFFERS, s->at,
            s->old.created_us == s->new.created_us
                ? "it has been changed at the agent since it was moved" REMEDY
                : "the agent has another secret at this path; to keep both, move this mount "
                  "elsewhere with --rename" REMEDY);
    else
        move_report(s->m, outcome, s->at, NULL);
    if (same && lacking && !tool_flag(s->m->t, "undelete"))
        return TRANSIT_INVALID("the values of its deleted versions (%zu) count as destroyed at the "
                               "agent; --undelete moves them",
                               lacking);
    return PL_OK;
}

/* ---- After an interrupted --undelete --------------------------------------------------------- */

static void report_version(const struct secret *s, enum move_outcome outcome, uint32_t version,
                           const char *text)
{
    char reason[AGENT_DETAIL_SIZE];
    snprintf(reason, sizeof(reason), "version %u %s", version, text);
    move_report(s->m, outcome, s->at, reason);
}

/* Any change at the agent removes the mark, so these may also be left from an interrupted run. */
static void report_unmarked(const struct secret *s)
{
    for (const struct kv_version *v = s->old.version; v < s->old.version + s->old.versions; v++)
        if (v->number != s->undeleting && is_revived(s, v->number))
            report_version(s, s->is_copy ? MOVE_NOTE : MOVE_LEFT, v->number,
                           "was deleted when it was moved, and is readable in Vault now; if an "
                           "interrupted --undelete left it so, run `vault kv delete -versions` on "
                           "it before anything else");
}

/* Vault is changed only under --undelete, and never without naming the version. */
static pl_err finish_undeleting(struct secret *s)
{
    if (!tool_flag(s->m->t, "undelete"))
        return TRANSIT_INVALID("an interrupted run left version %u undeleted in Vault; repeat the "
                               "command with --undelete, which deletes it again",
                               s->undeleting);
    PL_TRY(s->m->dry_run ? PL_OK : delete_again(s, s->undeleting));
    report_version(s, MOVE_NOTE, s->undeleting,
                   s->m->dry_run ? "was left undeleted in Vault by an interrupted run, and would "
                                   "be deleted again"
                                 : "was left undeleted in Vault by an interrupted run, and has "
                                   "been deleted again");
    return read_histories(s);
}

static pl_err move_secret(struct move *m, const char *mount, const char *name, bool may_undelete)
{
    struct secret s PL_CLEANUP(secret_free) = {.m = m, {.mount = mount, .name = name}};
    PL_TRY(read_histories(&s));
    PL_TRY(read_mark(&s));
    if (!may_undelete) {
        move_report_error(m, s.at, move_settings_check(&s.metadata));
        report_unmarked(&s);
    }
    PL_TRY(is_revived(&s, s.undeleting) ? finish_undeleting(&s) : PL_OK);
    const bool undeletes = tool_flag(m->t, "undelete") && lacking_deleted(&s);
    const bool behind = !is_same_history(&s.old, &s.new) || undeletes || s.undeleting;
    if (!behind || (s.new.exists && !s.is_copy))
        return report(&s, MOVE_SAME);
    if (m->dry_run)
        return report(&s, MOVE_PLANNED);
    PL_TRY(copy(&s, undeletes && may_undelete));
    if (undeletes && !may_undelete) {
        PL_REQUIRE(json_array_append_new(m->deleted, json_pack("[ss]", mount, name)) == 0,
                   NO_MEMORY);
        return PL_OK;
    }
    s.is_copy = true;
    PL_TRY(read_histories(&s));
    return report(&s, MOVE_MOVED);
}

pl_err move_history(struct move *m, const char *mount, const char *name)
{
    return move_secret(m, mount, name, false);
}

void move_deleted_versions(struct move *m)
{
    if (json_array_size(m->deleted))
        move_announce(m);
    for (size_t i = 0; !m->stopped && i < json_array_size(m->deleted); i++) {
        const json_t *entry = json_array_get(m->deleted, i);
        const struct move_address at = {.mount = json_string_value(json_array_get(entry, 0)),
                                        .name = json_string_value(json_array_get(entry, 1))};
        move_report_error(m, at, move_secret(m, at.mount, at.name, true));
    }
}
