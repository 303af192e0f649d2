/* Adding and replacing replicas. For each new one: record the target in the journal, transfer the
 * key, rewrite the descriptor, clear the target. So the descriptor always names working replicas,
 * and every other copy is named by the journal or by a DESCRIPTOR.removed-ID file. */
#include "client/custody/stored.h"
#include "client/custody/transfer.h"
#include "client/replicas/journal.h"
#include "client/replicas/replicas.h"
#include "client/split.h"
#include "pleiad/replicas.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { ID_DIGITS = 2 * PL_ID_BYTES, ID_DIGITS_MIN = 8 };

struct replication {
    struct pl_hsm *hsm;
    struct pl_replicate_order order;
    char path[PL_HSM_PATH_SIZE];
    const char *name; /* that the key must have; NULL: any */
    struct pl_replica_journal journal;
    struct pl_stored stored;
    struct pl_hsm_key *key; /* as it is stored now */
    size_t source;          /* the replica that is copied */
    size_t wanted;
    struct pl_statements approvals;
    size_t approved_source; /* with approvals: the replica that they name */
};

static void replication_free(struct replication *r)
{
    pl_statements_free(&r->approvals);
    pl_stored_close(&r->stored);
    pl_hsm_key_close(r->key);
    pl_replica_journal_close(&r->journal);
}

static bool id_matches(const uint8_t id[static PL_ID_BYTES], const char *prefix)
{
    char hex[ID_DIGITS + 1];
    pl_hex(hex, pl_span(id, PL_ID_BYTES));
    return prefix && strncasecmp(hex, prefix, strlen(prefix)) == 0;
}

/* The replicas whose ids start with this prefix, which may be NULL. */
static uint64_t holders(const struct replication *r, const char *prefix)
{
    uint64_t vaults = 0;
    for (size_t i = 0; i < r->key->replicas; i++)
        vaults |= (uint64_t)id_matches(r->key->replica[i].place.vault_id, prefix) << i;
    return vaults;
}

static bool is_holder(const struct replication *r, const uint8_t id[static PL_ID_BYTES])
{
    char hex[ID_DIGITS + 1];
    pl_hex(hex, pl_span(id, PL_ID_BYTES));
    return holders(r, hex) != 0;
}

static uint64_t staying(const struct replication *r)
{
    return pl_first_vaults(r->key->replicas) & ~holders(r, r->order.replace);
}

static bool replaces_target(const struct replication *r)
{
    return pl_replica_journal_has_target(&r->journal) &&
           id_matches(r->journal.target, r->order.replace);
}

static size_t count(uint64_t vaults) { return (size_t)__builtin_popcountll(vaults); }

/* ---- The descriptor -------------------------------------------------------------------------- */

/* Takes the lock that hand-overs and changes of policy take. */
static pl_err load(struct replication *r)
{
    PL_TRY(pl_hsm_explain(pl_stored_open(&r->stored, r->path, NULL), "%s", r->path));
    return pl_hsm_key_load(&r->key, r->hsm, r->stored.text.p, r->stored.text.n, r->name);
}

static pl_err removed_path(char out[static PL_HSM_PATH_SIZE], const struct replication *r)
{
    char suffix[32];
    snprintf(suffix, sizeof(suffix), ".removed-%.8s", r->order.replace);
    for (char *c = suffix; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    return pl_hsm_join(out, r->path, suffix);
}

static pl_err store_removed(const struct replication *r, uint64_t removed)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(removed_path(path, r));
    PL_TRY(pl_replicas_descriptor(&text, &r->stored.d, removed, NULL));
    return pl_hsm_explain(pl_file_write(path, pl_wr_span(&text), 0600, PL_FILE_REPLACE), "%s",
                          path);
}

/* Adds a replica, or none. The one that is replaced goes as soon as enough others remain. */
static pl_err store(struct replication *r, const struct pl_api_descriptor_vault *added)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_wr now PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    const bool enough = count(staying(r)) + (added != NULL) >= r->wanted;
    const uint64_t removed = enough ? holders(r, r->order.replace) : 0;
    struct pl_hsm_key *key;
    PL_TRY(pl_hsm_explain(pl_file_read(&now, r->path, PL_DESCRIPTOR_MAX), "%s", r->path));
    PL_REQUIRE(pl_span_eq(pl_wr_span(&now), pl_wr_span(&r->stored.text)), DESCRIPTOR_BUSY);
    PL_TRY(pl_replicas_descriptor(&text, &r->stored.d, ~removed, added));
    if (removed)
        PL_TRY(store_removed(r, removed));
    PL_TRY(pl_hsm_key_load(&key, r->hsm, text.p, text.n, r->name));
    pl_hsm_key_close(r->key);
    r->key = key;
    return pl_hsm_explain(pl_stored_replace(&r->stored, pl_wr_span(&text)), "%s", r->path);
}

/* ---- Choosing the source --------------------------------------------------------------------- */

static pl_err survey(struct pl_survey *s, const struct replication *r)
{
    pl_survey_free(s);
    PL_TRY(pl_survey_run(s, r->hsm, r->key->replica, r->key->replicas, 0));
    return pl_survey_policies(s);
}

/* Copying a replica that missed a change would spread its outdated state. */
static pl_err require_agreement(const struct pl_survey *s, uint64_t vaults)
{
    for (size_t i = 0; i < s->n; i++)
        for (size_t j = 0; j < i; j++) {
            const char *what = pl_observed_disagreement(&s->at[i], &s->at[j]);
            if (what && (vaults >> i & vaults >> j & 1))
                return pl_hsm_explain(
                    PL_FAIL(REPLICA_LAGS), "the key's %s differs between vaults %s and %s", what,
                    pl_short_id(&s->replica[j].place).text, pl_short_id(&s->replica[i].place).text);
        }
    return pl_survey_compare(s, vaults);
}

/* The replica that is being replaced is the source only when no other answers. */
static pl_err choose_source(struct replication *r, const struct pl_survey *s)
{
    const uint64_t approved = r->approvals.n ? UINT64_C(1) << r->approved_source : 0;
    const uint64_t choices[] = {approved & staying(r), staying(r), holders(r, r->order.replace)};
    for (size_t c = 0; c < sizeof(choices) / sizeof(*choices); c++)
        for (r->source = 0; r->source < s->n; r->source++)
            if ((choices[c] >> r->source & 1) && s->at[r->source].error == PL_OK)
                return s->at[r->source].policy
                           ? PL_OK
                           : pl_hsm_explain(PL_FAIL(DENIED), "the owner may not read the policy");
    return pl_hsm_explain(s->at->error, "%s", s->at->detail);
}

static size_t replicas_wanted(const struct replication *r, size_t allowed)
{
    const bool adds = r->order.to && !holders(r, r->order.to);
    if (r->order.replicas)
        return r->order.replicas;
    if (r->order.to || r->order.replace)
        return r->key->replicas + (adds && !holders(r, r->order.replace));
    return r->journal.replicas ? r->journal.replicas : allowed;
}

static size_t replicas_allowed(const struct replication *r, const struct pl_survey *s)
{
    return pl_policy_lifecycle(s->at[r->source].policy)->replicas;
}

static pl_err check_count(const struct replication *r, size_t allowed)
{
    const size_t stay = count(staying(r));
    if (r->order.replicas && r->wanted < stay)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "the key has %zu replicas; name one to remove with --replace",
                              r->key->replicas);
    if (allowed == 1 && r->wanted == 1 && !r->order.replicas && !r->order.replace)
        return pl_hsm_explain(PL_FAIL(TRANSFER_REPLICAS), "use --replicas N --update-policy");
    if (r->wanted > stay && (r->wanted > allowed || allowed == 1))
        return pl_hsm_explain(PL_FAIL(TRANSFER_REPLICAS),
                              "it is %zu, and %zu are requested; add --update-policy", allowed,
                              r->wanted);
    return PL_OK;
}

/* The replica that is being replaced may be the last one that holds the key. */
static pl_err require_survivor(const struct replication *r, const struct pl_survey *s)
{
    const struct pl_observed *o = &s->at[r->source];
    const bool stays = staying(r) >> r->source & 1;
    if (!holders(r, r->order.replace))
        return PL_OK;
    if (strcmp(o->key.state, "deleted") == 0)
        return pl_hsm_explain(PL_FAIL(STATE), "the key is deleted at vault %s",
                              pl_short_id(&s->replica[r->source].place).text);
    if (stays || count(staying(r)) < r->wanted)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(REPLICA_FEW),
                          "only the replica that would be removed answers, so it is kept");
}

/* The replicas that stay, and the one that is being replaced if they missed one of its rotations.
 */
static uint64_t version_holders(const struct replication *r, const struct pl_survey *s)
{
    const struct pl_observed *source = &s->at[r->source];
    uint64_t vaults = staying(r);
    for (size_t i = 0; i < s->n; i++)
        if (pl_observed_version(&s->at[i]) > pl_observed_version(source) &&
            !pl_observed_differ(&s->at[i], source))
            vaults |= UINT64_C(1) << i;
    return vaults;
}

static pl_err prepare(struct replication *r)
{
    struct pl_survey s PL_CLEANUP(pl_survey_free) = {0};
    PL_TRY(survey(&s, r));
    PL_TRY(choose_source(r, &s));
    r->wanted = replicas_wanted(r, replicas_allowed(r, &s));
    if (r->order.update_policy && r->wanted > 1) {
        PL_TRY(pl_replicas_update_policy(&s, staying(r), r->wanted));
        PL_TRY(survey(&s, r));
        PL_TRY(choose_source(r, &s));
    }
    PL_TRY(check_count(r, replicas_allowed(r, &s)));
    PL_TRY(require_survivor(r, &s));
    PL_TRY(require_agreement(&s, staying(r)));
    return pl_replicas_catch_up(r->key, &s, version_holders(r, &s));
}

/* ---- Copying --------------------------------------------------------------------------------- */

static pl_err record_target(struct replication *r, const struct pl_place *target)
{
    memset(r->journal.target, 0, PL_ID_BYTES);
    if (target)
        memcpy(r->journal.target, target->vault_id, PL_ID_BYTES);
    r->journal.replicas = r->wanted;
    return pl_replica_journal_save(&r->journal);
}

static bool is_refusal(pl_err e)
{
    const enum pl_class c = pl_err_class(e);
    return c == PL_C_DENIED || c == PL_C_INVALID || c == PL_C_CONFLICT || c == PL_C_LIMIT;
}

/* Fills ids[0] with the vault that is replaced, and the others with the replicas that stay. */
static void name_holders(struct pl_transfer *t, uint8_t (*ids)[PL_ID_BYTES],
                         const struct replication *r)
{
    t->replaces = (const uint8_t(*)[PL_ID_BYTES])ids;
    t->holders = t->replaces + 1;
    for (size_t i = 0; i < r->key->replicas + r->hsm->places; i++) {
        const bool holds = i < r->key->replicas;
        const uint8_t *id = holds ? r->key->replica[i].place.vault_id
                                  : r->hsm->place[i - r->key->replicas].vault_id;
        if (id_matches(id, r->order.replace)) {
            memcpy(ids[0], id, PL_ID_BYTES);
            t->replaces_n = 1;
        } else if (holds && t->holders_n < PL_TRANSFER_IDS) {
            memcpy(ids[++t->holders_n], id, PL_ID_BYTES);
        }
    }
}

/* Afterwards the journal has a target only if that vault may hold a copy. */
static pl_err copy_to(struct replication *r, const struct pl_place *target)
{
    const struct pl_api_descriptor_vault *source = &r->stored.d.m.vaults.v[r->source];
    struct pl_transfer t PL_CLEANUP(pl_transfer_free) = {
        .hsm = r->hsm,
        .op = PL_OP_REPLICATE,
        .key_id = r->stored.d.m.key_id,
        .source = source,
        .target = *target,
        .statements = {r->approvals.carrier, r->approvals.n}};
    const bool resumed = pl_replica_journal_has_target(&r->journal);
    uint8_t ids[1 + PL_TRANSFER_IDS][PL_ID_BYTES];
    bool found;
    name_holders(&t, ids, r);
    PL_TRY(pl_transfer_find(&found, &t));
    if (found && !resumed)
        return pl_hsm_explain(PL_FAIL(KEY_EXISTS), "vault %s has a copy that may be outdated",
                              pl_short_id(target).text);
    if (!found && count(staying(r)) >= r->wanted)
        return record_target(r, NULL);
    PL_TRY(record_target(r, target));
    const pl_err e = found ? PL_OK : pl_transfer_run(&t);
    if (e != PL_OK && (!t.sent || is_refusal(e)))
        PL_TRY(record_target(r, NULL));
    PL_TRY(e);
    PL_TRY(store(r, &t.entry));
    return record_target(r, NULL);
}

/* Asks every listed vault at once, so that one that is down delays nothing. */
static pl_err probe(struct pl_round *out, const struct replication *r, uint64_t places)
{
    *out = (struct pl_round){
        .vaults = places, .path = "/v1/status", .deadline_ms = pl_round_ms(r->hsm, 0)};
    return pl_round_get(out, r->hsm, r->hsm->place, r->hsm->places);
}

static pl_err resume(struct replication *r)
{
    struct pl_round status PL_CLEANUP(pl_round_free) = {0};
    struct pl_place target = {0};
    memcpy(target.vault_id, r->journal.target, PL_ID_BYTES);
    if (is_holder(r, target.vault_id) || replaces_target(r))
        return record_target(r, NULL);
    for (size_t i = 0; i < r->hsm->places; i++) {
        if (memcmp(r->hsm->place[i].vault_id, target.vault_id, PL_ID_BYTES) != 0)
            continue;
        PL_TRY(probe(&status, r, UINT64_C(1) << i));
        if (status.answer[i]->error == PL_OK)
            return copy_to(r, &r->hsm->place[i]);
    }
    const struct pl_short_id id = pl_short_id(&target);
    return pl_hsm_explain(PL_FAIL(REPLICA_FEW),
                          "vault %s may hold a copy from an interrupted command and does not "
                          "answer; if it is lost, run `pleiad key replicate --replace %s`",
                          id.text, id.text);
}

static uint64_t candidates(const struct replication *r)
{
    uint64_t places = 0;
    for (size_t i = 0; i < r->hsm->places; i++) {
        const uint8_t *id = r->hsm->place[i].vault_id;
        const bool named = !r->order.to || id_matches(id, r->order.to);
        places |= (uint64_t)(named && !is_holder(r, id) && !id_matches(id, r->order.replace)) << i;
    }
    return places;
}

static pl_err require_enough(const struct replication *r, pl_err refusal, const char *why)
{
    const size_t have = count(staying(r));
    const bool profile = pl_err_code(refusal) == PL_E_TRANSFER_PROFILE;
    if (have >= r->wanted)
        return PL_OK;
    return pl_hsm_explain(refusal != PL_OK ? refusal : PL_FAIL(REPLICA_FEW),
                          "%zu of %zu replicas exist; %s%s", have, r->wanted, why,
                          profile ? "; or use `pleiad key replicate --update-policy`" : "");
}

static pl_err add_replicas(struct replication *r)
{
    struct pl_round status PL_CLEANUP(pl_round_free) = {0};
    char why[PL_DETAIL_SIZE] = "no other vault is listed";
    pl_err refusal = PL_OK;
    uint32_t first;
    PL_TRY(pl_entropy(&first, sizeof(first))); /* spreads replicas over the vaults */
    PL_TRY(probe(&status, r, candidates(r)));
    for (size_t n = 0; n < r->hsm->places && count(staying(r)) < r->wanted; n++) {
        const size_t i = (first + n) % r->hsm->places;
        const struct pl_hsm_result *up = status.answer[i];
        if (!up)
            continue;
        const pl_err e = up->error == PL_OK
                             ? copy_to(r, &r->hsm->place[i])
                             : pl_hsm_explain(up->error, "%s", pl_hsm_result_detail(up));
        if (e != PL_OK && pl_replica_journal_has_target(&r->journal))
            return e;
        if (e == PL_OK || refusal != PL_OK)
            continue;
        refusal = up->error == PL_OK && is_refusal(e) ? e : PL_OK;
        snprintf(why, sizeof(why), "%s%s%s", pl_hsm_detail(), refusal == PL_OK ? ": " : "",
                 refusal == PL_OK ? pl_error_name(e) : "");
    }
    return require_enough(r, refusal, why);
}

/* ---- The whole ------------------------------------------------------------------------------- */

/* Its vault is usually lost, so a failure is no error. */
static void freeze_removed(const struct replication *r)
{
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    char path[PL_HSM_PATH_SIZE];
    if (removed_path(path, r) != PL_OK || pl_hsm_key_open(&key, r->hsm, path) != PL_OK ||
        memcmp(key->commitment, r->key->commitment, sizeof(key->commitment)) != 0 ||
        is_holder(r, key->replica->place.vault_id))
        return;
    struct pl_round freeze PL_CLEANUP(pl_round_free) = {.replica = key->replica,
                                                        .vaults = 1,
                                                        .method = "POST",
                                                        .path = "/freeze",
                                                        .body = PL_LIT("{}"),
                                                        .deadline_ms = pl_round_ms(r->hsm, 0)};
    (void)!pl_round_run(&freeze, r->hsm);
}

static pl_err check_vaults(struct replication *r)
{
    char path[PL_HSM_PATH_SIZE];
    if (r->key->type == PL_KEY_WRAPPED_BLOB)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND), "a wrapped_blob has no replicas");
    if (r->order.to && !holders(r, r->order.to) && count(candidates(r)) != 1)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "%zu listed vaults have an id that starts with %s",
                              count(candidates(r)), r->order.to);
    if (!r->order.replace || count(holders(r, r->order.replace)) == 1)
        return PL_OK;
    if (replaces_target(r) && !r->order.replicas)
        r->order.replicas = r->journal.replicas;
    PL_TRY(removed_path(path, r));
    if (!holders(r, r->order.replace) && (pl_file_there(path) || replaces_target(r)))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                          "%zu of the key's vaults have an id that starts with %s",
                          count(holders(r, r->order.replace)), r->order.replace);
}

/* The new replicas must agree with the others, also one that an interrupted call left. */
static pl_err confirm(const struct replication *r)
{
    struct pl_survey s PL_CLEANUP(pl_survey_free) = {0};
    PL_TRY(survey(&s, r));
    PL_TRY(require_agreement(&s, staying(r)));
    return pl_replicas_catch_up(r->key, &s, staying(r));
}

static pl_err replicate(struct pl_hsm_key **out, struct replication *r)
{
    PL_TRY(check_vaults(r));
    PL_TRY(prepare(r));
    const bool copies = pl_replica_journal_has_target(&r->journal) || count(staying(r)) < r->wanted;
    if (pl_replica_journal_has_target(&r->journal))
        PL_TRY(resume(r));
    if (count(staying(r)) < r->wanted)
        PL_TRY(add_replicas(r));
    if (holders(r, r->order.replace))
        PL_TRY(store(r, NULL));
    if (r->order.replace)
        freeze_removed(r);
    if (copies)
        PL_TRY(confirm(r));
    pl_hsm_enter();
    r->journal.creating = false;
    if (out) {
        *out = r->key;
        r->key = NULL;
    }
    return PL_OK;
}

static pl_err check_id(const char *id)
{
    const size_t n = id ? strspn(id, "0123456789abcdefABCDEF") : 0;
    if (!id || (n >= ID_DIGITS_MIN && n <= ID_DIGITS && !id[n]))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a vault is named by 8 to 64 digits of its id");
}

static pl_err check_order(const struct pl_hsm *hsm, const struct pl_replicate_order *order)
{
    PL_REQUIRE(!pl_engine_is_current(hsm->engine), CALL_BLOCKING);
    if (order->replicas > PL_HSM_REPLICAS_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "at most %d replicas", PL_HSM_REPLICAS_MAX);
    if (!hsm->app->owner)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "only the owner makes replicas");
    if (order->approvals && !order->to)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                              "an approval is for the vault given with --to");
    PL_TRY(check_id(order->to));
    return check_id(order->replace);
}

static pl_err begin(struct replication *r, const char *name_or_path,
                    const struct pl_replicate_order *order)
{
    bool named;
    pl_hsm_enter();
    PL_TRY(pl_hsm_copy_sized(&r->order, sizeof(r->order), order));
    PL_TRY(check_order(r->hsm, &r->order));
    PL_TRY(pl_hsm_folder_find(r->path, &named, r->hsm->folder, name_or_path));
    PL_TRY(pl_follow_link(r->path));
    r->name = named ? name_or_path : NULL;
    PL_TRY(pl_replica_journal_open(&r->journal, r->path));
    return load(r);
}

pl_err pl_hsm_key_replicate(struct pl_hsm_key **out, struct pl_hsm *hsm, const char *name_or_path,
                            const struct pl_replicate_order *order)
{
    struct replication r PL_CLEANUP(replication_free) = {.hsm = hsm};
    if (out)
        *out = NULL;
    PL_TRY(begin(&r, name_or_path, order));
    const struct pl_hsm_options o = {.approval = r.order.approval, .approvals = r.order.approvals};
    PL_TRY(pl_statements_read(&r.approvals, r.key, &o));
    r.approved_source = r.approvals.vault ? (size_t)(r.approvals.vault - r.key->replica) : 0;
    return replicate(out, &r);
}

pl_err pl_hsm_key_replicate_request(struct pl_hsm_result **out, struct pl_hsm *hsm,
                                    const char *name_or_path,
                                    const struct pl_replicate_order *order)
{
    struct replication r PL_CLEANUP(replication_free) = {.hsm = hsm};
    struct pl_survey s PL_CLEANUP(pl_survey_free) = {0};
    *out = NULL;
    PL_TRY(begin(&r, name_or_path, order));
    PL_TRY(check_vaults(&r));
    if (!r.order.to || !candidates(&r))
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "name a target that lacks the key with --to");
    PL_TRY(survey(&s, &r));
    PL_TRY(choose_source(&r, &s));
    const struct pl_replica_request request = {
        .name = r.key->name,
        .source = &s.at[r.source],
        .source_id = r.key->replica[r.source].place.vault_id,
        .target_id = hsm->place[__builtin_ctzll(candidates(&r))].vault_id,
        .life_s = r.order.life_s};
    return pl_replicas_request(out, hsm, &request);
}

/* ---- Creation -------------------------------------------------------------------------------- */

static pl_err find_descriptor(struct replication *r, const struct pl_hsm_key_spec *spec)
{
    PL_TRY(pl_hsm_check_name(spec->name));
    if (spec->descriptor)
        return pl_hsm_join(r->path, spec->descriptor, "");
    if (!r->hsm->folder)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "without a folder, name a descriptor file");
    const pl_err e = pl_hsm_folder_new_key(r->path, r->hsm->folder, spec->name);
    return pl_err_code(e) == PL_E_NAME_TAKEN ? PL_OK : e;
}

static pl_err create_first(struct replication *r, const struct pl_hsm_key_spec *spec,
                           pl_create_fn *create)
{
    struct pl_hsm_key *first PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    char pending[PL_HSM_PATH_SIZE];
    PL_TRY(pl_hsm_join(pending, r->path, ".pending"));
    r->journal.creating = true;
    r->wanted = spec->replicas;
    PL_TRY(record_target(r, NULL));
    const pl_err e = create(&first, r->hsm, spec);
    if (pl_file_there(r->path)) /* also when `create` has completed an interrupted creation */
        return PL_OK;
    r->journal.creating = pl_file_there(pending);
    return e;
}

pl_err pl_replicas_create(struct pl_hsm_key **out, struct pl_hsm *hsm,
                          const struct pl_hsm_key_spec *spec, pl_create_fn *create)
{
    struct replication r PL_CLEANUP(replication_free) = {
        .hsm = hsm, .name = spec->name, .order = {.replicas = spec->replicas}};
    PL_TRY(check_order(hsm, &r.order));
    if (hsm->places < spec->replicas)
        return pl_hsm_explain(PL_FAIL(REPLICA_FEW), "%zu vaults are listed; no key was created",
                              hsm->places);
    PL_TRY(find_descriptor(&r, spec));
    PL_TRY(pl_replica_journal_open(&r.journal, r.path));
    if (!pl_file_there(r.path))
        PL_TRY(create_first(&r, spec, create));
    if (r.journal.creating)
        PL_TRY(load(&r));
    if (!r.key || r.key->type != pl_key_type_of(pl_span_str(spec->type)) ||
        r.key->exportable != spec->exportable)
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "%s", r.path);
    return replicate(out, &r);
}
