/* Creating a typed key. The vault prepares it, DESCRIPTOR.pending is written, the key is activated,
 * the custody loop adds its replicas, and the file is renamed. A prepared key lapses by itself, so
 * no active key lacks a descriptor, and nobody can open a key that is still getting its replicas.
 */
#include "base/message.h"
#include "client/creation/first_replicas.h"
#include "client/creation/new_key.h"
#include "client/creation/create.h"
#include "client/earlier/gate.h"
#include "client/keys/keys.h"
#include "client/records/register/pins.h"
#include "client/shares/tracking.h"
#include "private/customers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct files {
    char final[PL_HSM_PATH_SIZE], pending[PL_HSM_PATH_SIZE];
};

/* Opens a team's record of the new key's name, if it is to have one, and waits for other desks. */
static pl_err open_record(struct pl_sync **out, struct pl_hsm *hsm,
                          const struct pl_hsm_key_spec *spec)
{
    char path[PL_HSM_PATH_SIZE];
    *out = NULL;
    if (!spec->descriptor && !pl_sync_has_cache(hsm))
        return PL_OK;
    PL_TRY(spec->descriptor ? PL_OK : pl_store_path(path, hsm->folder, spec->name, PL_STORE_KEY));
    PL_TRY(pl_sync_open(out, hsm, spec->descriptor ? spec->descriptor : path, hsm->deadline_ms));
    if (*out && pl_sync_is_current(*out))
        return PL_OK;
    const pl_err e = pl_sync_await(*out, hsm->deadline_ms);
    if (pl_err_code(e) != PL_E_DENIED || pl_acting_now())
        return e;
    pl_sync_close(out); /* the caller is no member, and the key's vault will judge the request */
    return PL_OK;
}

static pl_err find_files(struct files *out, const struct pl_hsm *hsm,
                         const struct pl_hsm_key_spec *spec)
{
    PL_TRY(pl_hsm_check_name(spec->name));
    if (spec->descriptor)
        PL_TRY(pl_hsm_join(out->final, spec->descriptor, ""));
    else if (hsm->folder)
        PL_TRY(pl_hsm_folder_new_key(out->final, hsm->folder, spec->name));
    else
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "without a folder, name a descriptor file");
    if (pl_file_there(out->final))
        return pl_hsm_explain(pl_acting_now() ? PL_FAIL(NAME_TAKEN) : PL_FAIL(FILE_EXISTS), "%s",
                              out->final);
    return pl_store_beside(out->pending, out->final, PL_STORE_PENDING);
}

/* ---- Activation ------------------------------------------------------------------------------ */

static pl_err activate(struct pl_hsm_key *key)
{
    return pl_activate_source(key, 0, (struct pl_meanwhile){0});
}

/* Another member cannot activate the key, but may see that its creator has. If the vault does not
 * answer, that stays unknown, and its refusal of an activation would prove no lapse. */
static pl_err find_activated(bool *out, struct pl_hsm_key *key)
{
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    const pl_err e = pl_hsm_describe(key, NULL, &r);
    if (e != PL_OK)
        return pl_err_outlook(e) == PL_OUTLOOK_FINAL ? PL_OK : e;
    const struct pl_span state = pl_json_member(pl_span(r->bytes, r->n), "state");
    *out = pl_span_is(state, "\"active\"") || pl_span_is(state, "\"frozen\"");
    return PL_OK;
}

static pl_err activate_again(struct pl_hsm_key *key)
{
    bool is_activated = key->replicas > 1;
    if (key->threshold)
        return pl_threshold_resume(key);
    if (!is_activated && key->anchor->team)
        PL_TRY(find_activated(&is_activated, key));
    return is_activated ? PL_OK : activate(key);
}

/* An interrupted creation either becomes the key with this name, or has lapsed. Its descriptor is
 * set aside rather than removed, since a refusal does not prove that the key is gone. Any
 * administrator can have written it into the record, unless the caller knows it to be genuine. */
static pl_err resume(struct pl_hsm *hsm, const char *path, const char *name, bool is_genuine)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    char pending[PL_HSM_PATH_SIZE];
    struct pl_sync *record PL_CLEANUP(pl_sync_close) = NULL;
    PL_TRY(pl_store_beside(pending, path, PL_STORE_PENDING));
    PL_TRY(pl_sync_open(&record, hsm, path, hsm->deadline_ms));
    PL_TRY(pl_sync_take(record, 0));
    if (record && !pl_file_there(pending)) /* another desk has dealt with it */
        return PL_OK;
    pl_err e = pl_file_read(&text, pending, PL_DESCRIPTOR_MAX);
    if (e == PL_OK)
        e = pl_hsm_key_load(&key, hsm, text.p, text.n, name);
    if (e != PL_OK)
        return pl_hsm_explain(e, "%s", pending);
    e = activate_again(key);
    if (e == PL_OK && record && !is_genuine)
        e = pl_hsm_key_check_pending(key);
    if (e == PL_OK) /* the file may be from the record */
        e = pl_application_check_key(hsm, key->name, pl_wr_span(&text));
    const enum pl_class refusal = pl_err_class(e);
    if ((refusal != PL_C_DENIED && refusal != PL_C_NOT_FOUND && refusal != PL_C_CONFLICT) ||
        pl_err_outlook(e) != PL_OUTLOOK_FINAL)
        return e == PL_OK ? pl_custody_complete(hsm, path, 0, PL_CREATION_PENDING, NULL) : e;
    PL_TRY(pl_store_replace(path, PL_STORE_LAPSED, pl_wr_span(&text)));
    PL_TRY(pl_store_remove(path, PL_STORE_WANTED));
    pl_hsm_enter();
    return pl_hsm_explain(pl_remove_file(pending), "%s", pending);
}

pl_err pl_hsm_resume_creation(struct pl_hsm *hsm, const char *path, const char *name)
{
    return resume(hsm, path, name, false);
}

static pl_err check_spec(struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    enum pl_key_type type;
    struct files f;
    struct pl_sync *record PL_CLEANUP(pl_sync_close) = NULL;
    PL_TRY(pl_hsm_explain(pl_key_type_parse(&type, pl_span_str(spec->type)), "%s",
                          spec->type ? spec->type : "no type is given"));
    if (type == PL_KEY_RAW_SHARE)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND), "a raw_share is made by splitting");
    PL_TRY(open_record(&record, hsm, spec));
    PL_TRY(find_files(&f, hsm, spec));
    if (!pl_file_there(f.pending))
        return PL_OK;
    PL_TRY(pl_hsm_resume_creation(hsm, f.final, spec->name));
    if (pl_file_there(f.final))
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "its interrupted creation is now complete");
    return PL_OK;
}

pl_err pl_hsm_candidates(struct pl_place out[static PL_VAULTS_MAX], size_t *out_n,
                         struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    *out_n = 0;
    PL_TRY(check_spec(hsm, spec));
    return pl_hsm_allowed_vaults(out, out_n, hsm, spec);
}

/* ---- Creation -------------------------------------------------------------------------------- */

static pl_err prepare(struct pl_hsm_result **out, struct pl_hsm *hsm, const struct pl_placement *p,
                      struct pl_api_create m, bool has_others, struct pl_meanwhile meanwhile)
{
    struct pl_wr body PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_NET_REQUEST_MAX);
    const struct pl_replica vault = {.place = p->place};
    const struct pl_span grant = pl_wr_span(&p->grant);
    m.has_statements = grant.n > 0;
    m.statements = (struct pl_spans){&grant, m.has_statements};
    PL_TRY(pl_api_write_create(&body, &m));
    struct pl_exchange x = {.replica = &vault,
                            .replicas = 1,
                            .method = "POST",
                            .path = "/v1/keys",
                            .no_redial = has_others,
                            .timeout_ms = has_others ? pl_round_ms(hsm, 0) : 0,
                            .body = pl_wr_span(&body)};
    return pl_hsm_exchange_with(hsm, &x, meanwhile, out);
}

static pl_err make_entry(struct pl_api_descriptor_vault *out, struct pl_entry_memory *memory,
                         struct pl_hsm *hsm, const struct pl_placement *p, struct pl_span statement)
{
    PL_TRY(pl_entry_begin(out, memory, &p->place, statement));
    struct pl_app *app = pl_hsm_lock(hsm);
    pl_err e = pl_key_statement_peek(app->crypto, out->handle, out->policy_sha256, out->statement);
    if (e == PL_OK)
        e = pl_owner_cert_bind(&memory->certificate, app->crypto, app->owner,
                               pl_wr_span(&p->certificate), out->statement);
    out->certificate = pl_wr_span(&memory->certificate);
    return pl_hsm_unlock(hsm, e);
}

static pl_err write_descriptor(struct pl_wr *out, struct pl_hsm *hsm,
                               const struct pl_hsm_key_spec *spec, const struct pl_placement *p,
                               const struct pl_span *statement, size_t n)
{
    struct pl_entries e PL_CLEANUP(pl_entries_free) = {0};
    struct pl_descriptor d = {.type = pl_key_type_of(pl_span_str(spec->type)),
                              .m = {.k = n > 1 ? spec->threshold : 1, .name = spec->name},
                              .prior_versions = spec->prior_versions};
    memcpy(d.m.key_id, p->key_id, sizeof(d.m.key_id));
    for (size_t i = 0; i < n; i++)
        PL_TRY(make_entry(&e.vault[i], &e.memory[i], hsm, &p[i], statement[i]));
    return pl_descriptor_write(out, &d, e.vault, n);
}

/* Waiting for the lease may bring another desk's key, or what is left of its creation. */
static pl_err claim(struct pl_sync *record, struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    const pl_err e = pl_sync_take(record, hsm->deadline_ms);
    PL_TRY(pl_err_code(e) == PL_E_RECORD_DENIED ? PL_FAIL(NAME_TAKEN) : e);
    return check_spec(hsm, spec);
}

/* Takes the lease, if that is still to do, with the same write of the record. */
static pl_err announce(struct files *out, struct pl_sync *record, const struct pl_hsm_key *key,
                       const struct pl_hsm_key_spec *spec)
{
    PL_TRY(find_files(out, key->hsm, spec));
    PL_REQUIRE(!pl_file_there(out->pending), NAME_TAKEN);
    PL_TRY(pl_sync_stage(record, PL_STORE_PENDING, pl_wr_span(&key->descriptor)));
    return spec->replicas > 1 ? pl_custody_announce(key, record, out->final, spec->replicas)
                              : pl_sync_keep(record);
}

/* A name is usually free, so waiting for other desks is left to a second attempt. */
static pl_err reserve(struct files *out, struct pl_sync *record, const struct pl_hsm_key *key,
                      const struct pl_hsm_key_spec *spec)
{
    const pl_err e = announce(out, record, key, spec);
    const enum pl_code code = pl_err_code(e);
    if (!record ||
        (code != PL_E_DESCRIPTOR_BUSY && code != PL_E_RECORD_DENIED && code != PL_E_NAME_TAKEN))
        return e;
    pl_sync_restart(record);
    pl_hsm_enter();
    PL_TRY(claim(record, key->hsm, spec));
    return announce(out, record, key, spec);
}

struct reservation {
    struct files files;
    struct pl_sync *record;
    const struct pl_hsm_key *key;
    const struct pl_hsm_key_spec *spec;
    struct pl_span policy;
    pl_err error;
    bool was_resumed; /* so another desk may have written the record meanwhile */
    bool has_lapsed;  /* the vaults have dropped the key, so its name is free again */
};

static void reserve_meanwhile(void *arg)
{
    struct reservation *r = arg;
    r->error = reserve(&r->files, r->record, r->key, r->spec);
}

/* Reserves the name and writes the pending descriptor. `first` may be NULL. */
static pl_err record_pending(struct reservation *r, struct pl_hsm_key *key,
                             const struct pl_placement *p, struct pl_first_replicas *first)
{
    const struct pl_meanwhile reserving = {reserve_meanwhile, r};
    if (first && !first->run.vault)
        PL_TRY(pl_first_replicas_ask(first, key->hsm, &p->place, (struct pl_meanwhile){0}));
    if (first)
        PL_TRY(pl_first_replicas_seal(first, key, pl_wr_span(&p->policy), r->spec->replicas,
                                      reserving));
    else
        reserve_meanwhile(r);
    PL_TRY(r->error);
    const pl_err written =
        pl_file_write(r->files.pending, pl_wr_span(&key->descriptor), 0600, PL_FILE_NEW);
    PL_REQUIRE(pl_err_code(written) != PL_E_FILE_EXISTS, NAME_TAKEN);
    PL_TRY(pl_hsm_explain(written, "%s", r->files.pending));
    return pl_sync_keep(r->record);
}

/* From the pending descriptor to the final one. `first` may be NULL. */
static pl_err establish(struct reservation *r, struct pl_hsm_key *key,
                        struct pl_first_replicas *first)
{
    const struct files *f = &r->files;
    PL_TRY(key->threshold ? pl_threshold_activate(key, !key->anchor->team)
           : first        ? pl_first_replicas_deliver(first)
                          : activate(key));
    if (r->spec->replicas > 1)
        return pl_custody_complete(key->hsm, f->final, r->spec->replicas, PL_CREATION_PENDING,
                                   first);
    if (!r->record)
        PL_TRY(pl_tracking_add_key(key->hsm, f->final, pl_wr_span(&key->descriptor), r->policy));
    PL_TRY(pl_hsm_explain(pl_file_move(f->pending, f->final), "%s", f->final));
    return pl_sync_finish_with(r->record, (struct pl_meanwhile){pl_new_key_describe, key});
}

static bool has_key(const char *path, const struct pl_hsm_key *key)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    return pl_file_read(&text, path, PL_DESCRIPTOR_MAX) == PL_OK &&
           pl_is_same_key(pl_wr_span(&key->descriptor), pl_wr_span(&text));
}

/* Refuses a pending descriptor that is not this key's, and yet has its handle. */
static pl_err check_rival(const char *pending, const struct pl_hsm_key *key)
{
    struct pl_stored rival PL_CLEANUP(pl_stored_close) = {0};
    if (pl_stored_read(&rival, pending, NULL, (struct pl_span){0}) != PL_OK ||
        memcmp(rival.d.m.vaults.v->handle, key->handle, sizeof(key->handle)) != 0)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(ANCHOR_STATEMENT),
                          "a member has altered the descriptor of %s during its creation; tell the "
                          "administrators, and create the key again",
                          key->name);
}

/* Goes on with the same key, from wherever the record and the files say that it has got. */
static pl_err establish_again(struct reservation *r, struct pl_hsm_key *key,
                              const struct pl_placement *placement)
{
    const struct files *f = &r->files;
    r->was_resumed = true;
    if (r->record)
        pl_sync_restart(r->record);
    PL_TRY(pl_sync_take(r->record, 0));
    if (has_key(f->final, key) && r->spec->replicas > 1) {
        const pl_err e =
            pl_custody_complete(key->hsm, f->final, r->spec->replicas, PL_CREATION_REPEATED, NULL);
        PL_TRY(pl_err_code(e) == PL_E_NAME_TAKEN ? PL_OK : e);
    } else if (has_key(f->pending, key)) {
        PL_TRY(resume(key->hsm, f->final, key->name, true));
        r->has_lapsed = !has_key(f->final, key);
        if (r->has_lapsed) {
            (void)!pl_sync_keep(r->record); /* otherwise the next creation frees the name */
            return pl_hsm_explain(PL_FAIL_FOR_NOW(STATE), "the vaults have dropped the new key "
                                                          "before it was finished; try again");
        }
    } else if (!has_key(f->final, key)) {
        PL_TRY(check_rival(f->pending, key));
        PL_TRY(record_pending(r, key, placement, NULL));
        return establish(r, key, NULL);
    }
    return pl_sync_finish(r->record);
}

/* Frees the name, so that another vault can make a new key. */
static pl_err withdraw(const struct reservation *r, struct pl_first_replicas *first)
{
    first->source_failed = true;
    PL_TRY(pl_store_remove(r->files.final, PL_STORE_WANTED));
    PL_TRY(pl_hsm_explain(pl_remove_file(r->files.pending), "%s", r->files.pending));
    return pl_sync_keep(r->record);
}

/* Whether to give up a key whose source has stopped after it was sent the activation. Nobody has
 * used the key if it is still pending, and no other desk has had the lease to finish it. */
static bool can_abandon(const struct reservation *r, const struct pl_first_replicas *first)
{
    return first && first->has_alternative && has_key(r->files.pending, r->key) &&
           pl_sync_is_only_writer(r->record) && pl_first_replicas_lost_source(first);
}

/* Its copies may be active, and only the quorum could delete them. The folder therefore keeps the
 * descriptor, and a record explains the copies. While that cannot be written, the key stays
 * pending. */
static pl_err abandon(const struct reservation *r, struct pl_first_replicas *first)
{
    const struct pl_span descriptor = pl_wr_span(&r->key->descriptor);
    struct pl_tracking tracking = {.hsm = r->key->hsm};
    (void)snprintf(tracking.label, sizeof(tracking.label), "%s (abandoned)", r->key->name);
    if (pl_tracking_record(&tracking, descriptor, PL_SPLIT_ABANDONED) != PL_OK)
        return PL_OK;
    PL_TRY(pl_store_replace(r->files.final, PL_STORE_LAPSED, descriptor));
    return withdraw(r, first);
}

/* Once the record may name the key, no second key is made unless the first has left it. */
static pl_err record_and_establish(struct reservation *r, struct pl_hsm_key *key,
                                   const struct pl_placement *placement,
                                   struct pl_first_replicas *first)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    struct pl_failure failure;
    pl_attempts_begin(&attempts, 0);
    pl_err e = record_pending(r, key, placement, first);
    if (e == PL_OK && first && (e = pl_first_replicas_check_source(first)) != PL_OK) {
        pl_failure_keep(&failure, e);
        PL_TRY(withdraw(r, first)); /* no activation was sent, so the key lapses */
        return pl_failure_restore(&failure);
    }
    if (e == PL_OK && (e = establish(r, key, first)) != PL_OK) {
        pl_failure_keep(&failure, e);
        PL_TRY(can_abandon(r, first) ? abandon(r, first) : PL_OK);
        e = pl_failure_restore(&failure);
        PL_TRY(first && first->source_failed ? e : PL_OK);
    }
    while (*r->files.pending && !r->has_lapsed && pl_try_again(&attempts, key->hsm, &e))
        e = establish_again(r, key, placement);
    if (!r->has_lapsed)
        pl_attempts_commit(&attempts);
    return e;
}

/* Loading the descriptor verifies the vault's statement against the certificate and the name, and
 * activation that this very vault signed it. */
pl_err pl_hsm_finish_creation(struct pl_hsm_key **out, struct pl_hsm *hsm,
                              const struct pl_hsm_key_spec *spec,
                              const struct pl_placement *placement, struct pl_spans statements,
                              struct pl_first_replicas *first)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    struct pl_sync *record PL_CLEANUP(pl_sync_close) = NULL;
    PL_TRY(write_descriptor(&text, hsm, spec, placement, statements.v, statements.n));
    PL_TRY(pl_hsm_key_load(&key, hsm, text.p, text.n, spec->name));
    PL_REQUIRE(key->exportable == spec->exportable, ANCHOR_STATEMENT);
    pl_new_key_prepared(key, pl_wr_span(&placement->policy), statements.v[0]);
    PL_TRY(open_record(&record, hsm, spec));
    struct reservation r = {
        .record = record, .key = key, .spec = spec, .policy = pl_wr_span(&placement->policy)};
    if (!record)
        PL_TRY(pl_tracking_require_right(hsm, r.policy));
    first = record && pl_first_replicas_apply(hsm, spec->replicas) ? first : NULL;
    PL_TRY(record_and_establish(&r, key, placement, first));
    if (spec->replicas > 1) {
        PL_TRY(pl_hsm_key_open(out, hsm, r.files.final));
    } else {
        pl_hsm_key_watch(key, r.files.final);
        *out = key;
        key = NULL;
    }
    if (!r.was_resumed)
        pl_new_key_recorded(*out);
    return PL_OK;
}

static pl_err finish(struct pl_hsm_key **out, struct pl_hsm *hsm,
                     const struct pl_hsm_key_spec *spec, const struct pl_placement *p,
                     const struct pl_hsm_result *response, struct pl_first_replicas *first)
{
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_created created;
    PL_TRY(pl_parse(&parsed, PL_API_created, &created, pl_span(response->bytes, response->n)));
    return pl_hsm_finish_creation(out, hsm, spec, p, (struct pl_spans){&created.statement, 1},
                                  first);
}

pl_err pl_hsm_create_at(struct pl_hsm_key **out, struct pl_hsm *hsm,
                        const struct pl_hsm_key_spec *spec, const struct pl_placement *p,
                        const struct pl_api_create *request, bool has_others)
{
    struct pl_hsm_result *created PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_first_replicas first PL_CLEANUP(pl_first_replicas_free) = {0};
    *out = NULL;
    if (spec->threshold > 1)
        return pl_hsm_explain(PL_FAIL(KEY_THRESHOLD),
                              "a threshold key cannot be made in this way; use `pleiad key create` "
                              "or `pleiad key import`");
    PL_TRY(prepare(&created, hsm, p, *request, has_others, (struct pl_meanwhile){0}));
    return finish(out, hsm, spec, p, created, &first);
}

bool pl_hsm_seems_free(struct pl_hsm *hsm, const struct pl_hsm_key_spec *spec)
{
    const enum pl_key_type type = pl_key_type_of(pl_span_str(spec->type));
    struct files f;
    const bool free =
        (spec->threshold ? !hsm->borrowed : pl_first_replicas_apply(hsm, spec->replicas)) &&
        type != PL_KEY_NONE && type != PL_KEY_RAW_SHARE && find_files(&f, hsm, spec) == PL_OK &&
        !pl_file_there(f.pending);
    pl_hsm_enter();
    return free;
}

/* One vault's attempt to generate a key, and what is asked of the others meanwhile. */
struct attempt {
    struct pl_hsm *hsm;
    const struct pl_hsm_key_spec *spec;
    const struct pl_place *source;
    struct pl_sync *unread; /* the record, if it is still to be pulled */
    bool last, name_in_doubt;
    struct pl_first_replicas first;
};

static void attempt_free(struct attempt *a) { pl_first_replicas_free(&a->first); }

/* After a failure, the record does not count as current. */
static void pull_record(void *arg)
{
    bool changed;
    (void)!pl_sync_pull_to_write(&changed, arg, (struct pl_meanwhile){0});
}

static void ask_others(void *arg)
{
    struct attempt *a = arg;
    (void)!pl_first_replicas_ask(&a->first, a->hsm, a->source,
                                 (struct pl_meanwhile){pull_record, a->unread});
    a->name_in_doubt = !pl_sync_is_current(a->unread) || !pl_hsm_seems_free(a->hsm, a->spec);
}

/* *out_next: the failure is this vault's own, and another may do better. */
static pl_err generate_at(struct pl_hsm_key **out, bool *out_next, struct attempt *a)
{
    struct pl_placement p PL_CLEANUP(pl_placement_free) = {0};
    struct pl_hsm_result *created PL_CLEANUP(pl_result_cleanup) = NULL;
    *out_next = false;
    PL_TRY(pl_hsm_place(&p, a->hsm, a->spec, a->source));
    const pl_err e = prepare(&created, a->hsm, &p, pl_placement_request(&p, a->spec), !a->last,
                             (struct pl_meanwhile){a->unread ? ask_others : NULL, a});
    PL_REQUIRE(!a->name_in_doubt, TURN_AGAIN);
    *out_next = e != PL_OK && pl_err_class(e) != PL_C_INVALID;
    PL_TRY(e);
    a->first.has_alternative = !a->last;
    const pl_err finished = finish(out, a->hsm, a->spec, &p, created, &a->first);
    *out_next = a->first.source_failed;
    return finished;
}

static pl_err generate_once(struct pl_hsm_key **out, struct pl_hsm *hsm,
                            const struct pl_hsm_key_spec *spec, struct pl_sync *unread)
{
    struct pl_place *place PL_CLEANUP(pl_heap_cleanup) = calloc(PL_VAULTS_MAX, sizeof(*place));
    size_t n;
    if (spec->threshold)
        return pl_threshold_create(out, hsm, spec, (struct pl_span){0}, unread);
    PL_REQUIRE(place, NO_MEMORY);
    PL_TRY((unread ? pl_hsm_allowed_vaults : pl_hsm_candidates)(place, &n, hsm, spec));
    pl_err e = PL_FAIL(BUG);
    struct pl_outage outage = {0};
    char detail[PL_OUTAGE_SIZE];
    bool next = true;
    for (size_t i = 0; next && i < n; i++) {
        struct attempt a PL_CLEANUP(attempt_free) = {hsm, spec, &place[i], unread,
                                                     .last = i + 1 == n};
        e = generate_at(out, &next, &a);
        pl_outage_add(&outage, place[i].endpoint, pl_err_code(e));
    }
    return next && pl_outage_detail(detail, &outage) ? pl_hsm_explain(e, "%s", detail) : e;
}

/* With `unread`, the name is presumed to be free. TURN_AGAIN if its record says otherwise;
 * the prepared key then lapses. */
static pl_err generate(struct pl_hsm_key **out, struct pl_hsm *hsm,
                       const struct pl_hsm_key_spec *spec, struct pl_sync *unread)
{
    struct pl_attempts attempts PL_CLEANUP(pl_attempts_end);
    pl_attempts_begin(&attempts, 0);
    pl_err e = pl_hsm_require_protected(hsm);
    if (e != PL_OK) /* the record may have a key that the caller can use instead */
        return unread ? PL_FAIL(TURN_AGAIN) : e;
    do
        e = generate_once(out, hsm, spec, unread);
    while (!(unread && pl_err_code(e) == PL_E_TURN_AGAIN) && pl_try_again(&attempts, hsm, &e));
    return e;
}

pl_err pl_hsm_choose_custody(struct pl_hsm_key_spec *spec, const char **out_why_whole,
                             struct pl_hsm *hsm, enum pl_key_source source)
{
    pl_hsm_refresh(hsm);
    PL_REQUIRE(!pl_anchor_is_customers(hsm->anchor), CUSTOMER_KIND);
    PL_TRY(pl_threshold_defaults(spec, out_why_whole, hsm, source));
    PL_TRY(pl_replica_defaults(spec, hsm));
    if (spec->replicas > PL_HSM_REPLICAS_MAX)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "at most %d replicas", PL_HSM_REPLICAS_MAX);
    if (spec->replicas > 1 && !pl_hsm_manages(hsm) && !pl_acting_now())
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "only the owner makes replicas");
    if (spec->replicas > 1 && hsm->places < spec->replicas)
        return pl_hsm_explain(
            PL_FAIL(REPLICA_FEW),
            "only %zu vaults are listed, so no key was created; ask for at most that many replicas",
            (size_t)hsm->places);
    return PL_OK;
}

/* The same call finishes a creation that was interrupted, or that could not make every replica. */
static pl_err generate_replicas(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                const struct pl_hsm_key_spec *spec)
{
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    struct files f = {.final = ""};
    const bool exists = find_files(&f, hsm, spec) != PL_OK && pl_file_there(f.final);
    if (!exists && pl_file_there(f.pending))
        PL_TRY(pl_hsm_resume_creation(hsm, f.final, spec->name));
    if (!pl_file_there(f.final))
        return generate(out, hsm, spec, NULL);
    if (pl_hsm_key_open(&key, hsm, f.final) != PL_OK || strcmp(key->name, spec->name) != 0 ||
        key->type != pl_key_type_of(pl_span_str(spec->type)) || key->exportable != spec->exportable)
        return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "%s", f.final);
    PL_TRY(exists ? pl_custody_complete(hsm, f.final, spec->replicas, PL_CREATION_LATER, NULL)
                  : PL_OK);
    return pl_hsm_key_open(out, hsm, f.final);
}

/* For a name whose record may have brought a key, or what is left of its creation. */
static pl_err generate_unless_recorded(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                       const struct pl_hsm_key_spec *spec, const char *path,
                                       bool known)
{
    struct pl_sync *record PL_CLEANUP(pl_sync_close) = NULL;
    pl_hsm_enter();
    PL_TRY(open_record(&record, hsm, spec));
    PL_REQUIRE(known || !pl_file_there(path), NAME_TAKEN);
    return spec->replicas > 1 ? generate_replicas(out, hsm, spec) : generate(out, hsm, spec, NULL);
}

/* A key that the folder did not know may be another desk's answer to the same request. An
 * application may repeat its own request too. */
static pl_err generate_or_share(struct pl_hsm_key **out, struct pl_hsm *hsm,
                                const struct pl_hsm_key_spec *spec)
{
    struct pl_sync *record PL_CLEANUP(pl_sync_close) = NULL;
    char path[PL_HSM_PATH_SIZE];
    PL_TRY(spec->descriptor ? pl_hsm_join(path, spec->descriptor, "")
                            : pl_store_path(path, hsm->folder, spec->name, PL_STORE_KEY));
    const bool known = pl_file_there(path) && !pl_acting_now();
    PL_TRY(pl_sync_open(&record, hsm, path, hsm->deadline_ms));
    pl_err e = record && pl_hsm_seems_free(hsm, spec) ? generate(out, hsm, spec, record)
                                                      : PL_FAIL(TURN_AGAIN);
    if (pl_err_code(e) == PL_E_TURN_AGAIN)
        e = generate_unless_recorded(out, hsm, spec, path, known);
    if (known || pl_err_code(e) != PL_E_NAME_TAKEN)
        return e;
    PL_TRY(pl_sync_await(record, hsm->deadline_ms));
    if (!pl_file_there(path))
        return pl_hsm_explain(e, "another member has begun to create it");
    PL_REQUIRE(!pl_change_report(), NAME_TAKEN); /* a server must not report it as created */
    return pl_hsm_open_rival(out, record, spec);
}

/* An administrator may have generated the key under the application's name. The team's defaults may
 * have changed since a key was created, so they rule out only a single copy. */
static pl_err check_custody(struct pl_hsm_key **key, const struct pl_hsm_key_spec *asked,
                            const struct pl_hsm_key_spec *chosen, bool had_file)
{
    PL_ASSERT(*key);
    const bool is_weaker = asked->threshold > 1 && (*key)->threshold < asked->threshold;
    if (!is_weaker && ((*key)->replicas > 1 || (!chosen->threshold && chosen->replicas <= 1)))
        return PL_OK;
    pl_hsm_key_close(*key);
    *key = NULL;
    PL_TRY(had_file ? PL_OK : pl_remove_file(chosen->descriptor)); /* the record has it */
    return pl_hsm_explain(PL_FAIL(NAME_TAKEN), "another client has created it, %s",
                          is_weaker ? "with a lower threshold or none; choose another name"
                                    : "with a single copy; an administrator adds more with "
                                      "`pleiad key replicate`");
}

pl_err pl_hsm_key_create(struct pl_hsm_key **out, struct pl_hsm *hsm,
                         const struct pl_hsm_key_spec *spec)
{
    struct pl_acting as PL_CLEANUP(pl_acting_end) = {0};
    struct pl_hsm_key_spec s;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_hsm_copy_sized(&s, sizeof(s), spec));
    if (pl_key_type_of(pl_span_str(s.type)) == PL_KEY_WRAPPED_BLOB)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a wrapped_blob is made from a blob");
    PL_TRY(pl_hsm_check_name(s.name));
    struct pl_hsm_key_spec recorded = s;
    const char *why_whole;
    PL_TRY(pl_application_begin_key(&as, &recorded, hsm));
    if (pl_acting_now()) {
        PL_TRY(pl_hsm_choose_custody(&recorded, &why_whole, hsm, PL_SOURCE_GENERATED));
        const bool had_file = pl_file_there(recorded.descriptor);
        PL_TRY(generate_or_share(out, hsm, &recorded));
        (*out)->why_whole = why_whole;
        return check_custody(out, &s, &recorded, had_file);
    }
    PL_TRY(pl_hsm_choose_custody(&s, &why_whole, hsm, PL_SOURCE_GENERATED));
    PL_TRY(pl_sync_has_cache(hsm) && !s.descriptor ? generate_or_share(out, hsm, &s)
           : s.replicas > 1                        ? generate_replicas(out, hsm, &s)
                                                   : generate(out, hsm, &s, NULL));
    (*out)->why_whole = why_whole;
    pl_hsm_key_watch(*out, s.descriptor);
    return PL_OK;
}

/* ---- From another key ------------------------------------------------------------------------ */

static pl_err place_child(struct pl_placement *out, struct pl_hsm_key *parent,
                          const struct pl_replica *vault, struct pl_hsm_key_spec *spec)
{
    struct pl_hsm_result *r PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_parsed parsed PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_exchange x = {.replica = vault, .replicas = 1, .method = "GET", .path = "/policy"};
    struct pl_api_policy m;
    if (spec->policy.n || spec->grant.n)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "a child inherits its parent's policy");
    spec->exportable = parent->exportable;
    spec->fault_check = parent->fault_check;
    PL_TRY(pl_hsm_exchange(parent->hsm, &x, &r));
    PL_TRY(pl_parse(&parsed, PL_API_policy, &m, pl_span(r->bytes, r->n)));
    return pl_hsm_place_exactly(out, parent->hsm, spec->name, &vault->place, m.policy);
}

/* A key that is being made from its parent, at one of the parent's vaults. */
struct keeping {
    struct pl_hsm_key *parent;
    struct pl_encoded use;
    struct pl_hsm_key_spec spec;
    struct pl_placement placement;
    struct pl_hsm_result *created;
};

static void keeping_free(struct keeping *k)
{
    pl_result_cleanup(&k->created);
    pl_placement_free(&k->placement);
    pl_encoded_free(&k->use);
}

/* This can be repeated at another vault, because a key that was only prepared lapses. */
static pl_err prepare_kept(void *arg, const struct pl_replica *vault)
{
    struct pl_hsm_result *ticket PL_CLEANUP(pl_result_cleanup) = NULL;
    struct keeping *k = arg;
    struct pl_hsm *hsm = k->parent->hsm;
    pl_hsm_result_free(k->created);
    pl_placement_free(&k->placement);
    k->created = NULL;
    k->placement = (struct pl_placement){0};
    k->use.vault = vault;
    PL_TRY(k->use.op == PL_HSM_DERIVE ? place_child(&k->placement, k->parent, vault, &k->spec)
                                      : pl_hsm_place(&k->placement, hsm, &k->spec, &vault->place));
    PL_TRY(pl_hsm_run_encoded(k->parent, &k->use, &ticket));
    struct pl_api_create request = pl_placement_request(&k->placement, &k->spec);
    request.has_ticket = true;
    request.ticket = pl_span(ticket->bytes, ticket->n);
    return prepare(&k->created, hsm, &k->placement, request, false, (struct pl_meanwhile){0});
}

pl_err pl_hsm_key_keep(struct pl_hsm_key **out, struct pl_hsm_key *parent,
                       const struct pl_hsm_call *call, const struct pl_hsm_key_spec *spec)
{
    struct keeping k PL_CLEANUP(keeping_free) = {.parent = parent};
    struct pl_first_replicas first PL_CLEANUP(pl_first_replicas_free) = {0};
    *out = NULL;
    pl_hsm_enter();
    PL_REQUIRE(call->op == PL_HSM_DERIVE || call->op == PL_HSM_UNWRAP, CALL_ARGUMENT);
    PL_TRY(pl_hsm_copy_sized(&k.spec, sizeof(k.spec), spec));
    if (parent->threshold || k.spec.threshold > 1)
        return pl_hsm_explain(PL_FAIL(KEY_THRESHOLD),
                              "a wrapped_blob and the key that wraps it must be whole; create both "
                              "with --threshold 1");
    if (k.spec.replicas > 1)
        return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT), "replicate this key after creating it");
    /* A child has its parent's policy, which therefore allows as many copies. */
    if (call->op == PL_HSM_DERIVE && !k.spec.replicas && pl_hsm_manages(parent->hsm))
        k.spec.replicas = pl_hsm_key_follow(parent, false)->replicas;
    PL_TRY(pl_encode(&k.use, parent, call, 1, false));
    PL_TRY(check_spec(parent->hsm, &k.spec));
    PL_TRY(pl_hsm_require_protected(parent->hsm));
    k.use.item->has_keep = true;
    k.use.item->keep = k.spec.type;
    PL_TRY(pl_hsm_at_one_replica(parent, &k.use.options, prepare_kept, &k));
    PL_TRY(finish(out, parent->hsm, &k.spec, &k.placement, k.created, &first));
    (*out)->why_whole = pl_why_never_shared(&k.spec, PL_SOURCE_KEPT);
    return PL_OK;
}
