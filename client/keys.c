/* One question to each vault of a descriptor, or to one vault. */
#include "attest/entry.h"
#include "client/ask.h"
#include "client/hsm/round.h"
#include "ledger/note.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- about one key ---- */

static pl_err take_key(struct pl_reply *reply)
{
    const struct pl_descriptor *d = &reply->key->d;
    struct pl_api_key m;
    PL_TRY(pl_api_read_key(&m, &reply->in));
    PL_REQUIRE(memcmp(m.handle, d->m.vaults.v[reply->i].handle, sizeof(m.handle)) == 0,
               VAULT_ANSWER);
    PL_REQUIRE(m.has_commitment && pl_ct_eq(m.commitment, reply->key->commitment[reply->i], 32),
               ANCHOR_COMMITMENT);
    PL_REQUIRE(d->type != PL_KEY_RAW_SHARE || (m.has_generation && m.generation == d->m.generation),
               ANCHOR_COMMITMENT);
    snprintf(reply->row->state, sizeof(reply->row->state), "%s", m.state);
    reply->row->policy_version = m.policy_version;
    reply->row->pending = m.pending;
    return PL_OK;
}

pl_err pl_keys_status(struct pl_app *app, const struct pl_recover_order *order,
                      struct pl_report *report)
{
    static const struct pl_ask ask = {.method = "GET", .rest = "", .take = take_key};
    struct pl_report mine, *r = report ? report : &mine;
    return pl_one_answered(pl_ask_each(app, order, &ask, NULL, r), r);
}

/* Deleting a key that was never activated destroys it. */
static pl_err take_receipt(struct pl_reply *reply)
{
    const char *const *wanted = reply->ask->user;
    struct pl_api_receipt m;
    PL_TRY(pl_reply_receipt(&m, reply));
    PL_REQUIRE(strcmp(m.state, *wanted) == 0 ||
                   (strcmp(*wanted, "deleted") == 0 && strcmp(m.state, "destroyed") == 0),
               VAULT_ANSWER);
    snprintf(reply->row->state, sizeof(reply->row->state), "%s", m.state);
    return PL_OK;
}

/* Connects to each vault, and waits for those that are restarting. */
static void await_vaults(struct pl_app *app, const struct pl_recover_order *order,
                         struct pl_report *report)
{
    bool only_connect[PL_VAULTS_MAX];
    memset(only_connect, true, sizeof(only_connect));
    const struct pl_ask ask = {
        .method = "GET", .rest = "", .passed_over = only_connect, .needs_all = true};
    (void)!pl_ask_each(app, order, &ask, NULL, report);
}

static pl_err act(struct pl_app *app, const struct pl_recover_order *order, const char *rest,
                  const char *state, struct pl_report *report)
{
    struct pl_report mine;
    const bool lifts = strcmp(rest, "/unfreeze") == 0 || strcmp(rest, "/restore") == 0;
    const struct pl_ask ask = {.method = *rest ? "POST" : "DELETE",
                               .rest = rest,
                               .needs_all = !lifts && strcmp(rest, "/freeze") != 0,
                               .lifts = lifts,
                               .take = take_receipt,
                               .user = &state};
    if (lifts)
        await_vaults(app, order, &mine);
    return pl_ask_each(app, order, &ask, NULL, report ? report : &mine);
}

pl_err pl_keys_delete(struct pl_app *app, const struct pl_recover_order *order,
                      struct pl_report *report)
{
    return act(app, order, "", "deleted", report);
}

pl_err pl_keys_freeze(struct pl_app *app, const struct pl_recover_order *order,
                      struct pl_report *report)
{
    return act(app, order, "/freeze", "frozen", report);
}

pl_err pl_keys_unfreeze(struct pl_app *app, const struct pl_recover_order *order,
                        struct pl_report *report)
{
    return act(app, order, "/unfreeze", "active", report);
}

pl_err pl_keys_restore(struct pl_app *app, const struct pl_recover_order *order,
                       struct pl_report *report)
{
    return act(app, order, "/restore", "frozen", report);
}

pl_err pl_keys_destroy(struct pl_app *app, const struct pl_recover_order *order,
                       struct pl_report *report)
{
    return act(app, order, "/destroy", "destroyed", report);
}

/* ---- one vault ---- */

/* Runs the round at one place, and returns that vault's error. */
static pl_err ask_one(struct pl_round *r, struct pl_app *app, const struct pl_anchor *anchor,
                      const struct pl_place *place)
{
    const struct pl_replica vault = {.place = *place};
    pl_app_say(app, "", "");
    r->replica = &vault;
    r->vaults = r->need = 1;
    r->deadline_ms = r->deadline_ms ? r->deadline_ms : PL_RECOVER_MS;
    const pl_err e = pl_round_run_as(r, app, anchor);
    r->replica = NULL;
    return e == PL_OK ? r->answer[0]->error : e;
}

pl_err pl_vault_call(struct pl_app *app, const struct pl_call_order *order, struct pl_answer *out,
                     struct pl_report_vault *seen)
{
    struct pl_report report = {0};
    *out = (struct pl_answer){0};
    PL_REQUIRE(order->anchor, ANCHOR_FORM);
    PL_REQUIRE(strlen(order->path) < 96 && strlen(order->method) < 8, NO_ROUTE);
    PL_REQUIRE(!order->idempotency_key || strlen(order->idempotency_key) <= 32, IDEMPOTENCY_KEY);
    PL_REQUIRE(!order->if_match || strlen(order->if_match) < 16, IF_MATCH);
    const bool has_key = order->idempotency_key && *order->idempotency_key;
    struct pl_round r PL_CLEANUP(pl_round_free) = {
        .method = order->method,
        .path = order->path,
        .if_match = order->if_match && *order->if_match ? order->if_match : NULL,
        .body = pl_span(order->body, order->body_bytes),
        .deadline_ms = order->deadline_ms,
        .once = !has_key && strcmp(order->method, "GET") != 0,
        .idempotency_key = order->idempotency_key,
        .report = &report};
    const pl_err e = ask_one(&r, app, order->anchor, order->place);
    if (seen)
        *seen = report.vault[0];
    out->status = r.answer[0] ? r.answer[0]->status : 0;
    PL_TRY(r.answer[0] && e == r.answer[0]->error ? pl_result_check(r.answer[0]) : e);
    return pl_answer_keep(out, out->status, pl_span(r.answer[0]->bytes, r.answer[0]->n));
}

/* ---- show, status: without an anchor a vault is verified, and nothing is accepted ---- */

/* `main_measurement` is the one that registries list, whatever the TEE. */
static void show_measurements(struct pl_jw *j, const struct pl_claims *c)
{
    for (unsigned i = PL_CLAIM_NONE + 1; i < PL_CLAIM_COUNT; i++) {
        const enum pl_claim claim = (enum pl_claim)i;
        const struct pl_span value = pl_claim_get(c, claim);
        const bool shown =
            pl_claim_is_measurement(claim) || claim == PL_CLAIM_FMSPC || claim == PL_CLAIM_MRSIGNER;
        if (!shown || value.n == 0)
            continue;
        pl_jw_key(j, pl_claim_text(claim));
        pl_jw_hex(j, value);
    }
    pl_jw_key(j, "main_measurement");
    pl_jw_hex(j, pl_claims_measurement(c));
    pl_jw_key(j, "memory");
    pl_jw_text(j, c->memory == PL_MEMORY_ENCRYPTED ? "encrypted" : "host_readable");
}

static bool is_for_min_tcb(enum pl_claim claim)
{
    const enum pl_claim_use use = pl_claim_info(claim)->use;
    return use == PL_CLAIM_USE_VERSION || use == PL_CLAIM_USE_BITS || claim == PL_CLAIM_LINE;
}

static void show_tcb(struct pl_jw *j, const struct pl_claims *c)
{
    pl_jw_key(j, "advisories");
    pl_jw_open(j, '[');
    for (unsigned i = 0; i < c->tcb.advisories; i++)
        pl_jw_text(j, c->tcb.advisory[i]);
    pl_jw_close(j, ']');
    pl_jw_key(j, "tcb");
    pl_jw_text(j, pl_tcb_text(c->tcb.status));
    for (enum pl_claim claim = PL_CLAIM_NONE; claim < PL_CLAIM_COUNT; claim++)
        if (is_for_min_tcb(claim) && pl_claim_get(c, claim).n) {
            pl_jw_key(j, pl_claim_text(claim));
            pl_claim_write(j, claim, pl_claim_get(c, claim));
        }
    if (c->tcb.status == PL_TCB_NOT_RATED)
        return;
    pl_jw_key(j, "collateral_next_update");
    pl_jw_time(j, c->collateral.next_update_s);
    pl_jw_key(j, "tcb_platform");
    pl_jw_text(j, pl_tcb_text(c->tcb.platform));
    pl_jw_key(j, "tcb_qe");
    pl_jw_text(j, pl_tcb_text(c->tcb.qe));
}

/* As its witnesses, and those whose witness it is, write them. */
static void show_keys(struct pl_jw *j, struct pl_crypto *crypto, const struct pl_vault_self *self)
{
    static const struct {
        const char *name;
        enum pl_vault_use use;
        enum pl_note_kind kind;
    } rows[] = {{"log_key", PL_USE_LOG, PL_NOTE_SIGN},
                {"witness_key", PL_USE_WITNESS, PL_NOTE_COSIGN}};
    char origin[PL_ORIGIN_LEN + 1], text[PL_ORIGIN_LEN + 64];
    pl_vault_origin(origin, self->vault_id);
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
        struct pl_note_key key;
        if (pl_note_key(crypto, &key, rows[i].kind, pl_span_str(origin),
                        self->use[rows[i].use].raw) == PL_OK)
            pl_note_key_write(&w, &key);
        text[w.n] = 0;
        pl_jw_key(j, rows[i].name);
        pl_jw_text(j, text);
    }
}

/* From the silicon's root down to the connection. */
void pl_show_claims(struct pl_jw *j, struct pl_crypto *crypto, const struct pl_claims *c,
                    const struct pl_vault_self *self)
{
    pl_jw_open(j, '{');
    pl_jw_key(j, "tee");
    pl_jw_text(j, c->name);
    pl_jw_key(j, "root");
    pl_jw_text(j, c->root_label);
    pl_jw_key(j, "root_spki_sha256");
    pl_jw_hex(j, PL_ARR(c->root_spki_sha256));
    pl_jw_key(j, "platform");
    pl_jw_hex(j, pl_span(c->platform_id, c->platform_id_n));
    if (pl_claim_get(c, PL_CLAIM_PROVIDER).n) {
        pl_jw_key(j, "provider");
        pl_jw_text(j, pl_claims_vendor(c));
    }
    show_tcb(j, c);
    show_measurements(j, c);
    pl_jw_key(j, "svn");
    pl_jw_u64(j, c->svn);
    pl_jw_key(j, "debug");
    pl_jw_bool(j, c->debug);
    pl_jw_key(j, "config_root");
    pl_jw_hex(j, PL_ARR(c->pleiad.config_root));
    pl_jw_key(j, "epoch");
    pl_jw_u64(j, c->pleiad.epoch & PL_U53_MAX);
    pl_jw_key(j, "vault_id");
    pl_jw_hex(j, PL_ARR(c->pleiad.vault_id));
    pl_jw_key(j, "not_after");
    pl_jw_time(j, c->pleiad.not_after_s);
    pl_jw_key(j, "operator");
    pl_jw_hex(j, PL_ARR(self->operator_id));
    show_keys(j, crypto, self);
    pl_jw_close(j, '}');
}

/* Health is unsigned; where it says what the evidence says too, it must say the same. */
static pl_err check_health(const struct pl_claims *c, struct pl_span body)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_status m;
    PL_TRY(pl_parse(&parsed, PL_API_status, &m, body));
    PL_REQUIRE(memcmp(m.vault_id, c->pleiad.vault_id, 32) == 0, VAULT_ANSWER);
    PL_REQUIRE(memcmp(m.config_root, c->pleiad.config_root, 32) == 0, VAULT_ANSWER);
    PL_REQUIRE(strcmp(m.tee, pl_claims_own_name(c)) == 0 && m.epoch == c->pleiad.epoch,
               VAULT_ANSWER);
    PL_REQUIRE((m.memory == PL_API_MEMORY_ENCRYPTED) == (c->memory == PL_MEMORY_ENCRYPTED),
               VAULT_ANSWER);
    return PL_OK;
}

enum shown { EVIDENCE, EVIDENCE_OF_ANY, HEALTH };

static pl_err show(struct pl_app *app, const char *endpoint, enum shown what, unsigned deadline_ms,
                   char **out_json)
{
    const bool health = what == HEALTH;
    /* The connection may be an earlier call's, so only a response shows that the vault is there. */
    const char *path = health ? "/v1/status?post_quantum" : "/v1/attestation";
    const enum pl_connect_as as = what == EVIDENCE_OF_ANY ? PL_AS_INSPECTOR : PL_AS_OBSERVER;
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    struct pl_jw j = pl_jw(&w);
    struct pl_place place = {0};
    struct pl_claims claims;
    struct pl_vault_self self;
    bool post_quantum = false;
    struct pl_round r PL_CLEANUP(pl_round_free) = {.method = "GET",
                                                   .path = path,
                                                   .deadline_ms = deadline_ms,
                                                   .as = as,
                                                   .claims = &claims,
                                                   .self = &self,
                                                   .post_quantum = &post_quantum};
    *out_json = NULL;
    PL_REQUIRE(strlen(endpoint) < sizeof(place.endpoint), PLACE_FORM);
    memcpy(place.endpoint, endpoint, strlen(endpoint) + 1);
    PL_TRY(ask_one(&r, app, NULL, &place));
    const struct pl_span status = pl_span(r.answer[0]->bytes, r.answer[0]->n);
    if (health) {
        PL_TRY(check_health(&claims, status));
        pl_jw_open(&j, '{');
        pl_jw_key(&j, "evidence");
    }
    pl_show_claims(&j, app->crypto, &claims, &self);
    if (health) {
        pl_jw_key(&j, "post_quantum");
        pl_jw_bool(&j, post_quantum);
        pl_jw_key(&j, "status");
        pl_jw_raw(&j, status);
        pl_jw_close(&j, '}');
    }
    pl_wr_u8(&w, 0);
    PL_TRY(pl_wr_end(&w));
    *out_json = strdup((const char *)w.p);
    PL_REQUIRE(*out_json, NO_MEMORY);
    return PL_OK;
}

pl_err pl_vault_show(struct pl_app *app, const char *endpoint, char **out_json)
{
    return show(app, endpoint, EVIDENCE, 0, out_json);
}

pl_err pl_vault_inspect(struct pl_app *app, const char *endpoint, char **out_json)
{
    return show(app, endpoint, EVIDENCE_OF_ANY, 0, out_json);
}

pl_err pl_vault_health(struct pl_app *app, const char *endpoint, char **out_json)
{
    return show(app, endpoint, HEALTH, 0, out_json);
}

pl_err pl_vault_show_within(struct pl_app *app, const char *endpoint, unsigned deadline_ms,
                            char **out_json)
{
    return show(app, endpoint, EVIDENCE, deadline_ms, out_json);
}

pl_err pl_vault_health_within(struct pl_app *app, const char *endpoint, unsigned deadline_ms,
                              char **out_json)
{
    return show(app, endpoint, HEALTH, deadline_ms, out_json);
}
