/* A faulty last helper in the rebuilding of a share. With PL_LIE=parcel, the file that PL_FAULT
 * names says what is wrong with its next parcel. */
#include "vault/rebuild/run.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool has_fault(const char *name)
{
    char word[32] = "";
    const char *path = getenv("PL_FAULT");
    FILE *file = path ? fopen(path, "re") : NULL;
    if (!file)
        return false;
    const bool found = fgets(word, sizeof(word), file) && strcmp(word, name) == 0;
    (void)fclose(file);
    return found;
}

/* Changes the first character after `before`. */
static void alter_policy(const struct pl_wr *policy, const char *before)
{
    const size_t n = strlen(before);
    for (size_t at = n; at < policy->n; at++)
        if (memcmp(policy->p + at - n, before, n) == 0)
            policy->p[at] = policy->p[at] == 'a' ? 'b' : 'a';
}

/* Reports this vault's quotas with periods that have not begun, or as counters of passkeys. */
static void alter_uses(struct pl_wr *out, struct pl_span own)
{
    struct uses *u = NULL;
    pl_code_uses(&(struct coder){.r = pl_rd(own)}, (void *)&u);
    for (uint32_t i = 0; i < u->n; i++) {
        u->at[i].ends_s += has_fault("period") ? 365 * 86400 : 0;
        u->at[i].counter = has_fault("counter");
    }
    pl_code_uses(&(struct coder){.w = out}, (void *)&u);
    free(u);
}

typeof(pl_parcel_send) __real_pl_parcel_send, __wrap_pl_parcel_send;

pl_err __wrap_pl_parcel_send(const struct pl_turn *t, const struct pl_env *env,
                             const struct permit *p, struct pl_span plain, struct pl_wr *body)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(PARCEL_BYTES);
    struct pl_wr uses PL_CLEANUP(pl_wr_free) = pl_wr_heap(USES_BYTES);
    struct coder in = {.r = pl_rd(plain)}, out = {.w = &w};
    struct parcel head = {.frozen = false};
    struct parcel_version item = {0};
    struct cards c;
    if (!t->rebuild)
        return __real_pl_parcel_send(t, env, p, plain, body);
    pl_code_parcel(&in, &head);
    pl_code_parcel_version(&in, &item);
    PL_TRY(pl_cards_read(&c, pl_rd_vec(&in.r, CARDS_BYTES)));
    memcpy(head.handle, c.card[c.own].handle, sizeof(head.handle));
    memcpy(head.birth.tag, c.card[c.own].tag, sizeof(head.birth.tag));
    PL_TRY(pl_split_commitment(env->crypto, head.birth.commitment, &c.split, c.own));
    c.card[c.own].tag[0] ^= has_fault("tag");
    if (has_fault("provenance"))
        head.birth.provenance.by = BY_QUORUM;
    if (has_fault("state")) {
        head.frozen = true;
        head.created = (struct pl_interval){0};
    }
    if (has_fault("period") || has_fault("counter")) {
        alter_uses(&uses, pl_wr_span(&t->transfer.uses));
        head.uses = pl_wr_span(&uses);
    }
    if (has_fault("policy"))
        alter_policy(&t->document, "\"member\":\"");
    if (has_fault("salt"))
        alter_policy(&t->document, "\"salt\":\"");
    pl_code_parcel(&out, &head);
    pl_code_parcel_version(&out, &item);
    if (!has_fault("cards"))
        PL_TRY(pl_cards_put(&w, &c));
    if (!has_fault("cards") && !has_fault("notes"))
        pl_wr_bytes(&w, pl_rd_bytes(&in.r, pl_rd_left(&in.r)));
    PL_TRY(pl_wr_end(&w));
    return __real_pl_parcel_send(t, env, p, pl_wr_span(&w), body);
}
