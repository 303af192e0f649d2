/* What a change of state or versions requires, and which further copies it finds afterwards. */
#include "client/custody/custody.h"
#include "client/records/sync/internal.h"
#include "tests/client/rows.h"

#define CHANGE(kind) change(PL_HSM_##kind)
#define SEARCH(kind) pl_custody_search(&key, PL_DO_##kind)

static struct pl_run run;
static struct pl_custody key;
static struct pl_plan *const p = &key.plan;
static struct pl_copy copy[2 * LISTED], *const d = &copy[3];
static struct pl_location location[2 * LISTED];
static struct pl_recover_order asked;
static struct pl_warning warning;
static enum pl_hsm_change recorded; /* before the change was sent */
static bool is_sent, refuses_freeze;
static struct pl_copy *arriving; /* a survey shows it once d is frozen */

MOCK(pl_err, pl_custody_open,
     (struct pl_custody * c, struct pl_run *in, const struct pl_custody_order *order))
{
    *c = key;
    c->run = in;
    c->order = *order;
    return PL_OK;
}

MOCK(void, pl_custody_close, (struct pl_custody * c)) { (void)c; }

/* A change of state ends at the first survey after it was sent. */
MOCK(pl_err, pl_custody_survey, (struct pl_custody * c))
{
    if (arriving && d->state == PL_COPY_FROZEN) {
        arriving->state = PL_COPY_ACTIVE;
        arriving = NULL;
    }
    c->surveyed = true;
    return is_sent ? PL_FAIL(NET_CANCELLED) : PL_OK;
}

/* The vaults take only changes of versions from the loop. */
MOCK(pl_err, pl_custody_settle, (struct pl_custody * c))
{
    for (struct pl_action a; (a = pl_plan_part(&c->plan, PL_PART_VERSIONS)).kind;)
        pl_plan_apply(&c->plan, a);
    return PL_OK;
}

MOCK(pl_err, pl_custody_hold, (struct pl_custody * c, bool moves))
{
    (void)c, (void)moves;
    return PL_OK;
}

MOCK(pl_err, pl_custody_record, (struct pl_custody * c))
{
    recorded = c->plan.state;
    return PL_OK;
}

MOCK(pl_err, pl_custody_perform, (struct pl_custody * c, struct pl_action a))
{
    if (refuses_freeze)
        a.at->failed |= 1U << a.kind;
    else
        pl_plan_apply(&c->plan, a);
    return PL_OK;
}

/* A team's key with active replicas in A and B. The other vaults have no copy. */
static void begin(void)
{
    client_reset();
    run = (struct pl_run){.hsm = &client.hsm, .anchor = &client.anchor};
    key = (struct pl_custody){
        .run = &run,
        .name = "db",
        .location = location,
        .capacity = sizeof(copy) / sizeof(*copy),
        .plan = {
            .policy = {1}, .needed = 1, .of_team = true, .owner = true, .copy = copy, .n = LISTED}};
    for (size_t i = 0; i < LISTED; i++) {
        copy[i] = (struct pl_copy){.vault_id = {(uint8_t)(i + 1)},
                                   .state = PL_COPY_ABSENT,
                                   .policy = {1},
                                   .min_version = 2};
        location[i] = (struct pl_location){.seen.error = PL_OK};
    }
    AT(A | B, copy[i].role = PL_ROLE_HOLDER);
    AT(A | B, copy[i].state = PL_COPY_ACTIVE);
    static const struct pl_api_descriptor_vault entry = {.vault_id = {1}};
    key.stored.d.m = (struct pl_api_descriptor){.vaults = {&entry, 1}};
    asked = (struct pl_recover_order){.anchor = &client.anchor, .approvals = 1};
    recorded = 0;
    is_sent = refuses_freeze = false;
    arriving = NULL;
}

static void stopped(enum pl_hsm_change by, enum pl_copy_state state)
{
    begin();
    p->state = by;
    AT(A | B, copy[i].state = state);
}

static void frozen(void) { stopped(PL_HSM_FREEZE, PL_COPY_FROZEN); }
static void deleted(void) { stopped(PL_HSM_DELETE, PL_COPY_DELETED); }

static void restored(void)
{
    frozen();
    client_restore(1);
    copy[1].successor = true;
}

static pl_err send_change(void *arg)
{
    (void)arg;
    is_sent = true;
    return PL_OK;
}

static pl_err change(enum pl_hsm_change kind)
{
    static struct pl_report report;
    return pl_custody_change_state(
        &warning, &client.hsm,
        &(struct pl_state_order){
            .key = &asked, .change = kind, .report = &report, .send = send_change});
}

TEST(a_change_of_state_undoes_no_restriction_and_misses_no_copy)
{
    ROW(begin(), CHANGE(DELETE), is_sent && recorded == PL_HSM_DELETE);
    ROW(begin(), key.moved = true, FAILS(CHANGE(DELETE), DESCRIPTOR_BUSY) && !is_sent);
    ROW(begin(), key.reshared = true, FAILS(CHANGE(DELETE), DESCRIPTOR_BUSY) && !is_sent);
    ROW(begin(), p->resharing = true, FAILS(CHANGE(DELETE), DESCRIPTOR_BUSY) && !is_sent);
    ROW(begin(), key.reshared = true, FAILS(CHANGE(FREEZE), KEYS_SOME) && is_sent);
    ROW(begin(), CHANGE(FREEZE), copy->state_due);
    ROW(deleted(), CHANGE(FREEZE), !copy->state_due);
    ROW(frozen(), CHANGE(DESTROY), !recorded);
    ROW(deleted(), CHANGE(DESTROY), recorded == PL_HSM_DESTROY);
    ROW(deleted(), d->role = PL_ROLE_FORMER, d->state = PL_COPY_FROZEN,
        FAILS(CHANGE(DESTROY), STATE) && !is_sent);
    ROW(deleted(), copy->state = PL_COPY_FROZEN, copy->state_due = true,
        FAILS(CHANGE(UNFREEZE), STATE) && !is_sent);
    ROW(frozen(), copy->state = PL_COPY_UNKNOWN, copy->state_due = true, CHANGE(UNFREEZE),
        is_sent && !recorded);
    ROW(restored(), CHANGE(UNFREEZE), is_sent && recorded == PL_HSM_UNFREEZE);
    ROW(restored(), p->policy[0] = 2, FAILS(CHANGE(UNFREEZE), STATE) && !is_sent);
    ROW(restored(), copy->policy[0] = 2, FAILS(CHANGE(UNFREEZE), STATE) && !is_sent);
}

static bool freezes(enum pl_copy_state state, enum pl_action_kind after, enum pl_code outcome)
{
    d->state = state;
    return has_code(pl_custody_search(&key, after), outcome) && d->state == PL_COPY_FROZEN;
}

#define FREEZES(state, after, outcome) freezes(PL_COPY_##state, PL_DO_##after, PL_E_##outcome)

static size_t copies_sought(const char *descriptor)
{
    static const struct pl_place place[LISTED] = {
        {.vault_id = {1}}, {.vault_id = {2}}, {.vault_id = {3}}, {.vault_id = {4}}};
    run.place = place;
    run.places = LISTED;
    p->n = 2;
    key.stored.d.text = pl_span_str(descriptor);
    CHECK_OK(SEARCH(FREEZE));
    return p->n;
}

TEST(a_further_copy_that_lacks_a_restriction_is_frozen)
{
    ROW(frozen(), FREEZES(ACTIVE, FREEZE, OK));
    ROW(frozen(), FREEZES(HANDED_OVER, FREEZE, OK));
    ROW(frozen(), location[3].seen.error = PL_FAIL(DENIED), FREEZES(HIDDEN, FREEZE, OK));
    ROW(frozen(), arriving = &copy[2],
        FREEZES(ACTIVE, FREEZE, OK) && copy[2].state == PL_COPY_FROZEN);
    ROW(frozen(), refuses_freeze = true, d->state = PL_COPY_ACTIVE,
        FAILS(SEARCH(FREEZE), KEYS_SOME));
    ROW(deleted(), FREEZES(ACTIVE, DELETE, KEYS_SOME));
    ROW(deleted(), FREEZES(FROZEN, DELETE, KEYS_SOME));
    ROW(deleted(), FREEZES(FROZEN, DESTROY, KEYS_SOME));
    ROW(begin(), d->state = PL_COPY_ACTIVE,
        SEARCH(SET_POLICY) == PL_OK && d->state == PL_COPY_ACTIVE);
    ROW(begin(), d->policy[0] = 2, FREEZES(ACTIVE, SET_POLICY, KEYS_SOME));
    ROW(begin(), d->policy[0] = 0, FREEZES(ACTIVE, SET_POLICY, KEYS_SOME));
    ROW(begin(), d->policy[0] = 2, d->role = PL_ROLE_FORMER, FREEZES(ACTIVE, SET_POLICY, OK));
    ROW(begin(), d->min_version = 1, FREEZES(ACTIVE, SET_MIN_VERSION, KEYS_SOME));
    ROW(frozen(), copies_sought("{}") == LISTED);
    ROW(frozen(), copies_sought("{\"typ\":\"pleiad-unlinkable-1\"}") == 2);
    ROW(deleted(), pl_custody_require_searched(&warning, &key, PL_DO_DESTROY) == PL_OK);
    ROW(deleted(), d->state = PL_COPY_UNKNOWN,
        FAILS(pl_custody_require_searched(&warning, &key, PL_DO_DESTROY), KEYS_SOME));
}

/* Four replicas have version 3, and these do not answer. */
static void rotating_without(unsigned silent)
{
    static struct pl_sync record;
    begin();
    key.record = &record;
    key.records = p->insists = true;
    p->goals = PL_GOAL_VERSIONS;
    p->version = 3;
    for (size_t i = 0; i < LISTED; i++) {
        copy[i].role = PL_ROLE_HOLDER;
        copy[i].state = PL_COPY_ACTIVE;
        copy[i].version = 3;
        location[i].seen.key.state = "frozen";
    }
    AT(silent, copy[i] = (struct pl_copy){.role = PL_ROLE_HOLDER});
    AT(silent, location[i].seen.error = PL_FAIL(NET_CONNECT));
    AT(silent, location[i].seen.detail = "");
}

static pl_err rotate(struct pl_hsm_options options)
{
    struct pl_hsm_result *result PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_key handle = {.hsm = &client.hsm, .opened = &handle, .anchor = &client.anchor};
    return pl_custody_rotate(&handle, &options, &result);
}

#define ROTATE(...) rotate(PL_HSM_OPTIONS(__VA_ARGS__))

TEST(a_rotation_needs_most_replicas_and_a_retirement_all)
{
    ROW(rotating_without(D), FAILS(ROTATE(), OK) && copy->version == 4);
    ROW(rotating_without(C | D), FAILS(ROTATE(), REPLICA_LAGS));
    ROW(rotating_without(D), key.record = NULL, FAILS(ROTATE(), REPLICA_LAGS));
    ROW(rotating_without(D), key.records = false,
        FAILS(ROTATE(), REPLICA_LAGS) && copy->version == 3);
    ROW(rotating_without(D), key.wanted.m.min_version = 2, FAILS(ROTATE(), REPLICA_LAGS));
    ROW(rotating_without(D), FAILS(ROTATE(.approvals = 1), REPLICA_LAGS));
    ROW(rotating_without(0), d->state = PL_COPY_FROZEN, FAILS(ROTATE(), REPLICA_LAGS));
    ROW(rotating_without(0), d->differs = true,
        FAILS(ROTATE(), REPLICA_DIFFERS) && copy->version == 3);
    ROW(rotating_without(C | D), copy->derives = true, p->of_team = false,
        FAILS(ROTATE(.fresh = true), REPLICA_LAGS) && copy->version == 3);
    /* Only the silent replica may have the fresh version 4, so no other replica derives one. */
    ROW(rotating_without(D), pl_fresh_set(&p->fresh, ++p->version, true),
        FAILS(ROTATE(), REPLICA_LAGS) && copy->version == 3);
    ROW(rotating_without(0), AT(C | D, copy[i].version = 2),
        FAILS(ROTATE(), OK) && d->version == 3);
    ROW(rotating_without(0), p->version = PL_KEY_VERSIONS_MAX,
        AT(~0U, copy[i].version = p->version), FAILS(ROTATE(), KEY_VERSIONS_FULL));
    ROW(rotating_without(0), FAILS(ROTATE(.min_version = 3), OK) && d->min_version == 3);
    ROW(rotating_without(0), FAILS(ROTATE(.min_version = 4), KEY_VERSION));
    ROW(rotating_without(D), FAILS(ROTATE(.min_version = 3), REPLICA_LAGS));
    ROW(rotating_without(0), d->role = PL_ROLE_UNRECORDED,
        FAILS(ROTATE(.min_version = 3), KEYS_SOME) && d->state == PL_COPY_FROZEN);
}

#define SEEN(...) (pl_copy_observe(d, p, &(struct pl_observed){__VA_ARGS__}), d)

TEST(a_copy_is_absent_only_if_its_vault_tells_the_owner_so)
{
    ROW(begin(), SEEN(PL_FAIL(DENIED), .cause = PL_API_CAUSE_ABSENT)->state == PL_COPY_ABSENT);
    ROW(begin(), p->owner = false,
        SEEN(PL_FAIL(DENIED), .cause = PL_API_CAUSE_ABSENT)->state == PL_COPY_HIDDEN);
    ROW(begin(), SEEN(PL_FAIL(DENIED), .cause = PL_API_CAUSE_HIDDEN)->state == PL_COPY_HIDDEN);
    ROW(begin(), SEEN(PL_FAIL(STATE), .cause = PL_API_CAUSE_PREPARED)->prepared);
    ROW(begin(), SEEN(.error = PL_FAIL(VAULT_LOCKED))->state == PL_COPY_UNKNOWN && !d->policy[0]);
    ROW(begin(), SEEN(PL_OK, .key = {.state = "frozen", .has_handed_over = true})->state ==
                     PL_COPY_HANDED_OVER);
    ROW(begin(), SEEN(PL_OK, .key = {.state = "frozen", .pending = true})->pending);
    ROW(begin(),
        SEEN(PL_OK, .key = {.state = "active", .policy_version = 2})->amended && !d->derives);
}

static struct pl_api_key_version ours[3], theirs[2];

static void equal_versions(bool derived)
{
    for (size_t i = 0; i < 3; i++)
        ours[i] = (struct pl_api_key_version){
            .version = 3 - i, .has_seed = derived, .seed = {(uint8_t)i}};
    theirs[0] = ours[1];
    theirs[1] = ours[2];
}

static bool differ(void)
{
    return pl_observed_differ(&(struct pl_observed){PL_OK, .key.versions = {ours, 3}},
                              &(struct pl_observed){PL_OK, .key.versions = {theirs, 2}});
}

TEST(replicas_differ_if_any_version_that_both_have_does)
{
    for (size_t i = 0; i < 2; i++) {
        ROW(equal_versions(true), theirs[i].created = 1, !differ());
        ROW(equal_versions(false), theirs[i].created = 1, differ());
        ROW(equal_versions(true), theirs[i].seed[15] = 1, differ());
        ROW(equal_versions(true), theirs[i].has_seed = false, differ());
        ROW(equal_versions(true), theirs[i].public_key = PL_LIT("other"), differ());
    }
}
