#include "client/inventory/policies.h"
#include "client/hsm/round.h"
#include "client/inventory/builds.h"
#include "client/vault_list/list.h"
#include "policy/change.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define KEPT "/seen-policies"

struct pl_known_policy {
    struct pl_known_policy *next;
    uint8_t digest[PL_SHA256_BYTES];
    struct pl_policy *policy; /* NULL: it could not be read */
};

void pl_known_policies_free(struct pl_known_policy *all)
{
    for (; all; all = all->next)
        pl_policy_cleanup(&all->policy);
}

const struct pl_copy_health *pl_entry_described_copy(const struct pl_health_entry *e)
{
    if (e->ended || e->key.former || e->key.is_path || e->cohort)
        return NULL;
    PL_EACH_HOLDER(c, e)
        if (pl_copy_has_policy(c->is) && pl_holder_is_current(c) && c->vault->error == PL_OK)
            return c;
    return NULL;
}

pl_err pl_policy_load_matching(struct pl_policy **out, const struct pl_health *h,
                               struct pl_span text, const uint8_t wanted[static 32])
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_REQUIRE(text.n, POLICY_VERSION);
    PL_TRY(pl_policy_common(h->crypto, digest, text));
    PL_REQUIRE(memcmp(digest, wanted, sizeof(digest)) == 0, POLICY_VERSION);
    return pl_policy_load(out, h->crypto, text, NULL);
}

pl_err pl_copy_read_policy(struct pl_policy **out, const struct pl_health *h,
                           const struct pl_copy_health *c)
{
    struct pl_replica copy = {.place = c->vault->place};
    struct pl_round r PL_CLEANUP(pl_round_free) = {.replica = &copy,
                                                   .vaults = 1,
                                                   .method = "GET",
                                                   .path = "/policy",
                                                   .deadline_ms = h->deadline_ms,
                                                   .as = PL_AS_OWNER};
    pl_key_prefix(copy.prefix, c->holder.handle, NULL);
    PL_TRY(pl_round_run(&r, h->hsm));
    const struct pl_hsm_result *answer = r.answer[0];
    PL_TRY(answer->error);
    return pl_policy_load_matching(out, h, pl_json_member(pl_result_span(answer), "policy"),
                                   c->is->policy);
}

/* The folder is only a cache, so one that cannot be written is no error. */
static pl_err obtain(struct pl_policy **out, const struct pl_health *h,
                     const struct pl_copy_health *c)
{
    struct pl_wr kept PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_POLICY_BYTES);
    char name[sizeof(KEPT "/.json") + 16], path[PL_HSM_PATH_SIZE], directory[PL_HSM_PATH_SIZE];
    const uint8_t *digest = c->is->policy;
    if (pl_policy_load_matching(out, h, pl_builds_template(h, digest), digest) == PL_OK)
        return PL_OK;
    if (!h->hsm->folder)
        return pl_copy_read_policy(out, h, c);
    (void)snprintf(name, sizeof(name), KEPT "/%.16s.json", pl_hex32(digest).text);
    PL_TRY(pl_hsm_join(directory, h->hsm->folder, KEPT));
    PL_TRY(pl_hsm_join(path, h->hsm->folder, name));
    if (pl_file_read(&kept, path, PL_POLICY_BYTES) == PL_OK &&
        pl_policy_load_matching(out, h, pl_wr_span(&kept), digest) == PL_OK)
        return PL_OK;
    PL_TRY(pl_copy_read_policy(out, h, c));
    (void)mkdir(directory, 0700);
    (void)!pl_file_write(path, pl_policy_text(*out), 0600, PL_FILE_REPLACE);
    return PL_OK;
}

const struct pl_policy *pl_copy_policy(struct pl_health *h, const struct pl_copy_health *c)
{
    struct pl_known_policy *known = h->policies;
    while (known && memcmp(known->digest, c->is->policy, sizeof(known->digest)) != 0)
        known = known->next;
    if (known)
        return known->policy;
    known = pl_health_alloc(h, sizeof(*known));
    if (!known)
        return NULL;
    memcpy(known->digest, c->is->policy, sizeof(known->digest));
    known->next = h->policies;
    h->policies = known;
    return obtain(&known->policy, h, c) == PL_OK ? known->policy : NULL;
}
