#include "client/backup/instance.h"
#include "client/records/register/register.h"
#include "client/team/state.h"
#include "private/restoring.h"

#include <string.h>

#define TYP "pleiad-backup-instance-1"
enum { INSTANCE_BYTES = 32 };

static pl_err seal_to(struct pl_wr *out, struct pl_crypto *c, const struct pl_hpke_binding *binding,
                      const struct pl_api_team_custodian *to, const uint8_t *instance)
{
    uint8_t entropy[PL_HPKE_ENTROPY_BYTES], sealed[INSTANCE_BYTES + PL_HPKE_OVERHEAD_MAX];
    struct pl_hpke_public key;
    pl_hpke_choose(c, &key, to->key, to->hybrid_key);
    struct pl_api_unlock_part m = {.hybrid = key.kem == PL_HPKE_HYBRID,
                                   .sealed =
                                       pl_span(sealed, INSTANCE_BYTES + pl_hpke_overhead(key.kem))};
    memcpy(m.holder, to->key, sizeof(m.holder));
    PL_TRY(pl_entropy(entropy, sizeof(entropy)));
    const pl_err e =
        pl_hpke_seal(c, sealed, &key, entropy, binding, pl_span(instance, INSTANCE_BYTES));
    pl_wipe(entropy, sizeof(entropy));
    return e == PL_OK ? pl_api_write_unlock_part(out, &m) : e;
}

pl_err pl_instance_seal(struct pl_wr *out, struct pl_crypto *c, const struct pl_roster *roster,
                        const uint8_t instance[static 32])
{
    const struct pl_hpke_binding binding = {PL_LIT(TYP), PL_ARR(roster->team)};
    pl_wr_str(out, "{\"sealed\":[");
    for (size_t i = 0; i < roster->m.custodians.n; i++) {
        pl_wr_str(out, i ? "," : "");
        PL_TRY(seal_to(out, c, &binding, &roster->m.custodians.v[i], instance));
    }
    pl_wr_str(out, "],\"typ\":\"" TYP "\"}");
    return pl_wr_end(out);
}

/* The custodian's present or earlier entry with this recovery key, or NULL. */
static const struct pl_api_team_custodian *entry_with(const struct pl_custodian *c,
                                                      const uint8_t key[static 32])
{
    const struct pl_chain *chain = &c->team->anchor->list->chain;
    for (size_t at = chain->n; at-- > 0;) {
        const struct pl_api_team_custodian *entry =
            pl_roster_custodian(&chain->roster[at]->m, c->fingerprint);
        if (entry && memcmp(entry->key, key, sizeof(entry->key)) == 0)
            return entry;
    }
    return NULL;
}

static pl_err open_with(uint8_t *out, const struct pl_team *team, const struct pl_holder_keys *keys,
                        const struct pl_api_unlock_part *m)
{
    const struct pl_hpke_binding binding = {PL_LIT(TYP), PL_ARR(team->info.id)};
    const struct pl_hpke_private *key = m->hybrid ? &keys->hybrid : &keys->x25519;
    PL_REQUIRE(!m->hybrid || keys->has_hybrid, NO_POST_QUANTUM);
    PL_REQUIRE(m->sealed.n == INSTANCE_BYTES + pl_hpke_overhead(key->kem) &&
                   pl_hpke_open(team->app->crypto, out, key, &binding, m->sealed) == PL_OK,
               BACKUP_DAMAGED);
    return PL_OK;
}

pl_err pl_instance_open(uint8_t out[static 32], struct pl_custodian *custodian, struct pl_span file)
{
    PL_EACH_ELEMENT(item, pl_json_member(file, "sealed")) {
        struct pl_parsed memory PL_CLEANUP(pl_parsed_free) = {0};
        const struct pl_holder_keys *keys;
        struct pl_api_unlock_part m;
        PL_REQUIRE(pl_parse(&memory, PL_API_unlock_part, &m, item.value) == PL_OK, BACKUP_DAMAGED);
        const struct pl_api_team_custodian *entry = entry_with(custodian, m.holder);
        if (!entry)
            continue;
        PL_TRY(pl_custodian_entry_keys(&keys, custodian, entry));
        return open_with(out, custodian->team, keys, &m);
    }
    return PL_FAIL(UNLOCK_HOLDER);
}

pl_err pl_restore_require_admin(const struct pl_hsm *hsm)
{
    const struct pl_roster_member *who = pl_anchor_member(hsm->anchor, hsm->app);
    if (!who || !who->admin_bit)
        return pl_hsm_explain(PL_FAIL(TEAM_ROLE), "only an administrator confirms a restore");
    return PL_OK;
}

pl_err pl_restore_check_instance(struct pl_hsm *hsm)
{
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_listing all PL_CLEANUP(pl_listing_free) = {0};
    pl_hsm_enter();
    PL_TRY(pl_restore_require_admin(hsm));
    PL_TRY(pl_register_open(&reg, hsm, 0));
    const pl_err e = pl_register_list_kept(&reg, &all);
    uint64_t unreadable = 0; /* one such vault among several may just be faulty */
    for (size_t i = 0; !all.inheritances && i < all.strays; i++)
        unreadable |= (uint64_t)all.stray[i].altered << all.stray[i].vault;
    const bool no_mark_opens = pl_err_code(e) == PL_E_RECORD_ALTERED;
    if (!no_mark_opens && pl_count_bits(unreadable) < (reg.n > 1 ? 2U : 1U))
        return e;
    return pl_hsm_explain(PL_FAIL(TEAM_FOLDER),
                          "its instance id opens none of the restored records, so nothing was "
                          "confirmed; " PL_INSTANCE_REMEDY);
}
