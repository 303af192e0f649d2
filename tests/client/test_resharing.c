/* New shares replace a secret's present ones only if they undo no restriction and lose nothing. */
#include "client/custody/reshare.c" /* NOLINT(bugprone-suspicious-include) */
#include "client/update.h"
#include "tests/client/rows.h"

#include <unistd.h>

enum { OLD, NEW };

/* What the vaults have of the present shares, and of the next ones. */
static struct generation {
    const char *state[LISTED]; /* empty if the vault does not answer */
    bool pending[LISTED], has_other_policy[LISTED];
    const char *secret; /* NULL if it cannot be recovered */
} shown[2];
static struct pl_reshare job;
static struct pl_custody custody;
static struct pl_copy share[LISTED];
static struct draft drafted;
static const char next_file[] = "/tmp/pl-reshare-XXXXXX";
static bool is_switched;

static const struct generation *generation_of(const struct pl_recover_order *o)
{
    return &shown[o->descriptor == custody.stored.text.p ? OLD : NEW];
}

MOCK(pl_err, pl_keys_status,
     (struct pl_app * app, const struct pl_recover_order *o, struct pl_report *report))
{
    (void)app;
    report->vaults = LISTED;
    for (size_t i = 0; i < LISTED; i++) {
        struct pl_report_vault *v = &report->vault[i];
        *v = (struct pl_report_vault){.vault_id = {(uint8_t)(i + 1)},
                                      .pending = generation_of(o)->pending[i]};
        snprintf(v->state, sizeof(v->state), "%s", generation_of(o)->state[i]);
    }
    return PL_OK;
}

MOCK(pl_err, pl_update_read,
     (struct pl_update * u, struct pl_app *app, const struct pl_recover_order *o, bool all,
      struct pl_report *report))
{
    (void)all, (void)report;
    u->k = 2;
    u->vaults = LISTED;
    for (size_t i = 0; i < LISTED; i++) {
        struct pl_wr *text = client_buffer();
        u->at[i].vault_id[0] = (uint8_t)(i + 1);
        PL_TRY(pl_owner_policy(text, PL_KEY_ED25519, generation_of(o)->has_other_policy[i]));
        if (*generation_of(o)->state[i])
            PL_TRY(pl_policy_load(&u->at[i].was, app->crypto, pl_wr_span(text), NULL));
    }
    return PL_OK;
}

MOCK(pl_err, pl_update_owner,
     (const char **out, const struct pl_update *u, struct pl_app *app, const struct pl_policy *p))
{
    (void)u, (void)app, (void)p;
    *out = "me";
    return PL_OK;
}

MOCK(pl_err, pl_recover,
     (struct pl_app * app, const struct pl_recover_order *o, struct pl_secret *out,
      struct pl_report *report))
{
    const char *secret = generation_of(o)->secret;
    (void)app, (void)report;
    PL_REQUIRE(secret, DENIED);
    PL_TRY(pl_secret_new(out, strlen(secret)));
    memcpy(out->p, secret, out->n);
    return PL_OK;
}

MOCK(bool, pl_sync_has_pins, (const struct pl_sync *r))
{
    (void)r;
    return true;
}

MOCK(pl_err, pl_custody_verify, (const struct pl_custody *c, struct pl_span text))
{
    (void)c, (void)text;
    return PL_OK;
}

/* The reshare ends here, once it has decided which shares to retire. */
MOCK(pl_err, pl_custody_keep_descriptor,
     (struct pl_custody * c, enum pl_store_kind kind, const uint8_t id[static 4],
      struct pl_span text))
{
    (void)kind, (void)id;
    is_switched = text.p == c->stored.text.p;
    return PL_FAIL(NET_CANCELLED);
}

static void healthy(void)
{
    client_reset();
    draft_begin(&drafted, "db", PL_KEY_RAW_SHARE, 2, LISTED);
    struct pl_wr *text = client_buffer();
    pl_wr_bytes(text, draft_text(&drafted));
    custody = (struct pl_custody){
        .outside = true,
        .stored = {.text = *text, .d.m = drafted.m},
        .plan = {.kind = PL_KIND_SPLIT, .needed = 2, .copy = share, .n = LISTED}};
    job = (struct pl_reshare){.app = &client.app, .o.anchor = &client.anchor, .c = &custody};
    shown[OLD] = shown[NEW] =
        (struct generation){{"active", "active", "active", "active"}, .secret = "secret"};
    for (size_t i = 0; i < LISTED; i++)
        share[i] = (struct pl_copy){
            .vault_id = {(uint8_t)(i + 1)}, .role = PL_ROLE_HOLDER, .state = PL_COPY_ACTIVE};
    draft_make_other_key(&drafted);
    drafted.m.generation = 1;
}

static void replace_d(void)
{
    static const char *const id = "04000000";
    job.o.replace = &id;
    job.o.replaced = 1;
}

static bool resumes(void)
{
    const struct pl_span text = draft_text(&drafted);
    memcpy(job.next.final, next_file, sizeof(next_file));
    const int fd = mkstemp(job.next.final);
    PL_ASSERT(fd >= 0);
    CHECK(write(fd, text.p, text.n) == (ssize_t)text.n);
    close(fd);
    CHECK_ERR(resume_commit(&job), NET_CANCELLED);
    unlink(job.next.final);
    return is_switched;
}

TEST(an_interrupted_reshare_goes_on_only_with_the_same_secret_state_and_policy)
{
    ROW(healthy(), resumes());
    ROW(healthy(), drafted.m.generation = 0, !resumes());
    ROW(healthy(), drafted.m.generation = 2, !resumes());
    ROW(healthy(), custody.plan.state = PL_HSM_UNFREEZE, resumes());
    ROW(healthy(), custody.plan.state = PL_HSM_FREEZE, !resumes());
    ROW(healthy(), custody.plan.state = PL_HSM_DELETE, !resumes());
    ROW(healthy(), custody.plan.state = PL_HSM_RESTORE, !resumes());
    ROW(healthy(), shown[OLD].state[3] = "frozen", !resumes());
    ROW(healthy(), shown[OLD].state[0] = "deleted", !resumes());
    ROW(healthy(), shown[OLD].state[3] = "frozen", replace_d(), resumes());
    ROW(healthy(), shown[OLD].has_other_policy[3] = true, !resumes());
    ROW(healthy(), AT(A | B | C | D, shown[OLD].has_other_policy[i] = true), !resumes());
    ROW(healthy(), shown[NEW].has_other_policy[3] = true, !resumes());
    ROW(healthy(), AT(A | B, shown[NEW].state[i] = "deleted"), resumes());
    ROW(healthy(), AT(A | B | C, shown[NEW].state[i] = "deleted"), !resumes());
    ROW(healthy(), AT(A | B | C, shown[NEW].pending[i] = true), !resumes());
    ROW(healthy(), AT(A | B, shown[NEW].pending[i] = true), drafted.m.k = 3, !resumes());
    ROW(healthy(), shown[NEW].secret = "secreT", !resumes());
    ROW(healthy(), shown[NEW].secret = "secret, and more", !resumes());
    ROW(healthy(), shown[NEW].secret = NULL, !resumes());
    ROW(healthy(), shown[OLD].secret = NULL, !resumes());
}

static pl_err read_policy(void)
{
    struct pl_agreed_policy p PL_CLEANUP(pl_agreed_policy_free) = {0};
    PL_TRY(pl_agreed_policy_read(&p, &job, present(&job), &job.report));
    memcpy(job.policy, p.common_sha256, sizeof(job.policy));
    return PL_OK;
}

TEST(the_policy_is_that_of_k_vaults_and_of_all_that_stay)
{
    ROW(healthy(), AT(A | B, shown[OLD].state[i] = ""), read_policy() == PL_OK);
    ROW(healthy(), AT(A | B | C, shown[OLD].state[i] = ""), FAILS(read_policy(), RECOVER_FEW));
    ROW(healthy(), shown[OLD].has_other_policy[3] = true, FAILS(read_policy(), CHANGE_ALONE));
    ROW(healthy(), shown[OLD].has_other_policy[3] = true, replace_d(), read_policy() == PL_OK);
    ROW(healthy(), shown[OLD].has_other_policy[3] = true, replace_d(),
        AT(A | B, shown[OLD].state[i] = ""), FAILS(read_policy(), CHANGE_ALONE));
}

static void under_way(void)
{
    healthy();
    job.tracking.hsm = &client.hsm;
    CHECK_OK(read_policy());
}

TEST(a_restriction_before_or_during_a_reshare_stops_it)
{
    ROW(healthy(), check_present(&job) == PL_OK);
    ROW(healthy(), share[3].state = PL_COPY_FROZEN, FAILS(check_present(&job), STATE));
    ROW(healthy(), share[3].state = PL_COPY_DELETED, FAILS(check_present(&job), STATE));
    ROW(healthy(), share[3].state = PL_COPY_FROZEN, replace_d(), check_present(&job) == PL_OK);
    ROW(healthy(), pl_plan_want_state(&custody.plan, PL_HSM_FREEZE),
        FAILS(check_present(&job), STATE));
    ROW(under_way(), check_unchanged(&job) == PL_OK);
    ROW(under_way(), shown[OLD].state[3] = "frozen", FAILS(check_unchanged(&job), STATE));
    ROW(under_way(), shown[OLD].has_other_policy[3] = true,
        FAILS(check_unchanged(&job), POLICY_VERSION));
    ROW(under_way(), AT(A | B | C | D, shown[OLD].has_other_policy[i] = true),
        FAILS(check_unchanged(&job), POLICY_VERSION));
    ROW(healthy(), AT(A | B | C, shown[OLD].state[i] = "frozen"), FAILS(retire(&job), RECOVER_FEW));
}

static pl_err plans(unsigned k, unsigned n)
{
    return check_plan(&job, &(struct pl_split_order){.k = k, .n = n, .places = LISTED});
}

TEST(a_reshare_keeps_the_anchors_threshold)
{
    ROW(healthy(), plans(2, 4) == PL_OK && plans(4, 4) == PL_OK);
    ROW(healthy(), FAILS(plans(1, 4), SHARE_PARAMS) && FAILS(plans(4, 3), SHARE_PARAMS));
    ROW(healthy(), FAILS(plans(2, 5), SPLIT_FEW));
    ROW(healthy(), client.anchor.k = 3, FAILS(plans(2, 4), ANCHOR_FEW));
}
