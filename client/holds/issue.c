/* Signing a hold and having the vaults acknowledge it, and suspensions and retirements, which are
 * nothing else. */
#include "client/holds/holds.h"
#include "client/earlier/gate.h"
#include "client/hsm/attempts.h"
#include "client/identity/signing_key.h"
#include "client/vault_list/roster_round.h"
#include "client/vault_list/team.h"
#include "platform/name.h"
#include "private/builds.h"
#include "private/holds.h"

#include <string.h>

static pl_err takes_holds(bool *out, struct pl_hsm *hsm)
{
    struct pl_wr annex PL_CLEANUP(pl_wr_free) = {0};
    const pl_err e = pl_annex_await(&annex, &(struct pl_annex_search){.hsm = hsm});
    *out = e == PL_OK && pl_json_member(pl_wr_span(&annex), "holds").n;
    return e;
}

pl_err pl_hsm_may_hold(bool *out, struct pl_hsm *hsm)
{
    pl_hsm_lock(hsm);
    *out = pl_anchor_is_administrator(hsm->anchor, hsm->app);
    (void)pl_hsm_unlock(hsm, PL_OK);
    return *out ? takes_holds(out, hsm) : PL_OK;
}

pl_err pl_hold_write(struct pl_wr *out, const struct pl_roster *roster, struct pl_api_hold m)
{
    m.serial = roster->m.serial;
    memcpy(m.team, roster->team, sizeof(m.team));
    PL_TRY(pl_clock_wall(&m.date));
    PL_TRY(pl_entropy(m.nonce, sizeof(m.nonce)));
    return pl_api_write_hold(out, &m);
}

static pl_err sign(struct pl_hold **out, struct pl_app *app, const struct pl_roster *roster,
                   struct pl_api_hold m)
{
    struct pl_wr statement PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_HOLD_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_HOLD_BYTES);
    memcpy(m.signer, app->spki_sha256, sizeof(m.signer));
    PL_TRY(pl_hold_write(&statement, roster, m));
    PL_TRY(pl_any_signed_make(app->crypto, &text, app->key, PL_HOLD_TYP, pl_wr_span(&statement)));
    pl_hold_free(*out);
    return pl_hold_load(out, app->crypto, pl_wr_span(&text));
}

struct tally {
    size_t acknowledged, enough, full;
    bool reached; /* a vault may have logged it */
    char away[9]; /* the start of the id of a vault that has not acknowledged it, or "" */
};

/* A faulty vault could ask for too few, so the highest number counts, and at least a majority. */
static struct tally count_receipts(const struct pl_roster_round *r, size_t vaults)
{
    struct tally t = {.enough = vaults / 2 + 1};
    for (size_t i = 0; i < vaults; i++) {
        const struct pl_hsm_result *answer = r->round.answer[i];
        const enum pl_code code = pl_err_code(answer->error);
        struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
        struct pl_api_hold_receipt m;
        t.full += code == PL_E_HOLD_LIMIT;
        const bool has_answered =
            code == PL_E_OK || code == PL_E_WITNESSES_AWAY || code == PL_E_OUTCOME_UNKNOWN;
        t.reached |= has_answered;
        if (answer->error != PL_OK ||
            pl_parse(&parsed, PL_API_hold_receipt, &m, pl_result_span(answer)) != PL_OK) {
            if (!*t.away || !has_answered) /* a vault that is down explains the others */
                pl_hex(t.away, pl_span(r->vault[i].place.vault_id, 4));
            continue;
        }
        t.acknowledged++;
        t.enough = m.enough > t.enough && m.enough <= vaults ? m.enough : t.enough;
    }
    return t;
}

pl_err pl_hold_send(struct pl_warning *out, struct pl_hsm *hsm, const struct pl_hold *hold)
{
    struct pl_roster_round *r PL_CLEANUP(pl_roster_round_free) = NULL;
    const struct pl_document_sources from = pl_hsm_sources(hsm);
    const struct pl_roster *roster = pl_anchor_roster(from.anchor);
    PL_TRY(pl_roster_round_new(&r, from, PL_HOLDS_ROUTE));
    r->round.method = "PUT";
    r->round.body = hold->text;
    r->round.idempotent = true;
    PL_TRY(pl_roster_round_run(r, from));
    const struct tally t = count_receipts(r, roster->m.vaults.n);
    if (t.reached)
        pl_hold_keep(from.folder, hold);
    *out = (struct pl_warning){0};
    if (*t.away)
        pl_hold_warn_of_vault(out, t.away);
    if (t.acknowledged >= t.enough)
        return PL_OK;
    PL_REQUIRE(t.full + t.enough <= roster->m.vaults.n, HOLD_LIMIT);
    return pl_hsm_explain(
        PL_FAIL(HOLD_FEW),
        "%zu of %zu have; start vault %s and any other that is down, and run the command again%s",
        t.acknowledged, roster->m.vaults.n, t.away,
        t.reached ? "; those that have received it obey it already" : "");
}

/* Under the lock. It signs again only if the roster has changed. */
static pl_err deliver(struct pl_warning *out, struct pl_hsm *hsm, struct pl_hold **hold,
                      const struct pl_api_hold *m)
{
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    PL_REQUIRE(pl_anchor_is_administrator(hsm->anchor, hsm->app), TEAM_ROLE);
    if (!*hold || (*hold)->m.serial != roster->m.serial)
        PL_TRY(sign(hold, hsm->app, roster, *m));
    return pl_hold_send(out, hsm, *hold);
}

pl_err pl_hold_issue(struct pl_warning *out, struct pl_hsm *hsm, struct pl_api_hold m)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    pl_err e;
    pl_attempts_begin(&attempts, 0);
    do {
        pl_hsm_lock(hsm);
        e = pl_hsm_unlock(hsm, deliver(out, hsm, &hold, &m));
    } while (pl_try_again(&attempts, hsm, &e));
    return e;
}

void pl_hold_warn_of_vault(struct pl_warning *out, const char *vault)
{
    pl_warning_add(
        out, PL_CAVEAT_HELD,
        "vault %s has not confirmed this, but will get it before it serves again. If that "
        "vault is running but cut off, stop it: by default it can allow up to 1,000 more uses "
        "of its replicas, but no export",
        vault);
}

/* ---- Suspensions ----------------------------------------------------------------------------- */

enum { CREDENTIALS_MAX = 65 };

static pl_err find_suspendable(const struct pl_roster_member **out, const struct pl_roster *roster,
                               const char *name)
{
    *out = pl_roster_named(roster, pl_span_str(name));
    if (!*out)
        return pl_hsm_explain(
            PL_FAIL(TEAM_CHANGE),
            pl_roster_has_group(roster, pl_span_str(name))
                ? "%s is a group; name its members, which `pleiad team show` lists"
                : "the team has no member %s; `pleiad team show` lists them",
            PL_NAME_SHOWN(name));
    if ((*out)->admin_bit || (*out)->maintains)
        return pl_hsm_explain(PL_FAIL(TEAM_CHANGE),
                              "%s is %s, whom only the quorum can stop with `pleiad team remove`; "
                              "`pleiad team suspend --all` stops every key until then",
                              name, (*out)->maintains ? "a maintainer" : "an administrator");
    return PL_OK;
}

pl_err pl_hsm_check_suspension(struct pl_hsm *hsm, const char *member)
{
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    const struct pl_roster_member *who;
    pl_hsm_enter();
    PL_REQUIRE(roster, TEAM_FOLDER);
    if (!pl_anchor_is_administrator(hsm->anchor, hsm->app))
        return pl_hsm_explain(PL_FAIL(TEAM_ROLE), "only an administrator can suspend");
    if (member)
        PL_TRY(find_suspendable(&who, roster, member));
    return pl_hsm_require_protected(hsm);
}

pl_err pl_hsm_suspend(struct pl_hsm *hsm, const char *member)
{
    struct pl_span credential[CREDENTIALS_MAX];
    struct pl_warning warning = {};
    PL_TRY(pl_hsm_check_suspension(hsm, member));
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    const struct pl_roster_member *who =
        member ? pl_roster_named(roster, pl_span_str(member)) : NULL;
    PL_REQUIRE(who || !member, ROSTER_STALE);
    const size_t n = pl_roster_credentials(credential, CREDENTIALS_MAX, roster, who);
    const struct pl_api_hold m = {.has_credentials = member != NULL,
                                  .credentials = {credential, n},
                                  .subject = member ? PL_API_HOLD_MEMBER : PL_API_HOLD_EVERYTHING};
    return pl_warning_publish(&warning, pl_hold_issue(&warning, hsm, m));
}

/* ---- Retirements ----------------------------------------------------------------------------- */

struct pl_api_hold pl_hold_retiring(const char *application, const char *name,
                                    const uint8_t sha256[static 32])
{
    struct pl_api_hold m = {.subject = PL_API_HOLD_BUILD,
                            .has_application = true,
                            .application = application,
                            .has_build = true,
                            .build = name,
                            .has_profile = true};
    memcpy(m.profile, sha256, sizeof(m.profile));
    return m;
}

/* It signs again even if the build is retired, because a waiting request may undo the first hold.
 */
pl_err pl_hsm_retire_build(struct pl_hsm *hsm, const char *application, const char *name,
                           const uint8_t sha256[32])
{
    struct pl_warning warning = {};
    pl_hsm_enter();
    PL_REQUIRE(pl_anchor_roster(hsm->anchor), TEAM_FOLDER);
    PL_REQUIRE(pl_is_policy_name(pl_span_str(application)) && pl_is_policy_name(pl_span_str(name)),
               POLICY_NAME);
    if (!pl_anchor_is_administrator(hsm->anchor, hsm->app))
        return pl_hsm_explain(PL_FAIL(TEAM_ROLE), "only an administrator can retire a build");
    PL_TRY(pl_hsm_require_protected(hsm));
    const struct pl_api_hold m = pl_hold_retiring(application, name, sha256);
    return pl_warning_publish(&warning, pl_hold_issue(&warning, hsm, m));
}
