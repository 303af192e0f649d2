/* What is checked before a vault is contacted: the descriptor's key is the anchor's, `bound` is the
 * caller's, the owner's root certified this vault for this key, and the vault's statement names
 * that owner key alone and the commitment that follows from key id, split id, generation and
 * `bound`. */
#include "client/ask.h"
#include "client/store/app_names.h"
#include "client/approval.h"
#include "client/update.h"
#include "client/vault_list/list.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct pl_commit commit_of(const struct pl_api_descriptor *m,
                                  const uint8_t members[static 32],
                                  const struct pl_api_descriptor_vault *v)
{
    struct pl_commit what = {.generation = m->generation};
    memcpy(what.members, members, sizeof(what.members));
    memcpy(what.vault_id, v->vault_id, sizeof(what.vault_id));
    memcpy(what.key_id, m->key_id, sizeof(what.key_id));
    memcpy(what.split_id, m->split_id, sizeof(what.split_id));
    memcpy(what.bound, m->bound, sizeof(what.bound));
    return what;
}

/* A team looks after its customers' secrets from its members' folders. It never reads one, and
 * none stands for a name of the team. */
static bool is_upkeep(const struct pl_anchor *a, const struct pl_descriptor *d)
{
    return d->of_customer && a->team && a->is_folders;
}

static pl_err check_vault(struct pl_key_vaults *k, struct pl_crypto *c,
                          const struct pl_anchor *anchor, const uint8_t members[static 32],
                          size_t i)
{
    const struct pl_api_descriptor *m = &k->d.m;
    const struct pl_api_descriptor_vault *v = &m->vaults.v[i];
    const struct pl_commit what = commit_of(m, members, v);
    const struct pl_commit made = commit_of(m, members, &k->d.origin[i]);
    struct pl_owner_cert cert = {.is_team = true};
    memcpy(cert.owner_sha256, k->d.customer, sizeof(cert.owner_sha256));
    if (!is_upkeep(anchor, &k->d))
        PL_TRY(pl_anchor_cert(c, anchor, &cert, v->certificate, &what, m->name));
    PL_REQUIRE(cert.is_team || memcmp(cert.policy_sha256, v->policy_sha256, 32) == 0, ANCHOR_OWNER);
    PL_REQUIRE(!cert.has_handle || memcmp(cert.handle, v->handle, 16) == 0, ANCHOR_OWNER);
    PL_TRY(k->d.type == PL_KEY_RAW_SHARE
               ? pl_commitment(c, k->commitment[i], PL_ARR(m->link_secret), &made)
               : pl_name_commitment(c, k->commitment[i], m->key_id));
    const struct pl_expected want = {.vault_id = v->vault_id,
                                     .handle = v->handle,
                                     .policy_sha256 = v->policy_sha256,
                                     .owner_sha256 = cert.owner_sha256,
                                     .commitment = k->commitment[i],
                                     .generation = m->generation,
                                     .type = k->d.type,
                                     .owner_made = cert.has_handle,
                                     .joint = pl_descriptor_is_joint(&k->d) ? m : NULL,
                                     .membership = k->membership};
    return pl_key_statement_check(c, &k->replica[i].signer, v->statement, &want);
}

static pl_err check_descriptor(uint8_t out_members[static 32], const struct pl_descriptor *d,
                               struct pl_crypto *c, const struct pl_recover_order *o,
                               bool any_bound)
{
    static const uint8_t zeros[32];
    const struct pl_api_descriptor *m = &d->m;
    uint8_t id[PL_VAULTS_MAX][PL_ID_BYTES];
    if (is_upkeep(o->anchor, d))
        PL_REQUIRE(!o->name, ANCHOR_KEY);
    else
        PL_TRY(pl_anchor_key(c, o->anchor, m->name, m->key_id));
    PL_REQUIRE(!o->anchor->customer || d->type == PL_KEY_RAW_SHARE, ANCHOR_OWNER);
    PL_REQUIRE(!o->name || pl_name_matches(o->name, m->name), ANCHOR_KEY);
    PL_REQUIRE((any_bound && !o->bound) || pl_ct_eq(m->bound, o->bound ? o->bound : zeros, 32),
               ANCHOR_BOUND);
    PL_REQUIRE(d->type != PL_KEY_RAW_SHARE || m->k >= o->anchor->k || is_upkeep(o->anchor, d),
               ANCHOR_FEW);
    for (size_t i = 0; i < m->vaults.n; i++)
        memcpy(id[i], d->origin[i].vault_id, PL_ID_BYTES);
    return pl_members(c, out_members, (unsigned)m->k, pl_span(id, m->vaults.n * PL_ID_BYTES));
}

/* The order's endpoints are newer than those of the descriptor. */
static void locate(struct pl_replica *out, const struct pl_descriptor *d,
                   const struct pl_recover_order *o, size_t i)
{
    const struct pl_api_listed_vault *successor = pl_anchor_locate(&out->place, o->anchor, d, i);
    for (size_t j = 0; j < o->places; j++)
        if (memcmp(o->place[j].vault_id, out->place.vault_id, PL_ID_BYTES) == 0)
            out->place = o->place[j];
    pl_holder_prefix(out->prefix, o->anchor, d, d->m.vaults.v[i].handle, successor);
    out->successor = successor != NULL;
}

pl_err pl_key_vaults_read(struct pl_key_vaults *out, struct pl_app *app,
                          const struct pl_recover_order *o)
{
    PL_REQUIRE(o->anchor, ANCHOR_FORM);
    PL_TRY(pl_descriptor_read(&out->d, app, pl_span(o->descriptor, o->descriptor_bytes)));
    PL_REQUIRE(o->approvals <= PL_STATEMENTS_MAX, STATEMENT_COUNT);
    out->file = o->approvals ? calloc(o->approvals, sizeof(*out->file)) : NULL;
    PL_REQUIRE(out->file || !o->approvals, NO_MEMORY);
    for (size_t i = 0; i < o->approvals; i++)
        PL_TRY(pl_approval_read(&out->file[out->files++], app->crypto, pl_span_of(o->approval[i])));
    return PL_OK;
}

pl_err pl_key_vaults_check(struct pl_key_vaults *k, struct pl_app *app,
                           const struct pl_recover_order *o, bool any_bound, size_t need,
                           struct pl_report *report)
{
    uint8_t members[32];
    size_t good = 0;
    pl_err first = NULL;
    report->vaults = k->d.m.vaults.n;
    for (size_t i = 0; i < report->vaults; i++) {
        locate(&k->replica[i], &k->d, o, i);
        report->vault[i] = pl_report_row(&k->replica[i].place);
    }
    PL_TRY(check_descriptor(members, &k->d, app->crypto, o, any_bound));
    for (size_t i = 0; i < report->vaults; i++) {
        const pl_err e = check_vault(k, app->crypto, o->anchor, members, i);
        good += e == PL_OK;
        report->vault[i].why = e == PL_OK ? NULL : e;
        first = first ? first : report->vault[i].why;
    }
    return good >= need ? PL_OK : first ? first : PL_FAIL(RECOVER_FEW);
}

static pl_err verify(struct pl_descriptor_info *out, struct pl_key_vaults *k, struct pl_app *app,
                     const struct pl_recover_order *o)
{
    uint8_t members[32];
    PL_TRY(pl_descriptor_read(&k->d, app, pl_span(o->descriptor, o->descriptor_bytes)));
    PL_TRY(check_descriptor(members, &k->d, app->crypto, o, true));
    for (size_t i = 0; i < out->vaults; i++) {
        PL_TRY(check_vault(k, app->crypto, o->anchor, members, i));
        PL_TRY(pl_pub_sha256(app->crypto, out->vault[i].signer_sha256, &k->replica[i].signer));
    }
    return PL_OK;
}

pl_err pl_descriptor_verify(struct pl_descriptor_info *out, struct pl_app *app,
                            const struct pl_recover_order *o)
{
    memset(out, 0, sizeof(*out));
    PL_REQUIRE(o->anchor, ANCHOR_FORM);
    PL_TRY(pl_descriptor_info(out, app, o->descriptor, o->descriptor_bytes));
    PL_REQUIRE(!app->busy, WORK_BUSY);
    struct pl_key_vaults *k = calloc(1, sizeof(*k));
    PL_REQUIRE(k, NO_MEMORY);
    pl_app_say(app, "", "");
    const pl_err e = verify(out, k, app, o);
    pl_key_vaults_free(k);
    free(k);
    return e;
}

void pl_key_vaults_free(struct pl_key_vaults *k)
{
    for (size_t i = 0; i < k->files; i++)
        pl_approval_free(&k->file[i]);
    free(k->file);
    pl_descriptor_free(&k->d);
}

static void put_statements(struct pl_jw *j, const struct pl_approval_file *f)
{
    for (size_t by = 0; by < f->approvals; by++)
        if (f->by[by].proof == PL_OK) /* else a vault refuses them all */
            pl_jw_raw(j, f->by[by].carrier);
    if (f->request.n)
        pl_jw_raw(j, f->request);
}

pl_err pl_key_vaults_body(struct pl_wr *out, const struct pl_key_vaults *k, struct pl_app *app,
                          size_t i, const struct pl_member *member)
{
    struct pl_wr own PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_STATEMENT_BYTES);
    *out = pl_wr_heap(PL_NET_REQUEST_MAX);
    struct pl_jw j = pl_jw(out);
    if (k->files && app->owner && app->own_key)
        PL_TRY(pl_owner_request(&own, app->crypto, app, k->file, k->replica[i].place.vault_id));
    pl_jw_open(&j, '{');
    for (size_t m = 0; member && m < PL_MEMBERS && member[m].name; m++) {
        pl_jw_key(&j, member[m].name);
        pl_jw_raw(&j, member[m].value);
    }
    if (k->files) {
        pl_jw_key(&j, "statements");
        pl_jw_open(&j, '[');
        for (size_t f = 0; f < k->files; f++)
            put_statements(&j, &k->file[f]);
        if (own.n)
            pl_jw_raw(&j, pl_wr_span(&own));
        pl_jw_close(&j, ']');
    }
    pl_jw_close(&j, '}');
    return pl_wr_end(out);
}
