/* What a reader refuses in a vault's log. The trees, receipts and checkpoints are real; the
 * network, the vault's list of keys and the entries' encoding are doubles. */
#include "client/admin/archive.h"
#include "deployment/backup/rows.h"
#include "platform/tlog/tlog.h"
#include "unit/grown_tree.h"
#define pl_round witness_round /* the client has another structure of this name */
#include "vault/team/auditable.h"
#undef pl_round

enum { ENTRIES = 8, PROVED = 6, TEXT_BYTES = 4096 };

static const struct pl_priv log_key = {PL_PUB_ED25519, {1}}, false_key = {PL_PUB_ED25519, {2}};
static struct pl_crypto *crypto;
static struct pl_vault_self vault_keys;
static struct grown_tree tree;
static struct pl_wr published;
static struct pl_admin key_admin;
static struct visit *visiting;

/* Every entry says this about the key with a zeroed handle. */
static bool read_entry(struct pl_entry_said *out, const uint8_t *handle)
{
    *out = (struct pl_entry_said){.kind = "USE",
                                  .op = "sign",
                                  .error = "DENIED",
                                  .now = {.earliest_s = 10, .latest_s = 20},
                                  .rule = PL_LIT("rule"),
                                  .principals = PL_LIT("ann"),
                                  .approvers = PL_LIT("ben"),
                                  .back = PL_LIT("cy"),
                                  .times = 2,
                                  .source = "here",
                                  .version = 3,
                                  .has_input = true};
    return !*handle;
}

static struct pl_head compared[2];

static pl_err walk_log(const struct pl_log_walk *walk)
{
    memcpy(compared, walk->earlier, walk->earlier_n * sizeof(*compared));
    return PL_OK;
}

static pl_err empty_page(struct pl_answer *out)
{
    out->body = strdup("{\"entries\":[]}");
    out->n = strlen("{\"entries\":[]}");
    return PL_OK;
}

#define pl_entry_about(out, entry, handle) read_entry(out, handle)
#define pl_key_list_read(c, out, id, list) (*(out) = vault_keys, PL_OK)
#define pl_vault_call(app, to, out, row)   empty_page(out)
#define pl_log_files_open_with(...)        PL_OK
#define pl_log_files_read(files, out, ...)                                                         \
    (*(out) = pl_wr_heap(TEXT_BYTES), pl_wr_bytes(out, pl_wr_span(&published)), PL_OK)
#define pl_log_hashes(...) tree.tiles
#define pl_log_verify      walk_log
#include "client/admin/audit.c"       // NOLINT(bugprone-suspicious-include)
#include "client/admin/audit_entry.c" // NOLINT(bugprone-suspicious-include)

static struct pl_span payload_at(uint64_t index) { return pl_span(&"0123456789"[index], 2); }

static void grow_log(void)
{
    CHECK_OK(pl_crypto_new(&crypto));
    CHECK_OK(pl_priv_public(crypto, &vault_keys.use[PL_USE_LOG], &log_key));
    CHECK_OK(pl_priv_public(crypto, &vault_keys.use[PL_USE_ATTESTATION], &false_key));
    CHECK(grown_tree_empty(&tree, crypto, ENTRIES));
    for (uint64_t i = 0; i < ENTRIES; i++) {
        uint8_t commitment[PL_SHA256_BYTES];
        struct pl_hash leaf;
        CHECK_OK(pl_sha256(crypto, commitment,
                           (struct pl_span[]){pl_span(ID(0), 32), payload_at(i)}, 2));
        CHECK_OK(pl_leaf_hash(crypto, &leaf, PL_ARR(commitment)));
        CHECK(grown_tree_add(&tree, &leaf));
    }
}

/* Starts a new reader of one key, which knows the vault's keys. */
static struct pl_audit_vault *begin(void)
{
    static struct visit x;
    if (!crypto)
        grow_log();
    free(x.reader);
    x = (struct visit){.reader = calloc(1, sizeof(*x.reader) + sizeof(*x.v)), .c = crypto};
    PL_ASSERT(x.reader);
    x.reader->admin = &key_admin;
    x.v = x.reader->vault;
    visiting = &x;
    CHECK_OK(pl_pub_sha256(crypto, key_admin.info.vault->signer_sha256,
                           &vault_keys.use[PL_USE_ATTESTATION]));
    CHECK_OK(take_key_list(&x, PL_LIT("list")));
    return x.v;
}

static void publish_as(const char *origin, uint64_t size, const struct pl_priv *key,
                       const struct pl_note_key *name)
{
    struct pl_signed signature = {.valid = true};
    pl_wr_free(&published);
    published = pl_wr_heap(TEXT_BYTES);
    pl_checkpoint_write(&published,
                        &(struct pl_checkpoint){pl_span_str(origin), grown_tree_head(&tree, size)});
    CHECK_OK(pl_priv_sign(crypto, signature.sig, key, pl_wr_span(&published)));
    pl_wr_u8(&published, '\n');
    pl_note_put(&published, name, &signature);
}

static void publish(uint64_t size, const struct pl_priv *key)
{
    publish_as(visiting->v->origin, size, key, visiting->v->trust.log);
}

/* With a key, the entry has a receipt that this key has signed. */
static struct pl_api_key_log_entry entry_at(uint64_t index, const struct pl_priv *key)
{
    static struct pl_described_entry described;
    static char receipt[ENTRIES][TEXT_BYTES];
    struct pl_wr w = pl_wr_fixed(receipt[index], TEXT_BYTES);
    struct pl_entry_said said;
    struct pl_proof proof;
    read_entry(&said, ID(0));
    pl_entry_describe(&described, index, &said);
    described.m.payload = payload_at(index);
    if (key) {
        publish(PROVED, key);
        CHECK_OK(pl_prove_leaf(crypto, &proof, &tree.tiles, index, PROVED));
        pl_receipt_write(&w, index, &proof, pl_wr_span(&published));
        pl_wr_u8(&w, 0);
        described.m.has_receipt = true;
        described.m.receipt = receipt[index];
    }
    return described.m;
}

/* A page with the entries 1 and 3, which a row changes. */
static struct pl_api_key_log sent;
static struct pl_api_key_log_entry two[2];

static void write_page(void)
{
    begin();
    two[0] = entry_at(1, &log_key);
    two[1] = entry_at(3, &log_key);
    sent = (struct pl_api_key_log){.entries = {two, 2}};
}
#define PAGE(code, ...)                                                                            \
    (write_page(), __VA_ARGS__, CHECK_ERR(take_page(visiting, &sent, &(bool){false}), code))

TEST(an_entry_must_say_what_its_payload_says)
{
    struct pl_api_key_log_entry *m = &two[1];
    const char **texts[] = {&m->kind,      &m->op,           &m->error, &m->principals,
                            &m->approvers, &m->counter_back, &m->rule,  &m->source};
    bool *flags[] = {&m->has_error,    &m->has_principals, &m->has_approvers, &m->has_counter_back,
                     &m->has_rule,     &m->has_source,     &m->has_times,     &m->has_input_sha256,
                     &m->has_earliest, &m->has_latest,     &m->has_build};
    PAGE(OK, m->version = 3);
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        PAGE(VAULT_ANSWER, *texts[i] = "other");
    for (size_t i = 0; i < sizeof(flags) / sizeof(*flags); i++)
        PAGE(VAULT_ANSWER, *flags[i] = !*flags[i]);
    PAGE(VAULT_ANSWER, m->times--);
    PAGE(VAULT_ANSWER, m->version++);
    PAGE(VAULT_ANSWER, m->earliest--);
    PAGE(VAULT_ANSWER, m->latest++);
    PAGE(VAULT_ANSWER, m->input_sha256[31]++);
    PAGE(VAULT_ANSWER, key_admin.info.vault->handle[0] = 1);
    key_admin.info.vault->handle[0] = 0;
}

TEST(each_entry_under_a_checkpoint_needs_its_own_receipt)
{
    PAGE(TREE_PROOF, two[1].salt[31]++);
    PAGE(TREE_PROOF, two[1].payload = payload_at(4));
    PAGE(VAULT_ANSWER, two[1].index++);
    PAGE(NOTE_SIGNATURE, two[0] = entry_at(1, &false_key));
    PAGE(NOTE_SIGNATURE, two[1] = entry_at(3, &false_key));
    PAGE(VAULT_ANSWER, two[0].has_receipt = false);
    PAGE(VAULT_ANSWER, two[1] = entry_at(PROVED - 1, NULL));
    PAGE(OK, two[1] = entry_at(PROVED, NULL));
    CHECK(visiting->v->position.unproved == 1);
    PAGE(OK, two[1] = entry_at(PROVED, NULL), visiting->reader->options.proved_only = true);
    CHECK(visiting->v->position.entries == 1 && visiting->v->delivered == 2);
}

TEST(a_log_is_read_only_forwards)
{
    PAGE(VAULT_ANSWER, two[1] = two[0]);
    PAGE(OK, visiting->v->page = 1);
    PAGE(VAULT_ANSWER, visiting->v->page = 2);
    PAGE(OK, sent.has_next = true, sent.next = 4);
    PAGE(VAULT_ANSWER, sent.has_next = true, sent.next = 3);
    PAGE(VAULT_ANSWER, sent.has_next = true, sent.entries.n = 0);
    PAGE(OK, sent.has_next = true, sent.next = 9, visiting->reader->options.proved_only = true);
    for (uint64_t size = 8; size <= 9; size++) {
        visiting->v->kept.size = size;
        update_position(visiting->reader, visiting->v);
        CHECK(visiting->v->position.next == (size == 9 ? 9 : 4));
    }
}

/* Replaces the page by one with the chained entry 3. */
static void chain_page(const struct pl_priv *key, uint8_t salt)
{
    static uint8_t bytes[TEXT_BYTES];
    struct pl_wr w = pl_wr_fixed(bytes, sizeof(bytes));
    struct pl_proof proof;
    CHECK_OK(pl_prove_leaf(crypto, &proof, &tree.tiles, 3, PROVED));
    pl_chained_write(&w, &(struct pl_entry){.index = 3, .kind = '3' << 8 | '4'}, ID(salt), &proof);
    publish(PROVED, key);
    pl_wr_u8(&published, 0);
    sent = (struct pl_api_key_log){.has_chained = true,
                                   .chained = pl_wr_span(&w),
                                   .has_checkpoint = true,
                                   .checkpoint = (const char *)published.p};
    visiting->reader->all_keys = true;
}

TEST(chained_entries_get_the_same_checks)
{
    PAGE(OK, chain_page(&log_key, 0), visiting->v->page = 3);
    CHECK_ERR(take_chained(visiting, &sent), VAULT_ANSWER);
    PAGE(NOTE_SIGNATURE, chain_page(&false_key, 0));
    PAGE(TREE_PROOF, chain_page(&log_key, 1));
    PAGE(VAULT_ANSWER, chain_page(&log_key, 0), sent.has_checkpoint = false);
    PAGE(VAULT_ANSWER, chain_page(&log_key, 0), visiting->reader->all_keys = false);
}

TEST(an_archive_has_only_proved_entries)
{
    struct pl_wr lines PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * (size_t)TEXT_BYTES);
    uint64_t line = 0;
    write_page();
    two[1] = entry_at(PROVED, NULL);
    for (size_t i = 0; i < 2; i++) {
        CHECK_OK(pl_api_write_key_log_entry(&lines, &two[i]));
        pl_wr_u8(&lines, '\n');
    }
    CHECK_ERR(replay(&line, visiting, PL_LIT("list"), pl_wr_span(&lines)), VAULT_ANSWER);
    CHECK(line == 2);
}

TEST(the_log_must_be_that_of_the_vault_that_signed_for_the_key)
{
    struct pl_audit_vault *v = begin();
    key_admin.info.vault->signer_sha256[31] ^= 1;
    CHECK_ERR(take_key_list(visiting, PL_LIT("list")), ANCHOR_STATEMENT);
    v->successor = true;
    CHECK_OK(take_key_list(visiting, PL_LIT("list")));
}

TEST(the_public_log_must_extend_what_the_reader_has_seen)
{
    struct pl_audit_vault *v = begin();
    struct pl_note_key unknown = v->trust.log[0];
    unknown.id[0] ^= 1;
    publish(5, &log_key);
    CHECK(check_growth(visiting) == PL_OK && v->kept.size == 5);
    publish(4, &log_key);
    CHECK_ERR(check_growth(visiting), AUDIT_SMALLER);
    publish(7, &false_key);
    CHECK_ERR(check_growth(visiting), NOTE_SIGNATURE);
    publish_as(v->origin, 7, &false_key, &unknown);
    CHECK_ERR(check_growth(visiting), VAULT_ANSWER);
    publish_as("another log", 7, &log_key, v->trust.log);
    CHECK_ERR(check_growth(visiting), VAULT_ANSWER);
    for (uint64_t size = 5; size <= 6; size++) {
        publish(size, &log_key);
        v->kept.root.v[31] ^= 1;
        CHECK_ERR(check_growth(visiting), AUDIT_FORKED);
        v->kept.root.v[31] ^= 1;
        CHECK(check_growth(visiting) == PL_OK && v->kept.size == size);
    }
    v->proved = grown_tree_head(&tree, 7);
    CHECK_ERR(verify(visiting), AUDIT_SMALLER);
    publish(7, &log_key);
    CHECK(verify(visiting) == PL_OK && compared[0].size == 6 && compared[1].size == 7);
    visiting->reader->options.log_policy.n = 1; /* it trusts no log */
    CHECK(check_growth(visiting) != PL_OK);
}
