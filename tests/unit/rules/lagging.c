/* A copy that has missed a restriction authorises no more than one that has it. This also applies
 * to a request that is about something else, or that finishes what was permitted earlier. */
#include "lagging.h"

#include <stdio.h>

enum { RESTRICTIONS = 3 };
static const enum pl_api_hold_subject restrictions[RESTRICTIONS] = {
    PL_API_HOLD_FROZEN, PL_API_HOLD_DELETED, PL_API_HOLD_POLICY};

/* The narrowing removes the caller. */
static void restrict_copy(enum pl_api_hold_subject subject, bool missed)
{
    struct policy_ref *narrowed = policy_with("'clients/*'", "'clients/dev'");
    draft_hold(subject);
    SET(draft.policy, narrowed->common);
    adopt_draft();
    if (missed)
        return;
    if (subject == PL_API_HOLD_POLICY) {
        pl_policy_put(copy->policy);
        copy->policy = narrowed;
        copy->policy_version++;
    } else {
        copy->state = subject == PL_API_HOLD_FROZEN ? PL_STATE_FROZEN : PL_STATE_DELETED;
    }
}

static const struct {
    const char *name;
    void (*base)(void);
    bool (*succeeds)(void);
    bool despite[RESTRICTIONS];
} acts[] = {
    {"redeeming a ticket", redeem_ticket, is_answered, {false, false, false}},
    {"repeating a use", repeat_use, is_answered, {false, false, false}},
    {"delivering a parcel", seal_replica, arrives_usable, {false, false, false}},
    {"moving a pin", pin_share, moves_pin, {true, true, false}},
    {"lifting a pin", pin_share, reports_lift, {false, false, false}},
    {"moving an approved pin", pin_share_after_approved_export, moves_pin, {true, true, true}},
    {"lifting an approved pin",
     pin_share_after_approved_export,
     reports_lift,
     {false, false, true}},
};

TEST(a_hold_has_the_effect_of_the_restriction_that_a_copy_has_missed)
{
    for (size_t i = 0; i < sizeof(acts) / sizeof(*acts); i++) {
        answers_of(acts[i].base, acts[i].succeeds);
        YES(UNCHANGED);
        for (size_t r = 0; r < RESTRICTIONS; r++)
            if (!ANSWER(acts[i].despite[r], restrict_copy(restrictions[r], false)) ||
                !ANSWER(acts[i].despite[r], restrict_copy(restrictions[r], true)))
                printf("# %s, under restriction %zu\n", acts[i].name, r);
    }
}

static void hold_another_copy(enum pl_api_hold_subject subject)
{
    draft_hold(subject);
    draft.keys = pl_span(add_copy()->handle, PL_HOLD_TAG);
    adopt_draft();
}

TEST(a_reader_lifts_a_pin_once_no_hold_applies_to_the_share)
{
    answers_of(pin_share, reports_lift);
    YES(add_hold(PL_API_HOLD_POLICY), set_policy(narrower_policy()));
    for (size_t r = 0; r < RESTRICTIONS; r++) {
        YES(hold_another_copy(restrictions[r]));
        YES(add_hold(restrictions[r])->freed[0] = copy->born);
        YES(add_hold(restrictions[r]), roster->manifest.floor = SERIAL + 1,
            pl_holds_follow(v, EARLIEST));
    }
    /* The seed changes the holds' ids, and so their order. */
    answers_of(pin_share, moves_pin);
    for (uint64_t seed = 0; seed < 8; seed++)
        NO(w.seed = seed, add_hold(PL_API_HOLD_FROZEN), add_hold(PL_API_HOLD_POLICY));
}
