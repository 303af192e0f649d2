#include "integrations/locksmith/shardfile.h"

enum { METADATA_VERSION = 1, COMMENTS_MAX = 128 * (2 + PL_LS_HOLDERS_MAX) };

static bool parse_comment(struct pl_ls_shardfile *s, struct pl_span line)
{
    uint64_t number = 0;
    if (pl_ls_skip(&line, "Comment: pleiad-threshold ")) {
        if (pl_undecimal(&number, line) != PL_OK || number < 1 || number > PL_LS_HOLDERS_MAX)
            return false;
        s->threshold = (size_t)number;
    } else if (pl_ls_skip(&line, "Comment: pleiad-epoch ")) {
        return pl_undecimal(&s->epoch, line) == PL_OK && s->epoch < UINT32_MAX;
    } else if (pl_ls_skip(&line, "Comment: pleiad-share ")) {
        return s->hashes < PL_LS_HOLDERS_MAX && pl_unhex(s->hash[s->hashes++], 32, line) == PL_OK;
    }
    return true;
}

pl_err pl_ls_shardfile_parse(struct pl_ls_shardfile *out, struct pl_span armor)
{
    PL_TRY(pl_pgp_dearmor(&out->binary, armor));
    for (struct pl_span rest = pl_wr_span(&out->binary); rest.n; out->messages++) {
        PL_LS_REQUIRE(out->messages <= PL_LS_HOLDERS_MAX, BUNDLE_FORMAT, "too many messages");
        PL_TRY(pl_pgp_next_message(&out->message[out->messages], &rest));
    }
    while (armor.n)
        PL_LS_REQUIRE(parse_comment(out, pl_ls_trim(pl_ls_line(&armor))), BUNDLE_FORMAT,
                      "a comment is damaged");
    bool plain = !out->hashes && !out->threshold;
    PL_LS_REQUIRE(plain || (out->hashes + 1 == out->messages && out->threshold >= 1 &&
                            out->threshold <= out->hashes),
                  BUNDLE_FORMAT, "the comments do not match the messages");
    return PL_OK;
}

void pl_ls_shardfile_free(struct pl_ls_shardfile *shardfile) { pl_wr_free(&shardfile->binary); }

pl_err pl_ls_shardfile_metadata(size_t *threshold, struct pl_span *signer, struct pl_span plaintext)
{
    PL_LS_REQUIRE(plaintext.n > 2 && plaintext.p[0] == METADATA_VERSION && plaintext.p[1] >= 1,
                  BUNDLE_FORMAT, "the shardfile's metadata is not of version 1");
    *threshold = plaintext.p[1];
    struct pl_span certs = pl_span(plaintext.p + 2, plaintext.n - 2);
    return pl_pgp_next_cert(signer, &certs);
}

/* Kept in locked memory. */
struct secrets {
    struct pl_ls_node signer;
    uint8_t signer_key[PL_PGP_DERIVED_MAX];
    struct pl_ls_share share[PL_LS_HOLDERS_MAX];
};

static pl_err put_message(struct pl_wr *out, const struct pl_pgp_encryption *how,
                          struct pl_span plaintext)
{
    struct pl_wr message PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    PL_TRY(pl_pgp_encrypt(&message, how, plaintext));
    return pl_pgp_hide_recipients(out, pl_wr_span(&message));
}

static pl_err put_metadata(struct pl_wr *out, const struct pl_ls_quorum *q, const struct secrets *s)
{
    struct pl_wr certs PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr plaintext PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    PL_TRY(pl_ls_holders_bytes(&certs, q->holders));
    pl_wr_u8(&plaintext, METADATA_VERSION);
    pl_wr_u8(&plaintext, (uint8_t)q->threshold);
    PL_TRY(pl_pgp_derived_key(&plaintext, &s->signer, PL_PGP_SHARD_SIGNER, false));
    pl_wr_bytes(&plaintext, pl_wr_span(&certs));
    PL_TRY(pl_wr_end(&plaintext));
    const struct pl_pgp_encryption how = {.recipients = pl_wr_span(&certs), .now_s = q->now_s};
    return put_message(out, &how, pl_wr_span(&plaintext));
}

static void put_comments(struct pl_wr *out, const struct pl_ls_quorum *q, const struct secrets *s)
{
    pl_wr_str(out, "Comment: pleiad-threshold ");
    pl_wr_decimal(out, q->threshold);
    pl_wr_str(out, "\nComment: pleiad-epoch ");
    pl_wr_decimal(out, q->epoch);
    for (size_t i = 0; i < q->holders->n; i++) {
        uint8_t hash[32];
        char hex[2 * sizeof(hash) + 1];
        pl_ls_share_hash(hash, &s->share[i]);
        pl_hex(hex, PL_ARR(hash));
        pl_wr_str(out, "\nComment: pleiad-share ");
        pl_wr_str(out, hex);
    }
    pl_wr_u8(out, '\n');
}

pl_err pl_ls_shardfile_write(struct pl_wr *out, const struct pl_ls_quorum *quorum,
                             const uint8_t root[static PL_LS_ROOT_BYTES])
{
    struct pl_locked locked PL_CLEANUP(pl_locked_unmap) = {0};
    struct pl_wr messages PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_BUNDLE_BYTES);
    struct pl_wr comments PL_CLEANUP(pl_wr_free) = pl_wr_heap(COMMENTS_MAX);
    PL_TRY(pl_locked_map(&locked, sizeof(struct secrets)));
    struct secrets *s = (struct secrets *)(void *)locked.base;
    struct pl_wr signer = pl_wr_fixed(s->signer_key, sizeof(s->signer_key));
    pl_ls_signer_node(&s->signer, root);
    PL_TRY(pl_pgp_derived_key(&signer, &s->signer, PL_PGP_SHARD_SIGNER, true));
    PL_TRY(pl_ls_split(s->share, quorum->holders->n, quorum->threshold, root));
    PL_TRY(put_metadata(&messages, quorum, s));
    for (size_t i = 0; i < quorum->holders->n; i++) {
        const struct pl_pgp_encryption how = {.recipients =
                                                  pl_wr_span(&quorum->holders->at[i]->bytes),
                                              .now_s = quorum->now_s,
                                              .signer = pl_wr_span(&signer)};
        PL_TRY(put_message(&messages, &how, PL_ARR(s->share[i].bytes)));
    }
    put_comments(&comments, quorum, s);
    PL_TRY(pl_wr_end(&comments));
    return pl_pgp_armor(out, pl_wr_span(&messages), "message", pl_wr_span(&comments));
}
