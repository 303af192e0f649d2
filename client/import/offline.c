#include "client/import/offline.h"
#include "policy/extraction.h"
#include "policy/backup/unlock.h"

#include <string.h>

enum { RENDERED_MAX = 512 * 1024 };

bool pl_same_key(const struct pl_pub *a, const struct pl_pub *b)
{
    uint8_t x[PL_SPKI_MAX], y[PL_SPKI_MAX];
    return a->type != PL_PUB_NONE && a->type == b->type &&
           pl_span_eq(pl_span(x, pl_pub_to_spki(x, a)), pl_span(y, pl_pub_to_spki(y, b)));
}

/* ---- The vault ------------------------------------------------------------------------------- */

/* Evidence must hold now, so that revocations and TCB updates count. The chain of a Nitro document
 * expires within hours and has neither, so it is verified at the time that it signs. */
static struct pl_interval evidence_time(struct pl_crypto *c, const struct pl_ratls *cert,
                                        int64_t at_s)
{
    struct pl_claims stated;
    if (!at_s && pl_evidence_stated(c, &stated, cert->evidence[0].evidence) == PL_OK &&
        stated.tee == PL_TEE_NITRO)
        at_s = (int64_t)(pl_claim_number(&stated, PL_CLAIM_TIMESTAMP_MS) / 1000);
    return at_s ? (struct pl_interval){at_s, at_s} : pl_app_now();
}

static pl_err read_keys(struct pl_offline_vault *v, struct pl_crypto *c,
                        const struct pl_ratls *cert)
{
    const struct pl_pleiad_claims *claims = &v->claims.pleiad;
    struct pl_leaf leaf = {.epoch = claims->epoch, .not_after_s = claims->not_after_s};
    struct pl_span proof;
    PL_TRY(pl_ratls_extension_value(cert, pl_leaf_oid(), &proof));
    memcpy(leaf.spki_sha256, cert->spki_sha256, sizeof(leaf.spki_sha256));
    return pl_leaf_proof_read(c, &v->self, claims->vault_id, proof, &leaf);
}

pl_err pl_offline_vault_verify(struct pl_offline_vault *out, struct pl_app *app,
                               struct pl_span certificate, struct pl_session_profiles profiles,
                               int64_t at_s)
{
    struct pl_ratls cert;
    PL_REQUIRE(profiles.n > 0, ANCHOR_FORM);
    PL_TRY(pl_hsm_explain(pl_ratls_parse(app->crypto, &cert, certificate, PL_RATLS_CHANNEL),
                          "the vault's certificate"));
    PL_REQUIRE(cert.evidences && cert.has_pleiad, VAULT_NO_EVIDENCE);
    PL_REQUIRE(cert.pleiad.epoch > 0, VAULT_LOCKED); /* its host chooses what it claims */
    pl_app_renew(app);
    const struct pl_interval when = evidence_time(app->crypto, &cert, at_s);
    const struct pl_verifier v = pl_app_vault_verifier(app, when);
    pl_err e = pl_ratls_verify_signed_at(&v, &out->claims, &cert, cert.pleiad.not_after_s);
    if (e == PL_OK)
        e = pl_session_match(&out->claims, profiles, when, NULL);
    PL_TRY(pl_hsm_explain(e, "the vault's evidence"));
    out->leaf = (struct pl_period){cert.pleiad.not_before_s, cert.pleiad.not_after_s};
    out->verified_at_s = when.earliest_s + (when.latest_s - when.earliest_s) / 2;
    return read_keys(out, app->crypto, &cert);
}

pl_err pl_offline_vault_admits(const struct pl_offline_vault *v, struct pl_crypto *c,
                               struct pl_span policy)
{
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct pl_refusal why = {0};
    if (pl_span_zero(PL_ARR(v->claims.pleiad.unlock)))
        return PL_OK;
    PL_TRY(pl_policy_load(&p, c, policy, &why));
    return pl_policy_check_unlock(c, p, &v->claims);
}

/* ---- Files ----------------------------------------------------------------------------------- */

pl_err pl_document_read(struct pl_document *d, enum pl_api_msg kind, void *out_message,
                        struct pl_bytes file, pl_err malformed)
{
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_IMPORT_DOCUMENT_MAX);
    d->text = pl_wr_heap(PL_IMPORT_DOCUMENT_MAX);
    if (file.n > PL_IMPORT_DOCUMENT_MAX)
        return pl_hsm_explain(malformed, "it is larger than 512 KiB");
    pl_plain_text(&plain, pl_span_of(file));
    pl_input_mail(&plain);
    PL_TRY(pl_wr_end(&plain));
    if (pl_jcs(&d->text, pl_wr_span(&plain)) != PL_OK)
        return pl_hsm_explain(malformed, "it is not JSON, or is cut short");
    const pl_err e = pl_parse(&d->parsed, kind, out_message, pl_wr_span(&d->text));
    return e == PL_OK ? e : pl_hsm_explain(malformed, "%s", pl_error_name(e));
}

void pl_document_free(struct pl_document *d)
{
    pl_parsed_free(&d->parsed);
    pl_wr_free(&d->text);
}

/* ---- Reports --------------------------------------------------------------------------------- */

void pl_report_offline_vault(struct pl_jw *j, const struct pl_offline_vault *v)
{
    pl_jw_put_open(j, "vault", '{');
    pl_jw_put_hex(j, "vault_id", PL_ARR(v->self.vault_id));
    pl_jw_put_text(j, "tee", v->claims.name);
    pl_jw_put_bool(j, "simulated", v->claims.trust == PL_TRUST_DEV);
    pl_jw_put_hex(j, "root_spki_sha256", PL_ARR(v->claims.root_spki_sha256));
    pl_jw_put_hex(j, "measurement", pl_claims_measurement(&v->claims));
    pl_jw_put_hex(j, "config_root", PL_ARR(v->claims.pleiad.config_root));
    pl_jw_put_text(j, "tcb", pl_tcb_text(v->claims.tcb.status));
    pl_jw_put_bool(j, "debug", v->claims.debug);
    pl_jw_put_text(j, "memory",
                   v->claims.memory == PL_MEMORY_ENCRYPTED ? "encrypted" : "host_readable");
    pl_jw_put_time(j, "certificate_not_before", v->leaf.from_s);
    pl_jw_put_time(j, "certificate_not_after", v->leaf.to_s);
    pl_jw_put_time(j, "verified_at", v->verified_at_s);
    pl_jw_close(j, '}');
}

static bool lists_vaults(struct pl_span policy)
{
    const struct pl_span profiles = pl_json_member(policy, "vault_profiles");
    return profiles.n > 0 && !pl_span_is(profiles, "{}");
}

static void put_extraction(void *writer, const struct pl_extraction *way)
{
    struct pl_jw *j = writer;
    pl_jw_open(j, '{');
    pl_jw_put_text(j, "act", way->act);
    pl_jw_put_str(j, "how", way->how);
    pl_jw_put_str(j, "who", way->who);
    pl_jw_close(j, '}');
}

pl_err pl_report_policy(struct pl_jw *j, struct pl_crypto *c, struct pl_span policy,
                        bool exportable, const struct pl_roster *roster)
{
    static const char *const moves[] = {[PL_MOVES_NEVER] = "never",
                                        [PL_MOVES_AFTER_CHANGE] = "after_change",
                                        [PL_MOVES_NOW] = "now"};
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(RENDERED_MAX);
    struct pl_refusal why = {0};
    const pl_err e = pl_policy_load(&p, c, policy, &why);
    PL_TRY(pl_hsm_explain(e, "the key's policy at %s: %s", why.pointer, why.text));
    PL_TRY(pl_policy_render(&text, p));
    pl_jw_put_open(j, "mobility", '{');
    pl_jw_put_bool(j, "other_vaults", lists_vaults(pl_policy_text(p)));
    pl_jw_put_bool(j, "backups", pl_policy_lifecycle(p)->recoverable);
    pl_jw_put_bool(j, "policy_sealed", pl_policy_lifecycle(p)->sealed);
    pl_jw_put_text(j, "transfer", moves[pl_policy_mobility(p)]);
    pl_jw_close(j, '}');
    pl_jw_put_open(j, "extraction", '[');
    PL_TRY(pl_policy_extractions(p, exportable, roster, put_extraction, j));
    pl_jw_close(j, ']');
    pl_jw_put_raw(j, "policy", pl_policy_text(p));
    pl_jw_put_hex(j, "policy_sha256", pl_span(pl_policy_sha256(p), 32));
    pl_jw_put_str(j, "policy_text", pl_wr_span(&text));
    return PL_OK;
}
