/* Retiring a build with an administrator's passkey, for a console that has no such key itself. */
#include "client/admin/admin.h"
#include "client/hsm/attempts.h"
#include "client/team/builds.h"
#include "policy/webauthn.h"

#include <string.h>

enum { DRAFTS_BYTES = 1 << 20 };

/* A hold names its signer, so each passkey gets a statement of its own. */
static pl_err put_draft(struct pl_jw *j, struct pl_hsm *hsm, const struct pl_build *build,
                        const struct pl_api_team_passkey *passkey)
{
    struct pl_wr statement PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_HOLD_BYTES);
    struct pl_api_hold m = pl_hold_retiring(build->application, build->name, build->sha256);
    uint8_t challenge[PL_SHA256_BYTES];
    PL_TRY(pl_cose_spki(hsm->app->crypto, m.signer, passkey->public_key));
    PL_TRY(pl_hold_write(&statement, pl_anchor_roster(hsm->anchor), m));
    PL_TRY(pl_sha256_one(hsm->app->crypto, challenge, pl_wr_span(&statement)));
    pl_jw_open(j, '{');
    pl_jw_put_b64u(j, "challenge", PL_ARR(challenge));
    pl_jw_put_b64u(j, "credential_id", passkey->credential_id);
    pl_jw_put_text(j, "member", passkey->member);
    pl_jw_put_open(j, "origins", '[');
    for (size_t i = 0; i < passkey->origins.n; i++)
        pl_jw_str(j, passkey->origins.v[i]);
    pl_jw_close(j, ']');
    pl_jw_put_text(j, "rp_id", passkey->rp_id);
    pl_jw_put_str(j, "statement", pl_wr_span(&statement));
    pl_jw_close(j, '}');
    return PL_OK;
}

/* Under the lock. */
static pl_err write_drafts(struct pl_wr *out, struct pl_hsm *hsm, const struct pl_build *build)
{
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    struct pl_jw j = pl_jw(out);
    PL_REQUIRE(roster, TEAM_FOLDER);
    pl_jw_open(&j, '[');
    for (size_t i = 0; i < roster->m.passkeys.n; i++) {
        const struct pl_api_team_passkey *passkey = &roster->m.passkeys.v[i];
        if (pl_roster_named(roster, pl_span_str(passkey->member))->admin_bit)
            PL_TRY(put_draft(&j, hsm, build, passkey));
    }
    pl_jw_close(&j, ']');
    return pl_wr_end(out);
}

pl_err pl_build_draft_retirements(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                  const struct pl_build *build)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(DRAFTS_BYTES);
    *out = NULL;
    pl_hsm_enter();
    pl_hsm_lock(hsm);
    PL_TRY(pl_hsm_unlock(hsm, write_drafts(&text, hsm, build)));
    return pl_result_of(out, &text, 0);
}

/* Under the lock. */
static pl_err assemble(struct pl_hold **out, struct pl_hsm *hsm, struct pl_bytes statement,
                       const struct pl_passkey_assertion *assertion)
{
    struct pl_wr key PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_HOLD_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_HOLD_BYTES);
    const struct pl_roster *roster = pl_anchor_roster(hsm->anchor);
    PL_REQUIRE(roster, TEAM_FOLDER);
    pl_passkey_of_team(&key, roster, pl_span_of(assertion->credential_id));
    if (key.n &&
        pl_passkey_envelope(&text, assertion, pl_wr_span(&key), pl_span_of(statement)) == PL_OK &&
        pl_hold_load(out, hsm->app->crypto, pl_wr_span(&text)) == PL_OK &&
        pl_hold_signer(*out, roster))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(HOLD_FORGED),
                          "no passkey of an administrator has signed this retirement");
}

/* Under the lock. */
static pl_err deliver(struct pl_warning *out, struct pl_hsm *hsm, const struct pl_hold *hold)
{
    if (hold->m.serial != pl_anchor_roster(hsm->anchor)->m.serial)
        return pl_hsm_explain(PL_FAIL(HOLD_STALE), "the team has changed meanwhile; sign again");
    return pl_hold_send(out, hsm, hold);
}

pl_err pl_build_retire_by_passkey(struct pl_hsm *hsm, const struct pl_build *build,
                                  struct pl_bytes statement,
                                  const struct pl_passkey_assertion *assertion)
{
    struct pl_hold *hold PL_CLEANUP(pl_hold_cleanup) = NULL;
    struct pl_build_id named;
    struct pl_warning warning;
    pl_hsm_enter();
    pl_hsm_lock(hsm);
    pl_err e = pl_hsm_unlock(hsm, assemble(&hold, hsm, statement, assertion));
    PL_TRY(e);
    if (!pl_hold_retires(&named, hold) || strcmp(named.application, build->application) != 0 ||
        memcmp(named.sha256, build->sha256, sizeof(named.sha256)) != 0)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "the passkey has signed for another build");
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_attempts_begin(&attempts, 0);
    do {
        pl_hsm_lock(hsm);
        e = pl_hsm_unlock(hsm, deliver(&warning, hsm, hold));
    } while (pl_try_again(&attempts, hsm, &e));
    return pl_warning_publish(&warning, e);
}
