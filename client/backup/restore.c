/* A custodian's part of a restore. */
#include "client/import/offline.h"
#include "client/backup/backup.h"
#include "client/custodians/custodian.h"
#include "client/backup/reply.h"
#include "policy/generation.h"

#include <stdlib.h>
#include <string.h>

enum { REQUEST_MS = 20000 };

/* A lost vault, and its successor. */
struct target {
    struct pl_backup_event event;
    struct pl_replica vault;
    struct pl_claims claims;
    struct pl_vault_self self;
    struct pl_api_restore_status status;
    struct pl_hpke_public key;
    int64_t not_after_s;
};

struct restoring {
    struct pl_custodian *custodian;
    struct pl_team *team;
    const struct pl_roster *roster;
    struct pl_backup_order order;
    struct pl_backup_set set;
    struct target target[PL_VAULTS_MAX];
    size_t targets;
    bool empty;     /* a lost vault's file has neither keys nor records */
    pl_err failure; /* the first; NULL: none */
};

static void restoring_free(struct restoring **r)
{
    if (*r)
        pl_backup_close(&(*r)->set);
    free(*r);
}

static void report(struct restoring *r, struct pl_backup_event *event, pl_err e)
{
    pl_backup_fail(event, e);
    pl_backup_report(&r->order, event);
    r->failure = r->failure ? r->failure : event->error;
}

/* ---- The successor --------------------------------------------------------------------------- */

/* The team's anchor admits only the listed vault, in a build that the roster accepts. */
static pl_err ask(void *out, enum pl_api_msg kind, struct pl_reply *reply,
                  const struct restoring *r, struct target *t)
{
    struct pl_round *round = &reply->round;
    round->replica = &t->vault;
    round->vaults = 1;
    round->method = round->body.n ? "POST" : "GET";
    round->deadline_ms = REQUEST_MS;
    round->repeatable = true;
    round->claims = &t->claims;
    round->self = &t->self;
    PL_TRY(pl_round_run_as(round, r->team->app, r->team->anchor));
    const struct pl_hsm_result *a = round->answer[0];
    const char *detail = pl_hsm_result_detail(a);
    PL_TRY(pl_hsm_explain(a->error, "its successor at %s%s%s", t->vault.place.endpoint,
                          *detail ? ": " : "", detail));
    return pl_reply_parse(reply, kind, out);
}

static pl_err exchange(const struct restoring *r, struct target *t, const char *path,
                       struct pl_span body)
{
    struct pl_reply reply PL_CLEANUP(pl_reply_free) = {.round = {.path = path, .body = body}};
    return ask(&t->status, PL_API_restore_status, &reply, r, t);
}

static pl_err fetch_import_key(const struct restoring *r, struct target *t)
{
    struct pl_reply reply PL_CLEANUP(pl_reply_free) = {.round.path = "/v1/import-key?hybrid"};
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_crypto *c = r->set.crypto;
    struct pl_api_import_offer offer;
    struct pl_api_import_key key;
    struct pl_span text;
    struct pl_pub signer;
    PL_TRY(ask(&offer, PL_API_import_offer, &reply, r, t));
    PL_TRY(pl_roster_accepts_vault(r->roster, &t->claims, pl_app_now()));
    PL_TRY(pl_roster_accepts_generation(r->roster, &t->claims));
    PL_TRY(pl_signed_read(c, &text, &signer, "pleiad-import-key-1", offer.import_key));
    PL_TRY(pl_parse(&memory, PL_API_import_key, &key, text));
    PL_REQUIRE(pl_same_key(&signer, &t->self.use[PL_USE_ATTESTATION]) &&
                   memcmp(key.vault_id, t->vault.place.vault_id, PL_ID_BYTES) == 0,
               VAULT_OTHER);
    pl_hpke_choose(c, &t->key, key.public_key, key.hybrid_key);
    PL_REQUIRE(t->key.kem == PL_HPKE_HYBRID || !key.hybrid_only, HYBRID_REQUIRED);
    t->not_after_s = key.not_after;
    return PL_OK;
}

/* ---- Before anything is sent ----------------------------------------------------------------- */

static pl_err open_backup(struct restoring *r, const char *path)
{
    const pl_err e = pl_backup_open(&r->set, path);
    if (e == PL_OK || !r->order.force || pl_err_class(e) != PL_C_CORRUPT)
        return e;
    report(r, &(struct pl_backup_event){.path = path}, e);
    pl_backup_salvage(&r->set, r->roster->team);
    return PL_OK;
}

/* A successor restores only one backup, so nobody may choose an incomplete one unawares. */
static pl_err refuse_incomplete(const struct restoring *r)
{
    struct pl_index_head head;
    if (r->order.force || pl_index_peek(&head, &r->set) != PL_OK || !head.incomplete)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(BACKUP_PARTIAL),
                          "%s lacks items, which `pleiad constellation backup --verify` names; "
                          "name an earlier backup, or restore this one with --force",
                          r->set.path);
}

static pl_err inspect(const struct restoring *r, struct target *t)
{
    struct pl_backup_reader file PL_CLEANUP(pl_backup_reader_close) = {0};
    const struct pl_vault_list *list = r->team->anchor->list;
    const struct pl_api_listed_vault *next = pl_vault_list_successor(list, t->event.vault_id);
    PL_REQUIRE(next, BACKUP_SUCCESSOR);
    t->event.successor = next->vault_id;
    t->event.endpoint = next->endpoint;
    pl_listed_place(&t->vault.place, next);
    PL_TRY(pl_backup_reader_open(&file, &r->set, t->event.vault_id));
    PL_REQUIRE(pl_parts_are_backup(&file.parts, r->roster->team), ROSTER_TEAM);
    if (!pl_chain_has_basis(&list->chain, file.parts.m.basis))
        return pl_hsm_explain(PL_FAIL(ROSTER_FORK),
                              "the backup was made under a roster that the new vaults' roster does "
                              "not descend from; tell the administrators that the vaults were "
                              "added from a folder that had missed a change of the team");
    if (!pl_custodian_part(r->custodian, &file.parts))
        return pl_hsm_explain(PL_FAIL(UNLOCK_HOLDER),
                              "you were no custodian when this backup was made");
    PL_TRY(exchange(r, t, "/v1/restore", (struct pl_span){0}));
    PL_REQUIRE(!t->status.has_date || memcmp(t->status.parts, file.parts.sha256, 32) == 0,
               BACKUP_RESTORED);
    return fetch_import_key(r, t);
}

/* Whether the backup's ledger shows that it restores no key and no secret. Its records are then
 * only those that every team has, such as the texts of its policies. */
static bool has_empty_ledger(const struct restoring *r)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_wr ledger PL_CLEANUP(pl_wr_free) = {0};
    struct pl_saved_material first;
    struct pl_index_head head;
    if (pl_hsm_borrow(&hsm, r->team->app, r->team->anchor, NULL, 0) != PL_OK ||
        pl_sealed_read(&ledger, &head, PL_SEALED_LEDGER, &r->set, hsm) != PL_OK)
        return false;
    struct pl_rd entries = pl_rd(pl_wr_span(&ledger));
    return !pl_ledger_next(&first, &entries);
}

static void add_target(struct restoring *r, const uint8_t vault_id[static 32])
{
    struct target *t = &r->target[r->targets];
    if (pl_roster_vault(r->roster, vault_id) || r->targets == PL_VAULTS_MAX)
        return;
    pl_hsm_enter();
    pl_backup_check(&t->event, &r->set, vault_id);
    if (!t->event.error && !t->event.keys &&
        (!t->event.records || (!r->order.force && has_empty_ledger(r)))) {
        r->empty = true; /* it would only use up the successor's one restore */
        return;
    }
    const pl_err e = t->event.error ? t->event.error : inspect(r, t);
    if (e == PL_OK)
        r->targets++;
    else
        report(r, &t->event, e);
}

static void inspect_all(struct restoring *r)
{
    const struct pl_roster *then = r->set.roster;
    for (size_t i = 0; then && i < then->m.vaults.n; i++)
        add_target(r, then->m.vaults.v[i].vault_id);
    for (size_t i = 0; !then && i < r->roster->m.successors.n; i++)
        if (pl_backup_has_vault(r->set.path, r->roster->m.successors.v[i].from))
            add_target(r, r->roster->m.successors.v[i].from);
}

/* ---- Sending --------------------------------------------------------------------------------- */

static pl_err send_part(const struct restoring *r, struct target *t, const struct pl_parts *parts)
{
    struct pl_wr part PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    PL_TRY(pl_custodian_send(&part, r->custodian, parts, &t->key, t->not_after_s));
    PL_TRY(pl_api_write_restore_part(
        &body, &(struct pl_api_restore_part){.part = pl_wr_span(&part), .parts = parts->text}));
    return exchange(r, t, "/v1/restore/part", pl_wr_span(&body));
}

static pl_err restore(const struct restoring *r, struct target *t)
{
    struct pl_backup_reader file PL_CLEANUP(pl_backup_reader_close) = {0};
    PL_TRY(pl_backup_reader_open(&file, &r->set, t->event.vault_id));
    PL_TRY(t->status.opened || t->status.complete ? PL_OK : send_part(r, t, &file.parts));
    while (t->status.opened && !file.chain.complete) {
        PL_TRY(pl_backup_reader_next(&file));
        if (file.chain.pages > t->status.pages)
            PL_TRY(exchange(r, t, "/v1/restore/page", file.line));
    }
    t->event.shares = (unsigned)t->status.shares;
    t->event.restored = t->status.complete;
    return PL_OK;
}

static pl_err restore_all(struct restoring *r)
{
    struct pl_backup_reader file PL_CLEANUP(pl_backup_reader_close) = {0};
    /* A wrong passphrase ends the command, instead of being asked for at each vault. */
    PL_TRY(pl_backup_reader_open(&file, &r->set, r->target[0].event.vault_id));
    PL_TRY(pl_custodian_check(r->custodian, &file.parts));
    PL_TRY(pl_team_give_holds(r->team, r->set.path));
    r->failure = NULL;
    for (struct target *t = r->target; t < r->target + r->targets; t++) {
        pl_hsm_enter();
        report(r, &t->event, restore(r, t));
    }
    pl_hsm_enter();
    return r->failure ? pl_hsm_explain(r->failure, "run the command again to go on") : PL_OK;
}

/* A vault restores only once, so the custodians choose between a partial backup and an older one.
 */
static pl_err explain_failure(const struct restoring *r)
{
    struct pl_good_backup good;
    if (pl_err_may_pass(r->failure))
        return pl_hsm_explain(r->failure, "nothing was sent; run the command again when every "
                                          "successor serves");
    const bool has_older =
        pl_backup_newest(&good, r->order.folder) == PL_OK && strcmp(good.path, r->set.path) < 0;
    pl_hsm_enter();
    if (has_older && r->targets)
        return pl_hsm_explain(
            r->failure,
            "nothing was sent; --force restores the other vaults, and --backup %s "
            "restores all from an older backup",
            good.path);
    return pl_hsm_explain(r->failure, "nothing was sent%s",
                          r->targets ? "; --force restores the other vaults" : "");
}

pl_err pl_backup_restore(struct pl_custodian *custodian, const struct pl_backup_order *order)
{
    struct restoring *r PL_CLEANUP(restoring_free) = calloc(1, sizeof(*r));
    char path[PL_HSM_PATH_SIZE];
    PL_REQUIRE(r, NO_MEMORY);
    r->custodian = custodian;
    r->team = custodian->team;
    r->roster = pl_anchor_roster(r->team->anchor);
    PL_TRY(pl_backup_order_read(&r->order, order));
    PL_TRY(pl_backup_choose(path, r->team, r->order.folder));
    PL_TRY(open_backup(r, path));
    PL_TRY(refuse_incomplete(r));
    inspect_all(r);
    pl_hsm_enter();
    if (!r->targets && !r->failure && r->empty)
        return pl_hsm_explain(
            PL_FAIL(BACKUP_PARTIAL),
            "%s has neither keys nor records of secrets from a lost vault, so nothing was sent; "
            "name another backup, since a vault takes only one restore",
            r->set.path);
    PL_REQUIRE(r->targets || r->failure, BACKUP_MIXED);
    if (!r->targets || (r->failure && !r->order.force))
        return explain_failure(r);
    for (size_t i = 0; r->order.show && i < r->targets; i++)
        r->order.show(r->order.arg, &r->target[i].event);
    return !r->order.agrees || r->order.agrees(r->order.arg) ? restore_all(r) : PL_OK;
}
