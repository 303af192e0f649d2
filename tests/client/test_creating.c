/* When a creation succeeds, with its own key or with one that another client has just created. */
#define pl_application_check_key check_for_application
#define pl_custody_complete complete_creation
#define pl_file_read read_pending
#define pl_hsm_key_load load_pending
#define pl_remove_file remove_pending
#define pl_store_remove remove_beside
#define pl_store_replace set_aside
#define pl_threshold_resume resume_members
#define pl_tracking_record track_abandoned
#include "client/creation/create.c" /* NOLINT(bugprone-suspicious-include) */
#include "client/records/sync/internal.h"
#include "tests/client/rows.h"

static struct draft created;
static struct pl_hsm_key existing;
static struct pl_hsm_key_spec wanted;
static struct pl_wr *own_policy;

MOCK(pl_err, pl_hsm_key_open, (struct pl_hsm_key * *out, struct pl_hsm *hsm, const char *name))
{
    (void)hsm, (void)name;
    *out = &existing;
    return PL_OK;
}

MOCK(void, pl_hsm_key_close, (struct pl_hsm_key * key)) { (void)key; }

MOCK(pl_err, pl_hsm_place,
     (struct pl_placement * out, struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec,
      const struct pl_place *place))
{
    (void)hsm, (void)spec, (void)place;
    out->policy = pl_wr_heap(PL_POLICY_BYTES);
    return pl_jcs(&out->policy, pl_wr_span(own_policy));
}

/* A key for 2 of 4, as the caller wants it. */
static void begin(void)
{
    static struct pl_replica member[LISTED];
    client_reset();
    draft_begin(&created, "db", PL_KEY_ED25519, 2, LISTED);
    created.said->has_origin = true;
    created.said->origin = PL_API_ORIGIN_GENERATED;
    existing = (struct pl_hsm_key){.hsm = &client.hsm,
                                   .anchor = &client.anchor,
                                   .type = PL_KEY_ED25519,
                                   .replica = member,
                                   .replicas = LISTED,
                                   .threshold = 2};
    wanted = (struct pl_hsm_key_spec){.name = "db", .type = "ed25519", .threshold = 2};
    own_policy = client_buffer();
    CHECK_OK(pl_owner_policy(own_policy, PL_KEY_ED25519, false));
}

static void receipts(unsigned vaults, const char *state, bool pending)
{
    struct pl_wr *body = client_buffer();
    CHECK_OK(
        pl_api_write_receipt(body, &(struct pl_api_receipt){.state = state, .pending = pending}));
    const struct canned answer = {PL_OK, .body = pl_wr_span(body)};
    AT(vaults, client.answer[i] = answer);
}

static bool activates(unsigned vaults, bool all)
{
    receipts(vaults, "active", false);
    return pl_threshold_activate(&existing, all) == PL_OK;
}

TEST(a_threshold_key_may_lack_only_as_many_active_members_as_it_may_have_vacancies)
{
    ROW(begin(), activates(A | B | C, false));
    ROW(begin(), !activates(A | B | C, true));
    ROW(begin(), !activates(A | B, false));
    ROW(begin(), receipts(C, "active", true), !activates(A | B, false));
    ROW(begin(), receipts(C, "prepared", false), !activates(A | B, false));
    ROW(begin(), existing.replicas = 3, existing.vacancies = 1, !activates(A | B, false));
}

/* The vault shows the key's policy, and allows no use, so the last check refuses in any case. */
static bool rival_is_refused(const char *words)
{
    static struct pl_sync record;
    struct pl_wr *descriptor = client_buffer(), *policy = client_buffer();
    struct pl_wr *canonical = client_buffer(), *body = client_buffer();
    struct pl_hsm_key *key = NULL;
    record = (struct pl_sync){.hsm = &client.hsm,
                              .reg = {.crypto = client.app.crypto, .anchor = &client.anchor}};
    pl_wr_bytes(descriptor, draft_text(&created));
    existing.descriptor = *descriptor;
    CHECK_OK(pl_owner_policy(policy, PL_KEY_ED25519, false));
    CHECK_OK(pl_jcs(canonical, pl_wr_span(policy)));
    CHECK_OK(pl_api_write_policy(body, &(struct pl_api_policy){.policy = pl_wr_span(canonical)}));
    client.answer[0] = (struct canned){PL_OK, .body = pl_wr_span(body)};
    return FAILS(pl_hsm_open_rival(&key, &record, &wanted), NAME_TAKEN) &&
           strstr(pl_hsm_detail(), words);
}

TEST(the_loser_of_a_race_takes_only_the_key_that_it_would_have_made)
{
    ROW(begin(), rival_is_refused("may not use"));
    ROW(begin(), wanted.type = "p256", rival_is_refused("another type"));
    ROW(begin(), existing.exportable = true, rival_is_refused("other flags"));
    ROW(begin(), existing.threshold = 0, rival_is_refused("other flags"));
    ROW(begin(), wanted.threshold = existing.threshold = 0, wanted.fault_check = true,
        rival_is_refused("other flags"));
    ROW(begin(), created.said->origin = PL_API_ORIGIN_IMPORTED,
        rival_is_refused("existing material"));
    ROW(begin(), own_policy->n = 0, CHECK_OK(pl_owner_policy(own_policy, PL_KEY_ED25519, true)),
        rival_is_refused("another policy"));
}

static bool suits_application(unsigned threshold, unsigned replicas)
{
    const struct pl_hsm_key_spec chosen = {.threshold = threshold, .replicas = replicas};
    struct pl_hsm_key *key = &existing;
    return check_custody(&key, &wanted, &chosen, true) == PL_OK;
}

TEST(an_application_takes_no_key_with_a_lower_threshold_or_a_single_copy)
{
    ROW(begin(), suits_application(2, 0));
    ROW(begin(), wanted.threshold = 3, !suits_application(3, 0));
    ROW(begin(), existing.threshold = 0, !suits_application(2, 0));
    ROW(begin(), wanted.threshold = existing.threshold = 0, existing.replicas = 1,
        suits_application(0, 1) && !suits_application(0, 2) && !suits_application(2, 0));
}

/* ---- Interrupted creations ------------------------------------------------------------------- */

/* What each step returns, and what has become of the pending descriptor. */
static struct interruption {
    pl_err activation, check, tracking, writing;
    bool completed, kept, removed;
} step;

pl_err read_pending(struct pl_wr *out, const char *path, size_t max_bytes)
{
    (void)out, (void)path, (void)max_bytes;
    return PL_OK;
}

pl_err load_pending(struct pl_hsm_key **out, struct pl_hsm *hsm, const void *text, size_t bytes,
                    const char *name)
{
    (void)text, (void)bytes;
    return __wrap_pl_hsm_key_open(out, hsm, name);
}

pl_err resume_members(struct pl_hsm_key *key)
{
    (void)key;
    return step.activation;
}

pl_err check_for_application(struct pl_hsm *hsm, const char *name, struct pl_span descriptor)
{
    (void)hsm, (void)name, (void)descriptor;
    return step.check;
}

pl_err complete_creation(struct pl_hsm *hsm, const char *path, size_t copies,
                         enum pl_creation_stage stage, struct pl_first_replicas *first)
{
    (void)hsm, (void)path, (void)copies, (void)first;
    step.completed = stage == PL_CREATION_PENDING;
    return PL_OK;
}

pl_err track_abandoned(const struct pl_tracking *t, struct pl_span descriptor,
                       enum pl_split_stage stage)
{
    (void)t, (void)descriptor;
    CHECK(stage == PL_SPLIT_ABANDONED);
    return step.tracking;
}

pl_err set_aside(const char *descriptor, enum pl_store_kind kind, struct pl_span contents)
{
    (void)descriptor, (void)contents;
    step.kept = kind == PL_STORE_LAPSED;
    return step.writing;
}

pl_err remove_beside(const char *descriptor, enum pl_store_kind kind)
{
    (void)descriptor, (void)kind;
    return PL_OK;
}

pl_err remove_pending(const char *path)
{
    (void)path;
    step.removed = true;
    CHECK(step.kept);
    return PL_OK;
}

static void interrupted(pl_err activation)
{
    begin();
    step = (struct interruption){
        .activation = activation, .check = PL_OK, .tracking = PL_OK, .writing = PL_OK};
}

static bool lapses(void)
{
    const pl_err e = pl_hsm_resume_creation(&client.hsm, "db.key", "db");
    CHECK((e == PL_OK) == (step.completed || step.removed));
    return step.removed;
}

static bool is_abandoned(void)
{
    struct pl_first_replicas first = {0};
    (void)!abandon(&(struct reservation){.key = &existing}, &first);
    return step.removed;
}

TEST(a_pending_key_is_given_up_only_on_a_final_refusal_and_with_its_descriptor_kept)
{
    ROW(interrupted(PL_OK), !lapses() && step.completed);
    ROW(interrupted(PL_OK), step.check = PL_FAIL(DENIED), lapses() && !step.completed);
    ROW(interrupted(PL_FAIL(DENIED)), lapses());
    ROW(interrupted(PL_FAIL(STATE)), lapses());
    ROW(interrupted(PL_FAIL_FOR_NOW(STATE)), !lapses() && !step.completed);
    ROW(interrupted(PL_FAIL(NET_CONNECT)), !lapses() && !step.completed);
    ROW(interrupted(PL_FAIL(CALL_ARGUMENT)), !lapses() && !step.completed);
    ROW(interrupted(PL_FAIL(DENIED)), step.writing = PL_FAIL(NO_MEMORY), !lapses());
    ROW(interrupted(PL_OK), is_abandoned());
    ROW(interrupted(PL_OK), step.tracking = PL_FAIL(NET_CONNECT), !is_abandoned());
    ROW(interrupted(PL_OK), step.writing = PL_FAIL(NO_MEMORY), !is_abandoned());
}
