#include "client/records/kinds/application.h"
#include "client/records/sync/sync.h"
#include "client/vault_list/team.h"
#include "policy/change.h"

#include <stdio.h>
#include <string.h>

static thread_local struct pl_acting *innermost;

/* ---- Templates ------------------------------------------------------------------------------- */

bool pl_is_application(const struct pl_app *app, const struct pl_anchor *anchor)
{
    return anchor && anchor->team && anchor->has_instance && pl_app_attested(app) &&
           !pl_manages(anchor, app);
}

/* A policy that cannot be read is no template. Placing the key reports where its mistake is. */
static pl_err find_template(const char **out_name, struct pl_wr *out_text,
                            const struct pl_anchor *anchor, struct pl_bytes policy)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    const struct pl_roster *roster = pl_anchor_roster(anchor);
    uint8_t digest[PL_SHA256_BYTES];
    *out_name = NULL;
    *out_text = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    if (!roster || !policy.n)
        return PL_OK;
    PL_TRY(pl_crypto_new(&c));
    pl_err e = pl_team_fill(out_text, pl_without_bom(pl_span_of(policy)), anchor->owner_sha256);
    if (e == PL_OK)
        e = pl_policy_common(c, digest, pl_wr_span(out_text));
    if (e == PL_OK)
        *out_name = pl_roster_template(roster, digest);
    return pl_err_code(e) == PL_E_NO_MEMORY ? e : PL_OK;
}

bool pl_is_template(const struct pl_anchor *anchor, struct pl_bytes policy)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    const char *name;
    return find_template(&name, &text, anchor, policy) == PL_OK && name;
}

bool pl_chain_has_approved(const struct pl_chain *rosters, const uint8_t policy[static 32],
                           const char *name)
{
    for (size_t at = 0; at < rosters->n; at++) {
        const struct pl_approved_policies all = rosters->roster[at]->approved;
        for (size_t i = 0; i < all.n; i++)
            if (memcmp(all.v[i].sha256, policy, PL_SHA256_BYTES) == 0 &&
                (!name || strcmp(all.v[i].name, name) == 0))
                return true;
    }
    return false;
}

/* ---- Acting as an application ---------------------------------------------------------------- */

pl_err pl_acting_begin(struct pl_acting *out, const struct pl_app *app,
                       const struct pl_anchor *anchor, struct pl_bytes policy)
{
    const char *name = NULL;
    out->outer = innermost;
    innermost = out;
    if (pl_is_application(app, anchor))
        PL_TRY(find_template(&name, &out->policy, anchor, policy));
    snprintf(out->application, sizeof(out->application), "%s", name ? name : "");
    return PL_OK;
}

void pl_vouchers_present(struct pl_api_create *m, const struct pl_vouchers *vouchers)
{
    m->voucher = vouchers->first;
    m->has_voucher = m->voucher.n > 0;
    m->vouchers = vouchers->others;
    m->has_vouchers = m->vouchers.n > 0;
}

pl_err pl_acting_vouch(struct pl_acting *as, const char *application, struct pl_spans vouchers)
{
    size_t bytes = 0;
    PL_ASSERT(vouchers.n > 0 && vouchers.n <= PL_VOUCHERS_MAX && !as->vouchers.bytes);
    as->vouchers_text = pl_wr_heap((size_t)PL_VOUCHERS_MAX * PL_POLICY_BYTES);
    for (size_t i = 0; i < vouchers.n; i++)
        pl_wr_bytes(&as->vouchers_text, vouchers.v[i]);
    PL_TRY(pl_wr_end(&as->vouchers_text));
    for (size_t i = 0; i < vouchers.n; bytes += vouchers.v[i++].n)
        as->voucher[i] = pl_span_sub(pl_wr_span(&as->vouchers_text), bytes, vouchers.v[i].n);
    as->vouchers = (struct pl_vouchers){as->voucher[0], {as->voucher + 1, vouchers.n - 1}, bytes};
    (void)snprintf(as->application, sizeof(as->application), "%s", application);
    return PL_OK;
}

void pl_acting_end(struct pl_acting *as)
{
    if (innermost == as)
        innermost = as->outer;
    pl_wr_free(&as->policy);
    pl_wr_free(&as->vouchers_text);
}

struct pl_acting *pl_acting_now(void)
{
    return innermost && *innermost->application ? innermost : NULL;
}

/* ---- Descriptors ----------------------------------------------------------------------------- */

/* False if there is no such file. A damaged one has the empty name. */
static bool read_name(char out[static PL_HSM_NAME_MAX + 1], const char *descriptor,
                      enum pl_store_kind kind)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_descriptor d PL_CLEANUP(pl_descriptor_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    if (pl_store_beside(path, descriptor, kind) != PL_OK || !pl_file_there(path))
        return false;
    const bool valid = pl_file_read(&text, path, PL_DESCRIPTOR_MAX) == PL_OK &&
                       pl_descriptor_read(&d, NULL, pl_wr_span(&text)) == PL_OK;
    snprintf(out, PL_HSM_NAME_MAX + 1, "%s", valid ? d.m.name : "");
    return true;
}

bool pl_acting_create(struct pl_acting *as, const char *key, const char *descriptor)
{
    char name[PL_HSM_NAME_MAX + 1], known[PL_HSM_NAME_MAX + 1];
    if (!key || !descriptor || !pl_app_name_join(name, pl_span_str(as->application), key))
        return false;
    const bool in_use = read_name(known, descriptor, PL_STORE_KEY) ||
                        read_name(known, descriptor, PL_STORE_PENDING) ||
                        read_name(known, descriptor, PL_STORE_NEW);
    if ((in_use && strcmp(known, name) != 0) ||
        pl_hsm_join(as->descriptor, descriptor, "") != PL_OK)
        return false;
    memcpy(as->name, name, sizeof(name));
    return true;
}

/* Whether this entry of roster `at` is the first to give the digest its name. */
static bool is_new_name(const struct pl_chain *chain, size_t at, const struct pl_api_team_policy *p)
{
    struct pl_chain earlier = *chain;
    earlier.n = at;
    return !pl_chain_has_approved(&earlier, p->sha256, p->name);
}

pl_err pl_acting_find_existing(struct pl_hsm *hsm)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wr found PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_acting *as = pl_acting_now();
    const struct pl_anchor *anchor = hsm->anchor;
    char name[PL_HSM_NAME_MAX + 1];
    uint8_t digest[PL_SHA256_BYTES];
    if (!as || !*as->name || pl_file_there(as->descriptor))
        return PL_OK;
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_policy_common(c, digest, pl_wr_span(&as->policy)));
    const struct pl_chain *chain = &anchor->list->chain;
    for (size_t at = 0; at < chain->n; at++)
        for (size_t i = 0; i < chain->roster[at]->approved.n; i++) {
            const struct pl_api_team_policy *p = &chain->roster[at]->approved.v[i];
            if (memcmp(p->sha256, digest, sizeof(digest)) != 0 ||
                strcmp(p->name, as->application) == 0 || !is_new_name(chain, at, p) ||
                !pl_app_name_join(name, pl_span_str(p->name), pl_app_name_split(NULL, as->name)))
                continue;
            const pl_err e = pl_sync_fetch(&found, hsm, name);
            if (e == PL_OK)
                memcpy(as->name, name, sizeof(name));
            if (pl_err_code(e) != PL_E_NAME_UNKNOWN)
                return e;
        }
    return PL_OK;
}

pl_err pl_acting_split(struct pl_acting *out, struct pl_split_order *order,
                       const struct pl_app *app)
{
    char folder[PATH_MAX], name[PL_HSM_NAME_MAX + 1];
    PL_TRY(pl_acting_begin(out, app, order->anchor,
                           order->grant ? (struct pl_bytes){order->grant, order->grant_bytes}
                                        : (struct pl_bytes){order->policy, order->policy_bytes}));
    if (order->descriptor && !order->bound && pl_store_locate(folder, name, order->descriptor) &&
        pl_acting_create(out, order->name, order->descriptor))
        order->name = out->name;
    return PL_OK;
}

bool pl_application_record_of(char out_name[static PL_HSM_NAME_MAX + 1], const struct pl_hsm *hsm,
                              const char *descriptor)
{
    const struct pl_acting *as = pl_acting_now();
    if (as && *as->name && strcmp(as->descriptor, descriptor) == 0) {
        memcpy(out_name, as->name, sizeof(as->name));
        return true;
    }
    const bool keeps = pl_is_application(hsm->app, hsm->anchor) &&
                       pl_store_former_kind(descriptor) == PL_STORE_OTHER;
    struct stat file; /* reading would drain a pipe, and writing would replace a link */
    return keeps && lstat(descriptor, &file) == 0 && S_ISREG(file.st_mode) &&
           read_name(out_name, descriptor, PL_STORE_KEY) && pl_app_name_split(NULL, out_name) &&
           !pl_store_is_named(descriptor, out_name);
}
