/* Which numbered holds a request leaves, and what they forbid. */
#include "vault/holds/numbered.h"

#include <string.h>

static bool is_numbered(const struct pl_roster *roster, const struct record *r)
{
    return pl_roster_numbers_holds(roster) && pl_copy_can_be_held(r);
}

static const struct pl_numbered *find_hold(const struct pl_vault *v, const uint8_t *handle,
                                           enum pl_numbered_subject subject)
{
    uint8_t tag[PL_HANDLE_BYTES];
    pl_numbered_tag(tag, v, handle);
    return pl_numbered_find(v, tag, subject);
}

static bool has_policy(const struct policy_ref *policy, const uint8_t common[static 32])
{
    return memcmp(policy->common, common, sizeof(policy->common)) == 0;
}

/* A copy that serves and has no heir has made its holds itself, even if a crash has cut the change
 * from the log. */
static bool may_have_missed(const struct record *r)
{
    return r->accepted == 0 || r->state != PL_STATE_ACTIVE;
}

static bool has_missed_policy(const struct pl_vault *v, const struct record *r)
{
    const struct pl_numbered *hold = find_hold(v, r->handle, PL_NUMBERED_POLICY);
    return hold && !has_policy(r->policy, hold->result) &&
           (may_have_missed(r) || find_hold(v, r->handle, PL_NUMBERED_NEWEST));
}

/* The minimum version that a restored copy has missed, as far as it has versions; otherwise 0. */
static uint32_t missed_min_version(const struct pl_vault *v, const struct record *r)
{
    const struct typed *typed = &r->birth.typed;
    const uint32_t level = pl_numbered_level(find_hold(v, r->handle, PL_NUMBERED_MIN_VERSION));
    if (!may_have_missed(r) || level <= typed->min_version)
        return 0;
    return level < typed->versions ? level : typed->versions;
}

bool pl_restored_copy_is_behind(const struct pl_vault *v, const struct record *r)
{
    return pl_numbered_level(find_hold(v, r->handle, PL_NUMBERED_FROZEN)) ||
           has_missed_policy(v, r) || missed_min_version(v, r);
}

/* Freezing a frozen copy would void the approvals to unfreeze it. */
bool pl_freeze_may_replace_deletion(const struct pl_vault *v, const struct pl_turn *t)
{
    const struct record *r = t->record;
    if (t->call.op != PL_OP_FREEZE || !is_numbered(t->roster, r) || !t->roster->m.has_restored)
        return false;
    return (r->state == PL_STATE_ACTIVE || r->birth.awaits_confirmation) &&
           !pl_copy_is_stopped(v, r);
}

void pl_numbered_count_statement(struct pl_turn *t, struct pl_crypto *c,
                                 const struct pl_statement *s)
{
    const bool names = pl_statement_names_restrictions(c, s, &t->act);
    t->naming_restrictions += names && t->asked == PL_OP_UPDATE_POLICY;
    t->has_uncounted_approval |= !names && s->typ == PL_TYP_APPROVAL;
}

/* ---- What holds forbid ----------------------------------------------------------------------- */

/* The share of this vault that a new share says that it replaces, or NULL. */
static const struct record *find_predecessor(const struct pl_vault *v, const struct pl_turn *t)
{
    uint8_t handle[PL_HANDLE_BYTES];
    if (t->call.op != PL_OP_CREATE || t->received || t->change.birth.type != PL_KEY_RAW_SHARE ||
        pl_unb64u_exact(handle, sizeof(handle), t->call.item) != PL_OK)
        return NULL;
    const struct record *r = pl_vault_find(v, handle);
    return is_numbered(t->roster, r) && r->birth.type == PL_KEY_RAW_SHARE ? r : NULL;
}

/* With the same policy, whoever can freeze the heir can also freeze its predecessor. */
static pl_err check_heir(struct pl_turn *t, const struct record *predecessor)
{
    if (!has_policy(t->policy, predecessor->policy->common))
        return pl_turn_refuse(t, PL_FAIL(POLICY_VERSION),
                              "the secret has got another policy meanwhile; repeat the reshare");
    if (predecessor->state != PL_STATE_ACTIVE)
        return pl_turn_refuse(t, PL_FAIL(STATE),
                              "the secret was frozen or deleted meanwhile, so it keeps its shares");
    return PL_OK;
}

static bool undoes_restriction(const struct pl_turn *t)
{
    const enum pl_op op = t->asked;
    if (op == PL_OP_ROTATE)
        return t->version && t->version < t->record->birth.typed.min_version;
    return op == PL_OP_UNFREEZE || op == PL_OP_RESTORE || op == PL_OP_PROMOTE ||
           (op == PL_OP_UPDATE_POLICY && !t->facts.narrows);
}

pl_err pl_numbered_check(const struct pl_vault *v, struct pl_turn *t)
{
    /* Its requester could otherwise keep an approval valid through every restriction. One from
     * before the team's upgrade names no count either, and lasts until the next restriction. */
    if (t->has_uncounted_approval && pl_copy_can_be_held(t->record) && undoes_restriction(t) &&
        t->record->birth.counts_strictly)
        return pl_turn_refuse(
            t, PL_FAIL(STATEMENT_TARGET),
            "the approval does not name the key's restrictions; request it again");
    const struct record *predecessor = find_predecessor(v, t);
    if (predecessor)
        return check_heir(t, predecessor);
    if (t->asked == PL_OP_UNFREEZE && is_numbered(t->roster, t->record))
        PL_REQUIRE(!has_missed_policy(v, t->record), POLICY_MISSED);
    return PL_OK;
}

/* ---- One entry's holds ----------------------------------------------------------------------- */

struct draft {
    struct pl_vault *vault;
    struct pl_interval now;
    size_t limit; /* of the table, for this caller */
    uint8_t tag[PL_HANDLE_BYTES];
    struct pl_numbered hold[NUMBERED_PER_ENTRY];
    size_t n;
};

/* The vault's own clock is the middle of the interval. */
static uint64_t clock_of(struct pl_interval now)
{
    if (now.earliest_s <= 0)
        return 1;
    const int64_t doubt_s = now.latest_s == INT64_MAX ? 0 : now.latest_s - now.earliest_s;
    return (uint64_t)(now.earliest_s + doubt_s / 2);
}

static struct pl_numbered *append(struct draft *d, const uint8_t *tag,
                                  enum pl_numbered_subject subject)
{
    PL_ASSERT(d->n < NUMBERED_PER_ENTRY);
    struct pl_numbered *h = &d->hold[d->n++];
    *h = (struct pl_numbered){.subject = (uint8_t)subject};
    memcpy(h->tag, tag, sizeof(h->tag));
    return h;
}

/* A full table takes no further hold, but its holds can still be replaced. */
static void add(struct draft *d, const uint8_t *tag, enum pl_numbered_subject subject,
                struct pl_span result)
{
    const struct pl_numbered *old = pl_numbered_find(d->vault, tag, subject);
    if (!old && d->vault->numbered.n + d->n >= d->limit)
        return;
    struct pl_numbered *h = append(d, tag, subject);
    h->number = clock_of(d->now);
    if (old && old->number >= h->number)
        h->number = old->number + 1;
    memcpy(h->result, result.p, result.n);
}

static void add_level(struct draft *d, enum pl_numbered_subject subject, uint32_t level)
{
    uint8_t bytes[sizeof(level)];
    struct pl_wr w = pl_wr_fixed(bytes, sizeof(bytes));
    pl_wr_be32(&w, level);
    add(d, d->tag, subject, PL_ARR(bytes));
}

static struct change entry_of(struct pl_wr *holds, const struct draft *d)
{
    for (size_t i = 0; i < d->n; i++)
        pl_numbered_write(holds, &d->hold[i]);
    return (struct change){.kind = PL_ENTRY_NUMBERED, .now = d->now, .numbered = pl_wr_span(holds)};
}

static pl_err log_draft(const struct draft *d, const struct pl_log *log, bool narrows)
{
    uint8_t bytes[NUMBERED_PER_ENTRY * PL_NUMBERED_BYTES];
    struct pl_wr holds = pl_wr_fixed(bytes, sizeof(bytes));
    struct change ch = entry_of(&holds, d);
    return d->n ? pl_vault_make(d->vault, log, &ch, narrows) : PL_OK;
}

pl_err pl_numbered_note_revival(struct pl_vault *v, const struct pl_log *log,
                                struct pl_interval now, const struct record *r)
{
    struct draft d = {.vault = v, .now = now, .limit = PL_LIMIT_NUMBERED_HOLDS};
    if (!is_numbered(pl_chain_head(&v->rosters), r))
        return PL_OK;
    pl_numbered_tag(d.tag, v, r->handle);
    add_level(&d, PL_NUMBERED_DELETED, 0);
    return log_draft(&d, log, false);
}

/* ---- New copies ------------------------------------------------------------------------------ */

static void add_heir(struct draft *d, const uint8_t handle[static PL_HANDLE_BYTES])
{
    const struct pl_numbered *newest = pl_numbered_find(d->vault, d->tag, PL_NUMBERED_NEWEST);
    uint8_t link[2 * PL_HANDLE_BYTES];
    if (d->vault->numbered.n + 2 > d->limit)
        return;
    memcpy(link, d->tag, PL_HANDLE_BYTES);
    memcpy(link + PL_HANDLE_BYTES, newest ? newest->result : d->tag, PL_HANDLE_BYTES);
    add(d, handle, PL_NUMBERED_HEIR, PL_ARR(link));
    add(d, d->tag, PL_NUMBERED_NEWEST, pl_span(handle, PL_HANDLE_BYTES));
}

/* Other vaults have just vouched for a received copy, so a hold that contradicts it is from a time
 * when this vault had an earlier copy. That hold is removed, since a higher number would outrank
 * the holds of those vaults. */
static void remove_outdated(struct draft *d, const struct pl_turn *t)
{
    const struct pl_numbered *policy = pl_numbered_find(d->vault, d->tag, PL_NUMBERED_POLICY);
    if (policy && !has_policy(t->policy, policy->result))
        (void)append(d, d->tag, PL_NUMBERED_POLICY);
    if (pl_numbered_level(pl_numbered_find(d->vault, d->tag, PL_NUMBERED_MIN_VERSION)) >
        t->change.birth.typed.min_version)
        (void)append(d, d->tag, PL_NUMBERED_MIN_VERSION);
    if (t->change.frozen)
        return;
    if (pl_numbered_level(pl_numbered_find(d->vault, d->tag, PL_NUMBERED_FROZEN)))
        (void)append(d, d->tag, PL_NUMBERED_FROZEN);
    if (pl_numbered_level(pl_numbered_find(d->vault, d->tag, PL_NUMBERED_DELETED)))
        (void)append(d, d->tag, PL_NUMBERED_DELETED);
}

static pl_err note_creation(struct draft *d, const struct pl_turn *t, const struct pl_log *log)
{
    const struct record *predecessor = find_predecessor(d->vault, t);
    pl_numbered_tag(d->tag, d->vault, predecessor ? predecessor->handle : t->handle);
    if (predecessor)
        add_heir(d, t->handle);
    if (t->received && t->team_consents)
        remove_outdated(d, t);
    return log_draft(d, log, false);
}

/* ---- Changes --------------------------------------------------------------------------------- */

static bool is_by_team(const struct pl_turn *t)
{
    return pl_turn_is_repairers(t) ||
           (t->facts.is & pl_policy_group(t->policy->policy, PL_GROUP_OWNER));
}

static struct change change_by_hold(const struct pl_turn *t, const uint8_t *handle, enum pl_op op)
{
    struct change ch = {.kind = pl_change_kind(op),
                        .op = op,
                        .now = t->change.now,
                        .rule = PL_LIT(PL_RULE_NUMBERED),
                        .has_handle = true};
    memcpy(ch.handle, handle, sizeof(ch.handle));
    return ch;
}

/* No relative is deleted, since its heir's claim may be false. A share with another policy may be
 * beyond the caller's rights. A frozen one is frozen again,
 * which voids the approvals to unfreeze it. */
static pl_err stop_relative(struct pl_vault *v, const struct pl_turn *t, const struct pl_log *log,
                            const uint8_t handle[static PL_HANDLE_BYTES])
{
    const struct record *r = pl_vault_find(v, handle);
    if (r == t->record || !pl_copy_can_be_held(r) ||
        (r->state != PL_STATE_ACTIVE && r->state != PL_STATE_PREPARED &&
         r->state != PL_STATE_FROZEN))
        return PL_OK;
    if (!has_policy(r->policy, t->policy->common) && !is_by_team(t))
        return PL_OK;
    struct change ch = change_by_hold(t, handle, PL_OP_FREEZE);
    if (r->state == PL_STATE_PREPARED) {
        ch = pl_lapse_entry(v, t->change.now, INT64_MIN);
        ch.lapsed = pl_span(handle, PL_HANDLE_BYTES);
    }
    return pl_vault_make(v, log, &ch, true);
}

/* Each heir names an earlier one, and the first names the tag. */
static pl_err stop_relatives(const struct draft *d, const struct pl_turn *t,
                             const struct pl_log *log)
{
    const struct pl_numbered *link = pl_numbered_find(d->vault, d->tag, PL_NUMBERED_NEWEST);
    for (const uint8_t *handle = link ? link->result : NULL; link;) {
        link = pl_numbered_find(d->vault, handle, PL_NUMBERED_HEIR);
        PL_TRY(stop_relative(d->vault, t, log, handle));
        handle = link ? link->result + PL_HANDLE_BYTES : NULL;
    }
    return stop_relative(d->vault, t, log, d->tag);
}

static pl_err retire_missed_versions(struct pl_vault *v, const struct pl_turn *t,
                                     const struct pl_log *log)
{
    struct change ch = change_by_hold(t, t->record->handle, PL_OP_ROTATE);
    ch.min_version = missed_min_version(v, t->record);
    return ch.min_version ? pl_vault_make(v, log, &ch, false) : PL_OK;
}

/* A repair also freezes and deletes single copies, so those two count only for the whole item. A
 * deleted copy comes back frozen. */
static void add_decision(struct draft *d, const struct pl_turn *t, bool is_whole)
{
    const enum pl_op op = t->call.op;
    if (t->next)
        add(d, d->tag, PL_NUMBERED_POLICY, PL_ARR(t->next->common));
    if (op == PL_OP_ROTATE && t->version)
        add_level(d, PL_NUMBERED_MIN_VERSION, t->version);
    if (op == PL_OP_UNFREEZE || (is_whole && (op == PL_OP_FREEZE || op == PL_OP_RESTORE)))
        add_level(d, PL_NUMBERED_FROZEN, op != PL_OP_UNFREEZE);
    if (op == PL_OP_UNFREEZE || (is_whole && (op == PL_OP_DELETE || op == PL_OP_RESTORE)))
        add_level(d, PL_NUMBERED_DELETED, op == PL_OP_DELETE);
}

/* The review of a restore passes on what other vaults or later backups know, and so does a member
 * who follows the restore later. That can only add to what this vault asks of the copy. A false
 * policy would block the quorum's unfreeze, so a key's creator gives only a minimum version. */
static void add_missed(struct draft *d, const struct pl_turn *t)
{
    const struct record *r = t->record;
    const struct pl_span policy = PL_ARR(t->missed_policy);
    const bool was_restored = r->accepted == 0 || t->roster->m.has_restored;
    if (t->call.op != PL_OP_FREEZE || !was_restored)
        return;
    const struct pl_numbered *own = pl_numbered_find(d->vault, d->tag, PL_NUMBERED_POLICY);
    const bool has_newer = r->accepted != 0 && own && has_policy(r->policy, own->result);
    if (is_by_team(t) && !has_newer && !pl_span_zero(policy) && !has_policy(r->policy, policy.p))
        add(d, d->tag, PL_NUMBERED_POLICY, policy);
    const uint32_t versions = r->birth.typed.versions;
    const uint32_t level = t->missed_min_version < versions ? t->missed_min_version : versions;
    if (level > pl_numbered_level(pl_numbered_find(d->vault, d->tag, PL_NUMBERED_MIN_VERSION)))
        add_level(d, PL_NUMBERED_MIN_VERSION, level);
}

/* Whoever has lost their right by a later policy must not speak for the item through an old share.
 */
static pl_err note_change(struct draft *d, const struct pl_turn *t, const struct pl_log *log)
{
    const struct record *r = t->record;
    const enum pl_op op = t->call.op;
    const bool is_whole = pl_span_is(t->call.item, PL_ITEM_WHOLE);
    if (!is_numbered(t->roster, r) || r->state == PL_STATE_PREPARED ||
        (has_missed_policy(d->vault, r) && !is_by_team(t)))
        return PL_OK;
    pl_numbered_tag(d->tag, d->vault, r->handle);
    if (op == PL_OP_UNFREEZE)
        PL_TRY(retire_missed_versions(d->vault, t, log));
    if (is_whole && (op == PL_OP_FREEZE || op == PL_OP_DELETE || t->next))
        PL_TRY(stop_relatives(d, t, log));
    add_decision(d, t, is_whole);
    add_missed(d, t);
    return log_draft(d, log, pl_op_row(op)->narrows);
}

pl_err pl_numbered_note(struct pl_vault *v, const struct pl_turn *t, const struct pl_log *log)
{
    const bool creates = t->call.op == PL_OP_CREATE;
    if (!pl_roster_numbers_holds(t->roster) || (!creates && !pl_op_row(t->call.op)->changes))
        return PL_OK;
    struct draft d = {.vault = v,
                      .now = t->change.now,
                      .limit =
                          (size_t)PL_LIMIT_NUMBERED_HOLDS / (pl_turn_is_repairers(t) ? 1U : 2U)};
    return creates ? note_creation(&d, t, log) : note_change(&d, t, log);
}
