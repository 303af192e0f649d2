/* pleiad secret inspect */
#include "tools/secret/internal.h"

static const char *holder_state(const struct pl_ls_holder *holder)
{
    const char *defect = pl_ls_holder_defect(holder, pl_clock_about(0).latest_s);
    return defect ? defect : "is valid";
}

static const char *proof_state(const struct pl_ls_bundle *bundle, bool proven)
{
    if (bundle->format != PL_LS_V1)
        return "none";
    return proven ? "verified" : "not verified";
}

/* The time until which the holder can sign; INT64_MAX without expiry. */
static int64_t signs_until(const struct pl_pgp_cert *cert)
{
    int64_t until_s = 0;
    for (size_t i = 0; i < cert->keys; i++)
        if (cert->key[i].signs && !cert->key[i].revoked && cert->key[i].valid_until_s > until_s)
            until_s = cert->key[i].valid_until_s;
    return until_s < cert->key[0].valid_until_s ? until_s : cert->key[0].valid_until_s;
}

/* NULL without expiry. */
static const char *expiry(char out[static PL_TIME_LEN + 1], const struct pl_pgp_cert *cert)
{
    int64_t until_s = signs_until(cert);
    pl_time_format(out, until_s);
    return until_s == INT64_MAX ? NULL : out;
}

static pl_err show_json(const struct tool *t, const struct pl_ls_bundle *b, const char *path,
                        bool proven)
{
    char hash[65], time[PL_TIME_LEN + 1];
    json_t *holders = json_array();
    pl_hex(hash, PL_ARR(b->hash));
    for (size_t i = 0; i < b->holders.n; i++) {
        const struct pl_ls_holder *h = b->holders.at[i];
        json_array_append_new(
            holders, json_pack("{si ss ss ss ss?}", "position", (int)i + 1, "fingerprint",
                               h->cert.key[0].fingerprint, "user_id", h->cert.user_id,
                               "certificate", holder_state(h), "expires", expiry(time, &h->cert)));
    }
    return secret_print_json(
        t,
        json_pack("{ss ss ss ss so si sb ss sO so}", "path", path, "format",
                  pl_ls_format_name(b->format), "hash", hash, "public_key", b->fingerprint,
                  "threshold", b->threshold ? json_integer((json_int_t)b->threshold) : json_null(),
                  "epoch", (int)b->shardfile.epoch, "share_hashes", b->shardfile.hashes > 0,
                  "proof", proof_state(b, proven), "label", json_object_get(b->data, "label"),
                  "holders", holders));
}

static void show_summary(const struct pl_ls_bundle *b, const char *path, bool proven)
{
    char hash[65];
    json_t *label = json_object_get(b->data, "label");
    pl_hex(hash, PL_ARR(b->hash));
    fputs("bundle      ", stdout);
    tool_put(stdout, path);
    printf(" (%s, epoch %u)\nhash        %s\npublic key  %s\nproof       %s\n",
           pl_ls_format_name(b->format), (unsigned)b->shardfile.epoch, hash, b->fingerprint,
           proof_state(b, proven));
    if (b->threshold)
        printf("threshold   %zu of %zu\n", b->threshold, b->holders.n);
    else
        puts("threshold   readable only by the holders");
    for (void *it = json_object_iter(label); it; it = json_object_iter_next(label, it)) {
        fputs("label       ", stdout);
        tool_put(stdout, json_object_iter_key(it));
        putchar('=');
        tool_put(stdout, json_string_value(json_object_iter_value(it)));
        putchar('\n');
    }
    putchar('\n');
}

pl_err secret_show_bundle(const struct tool *t, const struct pl_ls_bundle *bundle, const char *path,
                          bool proven)
{
    if (t->json)
        return show_json(t, bundle, path, proven);
    show_summary(bundle, path, proven);
    struct tool_table table = tool_table(
        5, (const char *const[]){"shard", "fingerprint", "holder", "certificate", "expires"});
    for (size_t i = 0; i < bundle->holders.n; i++) {
        const struct pl_ls_holder *h = bundle->holders.at[i];
        char time[PL_TIME_LEN + 1];
        const char *expires = expiry(time, &h->cert);
        tool_cellf(&table, "%zu", i + 1);
        tool_cell(&table, h->cert.key[0].fingerprint);
        tool_cell(&table, h->cert.user_id);
        tool_cell(&table, holder_state(h));
        tool_cellf(&table, "%.10s", expires ? expires : "never");
    }
    return tool_table_print(t, &table);
}

pl_err secret_inspect(struct tool *t)
{
    struct pl_ls_bundle *bundle PL_CLEANUP(pl_ls_bundle_free) = NULL;
    struct pl_wr armor PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    bool proven = false;
    if (tool_flag(t, "names"))
        return secret_list(t);
    PL_TRY(secret_bundle_load(&bundle, &proven, t));
    if (!tool_flag(t, "public-key"))
        return secret_show_bundle(t, bundle, secret_bundle_path(t), proven);
    PL_TRY(pl_pgp_armor(&armor, pl_wr_span(&bundle->public_key), "public key", PL_LIT("")));
    if (t->json)
        return secret_print_json(t, json_pack("{ss%}", "certificate", armor.p, armor.n));
    return tool_out_bytes(pl_wr_span(&armor), false);
}
