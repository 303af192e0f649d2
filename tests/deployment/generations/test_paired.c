/* The MACs between a vault and its witness, with doubles for the rosters and the verified lines. */
#include "daemons/vaultd/generation.h"
#include "test.h"

#include <stdio.h>
#include <string.h>

static struct pl_crypto *c;
static struct side {
    struct vaultd vd; /* first */
    struct pl_vault_keys keys;
    struct pl_lineage lineage;
    struct pl_vault_line peer;
    struct pairing pairing;
    uint8_t roster[32];
    alignas(max_align_t) uint8_t secrets[8192];
} vault, witness;
static char query[2 * PAIRED_QUERY_SIZE];

static struct side *side_of(struct vaultd *vd) { return vd == &vault.vd ? &vault : &witness; }

void lines_get(struct pl_vault_line *out, struct vaultd *vd, const uint8_t vault_id[static 32])
{
    (void)vault_id;
    *out = side_of(vd)->peer;
}

void lines_suspect(struct vaultd *vd, const uint8_t vault_id[static 32])
{
    (void)vd, (void)vault_id;
}

bool vault_of_log(uint8_t out_vault_id[static 32], const struct pl_note_key *log)
{
    (void)log;
    memset(out_vault_id, 0, 32);
    return true;
}

pl_err team_newest(struct team_state *out, struct vaultd *vd, struct pl_crypto *crypto)
{
    (void)crypto;
    *out = (struct team_state){.serial = 1};
    memcpy(out->sha256, side_of(vd)->roster, 32);
    return PL_OK;
}

static void begin_generation(struct side *s)
{
    static uint8_t seed[PL_P256_SEED_BYTES];
    struct pl_own_generation *g = &s->lineage.slot[++s->lineage.newest];
    seed[0]++;
    g->claim.number = s->lineage.newest;
    CHECK_OK(pl_p256_make(c, g->key.raw, g->claim.key, seed));
}

static void verify_peer(struct side *s, const struct side *other)
{
    s->peer.verified = true;
    memcpy(s->peer.key, pl_generation_newest(&other->keys)->claim.key, sizeof(s->peer.key));
}

static void start(struct side *s)
{
    memset(s, 0, sizeof(*s));
    s->keys.lineage = &s->lineage;
    s->vd.keys = &s->keys;
    s->vd.secrets = pl_arena(s->secrets, sizeof(s->secrets));
    s->pairing = (struct pairing){.vd = &s->vd, .c = c};
    CHECK_OK(paired_start(&s->vd));
    begin_generation(s);
}

static void ask(const char *body)
{
    char own[PAIRED_QUERY_SIZE] = "";
    CHECK_OK(paired_ask(own, &vault.pairing, pl_span_str(body)));
    snprintf(query, sizeof(query), "%s&" GENERATION_QUERY "%llu", own,
             (unsigned long long)generation_tag(witness.peer.key));
}

static bool is_heard(const char *body)
{
    return paired_is_asked(pl_span_str(query)) &&
           paired_check(&witness.pairing, pl_span_str(query), pl_span_str(body)) == PL_OK;
}

static bool counts(struct pl_span answer) { return paired_answered(&vault.pairing, &answer); }

static void begin(void)
{
    CHECK_OK(c ? PL_OK : pl_crypto_new(&c));
    start(&vault);
    start(&witness);
    verify_peer(&vault, &witness);
    verify_peer(&witness, &vault);
    ask("checkpoint");
    CHECK(is_heard("checkpoint"));
}

TEST(a_question_binds_its_body_and_the_roster)
{
    begin();
    CHECK(!is_heard("another checkpoint"));
    witness.roster[0]++;
    CHECK(!is_heard("checkpoint"));
    witness.roster[0]--;
    for (size_t n = strlen(query); n--;) {
        query[n] = '\0';
        CHECK(!is_heard("checkpoint"));
    }
}

TEST(only_the_verified_generation_is_heard)
{
    begin();
    witness.peer.verified = false;
    CHECK(!is_heard("checkpoint"));
    begin_generation(&vault);
    verify_peer(&witness, &vault);
    ask("checkpoint");
    CHECK(is_heard("checkpoint"));
    vault.lineage.newest--; /* an old disk */
    ask("checkpoint");
    CHECK(!is_heard("checkpoint"));
}

TEST(an_answer_counts_only_for_its_question_and_generation)
{
    struct pl_wr answer PL_CLEANUP(pl_wr_free) = pl_wr_heap(256);
    begin();
    pl_wr_str(&answer, "cosignature\n");
    NEED(CHECK_OK(paired_answer(&answer, &witness.pairing)));
    for (size_t i = 0; i < answer.n; i++) {
        CHECK(!counts(pl_span(answer.p, i)));
        answer.p[i] ^= 1;
        CHECK(!counts(pl_wr_span(&answer)));
        answer.p[i] ^= 1;
    }
    ask("a later checkpoint");
    CHECK(!counts(pl_wr_span(&answer)));
    ask("checkpoint");
    CHECK(counts(pl_wr_span(&answer)));
    begin_generation(&witness);
    verify_peer(&vault, &witness);
    CHECK(!counts(pl_wr_span(&answer)));
}

TEST_MAIN()
