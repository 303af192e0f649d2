/* Giving a backup to the successors of lost vaults. The custodians send their parts, and then
 * anybody who has the backup's files sends the pages. */
#include "client/import/offline.h"
#include "client/backup/backup.h"
#include "client/approvals/roster_request.h"
#include "client/backup/instance.h"
#include "client/holds/holds.h"
#include "client/hsm/round.h"
#include "client/team/state.h"
#include "policy/team/generation.h"
#include "private/restoring.h"

#include <stdlib.h>
#include <string.h>

enum { REQUEST_MS = 20000 };

/* A lost vault, and its successor. */
struct target {
    struct pl_backup_event event;
    struct pl_parts parts;
    struct pl_replica vault;
    struct pl_claims claims;
    struct pl_vault_self self;
    struct pl_api_restore_status status;
    struct pl_hpke_public key;
    int64_t not_after_s;
};

struct restoring {
    struct pl_custodian *custodian; /* NULL: no part is sent */
    struct pl_team *team;
    const struct pl_roster *roster; /* the team's, or one that a request proposes */
    struct pl_backup_order order;
    struct pl_backup_set set; /* zeroed: no page is sent */
    struct pl_hold_set holds; /* of the folder and the backup */
    struct target target[PL_VAULTS_MAX];
    size_t targets;
    bool listed;    /* the vaults take only listed copies, and their own backups too */
    bool empty;     /* a lost vault's file has neither keys nor records */
    pl_err failure; /* the first; NULL: none */
};

static void restoring_free(struct restoring **r)
{
    for (size_t i = 0; *r && i < PL_VAULTS_MAX; i++)
        pl_parts_free(&(*r)->target[i].parts);
    if (*r) {
        pl_backup_close(&(*r)->set);
        pl_hold_set_free(&(*r)->holds);
    }
    free(*r);
}

static pl_err restoring_new(struct restoring **out, struct pl_team *team,
                            const struct pl_backup_order *order)
{
    struct restoring *r = *out = calloc(1, sizeof(*r));
    PL_REQUIRE(r, NO_MEMORY);
    r->team = team;
    r->roster = pl_anchor_roster(team->anchor);
    return pl_backup_order_read(&r->order, order);
}

static void report(struct restoring *r, struct pl_backup_event *event, pl_err e)
{
    pl_backup_fail(event, e);
    pl_backup_report(&r->order, event);
    r->failure = r->failure ? r->failure : event->error;
}

/* ---- The successor --------------------------------------------------------------------------- */

/* The team's anchor admits only the listed vault, in a build that the roster accepts. *out borrows
 * from `memory` and `round`. */
static pl_err ask(void *out, enum pl_api_msg kind, struct pl_parsed *memory, struct pl_round *round,
                  const struct restoring *r, struct target *t)
{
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
    PL_REQUIRE(pl_parse(memory, kind, out, pl_result_span(a)) == PL_OK, VAULT_ANSWER);
    return PL_OK;
}

static pl_err exchange(const struct restoring *r, struct target *t, const char *path,
                       struct pl_span body)
{
    struct pl_round round PL_CLEANUP(pl_round_free) = {.path = path, .body = body};
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    return ask(&t->status, PL_API_restore_status, &memory, &round, r, t);
}

static pl_err fetch_import_key(const struct restoring *r, struct target *t)
{
    struct pl_round round PL_CLEANUP(pl_round_free) = {.path = "/v1/import-key?hybrid"};
    struct pl_parsed offer_memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_crypto *c = r->team->app->crypto;
    struct pl_api_import_offer offer;
    struct pl_api_import_key key;
    struct pl_span text;
    struct pl_pub signer;
    PL_TRY(ask(&offer, PL_API_import_offer, &offer_memory, &round, r, t));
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

static const struct pl_api_team_vault *successor_of(const struct pl_roster *roster,
                                                    const uint8_t *lost_id)
{
    for (size_t i = 0; i < roster->m.vaults.n; i++)
        if (pl_roster_succeeds(roster, lost_id, roster->m.vaults.v[i].vault_id))
            return &roster->m.vaults.v[i];
    return NULL;
}

/* `force` accepts a missed change, unless that was one of administrators or custodians. */
static pl_err check_descent(const struct restoring *r, const struct pl_parts *parts)
{
    const struct pl_chain *chain = &r->team->anchor->list->chain;
    const bool descends = parts->m.serial < r->roster->m.serial + r->listed &&
                          (!r->set.roster || pl_chains_agree(chain, &r->set.list->chain) == PL_OK);
    if (pl_chain_has_basis(chain, parts->m.basis) && (descends || r->order.force))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(ROSTER_FORK),
                          "the backup was made under a roster that the new vaults' roster does "
                          "not descend from; tell the administrators that the vaults were "
                          "added from a folder that had missed a change of the team");
}

static pl_err refuse_second_backup(const struct target *t)
{
    return pl_hsm_explain(PL_FAIL(BACKUP_RESTORED), "it has opened the backup of %s",
                          pl_date(t->status.date).text);
}

static pl_err inspect(const struct restoring *r, struct target *t, struct pl_span parts)
{
    pl_parts_free(&t->parts);
    PL_TRY(pl_parts_load(&t->parts, r->team->app->crypto, parts));
    const struct pl_api_team_vault *own = pl_roster_vault(r->roster, t->parts.m.vault_id);
    const struct pl_api_team_vault *next = own ? own : successor_of(r->roster, t->parts.m.vault_id);
    t->event.vault_id = t->parts.m.vault_id;
    t->event.date_s = t->parts.m.date;
    t->event.quorum = (unsigned)t->parts.m.custodian_quorum;
    PL_REQUIRE(next && (!own || r->listed), BACKUP_SUCCESSOR);
    t->event.successor = next->vault_id;
    t->event.endpoint = next->endpoint;
    PL_REQUIRE(pl_parts_are_backup(&t->parts, r->roster->team), ROSTER_TEAM);
    PL_TRY(check_descent(r, &t->parts));
    if (r->custodian && !pl_custodian_part(r->custodian, &t->parts))
        return pl_hsm_explain(PL_FAIL(UNLOCK_HOLDER),
                              "you were no custodian when this backup was made");
    if (r->roster != pl_anchor_roster(r->team->anchor)) /* the successor does not serve yet */
        return PL_OK;
    pl_listed_place(&t->vault.place, pl_vault_list_find(r->team->anchor->list, next->vault_id));
    if (!r->listed)
        PL_TRY(exchange(r, t, "/v1/restore", (struct pl_span){0}));
    if (t->status.has_date && memcmp(t->status.parts, t->parts.sha256, 32) != 0)
        return refuse_second_backup(t);
    return r->custodian ? fetch_import_key(r, t) : PL_OK;
}

static pl_err inspect_file(const struct restoring *r, struct target *t)
{
    struct pl_backup_reader file PL_CLEANUP(pl_backup_reader_close) = {0};
    PL_TRY(pl_backup_reader_open(&file, &r->set, t->event.vault_id));
    return inspect(r, t, file.parts.text);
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

static bool restores_nothing(const struct restoring *r, const struct pl_backup_event *file)
{
    return !file->keys &&
           (!file->records || (!r->order.force && r->set.roster && has_empty_ledger(r)));
}

static void add_target(struct restoring *r, const uint8_t vault_id[static 32])
{
    struct target *t = &r->target[r->targets];
    if (pl_roster_vault(r->roster, vault_id) || r->targets == PL_VAULTS_MAX)
        return;
    pl_hsm_enter();
    if (pl_backup_check(&t->event, &r->set, vault_id) == PL_OK && restores_nothing(r, &t->event)) {
        r->empty = true; /* it would only use up the successor's one restore */
        return;
    }
    const pl_err e = t->event.error ? t->event.error : inspect_file(r, t);
    if (e == PL_OK)
        r->targets++;
    else
        report(r, &t->event, e);
}

static void inspect_all(struct restoring *r)
{
    const struct pl_roster *then = r->set.roster;
    /* pl_backup_restore() promises to refuse a backup without every lost vault. */
    const uint64_t dispensable = then && !r->custodian ? pl_backup_dispensable(&r->set) : 0;
    for (size_t i = 0; then && i < then->m.vaults.n; i++)
        if (!(dispensable >> i & 1) ||
            pl_backup_has_vault(r->set.path, then->m.vaults.v[i].vault_id))
            add_target(r, then->m.vaults.v[i].vault_id);
    for (size_t i = 0; !then && i < r->roster->m.successors.n; i++)
        if (pl_backup_has_vault(r->set.path, r->roster->m.successors.v[i].from))
            add_target(r, r->roster->m.successors.v[i].from);
}

/* ---- Sending --------------------------------------------------------------------------------- */

static pl_err send_part(const struct restoring *r, struct target *t)
{
    struct pl_wr part PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BODY_BYTES);
    PL_TRY(pl_custodian_send(&part, r->custodian, &t->parts, &t->key, t->not_after_s));
    PL_TRY(pl_api_write_restore_part(&body, &(struct pl_api_restore_part){.has_listed = r->listed,
                                                                          .listed = true,
                                                                          .part = pl_wr_span(&part),
                                                                          .parts = t->parts.text}));
    return exchange(r, t, "/v1/restore/part", pl_wr_span(&body));
}

static pl_err send_pages(const struct restoring *r, struct target *t)
{
    struct pl_backup_reader file PL_CLEANUP(pl_backup_reader_close) = {0};
    PL_TRY(pl_backup_reader_open(&file, &r->set, t->event.vault_id));
    while (t->status.opened && !file.chain.complete) {
        PL_TRY(pl_backup_reader_next(&file));
        if (file.chain.pages > t->status.pages)
            PL_TRY(exchange(r, t, "/v1/restore/page", file.line));
    }
    return PL_OK;
}

/* A successor gets nothing until it has the holds, which may stop the copies in the backup. */
static pl_err restore(const struct restoring *r, struct target *t)
{
    PL_TRY(t->status.complete ? PL_OK : pl_hold_set_is_delivered(&r->holds, t->event.successor));
    if (r->custodian && !t->status.opened && !t->status.complete)
        PL_TRY(send_part(r, t));
    PL_TRY(*r->set.path ? send_pages(r, t) : PL_OK);
    const bool has_these = memcmp(t->status.parts, t->parts.sha256, sizeof(t->parts.sha256)) == 0;
    t->event.shares = t->status.opened ? t->event.quorum
                      : has_these      ? (unsigned)t->status.shares
                                       : 0;
    t->event.restored = t->status.complete;
    return PL_OK;
}

static pl_err restore_all(struct restoring *r)
{
    /* A wrong passphrase ends the command, instead of being asked for at each vault. */
    PL_TRY(r->custodian ? pl_custodian_check(r->custodian, &r->target[0].parts) : PL_OK);
    PL_TRY(pl_team_require_annex(r->team));
    PL_TRY(pl_team_give_holds(&r->holds, r->team, *r->set.path ? r->set.path : NULL));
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
    char whole[PL_HSM_PATH_SIZE];
    if (pl_err_may_pass(r->failure))
        return pl_hsm_explain(r->failure, "nothing was sent; run the command again when every "
                                          "successor serves");
    const bool has_older =
        r->custodian && *r->set.path && pl_backup_find_whole(whole, r->set.path, r->roster->team) &&
        strcmp(whole, r->set.path) != 0 && !pl_backup_is_later(whole, r->set.path);
    if (has_older && r->targets)
        return pl_hsm_explain(
            r->failure,
            "nothing was sent; --force restores the other vaults, and --backup %s "
            "restores all from an older backup",
            whole);
    return pl_hsm_explain(r->failure, "nothing was sent%s",
                          r->targets ? "; --force restores the other vaults" : "");
}

static pl_err check_targets(const struct restoring *r)
{
    pl_hsm_enter();
    PL_REQUIRE(r->targets || r->failure, BACKUP_MIXED);
    return !r->targets || (r->failure && !r->order.force) ? explain_failure(r) : PL_OK;
}

static pl_err find_targets(struct restoring *r)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_backup_choose(path, r->team, r->roster, r->order.folder));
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
    return check_targets(r);
}

static bool is_agreed(const struct restoring *r)
{
    for (size_t i = 0; r->order.show && i < r->targets; i++)
        r->order.show(r->order.arg, &r->target[i].event);
    return !r->order.agrees || r->order.agrees(r->order.arg);
}

pl_err pl_backup_restore(struct pl_custodian *custodian, const struct pl_backup_order *order)
{
    struct restoring *r PL_CLEANUP(restoring_free) = NULL;
    PL_TRY(restoring_new(&r, custodian->team, order));
    r->custodian = custodian;
    PL_TRY(find_targets(r));
    return is_agreed(r) ? restore_all(r) : PL_OK;
}

/* ---- In steps -------------------------------------------------------------------------------- */

/* Only a file that the manifest lists is covered by the vaults' signatures. */
static pl_err read_instance(struct pl_wr *out, const struct pl_backup_set *set)
{
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(path, set->path, PL_INSTANCE_FILE));
    for (size_t i = 0; set->roster && i < set->m.files.n; i++)
        if (strcmp(set->m.files.v[i].path, PL_INSTANCE_FILE) == 0)
            return pl_hsm_explain(pl_file_read(out, path, PL_INSTANCE_FILE_BYTES), "%s", path);
    return PL_OK;
}

/* Without the instance id, no ledger can show whether a backup's records are worth a restore. */
static pl_err refuse_keyless(const struct restoring *r)
{
    uint64_t keys = 0;
    for (size_t i = 0; i < r->targets; i++)
        keys += r->target[i].event.keys;
    if (keys || r->order.force || r->team->anchor->has_instance)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(BACKUP_PARTIAL),
                          "%s has no key of a lost vault, and a vault takes only one restore; name "
                          "another backup, or give a member's invitation with --from so that its "
                          "records can be checked",
                          r->set.path);
}

/* How many of the vaults with these statuses have parts of this backup. */
static size_t count_begun(const struct restoring *r, const struct pl_api_restore_status *status,
                          const char *path)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    const size_t files = pl_backup_open(&set, path) == PL_OK ? set.roster->m.vaults.n : 0;
    size_t n = 0;
    for (size_t i = 0; i < files; i++) {
        struct pl_backup_reader file PL_CLEANUP(pl_backup_reader_close) = {0};
        const uint8_t *id = set.roster->m.vaults.v[i].vault_id;
        const struct pl_api_team_vault *next = successor_of(r->roster, id);
        const struct pl_api_restore_status *s = next ? &status[next - r->roster->m.vaults.v] : NULL;
        n += s && !s->confirmed && pl_backup_reader_open(&file, &set, id) == PL_OK &&
             memcmp(s->parts, file.parts.sha256, sizeof(s->parts)) == 0;
    }
    return n;
}

/* The folder may have gained a backup since the custodians began. Two vaults must name theirs, so
 * that a faulty one cannot choose an old backup. */
static bool find_begun(char out[static PL_HSM_PATH_SIZE], struct restoring *r)
{
    struct pl_backup_list list PL_CLEANUP(pl_backup_list_free) = {0};
    struct pl_api_restore_status status[PL_VAULTS_MAX] = {0};
    struct target *scratch = &r->target[0];
    for (size_t i = 0; i < r->roster->m.vaults.n; i++) {
        pl_listed_place(&scratch->vault.place, &r->team->anchor->list->m.vaults.v[i]);
        if (exchange(r, scratch, "/v1/restore", (struct pl_span){0}) == PL_OK)
            status[i] = scratch->status;
    }
    (void)!pl_backup_list(&list, r->order.folder);
    for (size_t i = 0; i < list.n; i++)
        if (pl_backup_list_path(out, &list, i) == PL_OK && count_begun(r, status, out) >= 2)
            return true;
    return false;
}

/* The plan's JSON is {"instance": that file, "parts": [signed_parts, ...]}. */
static pl_err make_plan(struct pl_restore_plan *out, struct restoring *r)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_INSTANCE_FILE_BYTES);
    struct pl_wr instance PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_INSTANCE_FILE_BYTES);
    struct pl_index_head head;
    PL_TRY(find_targets(r));
    PL_TRY(refuse_keyless(r));
    PL_TRY(read_instance(&file, &r->set));
    memcpy(out->path, r->set.path, sizeof(out->path));
    out->has_index = r->set.roster && pl_index_check(&head, &r->set) == PL_OK && head.vaults;
    out->has_instance = pl_jcs(&instance, pl_wr_span(&file)) == PL_OK;
    out->backup->n = 0;
    struct pl_jw j = pl_jw(out->backup);
    pl_jw_open(&j, '{');
    if (out->has_instance)
        pl_jw_put_raw(&j, "instance", pl_wr_span(&instance));
    pl_jw_put_open(&j, "parts", '[');
    for (size_t i = 0; i < r->targets; i++)
        pl_jw_raw(&j, r->target[i].parts.text);
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
    return pl_wr_end(out->backup);
}

pl_err pl_restore_plan(struct pl_restore_plan *out, struct pl_team *team,
                       const struct pl_approval *request, const struct pl_backup_order *order)
{
    struct restoring *r PL_CLEANUP(restoring_free) = NULL;
    struct pl_roster_request change PL_CLEANUP(pl_roster_request_free) = {0};
    PL_TRY(restoring_new(&r, team, order));
    PL_TRY(
        pl_roster_request_read(&change, team->app->crypto, pl_span_of(pl_approval_bytes(request))));
    r->roster = change.next;
    return make_plan(out, r);
}

pl_err pl_restore_upload(struct pl_restore_plan *out, struct pl_team *team,
                         const struct pl_backup_order *order)
{
    struct restoring *r PL_CLEANUP(restoring_free) = NULL;
    char begun[PL_HSM_PATH_SIZE];
    PL_TRY(restoring_new(&r, team, order));
    if (find_begun(begun, r))
        r->order.folder = begun;
    pl_hsm_enter();
    PL_TRY(make_plan(out, r));
    return restore_all(r);
}

/* Whether the successor of one of this backup's vaults has a confirmed restore, which is of the
 * `same` backup or else of another. */
static bool has_confirmed(const struct pl_team *team, const char *backup, bool same)
{
    struct pl_backup_set set PL_CLEANUP(pl_backup_close) = {0};
    const struct pl_roster *now = pl_anchor_roster(team->anchor);
    const size_t files = pl_backup_open(&set, backup) == PL_OK ? set.roster->m.vaults.n : 0;
    for (size_t i = 0; i < files; i++) {
        struct pl_backup_reader file PL_CLEANUP(pl_backup_reader_close) = {0};
        const uint8_t *id = set.roster->m.vaults.v[i].vault_id;
        const struct pl_api_team_vault *next = successor_of(now, id);
        const struct pl_api_team_restore *done =
            next ? pl_roster_restored(now, next->vault_id) : NULL;
        /* The roster does not say from which backup listed copies came, so it may be this one. */
        if (same && next && pl_roster_listed_size(now, next->vault_id))
            return true;
        if (!done || pl_backup_reader_open(&file, &set, id) != PL_OK)
            continue;
        const bool has_date = file.parts.m.date == done->date;
        if (same ? has_date : !has_date || file.parts.m.log_size != done->log_size)
            return true;
    }
    return false;
}

bool pl_restore_has_passed_over(const struct pl_team *team, const char *backup)
{
    return has_confirmed(team, backup, false);
}

bool pl_restore_has_used(const struct pl_team *team, const char *backups)
{
    char directory[PL_HSM_PATH_SIZE], path[PL_HSM_PATH_SIZE];
    DIR *d PL_CLEANUP(pl_dir_cleanup) =
        pl_hsm_join(directory, backups, "/") == PL_OK ? opendir(directory) : NULL;
    for (const struct dirent *one; d && (one = readdir(d));) /* "." may be a backup itself */
        if (strcmp(one->d_name, "..") != 0 && pl_hsm_join(path, directory, one->d_name) == PL_OK &&
            has_confirmed(team, path, true))
            return true;
    return false;
}

static pl_err open_instance(struct pl_custodian *custodian, struct pl_span file)
{
    uint8_t instance[32];
    if (!file.n || pl_team_require_instance(custodian->team->folder) == PL_OK)
        return PL_OK;
    pl_hsm_enter();
    PL_TRY(pl_instance_open(instance, custodian, file));
    return pl_team_set_instance(custodian->team->folder, instance);
}

pl_err pl_restore_open(struct pl_custodian *custodian, struct pl_span backup,
                       const struct pl_backup_order *order)
{
    struct restoring *r PL_CLEANUP(restoring_free) = NULL;
    PL_TRY(restoring_new(&r, custodian->team, order));
    r->custodian = custodian;
    r->listed = pl_json_member(backup, "listed").n > 0;
    PL_EACH_ELEMENT(parts, pl_json_member(backup, r->listed ? "listed" : "parts")) {
        if (r->targets == PL_VAULTS_MAX)
            break;
        struct target *t = &r->target[r->targets];
        t->event = (struct pl_backup_event){.path = r->order.folder, .team = r->roster->team};
        pl_hsm_enter();
        const pl_err e = inspect(r, t, parts.value);
        if (e == PL_OK)
            r->targets++;
        else
            report(r, &t->event, e);
    }
    PL_TRY(check_targets(r));
    if (!is_agreed(r))
        return PL_OK;
    PL_TRY(restore_all(r));
    return open_instance(custodian, pl_json_member(backup, "instance"));
}
