/* A value of the old format, as split keys of up to 64 KiB each. They have ordinary records, but
 * they get files in a folder only while the custody loop needs them. */
#include "client/earlier/kv.h"
#include "client/hsm/round.h"
#include "client/inventory/lost.h"
#include "client/keys/shares.h"
#include "client/records/kinds/application.h"
#include "client/records/sync/sync.h"
#include "client/vault_list/team.h"
#include "policy/change.h"
#include "private/admin.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- Unsealing ------------------------------------------------------------------------------- */

static pl_err recover_part(struct pl_wr *out, struct pl_hsm *hsm, const char *name,
                           struct pl_span descriptor)
{
    const struct pl_recover_order order = {
        .descriptor = descriptor.p, .descriptor_bytes = descriptor.n, .name = name};
    return pl_shares_recover(out, hsm, order, NULL);
}

/* A repair may have replaced the shares, or the vaults, since the descriptor was fetched. */
static pl_err unseal_part(struct pl_wr *out, struct pl_hsm *hsm, const char *name)
{
    struct pl_wr first PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_wr again PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    const struct pl_anchor *anchor = hsm->anchor;
    char detail[PL_DETAIL_SIZE];
    PL_TRY(pl_sync_fetch(&first, hsm, name));
    const pl_err e = recover_part(out, hsm, name, pl_wr_span(&first));
    if (e == PL_OK)
        return PL_OK;
    snprintf(detail, sizeof(detail), "%s", pl_hsm_detail());
    if (pl_err_code(e) != PL_E_DENIED) /* a vault may also fail an outdated profile */
        pl_hsm_refresh_urgently(hsm);
    PL_TRY(pl_sync_fetch(&again, hsm, name));
    if (anchor == hsm->anchor && pl_span_eq(pl_wr_span(&first), pl_wr_span(&again)))
        return pl_lost_explain_secret(pl_hsm_explain(e, "%s", detail), hsm, pl_wr_span(&first),
                                      "the value");
    return pl_lost_explain_secret(recover_part(out, hsm, name, pl_wr_span(&again)), hsm,
                                  pl_wr_span(&again), "the value");
}

pl_err pl_unseal(struct pl_wr *out, struct pl_hsm *hsm, const char *entry,
                 const struct pl_sealed *s)
{
    char name[PL_HSM_NAME_MAX + 1];
    if (s->method != PL_KV_SPLIT)
        return pl_hsm_explain(PL_FAIL(DESCRIPTOR_KIND), "a later release has written this value");
    for (unsigned i = 0; i < s->parts; i++) {
        pl_kv_part_name(name, entry, s->id, i);
        PL_TRY(unseal_part(out, hsm, name));
    }
    return PL_OK;
}

/* ---- The policy ------------------------------------------------------------------------------ */

/* The quorum may have replaced the policy under its name since the value was written. */
static bool was_approved(const struct pl_kv_entry *entry, const char *name,
                         const struct pl_hsm_result *answer)
{
    const struct pl_chain *chain = &entry->reg.anchor->list->chain;
    const struct pl_span policy = pl_json_member(pl_result_span(answer), "policy");
    uint8_t digest[PL_SHA256_BYTES];
    return pl_policy_common(entry->reg.crypto, digest, policy) == PL_OK &&
           pl_chain_has_approved(chain, digest, name);
}

static pl_err check_part(const struct pl_kv_entry *entry, const struct pl_sealed *s, unsigned part,
                         const char *policy)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    struct pl_replica *holder PL_CLEANUP(pl_heap_cleanup) = calloc(PL_VAULTS_MAX, sizeof(*holder));
    struct pl_round round PL_CLEANUP(pl_round_free) = {
        .replica = holder, .method = "GET", .path = "/policy"};
    char name[PL_HSM_NAME_MAX + 1];
    size_t agreeing = 0;
    PL_REQUIRE(holder, NO_MEMORY);
    pl_kv_part_name(name, entry->cell.name, s->id, part);
    PL_TRY(pl_sync_fetch(&text, entry->hsm, name));
    PL_TRY(pl_descriptor_read(&d, NULL, pl_wr_span(&text)));
    for (size_t i = 0; i < d.m.vaults.n; i++)
        pl_hsm_locate(&holder[i], entry->hsm, &d, i);
    round.vaults = pl_first_vaults(d.m.vaults.n);
    round.need = d.m.k;
    PL_TRY(pl_round_run(&round, entry->hsm));
    for (size_t i = 0; i < d.m.vaults.n; i++)
        agreeing += round.answer[i] && round.answer[i]->error == PL_OK &&
                    was_approved(entry, policy, round.answer[i]);
    if (agreeing >= d.m.k)
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(RECORD_WRITER),
                          "it has another policy than %s; migrate it with that --policy, or remove "
                          "it",
                          policy);
}

pl_err pl_sealed_check_policy(const struct pl_kv_entry *entry, const struct pl_sealed *s,
                              const char *policy)
{
    for (unsigned i = 0; i < s->parts; i++)
        PL_TRY(check_part(entry, s, i, policy));
    return PL_OK;
}

/* ---- Discarding ------------------------------------------------------------------------------ */

static bool all_refuse(const struct pl_report *report)
{
    bool all = report->vaults > 0;
    for (size_t i = 0; i < report->vaults; i++)
        all &= report->vault[i].why && pl_err_code(report->vault[i].why) == PL_E_DENIED;
    return all;
}

static pl_err discard_part(struct pl_hsm *hsm, const char *name)
{
    struct pl_admin *admin PL_CLEANUP(pl_admin_cleanup) = NULL;
    char path[PL_HSM_PATH_SIZE];
    PL_REQUIRE(pl_sync_has_cache(hsm), TEAM_FOLDER);
    PL_TRY(pl_store_path(path, hsm->folder, name, PL_STORE_KEY));
    PL_TRY(pl_hsm_sync(hsm, name));
    if (!pl_file_there(path))
        return PL_OK;
    PL_TRY(pl_admin_open(&admin, hsm, name));
    const pl_err e = pl_admin_change(admin, PL_HSM_DELETE, NULL);
    if (e != PL_OK &&
        all_refuse(pl_admin_report(admin))) /* shares that were never activated expire */
        return pl_hsm_key_forget(hsm, name);
    return e;
}

pl_err pl_sealed_discard(struct pl_hsm *hsm, const char *entry, const struct pl_sealed *s)
{
    char name[PL_HSM_NAME_MAX + 1];
    pl_err first = PL_OK;
    for (unsigned i = 0; i < s->parts; i++) {
        pl_kv_part_name(name, entry, s->id, i);
        const pl_err e = discard_part(hsm, name);
        first = first == PL_OK ? e : first;
    }
    return first;
}
