#include "client/records/kinds/template.h"
#include "policy/change.h"
#include "policy/data_owner.h"
#include "private/templates.h"

#include <stdio.h>
#include <string.h>

#define KIND "template"

void pl_template_memo_name(char out[static PL_HSM_NAME_MAX + 1], const uint8_t digest[static 32])
{
    char id[2 * PL_TRACKED_ID + 1];
    pl_hex(id, pl_span(digest, PL_TRACKED_ID));
    (void)snprintf(out, PL_HSM_NAME_MAX + 1, KIND "-%s", id);
}

bool pl_template_memo_parse(struct pl_template_memo *out, struct pl_span payload)
{
    struct pl_rd r = pl_rd(payload);
    const bool marked = pl_memo_begins(&r, KIND);
    out->policy = pl_rd_vec(&r, PL_POLICY_BYTES);
    out->retired = pl_rd_vec(&r, PL_TRACKED_LABEL_MAX);
    return marked && pl_rd_end(&r) == PL_OK &&
           (!out->retired.n || pl_tracked_is_label(out->retired));
}

bool pl_template_memo_retires(const struct pl_template_memo *memo, const char *build)
{
    char list[PL_TRACKED_LABEL_MAX + 3], name[PL_POLICY_NAME + 3];
    if (!memo->retired.n)
        return false;
    (void)snprintf(list, sizeof(list), ",%.*s,", (int)memo->retired.n,
                   (const char *)memo->retired.p);
    (void)snprintf(name, sizeof(name), ",%s,", build);
    return strstr(list, name) != NULL;
}

bool pl_template_has_digest(struct pl_crypto *c, struct pl_span policy,
                            const uint8_t digest[static 32])
{
    struct pl_policy *p PL_CLEANUP(pl_policy_cleanup) = NULL;
    uint8_t own[PL_SHA256_BYTES];
    return policy.n && pl_policy_common(c, own, policy) == PL_OK &&
           memcmp(own, digest, sizeof(own)) == 0 && pl_policy_load(&p, c, policy, NULL) == PL_OK;
}

pl_err pl_template_memo_read(struct pl_template_memo *out, struct pl_register *reg,
                             struct pl_cell *cell, const uint8_t digest[static 32])
{
    struct pl_template_memo memo;
    *out = (struct pl_template_memo){0};
    pl_template_memo_name(cell->name, digest);
    PL_TRY(pl_register_read(reg, cell));
    const bool is_memo = pl_template_memo_parse(&memo, cell->value.payload);
    PL_REQUIRE(is_memo || cell->value.removed || !cell->value.payload.n, NAME_TAKEN);
    if (is_memo && pl_template_has_digest(reg->crypto, memo.policy, digest))
        *out = memo;
    return PL_OK;
}

pl_err pl_template_memo_keep(struct pl_register *reg, struct pl_span policy)
{
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    struct pl_template_memo memo;
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_policy_common(reg->crypto, digest, policy));
    PL_TRY(pl_template_memo_read(&memo, reg, &cell, digest));
    return memo.policy.n
               ? PL_OK
               : pl_template_memo_write(reg, &cell, (struct pl_template_memo){.policy = policy});
}

pl_err pl_template_memo_write(struct pl_register *reg, struct pl_cell *cell,
                              struct pl_template_memo memo)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap((size_t)2 * PL_POLICY_BYTES);
    pl_memo_begin(&w, KIND);
    pl_wr_vec(&w, memo.policy);
    pl_wr_vec(&w, memo.retired);
    PL_TRY(pl_wr_end(&w));
    return pl_memo_store(reg, cell, pl_wr_span(&w));
}

bool pl_policy_follows_team(const struct pl_policy *p)
{
    const uint64_t owners = pl_policy_group(p, PL_GROUP_OWNER);
    return !pl_policy_data_owner(p) && __builtin_popcountll(owners) == 1 &&
           pl_policy_principal(p, (size_t)__builtin_ctzll(owners))->kind == PL_KIND_TEAM;
}
