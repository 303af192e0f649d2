/* The enclave's side of the shard protocol. */
#include "integrations/locksmith/locksmithd/locksmithd.h"
#include "integrations/locksmith/primitives.h"

#include <string.h>

enum { ROTATION_LIFE_S = 24 * 3600 };

pl_err session_hello(struct pl_ls_reply *reply, struct locksmith *l, uint8_t secret[static 32],
                     struct pl_span message)
{
    char nonce[PL_LS_NONCE_MAX + 1];
    struct pl_ls_binding binding;
    bool nitro = false;
    PL_TRY(pl_ls_hello_read(nonce, message));
    PL_TRY(pl_entropy(secret, 32));
    PL_TRY(pl_ls_x25519_public(reply->key, secret));
    pl_ls_bind_session(&binding, pl_span_str(nonce), reply->key, l->bundle->hash);
    reply->kind = PL_LS_ATTESTATION;
    reply->bytes = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    PL_TRY(pl_ls_attest(&reply->bytes, &nitro, l->tee, &binding));
    reply->has_key = !nitro; /* a Nitro document carries the key itself */
    return PL_OK;
}

/* One authenticated shard. */
struct delivery {
    size_t holder;
    struct pl_ls_shard shard;
    struct pl_ls_channel channel;
    struct pl_ls_submission submission;
};

static void delivery_free(struct delivery *d)
{
    pl_ls_shard_free(&d->shard);
    pl_wipe(d, sizeof(*d));
}

static void log_contributors(const struct pl_ls_collector *c, const char *purpose)
{
    for (size_t i = 0; i < c->bundle->holders.n; i++) {
        bool used = c->state[i] == PL_LS_USED;
        if (used || c->state[i] == PL_LS_CORRUPT)
            pl_event(used ? PL_LOG_INFO : PL_LOG_WARN, used ? "shard-used" : "shard-corrupt",
                     "holder", c->bundle->holders.at[i]->name, "position", pl_num(i + 1), "purpose",
                     purpose, NULL);
    }
}

static pl_err collect(struct pl_ls_reply *reply, struct pl_ls_collector *c,
                      const struct delivery *d, const char *purpose)
{
    size_t remaining = 0;
    PL_TRY(pl_ls_collector_add(&remaining, c, d->holder, &d->submission));
    reply->remaining = remaining;
    pl_event(PL_LOG_INFO, "shard-accepted", "holder", c->bundle->holders.at[d->holder]->name,
             "position", pl_num(d->holder + 1), "purpose", purpose, "remaining", pl_num(remaining),
             NULL);
    if (c->inconsistent)
        pl_event(PL_LOG_WARN, "shards-inconsistent", "text",
                 "the shards received do not give the bundle's key; another one is needed", NULL);
    if (!remaining)
        log_contributors(c, purpose);
    return PL_OK;
}

static pl_err unlock(struct pl_ls_reply *reply, struct locksmith *l, const struct delivery *d)
{
    PL_LS_REQUIRE(!l->unlocked, LOCKSMITH_STATE, "the enclave is already unlocked");
    PL_TRY(collect(reply, &l->unlock, d, "unlock"));
    reply->kind = PL_LS_ACCEPTED;
    l->remaining = (size_t)reply->remaining;
    if (l->remaining)
        return PL_OK;
    pl_err e = keys_derive(l, l->unlock.root);
    pl_wipe(l->unlock.root, sizeof(l->unlock.root));
    PL_TRY(e);
    l->unlocked = true;
    pl_event(PL_LOG_INFO, "unlocked", "public_key", l->bundle->fingerprint, NULL);
    return PL_OK;
}

static pl_err reshard(struct pl_wr *out, const struct locksmith *l,
                      const struct pl_ls_quorum *quorum)
{
    json_t *request PL_CLEANUP(pl_ls_json_free) = NULL;
    struct pl_ls_recipe recipe = {.quorum = *quorum,
                                  .label = json_object_get(l->bundle->data, "label"),
                                  .tee = l->tee,
                                  .root = l->rotation.root,
                                  .public_key = l->bundle->public_armor};
    if (l->bundle->format == PL_LS_V1)
        PL_TRY(pl_ls_request_new(&request, quorum, recipe.label));
    recipe.request = request;
    return pl_ls_bundle_generate(out, &recipe);
}

/* The root is wiped after the unlock, so a rotation collects shards again. Each is sent with the
 * proposal under the holder's signature, which makes the quorum's approval explicit. */
static pl_err rotate(struct pl_ls_reply *reply, struct locksmith *l, struct delivery *d)
{
    struct pl_ls_holders holders PL_CLEANUP(pl_ls_holders_free) = {0};
    const struct pl_ls_quorum quorum = {&holders, d->shard.new_threshold,
                                        l->bundle->shardfile.epoch + 1, d->submission.time_s};
    char purpose[sizeof("rotation ") + 64] = "rotation ";
    PL_LS_REQUIRE(l->unlocked, LOCKSMITH_STATE,
                  "holders can be rotated only in an unlocked enclave; unlock it first");
    PL_TRY(pl_ls_holders_add(&holders, pl_wr_span(&d->shard.new_keyring)));
    PL_TRY(pl_ls_holders_qualify(&holders, quorum.threshold, quorum.now_s));
    PL_TRY(pl_ls_holders_digest(d->submission.purpose, &holders, quorum.threshold));
    pl_hex(purpose + strlen(purpose), PL_ARR(d->submission.purpose));
    PL_TRY(collect(reply, &l->rotation, d, purpose));
    reply->kind = reply->remaining ? PL_LS_APPROVED : PL_LS_ROTATED;
    if (reply->remaining)
        return PL_OK;
    pl_err e = reshard(&reply->bytes, l, &quorum);
    pl_wipe(&l->rotation, sizeof(l->rotation));
    l->rotation.bundle = l->bundle;
    PL_TRY(e);
    pl_ls_channel_mac(reply->key, &d->channel, pl_wr_span(&reply->bytes));
    pl_event(PL_LOG_INFO, "rotated", "purpose", purpose, "holders", pl_num(holders.n), "threshold",
             pl_num(quorum.threshold), "epoch", pl_num(quorum.epoch), NULL);
    return PL_OK;
}

static pl_err deliver(struct pl_ls_reply *reply, struct locksmith *l, struct delivery *d,
                      const uint8_t secret[static 32], struct pl_span message)
{
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = {0}, signature PL_CLEANUP(pl_wr_free) = {0};
    size_t holder = d->holder;
    PL_TRY(pl_clock_wall(&d->submission.time_s));
    PL_TRY(pl_ls_envelope_read(&payload, &signature, message));
    pl_err e = pl_ls_holders_identify(&holder, &l->bundle->holders, pl_wr_span(&payload),
                                      pl_wr_span(&signature), d->submission.time_s);
    d->holder = holder;
    PL_TRY(e);
    PL_TRY(pl_ls_payload_open(&d->shard, &d->channel, secret, pl_wr_span(&payload)));
    d->submission.share = d->shard.share;
    d->submission.threshold = d->shard.threshold;
    return d->shard.new_threshold ? rotate(reply, l, d) : unlock(reply, l, d);
}

pl_err session_shard(struct pl_ls_reply *reply, struct locksmith *l,
                     const uint8_t secret[static 32], struct pl_span message, const char *peer)
{
    const struct pl_ls_holders *holders = &l->bundle->holders;
    struct delivery d PL_CLEANUP(delivery_free) = {.holder = holders->n};
    pl_err e = deliver(reply, l, &d, secret, message);
    if (e == PL_OK)
        return PL_OK;
    const char *name = d.holder < holders->n ? holders->at[d.holder]->name : "";
    pl_event(PL_LOG_WARN, "shard-rejected", "holder", name, "peer", peer, "code",
             pl_code_name(pl_err_code(e)), "text", pl_ls_message(e), NULL);
    return *name ? PL_LS_EXPLAIN(e, "from %s", name) : e;
}

void session_expire(struct locksmith *l)
{
    int64_t now_s = 0;
    if (pl_clock_wall(&now_s) == PL_OK)
        pl_ls_collector_expire(&l->rotation, now_s - ROTATION_LIFE_S);
}
