/* Which builds a policy admits, and which secrets an application accepts as given to it. */
#include "client/shares/given.c" // NOLINT(bugprone-suspicious-include)

#include "team_world.h"

#define QUORUM(id) "'team':{'kind':'team','team':'" id "'}"
#define TWO_OWNERS QUORUM(TEAM_ID) ",'x':" KEY("01")
#define STORED     "app.shop..db"

/* By default the team owns the key, and its one profile refers to the builds of `shop`. */
struct policy_spec {
    const char *owners, *principal, *application, *literal, *fields;
};

static const char *policy_text(struct policy_spec spec)
{
    struct pl_wr reference PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_REFERENCE_BYTES);
    const char *name = text_or(spec.application, "shop");
    MUST(pl_reference_write(&reference, c, name));
    return object_with(
        TEXT("'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','profiles':{'%s':%s},"
             "'principals':{'owner':{%s},'managers':{'m':%s},'apps':{'%s':{'kind':'tee','profiles':"
             "['%s']}}},"
             "'owner_quorum':1,'operations':[{'id':'use','allow':['sign'],'to':['apps/*','managers/"
             "*']}]",
             name, text_or(spec.literal, world_copy(pl_wr_span(&reference))),
             text_or(spec.owners, QUORUM(TEAM_ID)), KEY("02"), text_or(spec.principal, "reader"),
             name),
        spec.fields);
}

/* ---- Lists of builds ------------------------------------------------------------------------- */

static const struct {
    const char *name;
    enum pl_code code;
    struct policy_spec policy;
    size_t builds;
} references[] = {
    {"the team's own key", .builds = 2},
    {"another application", .policy.application = "mail", .builds = 1},
    {"the start of an application's name", .policy.application = "sho"},
    {"another team's key", .policy.owners = QUORUM(HEX("99"))},
    {"a sole owner's key", PL_E_POLICY_VALUE, .policy.owners = "'x':" KEY("01")},
    {"a second owner", PL_E_POLICY_VALUE, .policy.owners = TWO_OWNERS},
    {"profiles that a manager changes", PL_E_POLICY_VALUE,
     .policy.fields = "'mutability':{'profiles':{'by':['managers/*']}}"},
};

TEST(a_reference_admits_listed_builds_only_if_the_quorum_alone_could_add_them)
{
    world_start(NULL, SPEC(.annex = "'applications':{'mail':{'v3':" BUILD(
                               "03") "},"
                                     "'shop':{'v1':" BUILD("01") ",'v2':" BUILD("02") "}}"));
    for (EACH_ROW(row, references)) {
        struct pl_policy *p PL_CLEANUP(free_policy) =
            load_text(pl_span_str(policy_text(row->policy)));
        struct pl_candidate build;
        struct pl_refusal why;
        size_t builds = 0;
        NEED(p);
        while (pl_policy_candidate(&build, p, world.now, 0, builds))
            builds++;
        CHECK_ROW(row, builds == row->builds);
        CHECK_CODE(row, pl_policy_check_references(p, &why));
    }
}

static const struct {
    const char *name;
    bool is_stopped;
    const char *template;
    struct policy_spec policy;
} retirements[] = {
    {"a reference to the application", true, .template = "mail"},
    {"a reference to another application", false, "shop", {.application = "mail"}},
    {"a key without a template", true, "", {.literal = BUILD("01")}},
    {"a key that the quorum created", true, PL_UNNAMED_APPLICATION, {.literal = BUILD("01")}},
    {"the application's template", true, "shop", {.literal = BUILD("01")}},
    {"another template", false, "mail", {.literal = BUILD("01")}},
    {"a principal with the application's name",
     true,
     "mail",
     {.principal = "shop", .literal = BUILD("01")}},
    {"another build", false, "shop", {.literal = BUILD("03")}},
    {"a key with a second owner", false, "shop", {.owners = TWO_OWNERS, .literal = BUILD("01")}},
};

TEST(vaults_and_clients_agree_on_the_keys_that_a_retirement_concerns)
{
    world_start("3:v2", SPEC(.annex = "'applications':{'mail':{'v1':" BUILD(
                                 "01") "},'shop':{'v1':" BUILD("01") "}}"));
    sign_holds("3:v1", "'application':'unrelated'");
    sign_holds("3:v1", NULL);
    MUST(pl_team_read_holds(&world.team));
    struct pl_retired_builds *retired =
        world_alloc(sizeof(*retired) + world.holds * sizeof(*retired->at));
    for (; retired->n < world.holds; retired->n++)
        CHECK(pl_hold_retires(&retired->at[retired->n], world.hold[retired->n]));
    for (EACH_ROW(row, retirements)) {
        struct pl_policy *p PL_CLEANUP(free_policy) =
            load_text(pl_span_str(policy_text(row->policy)));
        const struct pl_caller who = {
            .roster = world.now, .retired = retired, .born_under = pl_span_str(row->template)};
        struct pl_candidate build;
        NEED(CHECK(p && pl_policy_candidate(&build, p, world.now, 0, 0)));
        CHECK_ROW(row, (pl_candidate_retirement(&build, p, 0, &who) != NULL) == row->is_stopped);
        if (row->policy.literal)
            CHECK_ROW(row, pl_hold_set_stops_literal(world.team.holds, p, row->template,
                                                     build.sha256) == row->is_stopped);
    }
}

/* ---- Given secrets --------------------------------------------------------------------------- */

#define MARK       "given-e7c2b111f38442a1294d763e" /* of STORED */
#define COMMITMENT "AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

/* What a holder may show of a share that was not given under this name. */
static const struct holder {
    const char *name, *statement;
    struct policy_spec policy;
} impostors[] = {
    {"no provenance", "'provenance':null", {.principal = MARK}},
    {"one member's key", "'provenance':'member'", {.principal = MARK}},
    {"the application's own key", "'approved_policy':'shop'", {.principal = MARK}},
    {"no commitment", "'commitment':null", {.principal = MARK}},
    {"another split", "'commitment':'" COMMITMENT "E'", {.principal = MARK}},
    {"no mark", .policy = {.principal = "shop"}},
    {"another secret's mark", .policy = {.principal = "given-e7c2b111f38442a1294d7600"}},
    {"another application's builds", .policy = {.principal = MARK, .application = "mail"}},
    {"a build outside the list", .policy = {.principal = MARK, .literal = BUILD("01")}},
    {"a second owner", .policy = {.owners = TWO_OWNERS, .principal = MARK}},
    {"another team", .policy = {.owners = QUORUM(HEX("99")), .principal = MARK}},
};

static const struct holder *holders[3]; /* NULL for a silent one */

DOUBLE(pl_err, pl_round_run, struct pl_round *r, UNUSED struct pl_hsm *hsm)
{
    const char *statement =
        "'typ':'pleiad-key-1','type':'raw_share','handle':'AAAAAAAAAAAAAAAAAAAAAA',"
        "'owners':[],'policy_sha256':'" TEAM_ID "','vault_id':'" TEAM_ID "',"
        "'provenance':'quorum','commitment':'" COMMITMENT "A'";
    for (size_t i = 0; i < 3; i++) {
        if (!(r->vaults >> i & 1))
            continue;
        if (!holders[i])
            r->answer[i] = pl_result_failed(PL_FAIL(NET_CONNECT), "");
        else
            r->answer[i] = pl_result_new(json("{'policy':%s,'statement':{'statement':%s}}",
                                              policy_text(holders[i]->policy),
                                              object_with(statement, holders[i]->statement)),
                                         0);
    }
    return PL_OK;
}

/* Asks three holders of whom two must confirm, and of whom the first does. */
static pl_err ask_holders(struct inquiry *q, const struct holder *second,
                          const struct holder *third)
{
    *q = (struct inquiry){.hsm = world_alloc(sizeof(*q->hsm)),
                          .key = world_alloc(sizeof(*q->key)),
                          .stored = STORED,
                          .crypto = c,
                          .possible = 0x7};
    q->hsm->anchor = world.team.anchor;
    q->key->d.m.k = 2;
    q->key->d.m.vaults.n = 3;
    holders[1] = second;
    holders[2] = third;
    PL_TRY(ask(q, "?provenance", judge_provenance));
    return ask(q, "/policy", judge_policy);
}

TEST(a_reader_uses_only_shares_that_the_quorum_has_given_under_this_name)
{
    static const struct holder genuine = {.policy.principal = MARK};
    struct inquiry q;
    holders[0] = &genuine;
    for (EACH_ROW(row, impostors)) {
        world_start(NULL, SPEC(0));
        CHECK_ROW(row, ask_holders(&q, &genuine, row) == PL_OK && !q.unconfirmed.why[1] &&
                           q.unconfirmed.why[2]);
        CHECK_ROW(row, pl_err_code(ask_holders(&q, row, row)) == PL_E_RECORD_OTHER_KEY);
        CHECK_ROW(row, ask_holders(&q, row, NULL) != PL_OK);
    }
    CHECK(ask_holders(&q, &genuine, NULL) == PL_OK && q.unconfirmed.why[2]);
}
