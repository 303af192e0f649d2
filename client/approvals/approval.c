/* Opening an approval file and adding signatures to it. */
#include "client/approvals/approval.h"
#include "client/approvals/enrolment.h"
#include "client/identity/signing_key.h"
#include "client/records/kinds/request_head.h"
#include "platform/input/input.h"
#include "platform/retry.h"
#include "private/summary.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    AHEAD_S = 60, /* by which a requester's clock may be wrong; but see check_begun() */
    DATE_PAUSE_MS = 250,
    CREDENTIAL_ID_MAX = 1024,
    REASON_MAX = 1024,
    FILE_NAME_MAX = 255,
    ROSTER_REQUEST_S = 30 * 86400, /* after that, it is no longer offered for signing */
};
static_assert((int)PL_APPROVAL_BYTES_MAX == (int)PL_APPROVAL_FILE, "the documented limit");

/* ---- Opening --------------------------------------------------------------------------------- */

static void content_free(struct pl_approval_content *c)
{
    if (!c)
        return;
    pl_approval_free(&c->file);
    pl_roster_request_free(&c->roster);
    pl_wr_free(&c->text);
    free(c);
}

static void fill_info(struct pl_approval_content *c)
{
    const struct pl_approval_file *f = &c->file;
    const struct pl_statement *s = &f->statement;
    c->info = (struct pl_approval_info){
        .key = f->name,
        .op = pl_op_row(s->op)->word,
        .display = (const char *)f->display.p,
        .signs = f->at[0].note,
        .document = f->m.has_document ? pl_bytes_of(f->m.document) : (struct pl_bytes){0},
        .statement = pl_bytes_of(f->text),
        .issued_s = s->iat_s,
        .expires_s = s->exp_s,
        .targets = f->vaults,
        .signatures = f->approvals,
        .reason = f->m.has_reason ? f->m.reason : "",
        .file_name = f->m.has_file_name ? f->m.file_name : "",
    };
    memcpy(c->info.change_sha256, f->change_sha256, sizeof(f->change_sha256));
    memcpy(c->info.challenge, s->sha256, sizeof(c->info.challenge));
    memcpy(c->info.requester, s->requester, sizeof(c->info.requester));
    pl_approval_nonce(f, c->info.nonce);
    pl_request_code(c->info.code, s->sha256);
}

static void fill_target(struct pl_approval_target *t, const struct pl_approval_seat *s)
{
    memcpy(t->vault_id, s->act.vault_id, sizeof(t->vault_id));
    memcpy(t->handle, s->act.handle, sizeof(t->handle));
    memcpy(t->policy_sha256, s->act.policy_sha256, sizeof(t->policy_sha256));
    t->policy_version = s->act.policy_version;
    t->policy = pl_bytes_of(pl_policy_text(s->policy));
    if (s->next)
        t->next = pl_bytes_of(pl_policy_text(s->next));
}

static void fill_signature(struct pl_approval_signature *s, const struct pl_approval_by *by,
                           const struct pl_policy *p)
{
    *s = (struct pl_approval_signature){.error = by->proof,
                                        .form = pl_proof_word(by->form),
                                        .iss = by->form == PL_PROOF_OIDC ? by->iss : "",
                                        .sub = by->form == PL_PROOF_OIDC ? by->sub : "",
                                        .envelope = pl_bytes_of(by->carrier)};
    memcpy(s->authenticator, by->authenticator, sizeof(s->authenticator));
    for (size_t i = 0; by->proof == PL_OK && i < pl_policy_principals(p); i++) {
        const struct pl_principal *who = pl_policy_principal(p, i);
        if ((who->kind == PL_KIND_KEY || who->kind == PL_KIND_PASSKEY) &&
            memcmp(who->spki_sha256, by->authenticator, 32) == 0)
            (void)snprintf(s->principal, sizeof(s->principal), "%s", pl_principal_ref(who).text);
    }
}

static void name_members(struct pl_approval_content *c, const struct pl_roster *roster)
{
    for (size_t i = 0; i < c->info.signatures; i++) {
        struct pl_approval_signature *s = &c->signature[i];
        const struct pl_roster_member *who = pl_roster_by_credential(roster, s->authenticator);
        if (who && s->error == PL_OK && !*s->principal)
            (void)snprintf(s->principal, sizeof(s->principal), "team/%s", who->name);
    }
}

/* A roster stores only the proofs, and copies of a request exchange whole envelopes. */
static pl_err fill_envelopes(struct pl_approval_content *c)
{
    const struct pl_roster *next = c->roster.next;
    struct pl_wr *w = &c->roster.envelopes;
    *w = pl_wr_heap((next->envelopes.n + 1) * PL_ROSTER_BYTES);
    for (size_t i = 0; i < next->envelopes.n; i++) {
        const size_t start = w->n;
        pl_wr_str(w, "{\"proof\":");
        pl_wr_bytes(w, next->envelopes.v[i]);
        pl_wr_str(w, ",\"statement\":");
        pl_wr_bytes(w, next->statement);
        pl_wr_str(w, "}");
        c->signature[i].envelope.n = w->n - start;
    }
    PL_TRY(pl_wr_end(w));
    for (size_t i = 0, at = 0; i < next->envelopes.n; at += c->signature[i++].envelope.n)
        c->signature[i].envelope.p = w->p + at;
    return PL_OK;
}

static pl_err fill_roster(struct pl_approval_content *c, struct pl_crypto *crypto)
{
    PL_TRY(pl_roster_request_read(&c->roster, crypto, pl_span(c->text.p, c->text.n - 1)));
    const struct pl_roster *next = c->roster.next;
    c->info = (struct pl_approval_info){.key = c->roster.current->m.name,
                                        .op = "roster",
                                        .display = (const char *)c->roster.display.p,
                                        .signs = "",
                                        .statement = pl_bytes_of(next->statement),
                                        .issued_s = next->m.date,
                                        .expires_s = next->m.date + ROSTER_REQUEST_S,
                                        .signatures = next->envelopes.n,
                                        .reason = c->roster.m.has_reason ? c->roster.m.reason : "",
                                        .file_name = ""};
    memcpy(c->info.challenge, next->sha256, sizeof(c->info.challenge));
    pl_b64u(c->info.nonce, PL_ARR(next->sha256));
    pl_request_code(c->info.code, next->sha256);
    for (size_t i = 0; i < next->envelopes.n; i++) {
        struct pl_approval_signature *s = &c->signature[i];
        *s = (struct pl_approval_signature){.error = PL_OK, .iss = "", .sub = ""};
        s->form = pl_proof_word(pl_roster_proof(s->authenticator, next, i));
    }
    name_members(c, c->roster.current);
    name_members(c, next);
    return fill_envelopes(c);
}

static pl_err fill(struct pl_approval_content *c, struct pl_crypto *crypto, struct pl_span text)
{
    c->text = pl_wr_heap(PL_APPROVAL_FILE + 1);
    pl_wr_bytes(&c->text, text);
    pl_wr_u8(&c->text, 0);
    PL_TRY(pl_wr_end(&c->text));
    if (pl_is_roster_request(text))
        return fill_roster(c, crypto);
    PL_TRY(pl_approval_read(&c->file, crypto, text));
    fill_info(c);
    for (size_t i = 0; i < c->file.vaults; i++)
        fill_target(&c->target[i], &c->file.at[i]);
    for (size_t i = 0; i < c->file.approvals; i++)
        fill_signature(&c->signature[i], &c->file.by[i], c->file.at[0].policy);
    return PL_OK;
}

static pl_err replace(struct pl_approval *a, struct pl_span text)
{
    struct pl_approval_content *c = calloc(1, sizeof(*c));
    PL_REQUIRE(c, NO_MEMORY);
    const pl_err e = fill(c, a->crypto, text);
    content_free(e == PL_OK ? a->content : c);
    PL_TRY(e);
    a->content = c;
    c->info.known_key = a->known_key;
    name_members(c, a->team);
    return PL_OK;
}

pl_err pl_approval_use_roster(struct pl_approval *a, const struct pl_roster *roster)
{
    const struct pl_roster *replaced = a->content->roster.current;
    if (replaced && memcmp(replaced->sha256, roster->sha256, sizeof(roster->sha256)) != 0) {
        PL_REQUIRE(memcmp(replaced->team, roster->team, sizeof(roster->team)) == 0, ROSTER_TEAM);
        return pl_hsm_explain(
            replaced->m.serial < roster->m.serial ? PL_FAIL(ROSTER_STALE) : PL_FAIL(ROSTER_FORK),
            replaced->m.serial > roster->m.serial
                ? "the request replaces a roster %llu, and this folder knows only roster %llu; if "
                  "the vaults are locked, first run `pleiad join` with a new invitation from the "
                  "requester"
                : "the request replaces a roster %llu, and roster %llu is in force; its "
                  "requester must make the change again",
            (unsigned long long)replaced->m.serial, (unsigned long long)roster->m.serial);
    }
    pl_roster_put(a->team);
    PL_TRY(pl_roster_load(&a->team, a->crypto, roster->text, NULL));
    name_members(a->content, a->team);
    return PL_OK;
}

/* What signatures cover is canonical, so canonicalising a reformatted file restores it. */
static pl_err parse(struct pl_approval *a, struct pl_span text)
{
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_APPROVAL_FILE);
    PL_REQUIRE(text.n <= PL_APPROVAL_FILE, APPROVAL_FILE);
    PL_TRY(pl_crypto_new(&a->crypto));
    const pl_err e = replace(a, pl_trimmed(text));
    if (e == PL_OK)
        return e;
    pl_wr_bytes(&canonical, text);
    PL_TRY(pl_wr_end(&canonical));
    pl_input_canonical(&canonical);
    return replace(a, pl_wr_span(&canonical));
}

pl_err pl_approval_open(struct pl_approval **out, const void *text, size_t n)
{
    struct pl_approval *a PL_CLEANUP(pl_approval_cleanup) = calloc(1, sizeof(*a));
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(a, NO_MEMORY);
    PL_TRY(parse(a, pl_span(text, n)));
    *out = a;
    a = NULL;
    return PL_OK;
}

void pl_approval_close(struct pl_approval *a)
{
    if (!a)
        return;
    content_free(a->content);
    pl_roster_put(a->team);
    pl_wr_free(&a->later_holds);
    pl_wr_free(&a->accepted_holds);
    pl_crypto_free(a->crypto);
    free(a);
}

/* ---- Reading --------------------------------------------------------------------------------- */

struct pl_bytes pl_approval_bytes(const struct pl_approval *a)
{
    return (struct pl_bytes){a->content->text.p, a->content->text.n - 1};
}

const struct pl_approval_info *pl_approval_about(const struct pl_approval *a)
{
    return &a->content->info;
}

const struct pl_approval_target *pl_approval_target_at(const struct pl_approval *a, size_t i)
{
    return i < a->content->info.targets ? &a->content->target[i] : NULL;
}

const struct pl_approval_signature *pl_approval_signature_at(const struct pl_approval *a, size_t i)
{
    return i < a->content->info.signatures ? &a->content->signature[i] : NULL;
}

static pl_err check_time(const struct pl_approval *a)
{
    int64_t now_s;
    PL_REQUIRE(pl_clock_wall(&now_s) == PL_OK && now_s <= a->content->info.expires_s,
               STATEMENT_EXPIRED);
    PL_REQUIRE(a->content->info.issued_s <= now_s + AHEAD_S, STATEMENT_EARLY);
    return PL_OK;
}

pl_err pl_approval_current(const struct pl_approval *a)
{
    const struct pl_approval_file *f = &a->content->file;
    PL_REQUIRE(!pl_use_document_unlisted(&f->at[0].act.params, f->m.document), APPROVAL_UNLISTED);
    PL_TRY(pl_check_enrolment(a->content));
    return check_time(a);
}

const char *pl_approval_state(const struct pl_approval *a)
{
    const struct pl_approval_file *f = &a->content->file;
    const char *state = f->approvals                  ? "unproved"
                        : a->content->info.signatures ? "approved"
                                                      : "asked";
    const pl_err e = check_time(a);
    if (e != PL_OK)
        return pl_err_code(e) == PL_E_STATEMENT_EARLY ? "early" : "expired";
    for (size_t i = 0; i < f->approvals; i++) {
        if (f->by[i].proof != PL_OK)
            continue;
        if (f->by[i].form != PL_PROOF_OIDC)
            return "approved";
        state = "claimed";
    }
    return state;
}

pl_err pl_approval_set_claims(struct pl_approval *a, const char *reason, const char *file_name)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_FILE);
    struct pl_api_approval_file m = a->content->file.m;
    pl_hsm_enter();
    if (a->content->roster.next)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "pl_team_request() takes a roster's reason");
    m.has_reason = reason && *reason;
    m.reason = reason;
    m.has_file_name = file_name && *file_name;
    m.file_name = file_name;
    if (!pl_utf8_ok(pl_span_str(reason)) || pl_span_str(reason).n > REASON_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a reason is at most %d bytes of UTF-8",
                              REASON_MAX);
    if (!pl_utf8_ok(pl_span_str(file_name)) || pl_span_str(file_name).n > FILE_NAME_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a file name is at most %d bytes of UTF-8",
                              FILE_NAME_MAX);
    PL_TRY(pl_api_write_approval_file(&text, &m));
    return replace(a, pl_wr_span(&text));
}

pl_err pl_approval_open_claimed(struct pl_approval **out, const char *text, const char *reason,
                                const char *file_name)
{
    PL_TRY(pl_approval_open(out, text, strlen(text)));
    const pl_err e = reason || file_name ? pl_approval_set_claims(*out, reason, file_name) : PL_OK;
    if (e != PL_OK) {
        pl_approval_close(*out);
        *out = NULL;
    }
    return e;
}

/* ---- Signing --------------------------------------------------------------------------------- */

static pl_err may_add(const struct pl_approval *a)
{
    if (a->content->roster.next && !a->team)
        return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                              "a roster is signed in a member's folder, which "
                              "shows what it changes");
    return pl_approval_current(a);
}

/* A size of a log does not show which copies it unfreezes, so the signer's program must have asked
 * the vaults. */
static pl_err check_listed(const struct pl_approval *a)
{
    if (a->has_checked_sizes || !pl_roster_request_confirms(&a->content->roster, true))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                          "this program cannot check which restored items the request unfreezes; "
                          "sign it with `pleiad approve` in an administrator's folder");
}

/* Vaults compare the date of a key's change with those of freezes and holds. A signature from
 * before that date would look newer than a restriction in between, so there is no tolerance here.
 */
static pl_err check_begun(const struct pl_approval *a)
{
    const struct pl_approval_content *c = a->content;
    int64_t now_s;
    if (c->roster.next || pl_op_row(c->file.statement.op)->event == PL_EVENT_USE)
        return PL_OK;
    PL_TRY(pl_clock_wall(&now_s));
    if (c->info.issued_s <= now_s)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(STATEMENT_EARLY),
                          "the request is dated %lld s ahead of this computer's clock; approve it "
                          "once that time has passed",
                          (long long)(c->info.issued_s - now_s));
}

/* A passkey's assertion or a token exists already, so waiting for the date would not help. */
static pl_err may_sign(const struct pl_approval *a)
{
    PL_TRY(may_add(a));
    PL_TRY(check_listed(a));
    return check_begun(a);
}

pl_err pl_approval_add_envelope(struct pl_approval *a, struct pl_bytes envelope)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_FILE);
    pl_hsm_enter();
    PL_TRY(may_add(a));
    PL_TRY(a->content->roster.next
               ? pl_roster_request_add(&text, a->crypto, &a->content->roster, pl_span_of(envelope))
               : pl_approval_attach(&text, a->crypto, &a->content->file, pl_span_of(envelope)));
    return replace(a, pl_wr_span(&text));
}

pl_err pl_approval_add_token(struct pl_approval *a, struct pl_bytes token)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_FILE);
    const struct pl_span jwt = pl_trimmed(pl_without_bom(pl_span_of(token)));
    pl_hsm_enter();
    PL_REQUIRE(!a->content->roster.next, STATEMENT_PROOF);
    PL_TRY(may_sign(a));
    PL_TRY(pl_approval_token(&text, a->crypto, &a->content->file, jwt));
    return replace(a, pl_wr_span(&text));
}

pl_err pl_approval_await_date(const struct pl_approval *a)
{
    struct pl_retry retry = pl_retry_within((AHEAD_S + 1) * INT64_C(1000), DATE_PAUSE_MS);
    PL_TRY(pl_approval_current(a));
    while (pl_err_code(check_begun(a)) == PL_E_STATEMENT_EARLY && pl_retry_pause(&retry))
        pl_hsm_enter();
    return check_begun(a);
}

pl_err pl_approval_sign(struct pl_approval *a, const struct pl_signing_key *key)
{
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    const char *typ = a->content->roster.next ? PL_ROSTER_TYP : pl_typ_word(PL_TYP_APPROVAL);
    pl_hsm_enter();
    PL_TRY(may_add(a));
    PL_TRY(check_listed(a));
    PL_TRY(pl_approval_await_date(a));
    const pl_err e = pl_any_signed_make(a->crypto, &envelope, pl_signing_priv(key), typ,
                                        pl_span_of(a->content->info.statement));
    PL_TRY(pl_hsm_explain(e, "the signing key gave no valid signature"));
    return pl_approval_add_envelope(a, pl_bytes_of(pl_wr_span(&envelope)));
}

pl_err pl_approval_sign_as_requester(struct pl_approval *a, const struct pl_signing_key *key)
{
    struct pl_wr statement PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_APPROVAL_FILE);
    PL_TRY(pl_check_enrolment(a->content));
    PL_TRY(pl_approval_request_text(&statement, a->crypto, &a->content->file));
    const pl_err e = pl_any_signed_make(a->crypto, &envelope, pl_signing_priv(key),
                                        pl_typ_word(PL_TYP_REQUEST), pl_wr_span(&statement));
    PL_TRY(pl_hsm_explain(e, "the signing key gave no valid signature"));
    PL_TRY(pl_approval_attach_request(&text, &a->content->file, pl_wr_span(&envelope)));
    return replace(a, pl_wr_span(&text));
}

/* The COSE key of this credential as a JSON string; empty if no policy in the file names it. */
static struct pl_span find_passkey(const struct pl_approval_file *f, struct pl_span credential_id)
{
    uint8_t id[CREDENTIAL_ID_MAX];
    for (size_t v = 0; v < f->vaults; v++)
        for (size_t i = 0; i < pl_policy_principals(f->at[v].policy); i++) {
            const struct pl_span who =
                pl_principal_json(f->at[v].policy, pl_policy_principal(f->at[v].policy, i));
            struct pl_json j;
            size_t n;
            pl_json_at(&j, who, "credential_id");
            if (pl_json_b64u(&j, id, sizeof(id), &n) && pl_span_eq(pl_span(id, n), credential_id))
                return pl_json_member(who, "public_key");
        }
    return (struct pl_span){0};
}

void pl_passkey_of_team(struct pl_wr *out, const struct pl_roster *r, struct pl_span credential_id)
{
    struct pl_jw j = pl_jw(out);
    for (size_t i = 0; r && !out->n && i < r->m.passkeys.n; i++)
        if (pl_span_eq(r->m.passkeys.v[i].credential_id, credential_id))
            pl_jw_b64u(&j, r->m.passkeys.v[i].public_key);
}

pl_err pl_passkey_envelope(struct pl_wr *out, const struct pl_passkey_assertion *assertion,
                           struct pl_span key, struct pl_span statement)
{
    struct pl_jw j = pl_jw(out);
    pl_jw_open(&j, '{');
    pl_jw_put_open(&j, "proof", '{');
    pl_jw_put_open(&j, "passkey", '{');
    pl_jw_put_b64u(&j, "authenticator_data", pl_span_of(assertion->authenticator_data));
    pl_jw_put_b64u(&j, "client_data", pl_span_of(assertion->client_data));
    pl_jw_put_b64u(&j, "credential_id", pl_span_of(assertion->credential_id));
    pl_put_json(&j, "public_key", pl_bytes_of(key));
    pl_jw_put_b64u(&j, "signature", pl_span_of(assertion->signature));
    pl_jw_close(&j, '}');
    pl_jw_close(&j, '}');
    pl_put_json(&j, "statement", pl_bytes_of(statement));
    pl_jw_close(&j, '}');
    return pl_wr_end(out);
}

pl_err pl_approval_add_passkey(struct pl_approval *a, const struct pl_passkey_assertion *assertion)
{
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_CARRIER_MAX);
    struct pl_wr found PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    const struct pl_span id = pl_span_of(assertion->credential_id);
    pl_wr_bytes(&found, find_passkey(&a->content->file, id));
    pl_passkey_of_team(&found, a->team, id);
    pl_passkey_of_team(&found, a->content->roster.next, id);
    const struct pl_span key = pl_wr_span(&found);
    if (!key.n)
        return pl_hsm_explain(PL_FAIL(FIDO2_PERSON), "no principal has this credential id");
    PL_TRY(may_sign(a));
    PL_TRY(pl_passkey_envelope(&envelope, assertion, key, pl_span_of(a->content->info.statement)));
    return pl_approval_add_envelope(a, pl_bytes_of(pl_wr_span(&envelope)));
}
