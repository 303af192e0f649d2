/* Random histories of one key: commands, interruptions, lost answers, vaults that stop, return,
 * fill up or are replaced, and one that lies. The invariants of the plan are checked against what
 * the vaults really hold. SEED=N prints one history; HISTORIES=N runs more of them. */
#include "client/creation/activation.h"
#include "tests/deployment/custody/world.h"
#include "tests/test.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { HISTORIES = 20000, EVENTS = 30, ACTIONS_MAX = 300 };

static struct {
    const char *broken; /* the first invariant that this history breaks */
    unsigned actions;   /* of the running command */
    unsigned taken[PL_DO_KINDS];
    unsigned advised[2]; /* statuses without a repair, and with one */
} seen;

static void expect(bool holds, const char *invariant)
{
    if (!holds && !seen.broken)
        seen.broken = invariant;
}

static bool is_honest(struct world *w, const struct pl_copy *c) { return !vault_of(w, c)->lies; }

static void print_world(struct world *w, const char *event)
{
    static const char *const roles[] = {"", " holder", " incoming", " former"};
    static const char *const states[] = {"?",      "?",     "absent", "deleted",
                                         "frozen", "moved", "active"};
    const struct pl_plan *r = &w->record;
    printf("# %s%s: state %d, policy %d%s, version %u from %u, %u copies%s\n", event,
           w->interrupted ? ", interrupted" : "", r->state, r->policy[0], r->changing ? "..." : "",
           r->version, r->min_version, r->copies, r->moves ? ", moving" : "");
    for (size_t i = 0; i < r->n; i++) {
        const struct pl_copy *c = &w->recorded[i];
        const struct held *h = &w->held[i];
        const struct vault *v = &w->vault[h->vault];
        if (c->role || h->state != PL_COPY_ABSENT)
            printf(
                "#     %d/%d on %d%s, listed %d up %d lies %d: %s p%d v%d-%d (seen %s), due %d%d\n",
                h->vault, h->handle, v->machine, roles[c->role], v->listed, v->up, v->lies,
                states[h->state], h->policy, h->min_version, h->version, states[w->copy[i].state],
                c->state_due, c->versions_due);
    }
}

/* ---- Before each action ---------------------------------------------------------------------- */

/* The holders that really have what this copy has, and that the owner can rely on. */
static unsigned survivors(struct world *w, const struct pl_copy *removed)
{
    unsigned n = 0;
    PL_EACH_COPY(c, &w->plan) {
        const struct held *h = held_by(w, c);
        const bool named = w->plan.insists && c->handle[0] == removed->handle[0];
        if (c == removed || c->role != PL_ROLE_HOLDER)
            continue;
        if (named && !is_honest(w, c)) /* a person has chosen to believe this vault */
            return w->plan.needed;
        if (is_honest(w, c) && h->state >= PL_COPY_FROZEN &&
            h->version >= held_by(w, removed)->version)
            n += named ? w->plan.needed : 1;
    }
    return n;
}

static void check_adoption(struct world *w, const struct pl_copy *c)
{
    const struct held *h = held_by(w, c);
    expect(!w->acknowledged.closed || h->state != PL_COPY_ACTIVE || c->state_due,
           "a new holder does not undo a freeze or a deletion");
    expect(h->version >= w->acknowledged.version || c->versions_due || h->derives,
           "a new holder does not undo a rotation");
}

static void check_action(struct world *w, struct pl_action a)
{
    const struct held *h = held_by(w, a.at);
    if (w->trace)
        printf("#   action %d at %d/%d\n", a.kind, h->vault, h->handle);
    seen.taken[a.kind]++;
    expect(++seen.actions < ACTIONS_MAX, "a command ends");
    w->interrupted |= seen.actions >= ACTIONS_MAX;
    if (!is_honest(w, a.at))
        return;
    if ((a.kind == PL_DO_DELETE || a.kind == PL_DO_DESTROY) && !w->asked.removed)
        expect(survivors(w, a.at) >= w->plan.needed, "a removed copy survives one lying vault");
    if (a.kind == PL_DO_UNFREEZE && !w->plan.aborts)
        expect(!w->acknowledged.closed, "nothing is unfrozen against the owner's last word");
    if (a.kind == PL_DO_RESTORE)
        expect(!w->acknowledged.removed, "nothing is restored against the owner's last word");
    if (a.kind == PL_DO_SET_POLICY)
        expect(w->plan.policy[0] > h->policy && w->plan.policy[0] <= w->asked.policy,
               "a vault gets only a later policy, and only one that the owner has asked for");
    if (a.kind == PL_DO_ROTATE && !h->suspect)
        expect(h->version < w->asked.version, "no version is added unasked");
    if (a.kind == PL_DO_SET_MIN_VERSION)
        expect(w->plan.min_version <= w->asked.min_version, "no version is retired unasked");
    if (a.kind == PL_DO_ADOPT && !h->suspect)
        check_adoption(w, a.at);
    if (a.kind == PL_DO_RESHARE)
        expect(!w->acknowledged.closed, "a reshare does not undo a freeze or a deletion");
}

/* ---- After each command ---------------------------------------------------------------------- */

static void check_machines(struct world *w)
{
    PL_EACH_COPY(a, &w->plan)
        PL_EACH_COPY(b, &w->plan) {
            const struct held *x = held_by(w, a), *y = held_by(w, b);
            if (x->handle != y->handle && x->generation == y->generation &&
                x->state != PL_COPY_ABSENT && y->state != PL_COPY_ABSENT && is_honest(w, a) &&
                is_honest(w, b) && vault_of(w, a)->listed && vault_of(w, b)->listed)
                expect(vault_of(w, a)->machine != vault_of(w, b)->machine,
                       "no machine holds two shares of one generation");
        }
}

static bool reports_nothing(struct world *w)
{
    bool left = false;
    for (unsigned part = 0; part < PL_PLAN_PARTS; part++) {
        left |= is_left(w, part);
    }
    return !left && !w->interrupted;
}

static void check_holder(struct world *w, const struct held *h)
{
    const struct intent *wanted = &w->acknowledged;
    expect(!wanted->closed || h->state != PL_COPY_ACTIVE, "a freeze reaches every holder");
    expect(!wanted->removed || h->state <= PL_COPY_DELETED, "a deletion reaches every holder");
    if (h->state <= PL_COPY_DELETED) {
        expect(w->asked.removed, "every holder has the key");
        return;
    }
    expect(h->policy >= wanted->policy, "a policy reaches every holder");
    expect(h->version >= wanted->version, "a rotation reaches every holder");
    expect(h->min_version >= wanted->min_version, "a minimum version reaches every holder");
}

/* What a repair that reports nothing promises. */
static void check_repaired(struct world *w)
{
    unsigned holders = 0;
    PL_EACH_COPY(c, &w->plan) {
        holders += c->role == PL_ROLE_HOLDER && (vault_of(w, c)->listed || vault_of(w, c)->up);
        if (!is_honest(w, c) || !vault_of(w, c)->listed)
            continue;
        if (c->role == PL_ROLE_HOLDER && !held_by(w, c)->suspect)
            check_holder(w, held_by(w, c));
        if (c->role != PL_ROLE_HOLDER && (vault_of(w, c)->up || c->role != PL_ROLE_UNRECORDED))
            expect(held_by(w, c)->state <= PL_COPY_DELETED, "no other copy is left unnamed");
    }
    expect(w->asked.removed ||
               holders >= (pl_plan_has_own_handles(&w->plan) ? SHARES : w->record.copies),
           "the key has all its copies");
}

/* ---- The status ------------------------------------------------------------------------------ */

/* The record calls a change unfinished that every holder has. A repair writes it again. */
static bool has_stale_record(struct world *w, struct advice advice)
{
    bool was_due = w->record.changing, is_due = w->plan.changing;
    PL_EACH_COPY(c, &w->plan) {
        const struct pl_copy *recorded = &w->recorded[c - w->copy];
        was_due |= recorded->state_due || recorded->versions_due;
        is_due |= (c->state_due || c->versions_due) && !c->gone;
    }
    return advice.repairs && was_due && !is_due;
}

/* Only the journal of a change says which policies it replaces, and the status does not read it. */
static bool has_unforeseen_policy(struct world *w, struct advice advice)
{
    (void)advice;
    PL_EACH_COPY(c, &w->plan)
        if (w->record.changing && c->policy[0] > w->record.policy[0])
            return true;
    return false;
}

/* The lying vault shows a share of an earlier split, which the record has forgotten. */
static bool has_unrecorded_share(struct world *w, struct advice advice)
{
    PL_EACH_COPY(c, &w->plan)
        if (pl_plan_has_own_handles(&w->plan) && !w->recorded[c - w->copy].role &&
            pl_copy_exists(c))
            return !advice.repairs;
    return false;
}

/* A repair of all keys then limits its goals, as the model's repair of one key does not. */
static bool seems_deleted(struct world *w, struct advice advice)
{
    return !advice.repairs && !pl_is_narrowing(w->plan.state) && pl_plan_deletion(&w->plan);
}

/* No listing says whether a key that has only one replica can derive a version. */
static bool has_sole_replica_behind(struct world *w, struct advice advice)
{
    unsigned holders = 0;
    PL_EACH_COPY(c, &w->plan)
        holders += c->role == PL_ROLE_HOLDER;
    const struct pl_action next = pl_plan_next(&w->plan);
    return !advice.repairs && holders == 1 && next.kind == PL_DO_ROTATE && !next.at->versions_due;
}

/* Every case in which the status advises a repair without an action of the plan, or the reverse. */
static struct {
    const char *name;
    bool (*applies)(struct world *w, struct advice advice);
    unsigned count;
} exceptions[] = {
    {"only the record needs the repair", has_stale_record, 0},
    {"a vault states a policy that the unfinished change does not replace", has_unforeseen_policy,
     0},
    {"a vault has a share whose handle nothing records", has_unrecorded_share, 0},
    {"the copies show a deletion that the record lacks", seems_deleted, 0},
    {"the only replica lacks a version that no vault was asked to add", has_sole_replica_behind, 0},
};

static void check_status(struct world *w)
{
    preview_repair(w);
    const struct advice advice = take_status(w);
    const struct pl_action next = pl_plan_next(&w->plan);
    if (w->trace)
        printf("#   next action %d; the status %s a repair: %s\n", next.kind,
               advice.repairs ? "advises" : "does not advise", advice.text);
    seen.advised[advice.repairs]++;
    if (advice.repairs == (next.kind != PL_DO_NOTHING))
        return;
    for (size_t i = 0; i < sizeof(exceptions) / sizeof(*exceptions); i++)
        if (exceptions[i].applies(w, advice)) {
            exceptions[i].count++;
            return;
        }
    expect(false, "the status advises a repair exactly when the plan has an action");
}

/* ---- Histories ------------------------------------------------------------------------------- */

static const char *disturb(struct world *w)
{
    struct vault *v = &w->vault[roll(w, w->vaults)];
    const unsigned n = roll(w, 100);
    if (n < 55) {
        v->up = !v->dead && (!v->up || n < 20);
        return "a vault stops or returns";
    }
    if (n < 70) {
        v->full = !v->full;
        return "a disk fills or is emptied";
    }
    if (!v->listed || w->vaults == VAULTS) {
        v->listed = !v->dead;
        return "a vault is listed again";
    }
    v->listed = v->up = false;
    v->dead = chance(w, 70);
    add_vault(w, w->vaults + 1);
    return "a vault is replaced";
}

static const char *change(struct world *w)
{
    static const char *const words[] = {"", "freeze", "unfreeze", "delete", "restore", "destroy"};
    static const enum pl_hsm_change changes[] = {
        PL_HSM_FREEZE,   PL_HSM_FREEZE,   PL_HSM_FREEZE, PL_HSM_UNFREEZE, PL_HSM_UNFREEZE,
        PL_HSM_UNFREEZE, PL_HSM_UNFREEZE, PL_HSM_DELETE, PL_HSM_RESTORE,  PL_HSM_RESTORE};
    enum pl_hsm_change c = changes[roll(w, sizeof(changes) / sizeof(*changes))];
    c = w->acknowledged.removed && chance(w, 30) ? PL_HSM_DESTROY : c;
    change_state(w, c);
    if (c == PL_HSM_DELETE && w->acknowledged.removed && !w->interrupted &&
        !is_left(w, PL_PART_NARROWING))
        PL_EACH_COPY(copy, &w->plan)
            expect(copy->role != PL_ROLE_FORMER || !is_honest(w, copy) || copy->gone ||
                       held_by(w, copy)->state <= PL_COPY_DELETED,
                   "a deletion reaches every former copy, or names it");
    return words[c];
}

static const char *command(struct world *w)
{
    const unsigned n = roll(w, 100);
    if (n < 20)
        return change(w);
    if (n < 30)
        return change_policy(w), "policy set";
    if (n < 45)
        return rotate(w, n < 34), "rotate";
    if (n < 52)
        return replicate(w, 2 + roll(w, 3), n < 48), "replicate";
    if (n < 65)
        return hand_over(w), "hand over";
    if (n < 69)
        return abort_hand_over(w), "abort";
    if (n < 74)
        return destroy_source(w), "destroy the source";
    repair(w);
    if (reports_nothing(w))
        check_repaired(w);
    return "repair";
}

static bool repairs_everything(struct world *w)
{
    seen.actions = 0;
    repair(w);
    const bool whole = reports_nothing(w);
    if (whole)
        check_repaired(w);
    if (w->trace)
        print_world(w, "repair");
    return whole;
}

/* What the manual tells a person to do about the things that repair leaves. */
static void decide(struct world *w)
{
    seen.actions = 0;
    abort_hand_over(w);
    if (w->asked.removed)
        change_state(w, PL_HSM_RESTORE);
    change_state(w, PL_HSM_UNFREEZE);
    change_policy(w);
    rotate(w, true);
    replicate(w, 2, false);
}

static bool is_lost(struct world *w)
{
    unsigned left = 0;
    PL_EACH_COPY(c, &w->plan) {
        left += c->role == PL_ROLE_HOLDER && pl_copy_exists(c);
        if (c->role == PL_ROLE_HOLDER && c->state == PL_COPY_ABSENT) /* it was destroyed */
            return true;
    }
    return left < w->plan.needed;
}

/* Ends every fault, and returns whether repair then leaves nothing to a person. */
static bool recover(struct world *w, bool lied)
{
    w->faults = 0;
    for (struct vault *v = w->vault; v < w->vault + w->vaults; v++) {
        v->up = v->listed;
        v->full = false;
    }
    const bool whole = repairs_everything(w);
    repairs_everything(w);
    expect(lied || seen.actions == 0, "a second repair has nothing to do");
    if (whole || lied || is_lost(w))
        return whole;
    decide(w);
    expect(repairs_everything(w) || is_lost(w) ||
               pl_plan_part(&w->plan, PL_PART_COPIES).obstacle == PL_LEFT_NO_VAULT,
           "a person's decision settles whatever repair leaves");
    return false;
}

static bool run_history(uint64_t seed, bool trace)
{
    static struct world w;
    const bool lies = seed % 3 == 0;
    w = (struct world){
        .random = seed * 0x9e3779b97f4a7c15U, .before = check_action, .trace = trace};
    seen.actions = 0;
    create(&w, seed % 4 == 0);
    w.vault[roll(&w, w.vaults)].lies = lies;
    w.faults = roll(&w, 3) * 4;
    for (unsigned i = 0; i < EVENTS && !seen.broken && w.plan.n + 4 * SHARES < SLOTS; i++) {
        seen.actions = 0;
        w.interrupted = false;
        const char *event = chance(&w, 35) ? disturb(&w) : command(&w);
        check_machines(&w);
        if (trace)
            print_world(&w, event);
        check_status(&w);
    }
    return !seen.broken && recover(&w, lies);
}

static unsigned setting(const char *name, unsigned otherwise)
{
    const char *text = getenv(name);
    return text ? (unsigned)strtoul(text, NULL, 10) : otherwise;
}

TEST(random_histories_keep_the_invariants)
{
    const unsigned only = setting("SEED", 0), n = only ? 1 : setting("HISTORIES", HISTORIES);
    unsigned broken = 0, whole = 0;
    for (unsigned seed = only ? only : 1, i = 0; i < n; seed++, i++) {
        seen.broken = NULL;
        whole += run_history(seed, only != 0);
        if (seen.broken && broken++ < 20)
            printf("# SEED=%u breaks: %s\n", seed, seen.broken);
    }
    printf("# %u histories; the last repair left nothing to a person in %u\n", n, whole);
    CHECK(broken == 0);
    /* The histories must reach every action that the model has, and many must need nobody. */
    for (unsigned kind = PL_DO_FREEZE; !only && kind < PL_DO_KINDS; kind++)
        CHECK(seen.taken[kind] > 0 || kind == PL_DO_UPDATE_PROFILES || kind >= PL_DO_REBUILD);
    CHECK(only || whole > n / 3);
    printf("# of %u statuses, %u advised a repair\n", seen.advised[0] + seen.advised[1],
           seen.advised[1]);
    for (size_t i = 0; i < sizeof(exceptions) / sizeof(*exceptions); i++) {
        printf("# %u exceptions: %s\n", exceptions[i].count, exceptions[i].name);
        CHECK(only || exceptions[i].count > 0);
    }
}

/* Two replicas at version 3, of which the record says that the versions below 2 are retired. */
static struct pl_plan retired_pair(struct pl_copy copy[static 2], uint32_t shown)
{
    for (uint8_t i = 0; i < 2; i++)
        copy[i] = (struct pl_copy){.vault_id = {i},
                                   .role = PL_ROLE_HOLDER,
                                   .state = PL_COPY_ACTIVE,
                                   .derives = true,
                                   .version = 3,
                                   .min_version = shown};
    return (struct pl_plan){.version = 3,
                            .min_version = 2,
                            .needed = 1,
                            .kind = PL_KIND_REPLICAS,
                            .goals = PL_GOAL_VERSIONS,
                            .insists = true,
                            .copy = copy,
                            .n = 2};
}

static uint32_t recorded_after_missed_rotation(uint32_t shown)
{
    struct pl_copy copy[2];
    struct pl_plan p = retired_pair(copy, shown);
    copy[1] = (struct pl_copy){.vault_id = {1}, .role = PL_ROLE_HOLDER};
    pl_plan_observe(&p);
    pl_plan_want_versions(&p, 4, 0);
    pl_plan_apply(&p, (struct pl_action){PL_DO_ROTATE, .at = copy});
    return pl_plan_recorded_min_version(&p);
}

TEST(a_missed_rotation_keeps_a_retirement_that_is_in_force)
{
    CHECK(recorded_after_missed_rotation(2) == 2);
    CHECK(recorded_after_missed_rotation(1) == 0);
}

TEST(an_outdated_record_brings_no_version_back)
{
    struct pl_copy copy[2];
    struct pl_plan p = retired_pair(copy, 3);
    copy[0] = (struct pl_copy){.role = PL_ROLE_HOLDER};
    copy[1].versions_due = true;
    pl_plan_observe(&p);
    CHECK(!copy[1].versions_due && pl_plan_next(&p).kind == PL_DO_NOTHING);
    pl_plan_want_versions(&p, 3, 2);
    pl_plan_observe(&p);
    CHECK(pl_plan_next(&p).kind == PL_DO_SET_MIN_VERSION);
}

TEST(a_rotation_does_not_repeat_a_withdrawn_retirement)
{
    struct pl_copy copy[2];
    struct pl_plan p = retired_pair(copy, 1);
    copy[1].versions_due = true;
    pl_plan_observe(&p);
    pl_plan_want_versions(&p, 3, 0);
    pl_plan_observe(&p);
    CHECK(!copy[1].versions_due && pl_plan_next(&p).kind == PL_DO_NOTHING);
}

/* The model has no successors. */
TEST(a_share_is_rebuilt_once_one_holder_has_a_recorded_freeze)
{
    struct pl_copy copy[] = {
        {.role = PL_ROLE_HOLDER, .handle = {1}, .state = PL_COPY_FROZEN},
        {.role = PL_ROLE_HOLDER, .handle = {2}, .state = PL_COPY_ACTIVE, .state_due = true},
        {.role = PL_ROLE_HOLDER, .handle = {3}, .gone = true},
        {.successor = true, .handle = {3}, .state = PL_COPY_ABSENT}};
    struct pl_plan p = {.state = PL_HSM_FREEZE,
                        .needed = 2,
                        .kind = PL_KIND_SPLIT,
                        .goals = PL_GOAL_ALL,
                        .owner = true,
                        .rebuilds = true,
                        .copy = copy,
                        .n = 4};
    const struct pl_copy frozen = copy[0];
    copy[0].state = PL_COPY_ACTIVE;
    copy[0].state_due = true;
    CHECK(pl_plan_part(&p, PL_PART_COPIES).kind != PL_DO_REBUILD);
    copy[0] = frozen;
    const struct pl_action a = pl_plan_part(&p, PL_PART_COPIES);
    NEED(CHECK(a.kind == PL_DO_REBUILD && a.at == &copy[3] && a.other == &copy[2]));
    pl_plan_apply(&p, a);
    pl_plan_apply(&p, pl_plan_next(&p));
    CHECK(copy[3].state == PL_COPY_FROZEN && copy[1].state == PL_COPY_FROZEN);
    CHECK(pl_plan_next(&p).kind == PL_DO_NOTHING);
}

/* ---- A team's keys, which the model does not have -------------------------------------------- */

/* Three holders, a lost one, and its successor. A replicated key has only two of those holders. */
static struct pl_plan team_key(struct pl_copy copy[static 5], enum pl_custody_kind kind,
                               enum pl_copy_state state)
{
    const bool whole = kind == PL_KIND_REPLICAS;
    for (uint8_t i = 0; i < 3; i++)
        copy[i] = (struct pl_copy){.vault_id = {i},
                                   .role = i == 2 && whole ? PL_ROLE_UNRECORDED : PL_ROLE_HOLDER,
                                   .state = state,
                                   .derives = whole,
                                   .version = 2,
                                   .min_version = 1,
                                   .policy = {1}};
    copy[3] = (struct pl_copy){.vault_id = {3}, .role = PL_ROLE_HOLDER, .gone = true};
    copy[4] = (struct pl_copy){.vault_id = {4},
                               .state = PL_COPY_ABSENT,
                               .successor = true,
                               .eligible = true,
                               .accepted = true};
    return (struct pl_plan){.copies = whole ? 3 : 4,
                            .needed = whole ? 1 : 2,
                            .limit = 3,
                            .kind = kind,
                            .of_team = true,
                            .observes_placement = whole,
                            .goals = PL_GOAL_ALL,
                            .owner = true,
                            .copy = copy,
                            .n = 5};
}

static bool next_is(struct pl_plan *p, enum pl_action_kind kind, const struct pl_copy *at)
{
    const struct pl_action a = pl_plan_next(p);
    if (a.kind != kind || (kind && a.at != at))
        return false;
    if (kind)
        pl_plan_apply(p, a);
    return true;
}

TEST(only_a_teams_frozen_key_is_reshared)
{
    struct pl_copy copy[5];
    struct pl_plan p = team_key(copy, PL_KIND_THRESHOLD_SIGNING, PL_COPY_FROZEN);
    CHECK(pl_plan_next(&p).kind == PL_DO_RESHARE);
    p.of_team = false;
    CHECK(pl_plan_part(&p, PL_PART_COPIES).obstacle == PL_LEFT_INACTIVE);
}

TEST(only_a_recorded_difference_between_members_lets_a_reshare_go_on)
{
    struct pl_copy copy[5];
    struct pl_plan p = team_key(copy, PL_KIND_THRESHOLD_SIGNING, PL_COPY_FROZEN);
    copy[1].state = PL_COPY_ACTIVE;
    copy[1].failed = 1U << PL_DO_FREEZE;
    CHECK(pl_plan_next(&p).kind == PL_DO_NOTHING);
    p.state = PL_HSM_FREEZE;
    copy[1].state_due = true;
    CHECK(pl_plan_next(&p).kind == PL_DO_RESHARE);
    CHECK(pl_plan_part(&p, PL_PART_AGREEMENT).obstacle == PL_LEFT_STATE);
}

TEST(a_member_that_was_never_activated_is_activated_or_gets_a_new_share)
{
    struct pl_copy copy[5];
    struct pl_plan p = team_key(copy, PL_KIND_THRESHOLD_SIGNING, PL_COPY_ACTIVE);
    copy[3] = (struct pl_copy){.role = PL_ROLE_HOLDER, .state = PL_COPY_HIDDEN, .prepared = true};
    CHECK(next_is(&p, PL_DO_ACTIVATE, &copy[3]) && next_is(&p, PL_DO_NOTHING, NULL));
    copy[3].state = PL_COPY_ABSENT;
    CHECK(pl_plan_next(&p).kind == PL_DO_RESHARE);
}

TEST(a_prepared_member_is_dropped_only_if_more_than_k_others_can_deal)
{
    struct pl_copy copy[5];
    struct pl_plan p = team_key(copy, PL_KIND_THRESHOLD_SIGNING, PL_COPY_ACTIVE);
    copy[3] = (struct pl_copy){.role = PL_ROLE_HOLDER, .state = PL_COPY_HIDDEN, .prepared = true};
    copy[0].amended = true;
    CHECK(pl_plan_next(&p).kind == PL_DO_DROP && pl_plan_next(&p).at == &copy[3]);
    copy[2].state = PL_COPY_UNKNOWN;
    CHECK(pl_plan_part(&p, PL_PART_COPIES).obstacle == PL_LEFT_PREPARED);
}

TEST(a_former_copy_that_counts_against_the_limit_is_stopped_before_a_transfer)
{
    struct pl_copy copy[5];
    struct pl_plan p = team_key(copy, PL_KIND_REPLICAS, PL_COPY_ACTIVE);
    copy[2].role = PL_ROLE_FORMER;
    copy[2].counted = true;
    copy[2].failed = 1U << PL_DO_DELETE;
    CHECK(next_is(&p, PL_DO_FREEZE, &copy[2]) && next_is(&p, PL_DO_CHOOSE, &copy[4]));
}

TEST(an_unrecorded_copy_that_a_holder_counts_catches_up_and_is_adopted)
{
    struct pl_copy copy[5];
    struct pl_plan p = team_key(copy, PL_KIND_REPLICAS, PL_COPY_ACTIVE);
    copy[2].counted = copy[2].eligible = copy[2].accepted = true;
    copy[2].version = 1;
    CHECK(next_is(&p, PL_DO_CHOOSE, &copy[2]) && next_is(&p, PL_DO_ROTATE, &copy[2]) &&
          next_is(&p, PL_DO_ADOPT, &copy[2]) && next_is(&p, PL_DO_NOTHING, NULL));
}

TEST(any_other_unrecorded_copy_is_frozen_and_kept)
{
    for (unsigned flaw = 0; flaw < 5; flaw++) {
        struct pl_copy copy[5];
        struct pl_plan p = team_key(copy, PL_KIND_REPLICAS, PL_COPY_ACTIVE);
        copy[2].counted = flaw != 0;
        copy[2].accepted = flaw != 4;
        copy[2].policy[0] = flaw == 1 ? 2 : 1;
        copy[2].min_version += flaw == 2;
        copy[2].state = flaw == 3 ? PL_COPY_FROZEN : PL_COPY_ACTIVE;
        CHECK(next_is(&p, PL_DO_CHOOSE, &copy[4]) && pl_plan_next(&p).other != &copy[2]);
        CHECK(next_is(&p, PL_DO_TRANSFER, &copy[4]) && next_is(&p, PL_DO_ADOPT, &copy[4]));
        CHECK(flaw == 3 || next_is(&p, PL_DO_FREEZE, &copy[2]));
        CHECK(next_is(&p, PL_DO_NOTHING, NULL) && !pl_plan_part(&p, PL_PART_FORMERS).obstacle);
    }
}

TEST(an_unrecorded_copy_blocks_a_key_that_may_have_another_descriptor)
{
    struct pl_copy copy[5];
    struct pl_plan p = team_key(copy, PL_KIND_REPLICAS, PL_COPY_ACTIVE);
    p.observes_placement = false;
    copy[2].counted = copy[2].eligible = copy[2].accepted = true;
    CHECK(pl_plan_next(&p).kind == PL_DO_NOTHING &&
          pl_plan_part(&p, PL_PART_COPIES).obstacle == PL_LEFT_STRAY);
}

TEST(frozen_replicas_are_copied_frozen_although_the_record_has_no_freeze)
{
    struct pl_copy copy[5];
    struct pl_plan p = team_key(copy, PL_KIND_REPLICAS, PL_COPY_FROZEN);
    CHECK(next_is(&p, PL_DO_CHOOSE, &copy[4]) && next_is(&p, PL_DO_TRANSFER, &copy[4]));
    CHECK(next_is(&p, PL_DO_ADOPT, &copy[4]) && copy[4].state == PL_COPY_FROZEN);
}

TEST(a_prepared_member_is_activated_only_by_a_run_that_makes_up_what_it_has_missed)
{
    enum {
        NONE,
        ROTATION,
        RETIREMENT,
        SHOWN_RETIREMENT,
        FREEZE,
        POLICY,
        UNRECORDED_FREEZE,
        UNRECORDED_RETIREMENT,
        UNRECORDED_POLICY,
        CHANGES
    };
    for (unsigned missed = NONE; missed < CHANGES; missed++) {
        struct pl_copy copy[5];
        struct pl_plan p = team_key(copy, PL_KIND_THRESHOLD_SIGNING,
                                    missed == FREEZE ? PL_COPY_FROZEN : PL_COPY_ACTIVE);
        copy[3] = (struct pl_copy){.role = PL_ROLE_HOLDER,
                                   .state = PL_COPY_HIDDEN,
                                   .prepared = true,
                                   .state_due = missed == FREEZE,
                                   .policy_due = missed == POLICY,
                                   .versions_due = missed >= ROTATION && missed < FREEZE};
        p.min_version = missed == RETIREMENT ? 2 : 0;
        p.state = missed == FREEZE ? PL_HSM_FREEZE : 0;
        copy[1].state = missed == UNRECORDED_FREEZE ? PL_COPY_FROZEN : copy[1].state;
        copy[1].min_version += missed == UNRECORDED_RETIREMENT || missed == SHOWN_RETIREMENT;
        copy[1].amended = missed == UNRECORDED_POLICY;
        CHECK(pl_plan_may_activate(&p, &copy[3]) == (missed <= FREEZE));
        p.maintains = true;
        CHECK(pl_plan_may_activate(&p, &copy[3]) == (missed <= ROTATION));
    }
}

/* A key of which the first n members are as the letters say: active, prepared, silent, hidden or
 * without a copy. The last one is prepared. */
static bool may_activate_last(const char *members)
{
    static const char letters[] = "apshw";
    static const enum pl_copy_state state[] = {PL_COPY_ACTIVE, PL_COPY_HIDDEN, PL_COPY_UNKNOWN,
                                               PL_COPY_HIDDEN, PL_COPY_ABSENT};
    struct pl_copy copy[5];
    struct pl_plan p = team_key(copy, PL_KIND_THRESHOLD_SIGNING, PL_COPY_ACTIVE);
    p.n = strlen(members);
    for (size_t i = 0; i < p.n; i++)
        copy[i] = (struct pl_copy){.role = PL_ROLE_HOLDER,
                                   .state = state[strchr(letters, members[i]) - letters],
                                   .prepared = members[i] == 'p'};
    return pl_plan_may_activate(&p, &copy[p.n - 1]);
}

TEST(a_prepared_member_is_activated_only_if_at_most_one_member_shows_nothing)
{
    CHECK(may_activate_last("sppp") && may_activate_last("saap") && may_activate_last("wap"));
    CHECK(!may_activate_last("sspp") && !may_activate_last("hhpp") && !may_activate_last("wwpp"));
    CHECK(!may_activate_last("shaap"));
    CHECK(may_activate_last("ap") && !may_activate_last("sp"));
}

/* For a key of 2 of 4. */
static enum pl_activation_outcome outcome_of(size_t active, size_t prepared, size_t silent,
                                             bool entitled)
{
    return pl_activation_outcome((struct pl_activation){.k = 2,
                                                        .needed = 3,
                                                        .active = active,
                                                        .prepared = prepared,
                                                        .silent = silent,
                                                        .entitled = entitled});
}

TEST(a_resumed_creation_is_complete_only_if_fewer_than_k_members_can_be_prepared)
{
    CHECK(outcome_of(3, 0, 1, false) == PL_ACTIVATION_COMPLETE);
    CHECK(outcome_of(2, 0, 0, false) == PL_ACTIVATION_AWAITS_REPAIR);
    CHECK(outcome_of(2, 0, 0, true) == PL_ACTIVATION_COMPLETE);
    CHECK(outcome_of(2, 0, 1, true) == PL_ACTIVATION_COMPLETE);
    CHECK(outcome_of(2, 2, 0, true) == PL_ACTIVATION_UNCERTAIN);
    CHECK(outcome_of(2, 1, 1, true) == PL_ACTIVATION_UNCERTAIN);
}

TEST(a_creation_has_lapsed_only_if_it_cannot_reach_k_members)
{
    CHECK(outcome_of(1, 0, 0, true) == PL_ACTIVATION_LAPSED);
    CHECK(outcome_of(0, 0, 1, true) == PL_ACTIVATION_LAPSED);
    CHECK(outcome_of(1, 0, 1, true) == PL_ACTIVATION_UNCERTAIN);
    CHECK(outcome_of(1, 3, 0, true) == PL_ACTIVATION_UNCERTAIN);
    CHECK(outcome_of(1, 3, 0, false) == PL_ACTIVATION_LAPSED);
}

TEST(a_holder_that_has_missed_a_rotation_does_not_vouch_for_a_new_replica)
{
    for (uint32_t version = 1; version <= 2; version++) {
        struct pl_copy copy[5];
        struct pl_plan p = team_key(copy, PL_KIND_REPLICAS, PL_COPY_ACTIVE);
        p.version = 2;
        copy[1].version = 1;
        copy[1].failed = 1U << PL_DO_ROTATE;
        copy[2].role = PL_ROLE_INCOMING;
        copy[2].version = version;
        copy[2].failed = 1U << PL_DO_ROTATE;
        CHECK(next_is(&p, version == 2 ? PL_DO_ADOPT : PL_DO_ABANDON, &copy[2]));
    }
}

TEST(a_missed_rotation_excuses_no_other_difference)
{
    for (unsigned flaw = 0; flaw < 4; flaw++) {
        struct pl_copy copy[5];
        struct pl_plan p = team_key(copy, PL_KIND_REPLICAS, PL_COPY_ACTIVE);
        p.version = 2;
        copy[2].state = PL_COPY_ABSENT;
        copy[1].version = 1;
        copy[1].versions_due = true;
        copy[1].failed = 1U << PL_DO_ROTATE;
        copy[1].state = flaw == 1 ? PL_COPY_FROZEN : PL_COPY_ACTIVE;
        copy[1].policy[0] = flaw == 2 ? 2 : 1;
        copy[0].min_version += flaw == 3;
        CHECK(pl_plan_next(&p).kind == (flaw ? PL_DO_NOTHING : PL_DO_CHOOSE));
    }
}

TEST(a_missed_freeze_excuses_no_other_policy)
{
    struct pl_copy copy[5];
    struct pl_plan p = team_key(copy, PL_KIND_REPLICAS, PL_COPY_FROZEN);
    p.state = PL_HSM_FREEZE;
    copy[2].state = PL_COPY_ABSENT;
    copy[1].state = PL_COPY_ACTIVE;
    copy[1].state_due = true;
    copy[1].failed = 1U << PL_DO_FREEZE;
    CHECK(pl_plan_next(&p).kind == PL_DO_CHOOSE);
    copy[1].policy[0]++;
    CHECK(pl_plan_next(&p).kind == PL_DO_NOTHING);
}

TEST(a_holder_that_was_replaced_is_not_adopted_again)
{
    struct pl_copy copy[5];
    struct pl_plan p = team_key(copy, PL_KIND_REPLICAS, PL_COPY_ACTIVE);
    copy[2].role = PL_ROLE_FORMER;
    copy[2].counted = copy[2].eligible = copy[2].accepted = true;
    CHECK(next_is(&p, PL_DO_DELETE, &copy[2]) && next_is(&p, PL_DO_CHOOSE, &copy[4]));
}

TEST_MAIN()
