/* Any creator can write an unused record, and any administrator a used one. So an application
 * trusts only the vaults on where a key comes from. */
#include "client/hsm/round.h"
#include "client/hsm/verdict.h"
#include "client/records/kinds/application.h"
#include "client/records/register/pins.h"
#include "client/records/sync/sync.h"
#include "client/vault_list/team.h"
#include "policy/change.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct inquiry {
    struct pl_hsm *hsm;
    struct pl_crypto *crypto;
    const struct pl_descriptor *descriptor;
    struct pl_replica *holder;
    char application[PL_HSM_NAME_MAX + 1]; /* empty: the first holder that knows one names it */
    uint64_t confirmed, foreign;           /* sets of holders */
    struct pl_standings answers;           /* of each holder that has decided or failed */
};

static void inquiry_free(struct inquiry *q)
{
    pl_crypto_free(q->crypto);
    free(q->holder);
}

/* Reads one holder's answer, which the attested connection authenticates. */
typedef pl_err judge_fn(enum pl_tri *out, struct inquiry *q, struct pl_span answer);

/* Clients take the public key of version 1 from the descriptor. */
static bool has_other_public_key(const struct pl_descriptor *d, struct pl_span public_key)
{
    for (size_t i = 0; i < d->m.vaults.n; i++) {
        const struct pl_span stated = pl_first_public_key(d, i);
        if (stated.n && !pl_span_eq(stated, public_key))
            return true;
    }
    return false;
}

/* A faulty vault can invent a typed key's descriptor: with the handle of a key that has another
 * name, with its own public key, or with a threshold for a key that it has whole. `m` is a holder's
 * present statement, and `text` its JSON. */
static pl_err check_described(const struct inquiry *q, const struct pl_api_key_statement *m,
                              struct pl_span text)
{
    const struct pl_descriptor *d = q->descriptor;
    uint8_t commitment[PL_SHA256_BYTES];
    if (d->type == PL_KEY_RAW_SHARE)
        return PL_OK;
    PL_TRY(pl_name_commitment(q->crypto, commitment, d->m.key_id));
    PL_REQUIRE(m->has_commitment && pl_ct_eq(m->commitment, commitment, sizeof(commitment)),
               ANCHOR_COMMITMENT);
    PL_REQUIRE(pl_key_type_of(pl_span_str(m->type)) == d->type, ANCHOR_STATEMENT);
    PL_REQUIRE(m->version != 1 || !has_other_public_key(d, pl_json_member(text, "public_key")),
               ANCHOR_STATEMENT);
    PL_REQUIRE(!pl_descriptor_is_joint(d) || (m->has_member && m->threshold >= d->m.k),
               ANCHOR_STATEMENT);
    return PL_OK;
}

static pl_err judge_provenance(enum pl_tri *out, struct inquiry *q, struct pl_span answer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key_statement m;
    struct pl_span text;
    struct pl_pub signer;
    PL_TRY(pl_signed_read(q->crypto, &text, &signer, "pleiad-key-1",
                          pl_json_member(answer, "statement")));
    PL_TRY(pl_parse(&memory, PL_API_key_statement, &m, text));
    if (!*q->application && m.has_approved_policy)
        (void)snprintf(q->application, sizeof(q->application), "%s", m.approved_policy);
    const bool own = m.has_approved_policy && strcmp(m.approved_policy, q->application) == 0;
    *out = own ? PL_TRUE : m.provenance == PL_API_PROVENANCE_EARLIER ? PL_UNKNOWN : PL_FALSE;
    return *out == PL_FALSE ? PL_OK : check_described(q, &m, text);
}

/* Before a team's upgrade, copies get no provenance. Their policy must then be a template. */
static pl_err judge_policy(enum pl_tri *out, struct inquiry *q, struct pl_span answer)
{
    const struct pl_anchor *anchor = q->hsm->anchor;
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_policy_common(q->crypto, digest, pl_json_member(answer, "policy")));
    *out = pl_chain_has_approved(&anchor->list->chain, digest, q->application) ? PL_TRUE : PL_FALSE;
    return PL_OK;
}

/* Leaves in *holders those whose answers do not decide the question. */
static pl_err ask(struct inquiry *q, uint64_t *holders, const char *path, judge_fn *judge)
{
    struct pl_round round PL_CLEANUP(pl_round_free) = {.replica = q->holder,
                                                       .vaults = *holders,
                                                       .method = "GET",
                                                       .path = path,
                                                       .deadline_ms = pl_round_ms(q->hsm, 0)};
    PL_TRY(pl_round_run(&round, q->hsm));
    *holders = 0;
    for (size_t i = 0; i < PL_VAULTS_MAX; i++) {
        const struct pl_hsm_result *answer = round.answer[i];
        enum pl_tri own = PL_UNKNOWN;
        if (!answer)
            continue;
        const pl_err e =
            answer->error == PL_OK ? judge(&own, q, pl_result_span(answer)) : answer->error;
        uint64_t *set = own == PL_TRUE ? &q->confirmed : own == PL_FALSE ? &q->foreign : holders;
        if (e == PL_OK)
            *set |= UINT64_C(1) << i;
        if (e != PL_OK || own != PL_UNKNOWN)
            pl_standings_add(&q->answers, pl_judge(e, 0, q->holder[i].successor));
    }
    return PL_OK;
}

static pl_err ask_provenance(struct inquiry *q, uint64_t *out_undecided,
                             const struct pl_descriptor *d)
{
    const size_t n = d->m.vaults.n;
    PL_REQUIRE(n > 0 && n <= PL_VAULTS_MAX, DESCRIPTOR_FORM);
    *out_undecided = pl_first_vaults(n);
    q->descriptor = d;
    q->answers.of_team = true;
    q->holder = calloc(n, sizeof(*q->holder));
    PL_REQUIRE(q->holder, NO_MEMORY);
    PL_TRY(pl_crypto_new(&q->crypto));
    for (size_t i = 0; i < n; i++)
        pl_hsm_locate(&q->holder[i], q->hsm, d, i);
    return ask(q, out_undecided, "?provenance", judge_provenance);
}

/* The application's other machines take this name for their own key, if there is one. */
static pl_err check_unshadowed(struct inquiry *q, const struct pl_descriptor *d, const char *name)
{
    struct pl_wr own PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char stored[PL_HSM_NAME_MAX + 1];
    uint64_t holders;
    PL_TRY(ask_provenance(q, &holders, d));
    if (!pl_app_name_join(stored, pl_span_str(q->application), name))
        return PL_OK;
    const pl_err e = pl_sync_fetch(&own, q->hsm, stored);
    if (e != PL_OK)
        return pl_err_code(e) == PL_E_NAME_UNKNOWN ? PL_OK : e;
    return pl_hsm_explain(PL_FAIL(NAME_UNKNOWN),
                          "a member's key has this name too; call the application's own %s/%s, or "
                          "create it on this machine",
                          q->application, name);
}

/* Shares have a handle each, so the other holders must be unable to make up a secret. A typed key
 * has one handle, and needs as many holders as can use it. */
static size_t holders_needed(const struct pl_descriptor *d)
{
    return d->type == PL_KEY_RAW_SHARE && d->m.k <= d->m.vaults.n ? d->m.vaults.n - d->m.k + 1
                                                                  : d->m.k;
}

static pl_err inquire(struct inquiry *q, const struct pl_descriptor *d, const char *key)
{
    uint64_t holders;
    PL_TRY(ask_provenance(q, &holders, d));
    PL_TRY(holders ? ask(q, &holders, "/policy", judge_policy) : PL_OK);
    if (q->foreign)
        return pl_hsm_explain(PL_FAIL(RECORD_OTHER_KEY),
                              "the recorded key %s/%s was not created under the policy %s; if the "
                              "team has given it, read it as a given secret or with `pleiad key "
                              "recover --application`, and otherwise the quorum frees the name "
                              "with `pleiad key destroy`",
                              q->application, key, q->application);
    if (pl_count_bits(q->confirmed) >= holders_needed(d) && q->confirmed)
        return PL_OK;
    const struct pl_round_verdict v = pl_verdict_of(&q->answers, holders_needed(d));
    if (pl_failure_is_absence(v.error))
        return pl_hsm_explain(v.error, "%s/%s exists, but too few of its vaults answer",
                              q->application, key);
    return pl_hsm_explain(v.error == PL_OK ? PL_FAIL(VAULT_ANSWER) : v.error,
                          "%s/%s exists, but too few of its vaults describe it to this build; "
                          "`pleiad key access` shows an administrator who may use it",
                          q->application, key);
}

pl_err pl_application_check_key(struct pl_hsm *hsm, const char *name, struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct inquiry q PL_CLEANUP(inquiry_free) = {.hsm = hsm};
    struct pl_span application;
    const char *key = pl_app_name_split(&application, name);
    const bool inquires = pl_is_application(hsm->app, hsm->anchor);
    const pl_err e = pl_descriptor_read(&d, NULL, descriptor);
    if (e != PL_OK) /* any other caller finds that out when it opens the key */
        return key && inquires ? e : PL_OK;
    if ((key || pl_app_name_split(NULL, d.m.name)) && strcmp(d.m.name, name) != 0)
        return pl_hsm_explain(PL_FAIL(RECORD_OTHER_KEY), "the record of %s describes %s", name,
                              d.m.name);
    if (!inquires)
        return PL_OK;
    if (!key)
        return check_unshadowed(&q, &d, name);
    memcpy(q.application, application.p, application.n);
    return inquire(&q, &d, key);
}
