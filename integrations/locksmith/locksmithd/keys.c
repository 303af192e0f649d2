/* Key derivation and status for programs inside the enclave. */
#include "integrations/locksmith/locksmithd/locksmithd.h"

#include <string.h>
#include <unistd.h>

static pl_err allow_one(struct locksmith *l, struct pl_span text)
{
    const uint8_t *equals = memchr(text.p, '=', text.n);
    struct pl_span path = pl_span(text.p, equals ? (size_t)(equals - text.p) : text.n);
    uint64_t uid = geteuid();
    PL_LS_REQUIRE(l->grants < GRANTS_MAX, LOCKSMITH_LIMIT, "more than %d paths", GRANTS_MAX - 1);
    PL_LS_REQUIRE(!equals ||
                      (pl_undecimal(&uid, pl_span(equals + 1, text.n - path.n - 1)) == PL_OK &&
                       uid < UINT32_MAX),
                  DERIVE_PATH, "a numeric user id must follow the =");
    struct grant *g = &l->grant[l->grants++];
    g->uid = (uid_t)uid;
    return pl_ls_path_parse(&g->path, path);
}

pl_err keys_allow(struct locksmith *l, const char *list)
{
    for (;; list++) {
        size_t n = strcspn(list, ",");
        PL_TRY(PL_LS_EXPLAIN(allow_one(l, pl_ls_trim(pl_span(list, n))), "%.*s", (int)n, list));
        list += n;
        if (!*list)
            return PL_OK;
    }
}

pl_err keys_derive(struct locksmith *l, const uint8_t root[static PL_LS_ROOT_BYTES])
{
    uint8_t seed[64];
    pl_err e = pl_ls_bip39_seed(seed, root);
    for (size_t i = 0; e == PL_OK && i < l->grants; i++) {
        pl_ls_master(&l->grant[i].node, PL_ARR(seed));
        pl_ls_descend(&l->grant[i].node, &l->grant[i].path, 0);
    }
    pl_wipe(seed, sizeof(seed));
    return e;
}

static void put_holder(struct pl_jw *j, const struct locksmith *l, size_t i)
{
    static const char *const states[] = {"missing", "received", "used", "corrupt"};
    const struct pl_pgp_cert *cert = &l->bundle->holders.at[i]->cert;
    pl_jw_open(j, '{');
    pl_jw_put_u64(j, "position", i + 1);
    pl_jw_put_text(j, "fingerprint", cert->key[0].fingerprint);
    pl_jw_put_text(j, "user_id", cert->user_id);
    pl_jw_put_text(j, "shard", states[l->unlock.state[i]]);
    if (l->unlock.state[i] != PL_LS_MISSING)
        pl_jw_put_time(j, "time", l->unlock.slot[i].time_s);
    pl_jw_close(j, '}');
}

static pl_err answer_status(struct pl_ls_reply *reply, const struct locksmith *l, uid_t uid)
{
    bool known = false;
    for (size_t i = 0; i < l->grants; i++)
        known |= l->grant[i].uid == uid;
    PL_LS_REQUIRE(known, DERIVE_DENIED, "user %u has no allowed path", (unsigned)uid);
    reply->kind = PL_LS_STATUS;
    reply->bytes = pl_wr_heap(PL_LS_FRAME_MAX);
    struct pl_jw j = pl_jw(&reply->bytes);
    pl_jw_open(&j, '{');
    pl_jw_put_text(&j, "state", l->unlocked ? "unlocked" : "locked");
    pl_jw_put_text(&j, "public_key", l->bundle->fingerprint);
    pl_jw_key(&j, "remaining");
    if (l->unlocked || l->remaining)
        pl_jw_u64(&j, l->remaining);
    else
        pl_jw_null(&j);
    pl_jw_put_open(&j, "holders", '[');
    for (size_t i = 0; i < l->bundle->holders.n; i++)
        put_holder(&j, l, i);
    pl_jw_close(&j, ']');
    pl_jw_close(&j, '}');
    return pl_wr_end(&reply->bytes);
}

pl_err keys_answer(struct pl_ls_reply *reply, const struct locksmith *l, uid_t uid,
                   const struct pl_ls_key_request *request)
{
    const struct grant *grant = NULL;
    struct pl_ls_path path;
    if (request->status)
        return answer_status(reply, l, uid);
    PL_TRY(pl_ls_path_parse(&path, pl_span_str(request->path)));
    for (size_t i = 0; i < l->grants; i++)
        if (l->grant[i].uid == uid && pl_ls_path_within(&path, &l->grant[i].path))
            grant = &l->grant[i];
    if (!grant) {
        pl_event(PL_LOG_WARN, "derive-denied", "uid", pl_num(uid), "path", request->path, NULL);
        return PL_LS_FAIL(DERIVE_DENIED, "%s for user %u is not listed in the daemon's --allow",
                          request->path, (unsigned)uid);
    }
    if (!l->unlocked && request->wait)
        return PL_OK;
    PL_LS_REQUIRE(l->unlocked, LOCKSMITH_STATE, "the enclave is still locked");
    reply->kind = PL_LS_KEY;
    reply->node = grant->node;
    pl_ls_descend(&reply->node, &path, grant->path.depth);
    pl_event(PL_LOG_INFO, "derived", "uid", pl_num(uid), "path", request->path, NULL);
    return PL_OK;
}
