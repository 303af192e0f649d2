/* Drafting, describing and signing the grants of a data owner, all without a vault. */
#include "client/hsm/data_owner.h"
#include "client/admin/admin.h"
#include "client/approvals/consent.h"
#include "client/identity/signing_key.h"
#include "policy/change.h"
#include "policy/extraction.h"
#include "policy/rights.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

enum { DAY_S = 86400, DESCRIPTION_BYTES = 4 << 20 };

static pl_err compose(struct pl_data_grant *out, const struct pl_policy *p,
                      const struct pl_data_owner *terms, struct pl_span owner, struct pl_span proof)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    PL_TRY(pl_data_owner_compose(&text, p, terms, owner, proof));
    return pl_data_grant_parse(out, pl_wr_span(&text), "the grant");
}

static pl_err deliver(struct pl_hsm_result **out, const struct pl_data_grant *g)
{
    return pl_result_deliver(out, pl_result_new(pl_policy_text(g->policy), 0));
}

static pl_err check_same_key(const struct pl_data_owner *was, const struct pl_data_owner *is)
{
    if (was->sealed != is->sealed)
        return pl_hsm_explain(PL_FAIL(GRANT_OTHER),
                              "a key never moves between sealed and unlockable vaults, and only "
                              "the %s policy lets the team read it",
                              was->sealed ? "new" : "previous");
    if (strcmp(was->app, is->app) != 0)
        return pl_hsm_explain(PL_FAIL(GRANT_OTHER), "the key is for the application %s, not %s",
                              was->app, is->app);
    PL_REQUIRE(memcmp(was->team, is->team, sizeof(was->team)) == 0 &&
                   (!is->serial || memcmp(was->key_id, is->key_id, sizeof(is->key_id)) == 0),
               GRANT_OTHER);
    return PL_OK;
}

/* ---- Drafts ---------------------------------------------------------------------------------- */

static pl_err read_template(struct pl_data_grant *out, struct pl_bytes text)
{
    PL_TRY(pl_data_grant_parse(out, pl_span_of(text), "the template"));
    if (out->terms->serial)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "the policy is a grant, not a template");
    return PL_OK;
}

static pl_err write_owner(struct pl_wr *out, const struct pl_data_grant_spec *s)
{
    struct pl_jw j = pl_jw(out);
    if (!s->key == !s->owner.n)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "give either the owner's key or a principal");
    if (!s->key)
        return pl_hsm_explain(pl_jcs(out, pl_without_bom(pl_span_of(s->owner))), "the owner");
    pl_jw_open(&j, '{');
    pl_put_text(&j, "kind", "key");
    pl_jw_put_hex(&j, "spki_sha256", PL_ARR(s->key->sha256));
    pl_jw_close(&j, '}');
    return pl_wr_end(out);
}

static pl_err draft_first(struct pl_data_grant *out, const struct pl_data_grant_spec *s)
{
    struct pl_data_grant template PL_CLEANUP(pl_data_grant_free) = {0};
    struct pl_wr owner PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    if (s->state || s->only || !s->name || s->life_s < 0 || s->life_s > PL_GRANT_LIFE_MAX_S)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "a first grant has a name, no state, and a life of at most a year");
    PL_TRY(read_template(&template, s->policy));
    PL_TRY(write_owner(&owner, s));
    PL_TRY(pl_hsm_check_name(s->name));
    struct pl_data_owner terms = *template.terms;
    (void)snprintf(terms.name, sizeof(terms.name), "%s", s->name);
    PL_TRY(pl_key_type_parse(&terms.type, pl_span_str(s->type ? s->type : "aes256_gcm")));
    PL_TRY(pl_random(terms.nonce, sizeof(terms.nonce)));
    terms.serial = 1;
    terms.state = PL_STATE_ACTIVE;
    terms.accepted_s = time(NULL);
    terms.create_until_s = terms.accepted_s + (s->life_s ? s->life_s : DAY_S);
    return compose(out, template.policy, &terms, pl_wr_span(&owner), PL_LIT("{}"));
}

static pl_err set_state(struct pl_data_owner *terms, const char *word)
{
    terms->state = pl_data_owner_state(pl_span_str(word));
    if (!terms->state)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "the state is active, frozen or deleted");
    if (terms->state == PL_STATE_ACTIVE)
        terms->accepted_s = time(NULL);
    return PL_OK;
}

/* Replaces the template by the one that answers only one of its two questions. */
static pl_err keep_only(struct pl_data_grant *template, const struct pl_policy *previous,
                        const char *only)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    const bool vaults = strcmp(only, "vaults") == 0;
    if (!template->policy || (!vaults && strcmp(only, "application") != 0))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "`only` needs a template, and is application or vaults");
    const struct pl_span rest = pl_policy_text(vaults ? previous : template->policy);
    const struct pl_span replaced = pl_json_member(rest, "vault_profiles");
    PL_REQUIRE(replaced.n, JSON_MISSING);
    const size_t start = (size_t)(replaced.p - rest.p), end = start + replaced.n;
    pl_wr_bytes(&text, pl_span_sub(rest, 0, start));
    pl_wr_bytes(&text, pl_json_member(pl_policy_text(vaults ? template->policy : previous),
                                      "vault_profiles"));
    pl_wr_bytes(&text, pl_span_sub(rest, end, rest.n - end));
    PL_TRY(pl_wr_end(&text));
    pl_data_grant_free(template);
    *template = (struct pl_data_grant){0};
    return pl_data_grant_parse(template, pl_wr_span(&text), "the template");
}

static pl_err draft_next(struct pl_data_grant *out, const struct pl_data_grant_spec *s)
{
    struct pl_data_grant previous PL_CLEANUP(pl_data_grant_free) = {0};
    struct pl_data_grant template PL_CLEANUP(pl_data_grant_free) = {0};
    if (s->owner.n || s->name || s->type || s->life_s || !(s->state || s->policy.n))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "a later grant takes a template or a state, and keeps the rest");
    PL_TRY(pl_data_grant_read(&previous, pl_span_of(s->previous)));
    if (s->policy.n) {
        PL_TRY(read_template(&template, s->policy));
        PL_TRY(check_same_key(previous.terms, template.terms));
    }
    if (s->only)
        PL_TRY(keep_only(&template, previous.policy, s->only));
    struct pl_data_owner terms = *previous.terms;
    terms.serial++;
    PL_TRY(s->state ? set_state(&terms, s->state) : PL_OK);
    return compose(out, s->policy.n ? template.policy : previous.policy, &terms,
                   pl_data_owner_principal(previous.policy), PL_LIT("{}"));
}

static pl_err check_usable(const struct pl_policy *p)
{
    const struct pl_type_row *type = pl_type_row(pl_policy_data_owner(p)->type);
    uint64_t allowed = 0;
    for (size_t i = 0; i < pl_policy_rules(p); i++) {
        const struct pl_rule_info rule = pl_policy_rule(p, i);
        allowed |= rule.deny ? 0 : rule.ops;
    }
    if (allowed & type->uses)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(POLICY_UNUSABLE),
                          "the template allows no use of a key of the type %s", type->word);
}

pl_err pl_data_grant_draft(struct pl_hsm_result **out, const struct pl_data_grant_spec *spec)
{
    struct pl_data_grant draft PL_CLEANUP(pl_data_grant_free) = {0};
    struct pl_data_grant_spec s = PL_OR_DEFAULTS(spec);
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(s.previous.n ? draft_next(&draft, &s) : draft_first(&draft, &s));
    PL_TRY(s.policy.n ? check_usable(draft.policy) : PL_OK);
    return deliver(out, &draft);
}

/* ---- Signing --------------------------------------------------------------------------------- */

/* Somebody else may have written the draft, and dated it to accept a later change of trust. */
static pl_err read_draft(struct pl_data_grant *out, struct pl_data_statement *statement,
                         struct pl_bytes text)
{
    pl_hsm_enter();
    PL_TRY(pl_data_grant_parse(out, pl_span_of(text), "the draft"));
    PL_REQUIRE(out->terms->accepted_s <= pl_app_now().latest_s, STATEMENT_EARLY);
    return pl_hsm_explain(pl_data_owner_statement(statement, out->crypto, out->policy),
                          "this is a template; make a draft from it first");
}

static pl_err add_proof(struct pl_hsm_result **out, const struct pl_data_grant *draft,
                        const struct pl_wr *envelope)
{
    struct pl_data_grant g PL_CLEANUP(pl_data_grant_free) = {0};
    PL_TRY(compose(&g, draft->policy, draft->terms, pl_data_owner_principal(draft->policy),
                   pl_json_member(pl_wr_span(envelope), "proof")));
    PL_TRY(pl_data_owner_verify(g.crypto, g.policy));
    return deliver(out, &g);
}

pl_err pl_data_grant_sign(struct pl_hsm_result **out, struct pl_bytes draft,
                          const struct pl_signing_key *key)
{
    struct pl_data_grant g PL_CLEANUP(pl_data_grant_free) = {0};
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_data_statement statement;
    *out = NULL;
    PL_TRY(read_draft(&g, &statement, draft));
    PL_TRY(pl_any_signed_make(g.crypto, &envelope, pl_signing_priv(key), PL_DATA_GRANT_TYP,
                              pl_span_str(statement.text)));
    return add_proof(out, &g, &envelope);
}

pl_err pl_data_grant_add_passkey(struct pl_hsm_result **out, struct pl_bytes draft,
                                 const struct pl_passkey_assertion *assertion)
{
    struct pl_data_grant g PL_CLEANUP(pl_data_grant_free) = {0};
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_data_statement statement;
    *out = NULL;
    PL_TRY(read_draft(&g, &statement, draft));
    const struct pl_span key = pl_json_member(pl_data_owner_principal(g.policy), "public_key");
    if (!key.n)
        return pl_hsm_explain(PL_FAIL(GRANT_OWNER), "the owner is a key, not a passkey");
    PL_TRY(pl_passkey_envelope(&envelope, assertion, key, pl_span_str(statement.text)));
    return add_proof(out, &g, &envelope);
}

/* ---- Describing ------------------------------------------------------------------------------ */

static void put_reader(void *json, const struct pl_extraction *way)
{
    char sentence[512];
    (void)snprintf(sentence, sizeof(sentence),
                   "%.*s could read the data without the owner's consent, by %.*s.",
                   (int)way->who.n, (const char *)way->who.p, (int)way->how.n,
                   (const char *)way->how.p);
    sentence[0] = (char)toupper((unsigned char)sentence[0]);
    pl_jw_text(json, sentence);
}

static void put_field(struct pl_jw *j, const struct pl_policy *p, const char *name)
{
    const struct pl_span value = pl_json_member(pl_policy_text(p), name);
    pl_put_json(j, name, pl_bytes_of(value.n ? value : PL_LIT("{}")));
}

static pl_err describe_policy(struct pl_jw *j, const struct pl_data_grant *g)
{
    struct pl_wr words PL_CLEANUP(pl_wr_free) = pl_wr_heap(DESCRIPTION_BYTES);
    uint8_t template[PL_SHA256_BYTES];
    PL_TRY(pl_data_owner_template_sha256(g->crypto, template, g->policy));
    pl_put_text(j, "app", g->terms->app);
    pl_jw_put_hex(j, "team", pl_span(g->terms->team, 32));
    pl_jw_put_hex(j, "template_sha256", pl_span(template, 32));
    pl_jw_put_bool(j, "sealed", g->terms->sealed);
    pl_jw_put_u64(j, "replicas", pl_policy_lifecycle(g->policy)->replicas);
    put_field(j, g->policy, "profiles");
    put_field(j, g->policy, "vault_profiles");
    pl_jw_put_open(j, "readers", '[');
    PL_TRY(pl_data_owner_exposures(g->policy, put_reader, j));
    pl_jw_close(j, ']');
    pl_jw_put_bool(j, "simulated", pl_data_owner_is_simulated(g->policy));
    PL_TRY(pl_consent_say_readers(&words, g->policy));
    pl_jw_put_str(j, "who_else", pl_wr_span(&words));
    return PL_OK;
}

static pl_err describe_terms(struct pl_jw *j, const struct pl_data_grant *g)
{
    const bool is_draft = pl_span_is(pl_data_owner_proof(g->policy), "{}");
    struct pl_data_statement statement;
    pl_put_text(j, "kind", !g->terms->serial ? "template" : is_draft ? "draft" : "grant");
    if (!g->terms->serial)
        return PL_OK;
    PL_TRY(is_draft ? PL_OK : pl_data_owner_verify(g->crypto, g->policy));
    PL_TRY(pl_data_owner_statement(&statement, g->crypto, g->policy));
    pl_put_text(j, "name", g->terms->name);
    pl_put_text(j, "type", pl_key_type_word(g->terms->type));
    pl_put_text(j, "state", pl_state_word(g->terms->state));
    pl_put_json(j, "owner", pl_bytes_of(pl_data_owner_principal(g->policy)));
    pl_jw_put_hex(j, "key_id", pl_span(g->terms->key_id, 32));
    pl_jw_put_u64(j, "serial", g->terms->serial);
    pl_jw_put_time(j, "create_until", g->terms->create_until_s);
    pl_jw_put_hex(j, "statement_sha256", pl_span(statement.sha256, 32));
    pl_jw_put_b64u(j, "challenge", PL_ARR(statement.sha256));
    return PL_OK;
}

/* Each sentence follows a space, as in pl_policy_say_change(). */
static void say_new_terms(struct pl_wr *w, const struct pl_data_owner *was,
                          const struct pl_data_owner *is)
{
    if (was->state != is->state)
        pl_wr_str(w, is->state == PL_STATE_ACTIVE   ? " It makes the key usable again."
                     : is->state == PL_STATE_FROZEN ? " It freezes the key."
                                                    : " It DELETES the key. After seven days, "
                                                      "nobody can read its data any more.");
    if (was->accepted_s != is->accepted_s)
        pl_wr_str(w, " It accepts the vaults' present trust settings.");
    if (was->create_until_s < is->create_until_s)
        pl_wr_str(w, " It extends the time for creating the key.");
    if (was->serial + 1 != is->serial)
        pl_wr_str(w, " Its serial is NOT the next one.");
}

static void put_sentences(struct pl_jw *j, const char *name, const struct pl_wr *words)
{
    pl_jw_put_str(j, name, words->n ? pl_span_sub(pl_wr_span(words), 1, words->n - 1) : PL_LIT(""));
}

static pl_err describe_access(struct pl_jw *j, const struct pl_data_grant *g)
{
    struct pl_wr decision PL_CLEANUP(pl_wr_free) = pl_wr_heap(DESCRIPTION_BYTES);
    PL_TRY(pl_consent_say_access(&decision, g->policy));
    put_sentences(j, "decision", &decision);
    return PL_OK;
}

static pl_err describe_changes(struct pl_jw *j, const struct pl_data_grant *g, struct pl_span text)
{
    struct pl_data_grant was PL_CLEANUP(pl_data_grant_free) = {0};
    struct pl_data_grant same_terms PL_CLEANUP(pl_data_grant_free) = {0};
    struct pl_wr words PL_CLEANUP(pl_wr_free) = pl_wr_heap(DESCRIPTION_BYTES);
    struct pl_wr decision PL_CLEANUP(pl_wr_free) = pl_wr_heap(DESCRIPTION_BYTES);
    PL_TRY(pl_data_grant_read(&was, text));
    PL_TRY(check_same_key(was.terms, g->terms));
    if (g->terms->serial)
        say_new_terms(&words, was.terms, g->terms);
    PL_TRY(compose(&same_terms, g->policy, was.terms,
                   pl_data_owner_principal(g->terms->serial ? g->policy : was.policy),
                   pl_data_owner_proof(was.policy)));
    PL_TRY(pl_consent_say_change(&decision, was.policy, same_terms.policy));
    pl_wr_bytes(&decision, pl_wr_span(&words));
    pl_wr_str(&decision, decision.n ? "" : " It changes nothing.");
    PL_TRY(pl_wr_end(&decision));
    PL_TRY(pl_policy_say_change(&words, was.policy, same_terms.policy));
    put_sentences(j, "decision", &decision);
    put_sentences(j, "changes", &words);
    pl_jw_put_bool(j, "separable", pl_consent_has_two_questions(was.policy, same_terms.policy));
    return PL_OK;
}

pl_err pl_data_grant_describe(struct pl_hsm_result **out, struct pl_bytes document,
                              struct pl_bytes previous)
{
    struct pl_data_grant g PL_CLEANUP(pl_data_grant_free) = {0};
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(DESCRIPTION_BYTES);
    struct pl_jw j = pl_jw(&text);
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_data_grant_parse(&g, pl_span_of(document), "the document"));
    pl_jw_open(&j, '{');
    PL_TRY(describe_terms(&j, &g));
    PL_TRY(describe_policy(&j, &g));
    PL_TRY(previous.n ? describe_changes(&j, &g, pl_span_of(previous)) : describe_access(&j, &g));
    pl_jw_close(&j, '}');
    return pl_result_of(out, &text, 0);
}
