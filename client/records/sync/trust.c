/* What a desk takes from a record, and what it first checks.
 *
 * A creator's record adds only replicas, versions and freezes to another member's wanted state. Its
 * descriptors of former copies become DESCRIPTOR.claimed-ID, which a repair reports and does not
 * act on. What the folder knew before that record stays, if the record still has it. */
#include "client/holds/numbered.h"
#include "client/hsm/round.h"
#include "client/records/sync/internal.h"
#include "client/records/kinds/wanted.h"
#include "client/store/app_names.h"
#include "client/store/kv_names.h"
#include "client/vault_list/team.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- A bundle's wanted state ----------------------------------------------------------------- */

void pl_bundled_wanted_free(struct pl_bundled_wanted *w)
{
    pl_parsed_free(&w->file_memory);
    pl_parsed_free(&w->memory);
}

bool pl_bundle_wanted(struct pl_bundled_wanted *out, const struct pl_bundle *b)
{
    const struct pl_bundled *f = pl_bundle_file(b, PL_STORE_WANTED);
    struct pl_api_wanted_file file;
    return f &&
           pl_parse(&out->file_memory, PL_API_wanted_file, &file, pl_wr_span(&f->bytes)) == PL_OK &&
           pl_parse(&out->memory, PL_API_wanted, &out->m, file.wanted) == PL_OK;
}

pl_err pl_bundle_put_wanted(struct pl_bundle *b, struct pl_crypto *c, struct pl_api_wanted m)
{
    struct pl_wr wanted PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    PL_TRY(pl_api_write_wanted(&wanted, &m));
    const struct pl_api_wanted_file file = {.wanted = pl_wr_span(&wanted)};
    PL_TRY(pl_api_write_wanted_file(&text, &file));
    pl_wr_u8(&text, '\n');
    PL_TRY(pl_wr_end(&text));
    return pl_bundle_put(b, c, pl_store_row(PL_STORE_WANTED)->suffix, pl_wr_span(&text));
}

static bool has_state(const struct pl_api_wanted *m, const char *state)
{
    return m->has_state && strcmp(m->state, state) == 0;
}

static bool is_removed(const struct pl_api_wanted *m)
{
    return has_state(m, "delete") || has_state(m, "destroy");
}

/* ---- Records that a creator has written ------------------------------------------------------ */

/* The folder's own number stands in for a creator's, and the loop raises it to what the holders
 * confirm. While all holders are due, none could show that it was withdrawn since. */
static uint64_t known_min_version(const struct pl_api_wanted *m, const struct pl_api_wanted *known,
                                  const struct pl_bundle *local)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    if (known->min_version <= 1 ||
        pl_descriptor_read(&d, NULL, pl_bundle_contents(local, PL_STORE_KEY)) != PL_OK)
        return 0;
    return m->versions_due.n < d.m.vaults.n ? known->min_version : 0;
}

/* What remains adds replicas, versions and freezes. A change of policy waits for a review. */
static struct pl_api_wanted harmless_wanted(const struct pl_api_wanted *m)
{
    const bool freezes = has_state(m, "freeze");
    struct pl_api_wanted kept = {.has_change = m->has_change,
                                 .change = m->change,
                                 .copies = m->copies,
                                 .creating = m->creating,
                                 .serial = m->serial,
                                 .has_state = freezes,
                                 .state = m->state,
                                 .state_due = {m->state_due.v, freezes ? m->state_due.n : 0},
                                 .version = m->version,
                                 .versions_due = m->versions_due};
    const struct pl_fresh fresh = pl_wanted_fresh(m);
    pl_wanted_set_fresh(&kept, &fresh);
    memcpy(kept.id, m->id, sizeof(kept.id));
    return kept;
}

static bool has_former(const struct pl_api_wanted *m, const struct pl_api_former_copy *f)
{
    for (size_t i = 0; i < m->formers.n; i++)
        if (memcmp(m->formers.v[i].vault_id, f->vault_id, sizeof(f->vault_id)) == 0 &&
            memcmp(m->formers.v[i].handle, f->handle, sizeof(f->handle)) == 0)
            return true;
    return false;
}

/* Gives `kept` what the creator's `m` has only passed on, as the folder's `known` shows. Where they
 * differ, the folder may be outdated; a repair then recalls a missed restriction from its hold.
 * `formers` has room for those of `known`. */
static void keep_known(struct pl_api_wanted *kept, struct pl_api_former_copy *formers,
                       const struct pl_api_wanted *m, const struct pl_api_wanted *known)
{
    if (is_removed(m) && has_state(known, m->state)) {
        kept->has_state = true;
        kept->state_due = known->state_due;
    }
    if (m->has_policy && known->has_policy &&
        memcmp(m->policy, known->policy, sizeof(m->policy)) == 0) {
        kept->has_policy = true;
        memcpy(kept->policy, m->policy, sizeof(kept->policy));
        kept->reviewed = m->reviewed && known->reviewed && pl_span_eq(m->change, known->change);
    }
    kept->formers.v = formers;
    for (size_t i = 0; i < known->formers.n; i++)
        if (has_former(m, &known->formers.v[i]))
            formers[kept->formers.n++] = known->formers.v[i];
}

static pl_err put_harmless(struct pl_bundle *b, struct pl_crypto *c, const struct pl_api_wanted *m,
                           const struct pl_bundle *local)
{
    struct pl_bundled_wanted known PL_CLEANUP(pl_bundled_wanted_free) = {0};
    struct pl_api_wanted kept = harmless_wanted(m);
    if (!local || !pl_bundle_wanted(&known, local) || memcmp(known.m.id, m->id, sizeof(m->id)) != 0)
        return pl_bundle_put_wanted(b, c, kept);
    struct pl_api_former_copy *formers PL_CLEANUP(pl_heap_cleanup) =
        calloc(known.m.formers.n + 1, sizeof(*formers));
    PL_REQUIRE(formers, NO_MEMORY);
    kept.min_version = known_min_version(m, &known.m, local);
    if (pl_wanted_is_later(&known.m, m)) { /* or else a backup could outrank later decisions */
        kept.serial = known.m.serial;
        pl_wanted_set_derived(&kept, pl_wanted_derived(m));
    }
    keep_known(&kept, formers, m, &known.m);
    return pl_bundle_put_wanted(b, c, kept);
}

/* A name of an application's has never been anybody else's, and the loop checks that former shares
 * were created under it. */
static bool is_applications(const struct pl_bundle *b)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    return pl_descriptor_read(&d, NULL, pl_bundle_contents(b, PL_STORE_KEY)) == PL_OK &&
           d.type == PL_KEY_RAW_SHARE && pl_app_name_split(NULL, d.m.name);
}

/* The loop deletes the copies that these descriptors name, or those that they replace. */
static struct pl_bundled *find_deleting(const struct pl_bundle *b, const struct pl_bundle *local)
{
    for (size_t i = 0; i < b->n; i++) {
        const char *suffix = b->file[i].suffix;
        const enum pl_store_kind kind = pl_store_kind_of(suffix);
        const bool is_former =
            kind == PL_STORE_REMOVED || (kind == PL_STORE_RETIRED && !is_applications(b));
        if (kind == PL_STORE_NEXT || (is_former && !(local && pl_bundle_has(local, &b->file[i]))))
            return pl_bundle_find(b, suffix);
    }
    return NULL;
}

pl_err pl_bundle_distrust(struct pl_bundle *b, struct pl_crypto *c, const struct pl_bundle *local)
{
    struct pl_bundled_wanted wanted PL_CLEANUP(pl_bundled_wanted_free) = {0};
    pl_bundle_remove(b, pl_bundle_file(b, PL_STORE_HAND_OVER));
    pl_bundle_remove(b, pl_bundle_file(b, PL_STORE_REPLICATE));
    for (struct pl_bundled *f; (f = find_deleting(b, local));) {
        struct pl_wr bytes PL_CLEANUP(pl_wr_free) = f->bytes;
        char suffix[PL_SUFFIX_SIZE];
        pl_store_former_suffix(suffix, PL_STORE_CLAIMED, f->sha256);
        f->bytes = (struct pl_wr){0};
        pl_bundle_remove(b, f);
        PL_TRY(pl_bundle_put(b, c, suffix, pl_wr_span(&bytes)));
    }
    if (!pl_bundle_wanted(&wanted, b) || put_harmless(b, c, &wanted.m, local) != PL_OK)
        pl_bundle_remove(b, pl_bundle_file(b, PL_STORE_WANTED));
    return PL_OK;
}

void pl_bundle_keep_lasting(struct pl_bundle *b)
{
    b->lease = (struct pl_lease){0};
    for (size_t i = b->n; i-- > 0;)
        if (strncmp(b->file[i].suffix, "key.", strlen("key.")) == 0)
            pl_bundle_remove(b, &b->file[i]);
}

/* ---- Descriptors ----------------------------------------------------------------------------- */

pl_err pl_sync_verify(const struct pl_sync *r, struct pl_span descriptor)
{
    return r->reg.verify(&r->reg, r->cell.name, descriptor);
}

/* ---- Whether a key still exists -------------------------------------------------------------- */

static enum pl_tri is_deleted(const struct pl_hsm_result *answer)
{
    struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
    struct pl_api_key m;
    if (answer->error != PL_OK ||
        pl_parse(&memory, PL_API_key, &m, pl_result_span(answer)) != PL_OK)
        return PL_UNKNOWN;
    return strcmp(m.state, "deleted") == 0 ? PL_TRUE : PL_FALSE;
}

/* A share that the write of a KV value never activated does not keep that value alive. */
static enum pl_tri is_gone_at(const struct pl_round *round, size_t i, bool is_value)
{
    const enum pl_api_cause cause = round->answer[i]->diagnosis.cause;
    if (is_value && cause == PL_API_CAUSE_PREPARED)
        return PL_UNKNOWN;
    if (pl_err_code(round->answer[i]->error) != PL_E_DENIED)
        return is_deleted(round->answer[i]);
    return cause == PL_API_CAUSE_ABSENT ? PL_TRUE : PL_FALSE;
}

bool pl_key_is_lost(const struct pl_sync *r, struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    bool lost = pl_descriptor_read(&d, NULL, descriptor) == PL_OK;
    for (size_t i = 0; lost && i < d.m.vaults.n; i++)
        lost = pl_roster_has_lost(pl_anchor_roster(r->reg.anchor), d.m.vaults.v[i].vault_id);
    return lost;
}

/* Returns how many of the descriptor's holders are among the team's vaults. */
static size_t locate_holders(struct pl_replica out[static PL_VAULTS_MAX], const struct pl_sync *r,
                             const struct pl_descriptor *d)
{
    size_t n = 0;
    for (size_t i = 0; i < d->m.vaults.n && n < PL_VAULTS_MAX; i++) {
        pl_hsm_locate(&out[n], r->hsm, d, i);
        n += pl_roster_vault(pl_anchor_roster(r->reg.anchor), out[n].place.vault_id) != NULL;
    }
    return n;
}

pl_err pl_sync_freeze(const struct pl_sync *r, const struct pl_descriptor *d,
                      const struct pl_api_operation *freeze)
{
    struct pl_replica *vault PL_CLEANUP(pl_heap_cleanup) = calloc(PL_VAULTS_MAX, sizeof(*vault));
    PL_REQUIRE(vault, NO_MEMORY);
    const size_t n = locate_holders(vault, r, d);
    struct pl_failure failure = {.error = PL_OK};
    PL_REQUIRE(n, RESTORE_LOST);
    for (size_t i = 0; i < n; i++)
        pl_review_keep_failure(&failure, pl_review_freeze(r->hsm, &vault[i], freeze));
    return pl_failure_restore(&failure);
}

enum pl_tri pl_key_is_gone(const struct pl_sync *r, struct pl_span descriptor)
{
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_replica *vault PL_CLEANUP(pl_heap_cleanup) = calloc(PL_VAULTS_MAX, sizeof(*vault));
    struct pl_round round PL_CLEANUP(pl_round_free) = {
        .replica = vault, .method = "GET", .path = "", .deadline_ms = r->reg.deadline_ms};
    size_t gone = 0;
    if (!vault || pl_descriptor_read(&d, NULL, descriptor) != PL_OK)
        return PL_UNKNOWN;
    const size_t n = locate_holders(vault, r, &d);
    round.vaults = pl_first_vaults(n);
    if (pl_round_run(&round, r->hsm) != PL_OK)
        return PL_UNKNOWN;
    const bool is_value = pl_kv_name_kind(pl_span_str(d.m.name)) == PL_KV_PART;
    for (size_t i = 0; i < n; i++) {
        const enum pl_tri here = is_gone_at(&round, i, is_value);
        if (here == PL_FALSE)
            return PL_FALSE;
        gone += here == PL_TRUE;
    }
    return n == 0 || 2 * gone > n ? PL_TRUE : PL_UNKNOWN;
}
