#include "client/shares/given.h"
#include "client/ask.h"
#include "client/hsm/round.h"
#include "client/hsm/verdict.h"
#include "client/store/app_names.h"
#include "client/vault_list/team.h"
#include "platform/failure.h"
#include "policy/change.h"
#include "policy/team/builds.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MARK_PREFIX "given-"

enum { MARK_BYTES = 12 };

/* ---- The policy ------------------------------------------------------------------------------ */

struct mark {
    char application[PL_POLICY_NAME + 1], principal[PL_POLICY_NAME + 1];
};

static pl_err mark_of(struct mark *out, struct pl_crypto *c, const char *stored)
{
    const struct pl_span parts[] = {PL_LIT("pleiad given secret 1\0"), pl_span_str(stored)};
    char digits[2 * MARK_BYTES + 1];
    uint8_t digest[PL_SHA256_BYTES];
    struct pl_span application;
    PL_REQUIRE(pl_app_name_split(&application, stored) && application.n <= PL_POLICY_NAME,
               NAME_FORM);
    PL_TRY(pl_sha256(c, digest, parts, 2));
    pl_hex(digits, pl_span(digest, MARK_BYTES));
    (void)snprintf(out->principal, sizeof(out->principal), MARK_PREFIX "%s", digits);
    (void)snprintf(out->application, sizeof(out->application), "%.*s", (int)application.n,
                   (const char *)application.p);
    return PL_OK;
}

pl_err pl_given_policy(struct pl_wr *out, const struct pl_anchor *anchor, const char *stored)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct mark mark;
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(mark_of(&mark, c, stored));
    return pl_team_policy_for_builds(out, c, pl_anchor_roster(anchor), mark.application,
                                     mark.principal);
}

bool pl_given_is_standard(struct pl_crypto *c, const struct pl_roster *r, const struct pl_policy *p,
                          const char *stored)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    uint8_t standard[PL_SHA256_BYTES], actual[PL_SHA256_BYTES];
    struct mark mark;
    return r && mark_of(&mark, c, stored) == PL_OK &&
           pl_team_policy_for_builds(&text, c, r, mark.application, mark.principal) == PL_OK &&
           pl_policy_common(c, standard, pl_wr_span(&text)) == PL_OK &&
           pl_policy_common(c, actual, pl_policy_text(p)) == PL_OK &&
           memcmp(standard, actual, sizeof(actual)) == 0;
}

static bool admits_list(const struct pl_policy *p, const struct pl_principal *who,
                        const char *application)
{
    for (size_t i = 0; i < pl_policy_profiles(p); i++)
        if ((who->profiles >> i & 1) && pl_profile_is_reference(p, i) &&
            strcmp(pl_policy_profile_name(p, i), application) == 0)
            return true;
    return false;
}

static bool looks_like_mark(const struct pl_principal *who)
{
    return who->group == PL_GROUP_APPS &&
           strncmp(who->name, MARK_PREFIX, strlen(MARK_PREFIX)) == 0 &&
           strlen(who->name) == strlen(MARK_PREFIX) + (size_t)2 * MARK_BYTES;
}

enum pl_given_mark pl_given_mark(struct pl_crypto *c, const struct pl_policy *p, const char *stored)
{
    enum pl_given_mark found = PL_GIVEN_UNMARKED;
    struct mark mark;
    const bool has_mark = mark_of(&mark, c, stored) == PL_OK;
    for (size_t i = 0; i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if (!looks_like_mark(who))
            continue;
        if (!has_mark || strcmp(who->name, mark.principal) != 0 ||
            !admits_list(p, who, mark.application))
            return PL_GIVEN_OTHER;
        found = PL_GIVEN_THIS;
    }
    return found;
}

enum pl_given_mark pl_given_mark_added(struct pl_crypto *c, const struct pl_policy *was,
                                       const struct pl_policy *next, const char *stored)
{
    const enum pl_given_mark mark = next ? pl_given_mark(c, next, stored) : PL_GIVEN_UNMARKED;
    return mark == PL_GIVEN_THIS && pl_given_mark(c, was, stored) == mark ? PL_GIVEN_UNMARKED
                                                                          : mark;
}

/* ---- Asking the holders ---------------------------------------------------------------------- */

struct inquiry {
    struct pl_hsm *hsm;
    const char *stored;
    struct pl_key_vaults *key;
    struct pl_exclusions unconfirmed;
    struct pl_crypto *crypto;
    uint64_t possible; /* the holders that have neither failed nor contradicted the gift */
    char refusal[PL_DETAIL_SIZE], outage[PL_DETAIL_SIZE]; /* the last detail of each kind */
};

static void inquiry_free(struct inquiry *q)
{
    if (q->key)
        pl_key_vaults_free(q->key);
    free(q->key);
    pl_crypto_free(q->crypto);
}

/* Reads the answer of holder i, which the attested connection authenticates. */
typedef pl_err judge_fn(const struct inquiry *q, size_t i, struct pl_span answer);

/* A key that an application created has an approved policy, even after the quorum has changed it.
 * The commitment shows that this share belongs to the descriptor's split. */
static pl_err judge_provenance(const struct inquiry *q, size_t i, struct pl_span answer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_statement m;
    const struct pl_span now = pl_json_member(pl_json_member(answer, "statement"), "statement");
    PL_TRY(pl_parse(&memory, PL_API_key_statement, &m, now));
    PL_REQUIRE(m.has_provenance && m.provenance == PL_API_PROVENANCE_QUORUM &&
                   !m.has_approved_policy && m.has_commitment &&
                   pl_ct_eq(m.commitment, q->key->commitment[i], sizeof(m.commitment)),
               RECORD_OTHER_KEY);
    return PL_OK;
}

static pl_err judge_policy(const struct inquiry *q, size_t i, struct pl_span answer)
{
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    (void)i;
    PL_TRY(pl_policy_load(&p, q->crypto, pl_json_member(answer, "policy"), NULL));
    PL_REQUIRE(pl_given_mark(q->crypto, p, q->stored) == PL_GIVEN_THIS &&
                   pl_policy_team_owner(p, q->hsm->anchor->owner_sha256) ==
                       pl_policy_group(p, PL_GROUP_OWNER),
               RECORD_OTHER_KEY);
    return PL_OK;
}

static pl_err ask(struct inquiry *q, const char *path, judge_fn *judge)
{
    struct pl_round round PL_CLEANUP(pl_round_free) = {.replica = q->key->replica,
                                                       .vaults = q->possible,
                                                       .method = "GET",
                                                       .path = path,
                                                       .need = q->key->d.m.k,
                                                       .deadline_ms = pl_round_ms(q->hsm, 0)};
    PL_TRY(pl_round_run(&round, q->hsm));
    for (size_t i = 0; i < q->key->d.m.vaults.n; i++) {
        const struct pl_hsm_result *answer = round.answer[i];
        const pl_err e = !answer                  ? PL_OK
                         : answer->error == PL_OK ? judge(q, i, pl_result_span(answer))
                                                  : answer->error;
        if (e == PL_OK)
            continue;
        char *detail = pl_failure_is_absence(e) ? q->outage : q->refusal;
        (void)snprintf(detail, PL_DETAIL_SIZE, "%s", pl_hsm_result_detail(answer));
        q->unconfirmed.why[i] = e;
        q->possible &= ~(UINT64_C(1) << i);
    }
    if (pl_count_bits(q->possible) >= q->key->d.m.k)
        return PL_OK;
    struct pl_standings answers = {.of_team = true};
    for (size_t i = 0; i < q->key->d.m.vaults.n; i++) {
        const pl_err why = q->unconfirmed.why[i];
        pl_standings_add(&answers, pl_judge(why ? why : PL_OK, 0, q->key->replica[i].successor));
    }
    const struct pl_round_verdict v = pl_verdict_of(&answers, q->key->d.m.k);
    PL_REQUIRE(v.at < answers.n, RECOVER_FEW);
    const bool is_outage = pl_is_away(answers.answer[v.at].standing);
    return pl_hsm_explain(v.error, "%s", is_outage ? q->outage : q->refusal);
}

/* This also computes each share's commitment from the descriptor's own terms. */
static pl_err verify_entries(struct inquiry *q, struct pl_app *app, struct pl_span descriptor)
{
    struct pl_report *report PL_CLEANUP(pl_heap_cleanup) = calloc(1, sizeof(*report));
    const struct pl_descriptor *d = &q->key->d;
    const struct pl_recover_order order = {.descriptor = descriptor.p,
                                           .descriptor_bytes = descriptor.n,
                                           .anchor = q->hsm->anchor,
                                           .place = q->hsm->place,
                                           .places = q->hsm->places};
    PL_REQUIRE(report, NO_MEMORY);
    PL_TRY(pl_key_vaults_read(q->key, app, &order));
    PL_REQUIRE(d->type == PL_KEY_RAW_SHARE && strcmp(d->m.name, q->stored) == 0, RECORD_OTHER_KEY);
    PL_TRY(pl_key_vaults_check(q->key, app, &order, false, d->m.k, report));
    for (size_t i = 0; i < report->vaults; i++) {
        if (q->key->replica[i].successor) /* the statement is its predecessor's */
            q->key->replica[i].signer.type = PL_PUB_NONE;
        q->unconfirmed.why[i] = report->vault[i].why;
        q->possible |= (uint64_t)!report->vault[i].why << i;
    }
    return PL_OK;
}

static pl_err inquire(struct inquiry *q, struct pl_span descriptor)
{
    q->key = calloc(1, sizeof(*q->key));
    PL_REQUIRE(q->key, NO_MEMORY);
    PL_TRY(pl_crypto_new(&q->crypto));
    struct pl_app *app = pl_hsm_take_app(q->hsm, false);
    const pl_err verified = verify_entries(q, app, descriptor);
    pl_hsm_return_app(q->hsm, app, false);
    PL_TRY(verified);
    PL_TRY(ask(q, "?provenance", judge_provenance));
    return ask(q, "/policy", judge_policy);
}

pl_err pl_given_check(struct pl_exclusions *out_unconfirmed, struct pl_hsm *hsm, const char *stored,
                      struct pl_span descriptor)
{
    struct inquiry q PL_CLEANUP(inquiry_free) = {.hsm = hsm, .stored = stored};
    char shown[PL_HSM_NAME_MAX + 1];
    const pl_err e = inquire(&q, descriptor);
    if (out_unconfirmed)
        *out_unconfirmed = q.unconfirmed;
    if (pl_err_code(e) != PL_E_RECORD_OTHER_KEY)
        return e;
    return pl_hsm_explain(e,
                          "%s is not a secret that the quorum has given to the application; an "
                          "administrator gives one with `pleiad key split --application`",
                          pl_team_key_name(shown, stored));
}
