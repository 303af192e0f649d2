/* The known answers of Caution's Key Services, and properties of the shares. */
#include "integrations/locksmith/locksmith.h"
#include "tests/test.h"

#include <stdlib.h>
#include <string.h>

/* NULL, with the test marked as skipped, when the vectors are absent. */
static json_t *vector(const char *name)
{
    static json_t *all;
    const char *path = test_shared("vectors/caution/vectors.json");
    if (!path) {
        test_skip("no ../shared/vectors");
        return NULL;
    }
    if (!all)
        all = json_load_file(path, 0, NULL);
    CHECK(json_object_get(all, name) != NULL);
    return json_object_get(all, name);
}

static struct pl_span text(const json_t *object, const char *name)
{
    return pl_ls_json_text(json_object_get(object, name));
}

static struct pl_span hex(const json_t *object, const char *name)
{
    return test_hex(json_string_value(json_object_get(object, name)));
}

static void check_key(const struct pl_ls_node *account, uint32_t index, const json_t *want)
{
    struct pl_ls_node node = *account;
    char fingerprint[PL_PGP_FINGERPRINT_TEXT];
    pl_ls_child(&node, index);
    CHECK_BYTES(PL_ARR(node.key), hex(want, "private"));
    CHECK_OK(pl_pgp_derived_fingerprint(fingerprint, account, index));
    CHECK_BYTES(pl_span_str(fingerprint), text(want, "fingerprint"));
}

/* librnp must accept all four bindings, and compute the same fingerprints. */
static void check_account(const struct pl_ls_node *account, const json_t *want)
{
    static const char *const roles[] = {"certify", "sign", "encrypt", "authenticate"};
    struct pl_wr packets PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PGP_DERIVED_MAX);
    struct pl_pgp_cert cert PL_CLEANUP(pl_pgp_cert_free) = {0};
    NEED(CHECK_OK(pl_pgp_derived_key(&packets, account, PL_PGP_QUORUM_KEY, false)));
    NEED(CHECK_OK(pl_pgp_cert_load(&cert, pl_wr_span(&packets))) && CHECK(cert.keys == 4));
    for (uint32_t i = 0; i < 4; i++) {
        const json_t *key = json_object_get(json_object_get(want, "keys"), roles[i]);
        check_key(account, i, key);
        CHECK_BYTES(pl_span_str(cert.key[i].fingerprint), text(key, "fingerprint"));
        CHECK(pl_pgp_key_valid(&cert, i, INT32_MAX));
        CHECK(cert.key[i].signs == (i == 1) && cert.key[i].encrypts == (i == 2));
    }
}

TEST(quorum_and_signer_keys)
{
    const json_t *v = vector("quorum_07x32");
    struct pl_wr mnemonic PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_MNEMONIC_MAX);
    struct pl_ls_node account;
    uint8_t seed[64], root[PL_LS_ROOT_BYTES];
    NEED(v);
    memcpy(root, hex(v, "entropy").p, sizeof(root));
    pl_ls_mnemonic(&mnemonic, root);
    CHECK_BYTES(pl_wr_span(&mnemonic), text(v, "mnemonic"));
    CHECK_OK(pl_ls_bip39_seed(seed, root));
    CHECK_BYTES(PL_ARR(seed), hex(v, "bip39_seed"));
    CHECK_OK(pl_ls_quorum_node(&account, root));
    check_account(&account, v);
    pl_ls_signer_node(&account, root);
    check_key(&account, 0, vector("shard_signer_07x32"));
}

TEST(keys_at_other_paths)
{
    static const char *const rows[][2] = {
        {"ca_56x32", PL_LS_QUORUM_PATH},
#define HOLDERS                                                                                    \
    "m/7366512'/1802333042'/16843009'/16843009'/16843009'/16843009'/33686018'/33686018'/"          \
    "33686018'/33686018'"
        {"holder_cert_56x32_index0", HOLDERS "/0'"},
        {"holder_cert_56x32_index1", HOLDERS "/1h"},
    };
    NEED(vector("ca_56x32"));
    for (size_t i = 0; i < 3; i++) {
        struct pl_ls_node node;
        struct pl_ls_path path;
        NEED(CHECK_OK(pl_ls_path_parse(&path, pl_span_str(rows[i][1]))));
        pl_ls_master(&node, hex(vector("ca_56x32"), "seed_raw"));
        pl_ls_descend(&node, &path, 0);
        check_account(&node, vector(rows[i][0]));
    }
}

TEST(published_shares)
{
    const json_t *v = vector("shamir");
    struct pl_ls_share share[2];
    uint8_t root[PL_LS_ROOT_BYTES];
    NEED(v);
    for (size_t i = 0; i < 2; i++)
        CHECK_OK(pl_unhex(share[i].bytes, sizeof(share[i].bytes),
                          pl_ls_json_text(json_array_get(json_object_get(v, "shares"), i))));
    pl_ls_interpolate(root, 0, (const struct pl_ls_share *[]){&share[0], &share[1]}, 2);
    CHECK_BYTES(PL_ARR(root), hex(v, "secret"));
}

TEST(exactly_the_threshold_is_needed)
{
    static struct pl_ls_share share[PL_LS_HOLDERS_MAX];
    static const size_t thresholds[] = {1, 2, 3, 100, PL_LS_HOLDERS_MAX};
    const struct pl_ls_share *last_first[PL_LS_HOLDERS_MAX];
    uint8_t root[PL_LS_ROOT_BYTES], got[PL_LS_ROOT_BYTES];
    test_fill(root, sizeof(root), 1);
    for (size_t i = 0; i < PL_LS_HOLDERS_MAX; i++)
        last_first[i] = &share[PL_LS_HOLDERS_MAX - 1 - i];
    for (size_t i = 0; i < sizeof(thresholds) / sizeof(*thresholds); i++) {
        CHECK_OK(pl_ls_split(share, PL_LS_HOLDERS_MAX, thresholds[i], root));
        pl_ls_interpolate(got, 0, last_first, thresholds[i]);
        CHECK_BYTES(PL_ARR(got), PL_ARR(root));
        pl_ls_interpolate(got, 0, last_first, thresholds[i] - 1);
        CHECK(memcmp(got, root, sizeof(root)) != 0);
    }
}

TEST(frames)
{
    const json_t *frames = vector("frames");
    NEED(frames && CHECK(json_array_size(frames) == 5));
    for (size_t i = 0; i < json_array_size(frames); i++) {
        const json_t *v = json_array_get(frames, i);
        struct pl_wr frame PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
        struct pl_wr again PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
        struct pl_ls_reply reply PL_CLEANUP(pl_ls_reply_free) = {0};
        char nonce[PL_LS_NONCE_MAX + 1];
        struct pl_span data = {0};
        size_t missing = 1;
        CHECK_OK(pl_ls_frame_write(&frame, text(v, "payload")));
        CHECK_BYTES(pl_wr_span(&frame), hex(v, "frame_hex"));
        CHECK_OK(pl_ls_frame_read(&data, &missing, pl_wr_span(&frame), PL_LS_FRAME_MAX));
        CHECK(missing == 0 && pl_span_eq(data, text(v, "payload")));
        if (i == 2 && CHECK_OK(pl_ls_hello_read(nonce, data)))
            pl_ls_hello_write(&again, nonce);
        if (i > 2 && CHECK_OK(pl_ls_reply_read(&reply, data)))
            pl_ls_reply_write(&again, &reply);
        CHECK(i < 2 || pl_span_eq(pl_wr_span(&again), data));
    }
}

TEST(transport)
{
    const json_t *v = vector("transport");
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct pl_ls_shard shard = {0}, opened = {0};
    struct pl_ls_channel channel;
    uint8_t public_key[32];
    NEED(v);
    CHECK_OK(pl_ls_x25519_public(public_key, hex(v, "client_private").p));
    CHECK_OK(pl_ls_channel_derive(&channel, hex(v, "client_private").p, hex(v, "server_public").p));
    CHECK_BYTES(PL_ARR(channel.key), hex(v, "key"));
    CHECK_BYTES(PL_ARR(channel.nonce), hex(v, "nonce"));
    CHECK_OK(pl_ls_shard_read(&shard, text(v, "plaintext")));
    CHECK_OK(pl_ls_payload_seal(&payload, &shard, &channel, public_key));
    CHECK_BYTES(pl_wr_span(&payload), text(v, "signed_payload"));
    CHECK_OK(pl_ls_payload_open(&opened, &channel, hex(v, "server_private").p,
                                text(v, "signed_payload")));
    CHECK_BYTES(PL_ARR(opened.share.bytes), PL_ARR(shard.share.bytes));
    CHECK(opened.threshold == 2 && opened.share.bytes[1] == 183);
}

TEST(pre_import_decrypts)
{
    const json_t *v = vector("quorum_07x32");
    struct pl_wr armor PL_CLEANUP(pl_wr_free) = {0}, message PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr packets PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PGP_DERIVED_MAX);
    struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct pl_pgp_cert key PL_CLEANUP(pl_pgp_cert_free) = {0};
    struct pl_ls_node account;
    struct pl_pgp_file file;
    NEED(v);
    CHECK_OK(pl_ls_read_text(&armor, test_shared("vectors/caution/pre-import.asc"), 4096));
    CHECK_OK(pl_pgp_dearmor(&message, pl_wr_span(&armor)));
    CHECK_OK(pl_ls_quorum_node(&account, hex(v, "entropy").p));
    CHECK_OK(pl_pgp_derived_key(&packets, &account, PL_PGP_QUORUM_KEY, true));
    NEED(CHECK_OK(pl_pgp_cert_load(&key, pl_wr_span(&packets))));
    NEED(CHECK_OK(pl_pgp_decrypt(&plain, &file, &key, pl_wr_span(&message))));
    CHECK_BYTES(pl_ls_trim(pl_wr_span(&plain)), PL_LIT("encrypted before V0 import"));
    CHECK(*file.name == '\0');
}

/* One key in 256 begins with a zero byte, which its MPI must leave out. */
TEST(keys_with_leading_zeros_work)
{
    for (uint32_t index = 0; index < 3; index++) {
        struct pl_wr secret PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PGP_DERIVED_MAX);
        struct pl_wr cert PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PGP_DERIVED_MAX);
        struct pl_wr signer PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PGP_DERIVED_MAX);
        struct pl_wr holder PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PGP_DERIVED_MAX);
        struct pl_wr shard PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
        struct pl_wr message PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
        struct pl_wr plain PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
        struct pl_pgp_cert key PL_CLEANUP(pl_pgp_cert_free) = {0};
        struct pl_ls_node account, child = {.key = {1}};
        struct pl_pgp_file file;
        for (uint64_t seed = 0; child.key[0]; seed++) {
            test_fill((uint8_t *)&account, sizeof(account), seed);
            child = account;
            pl_ls_child(&child, index);
        }
        CHECK_OK(pl_pgp_derived_key(&secret, &account, PL_PGP_QUORUM_KEY, true));
        CHECK_OK(pl_pgp_derived_key(&cert, &account, PL_PGP_QUORUM_KEY, false));
        CHECK_OK(pl_pgp_derived_key(&signer, &account, PL_PGP_SHARD_SIGNER, true));
        /* As in a shard file, the signer writes to another key. `cert` has the signer's own primary
         * key, and librnp would merge the two. */
        CHECK_OK(pl_pgp_derived_key(&holder, &child, PL_PGP_QUORUM_KEY, false));
        const struct pl_pgp_encryption signing = {.recipients = pl_wr_span(&holder),
                                                  .signer = pl_wr_span(&signer)};
        CHECK_OK(pl_pgp_encrypt(&shard, &signing, PL_LIT("value")));
        const struct pl_pgp_encryption how = {.recipients = pl_wr_span(&cert)};
        NEED(CHECK_OK(pl_pgp_encrypt(&message, &how, PL_LIT("value"))));
        NEED(CHECK_OK(pl_pgp_cert_load(&key, pl_wr_span(&secret))));
        CHECK_OK(pl_pgp_decrypt(&plain, &file, &key, pl_wr_span(&message)));
        CHECK_BYTES(pl_wr_span(&plain), PL_LIT("value"));
    }
}

TEST(vsock_addresses)
{
    struct pl_ls_address address;
    char formatted[PL_LS_ADDRESS_TEXT];
    static const char *const good[] = {"vsock:any:8084", "vsock:16:49504", "[::1]:8084"};
    for (size_t i = 0; i < 3; i++) {
        NEED(CHECK_OK(pl_ls_address_parse(&address, good[i])));
        pl_ls_address_format(formatted, &address);
        CHECK(strcmp(formatted, good[i]) == 0);
    }
    CHECK_ERR(pl_ls_address_parse(&address, "vsock:8084"), NET_ADDRESS);
    CHECK_ERR(pl_ls_address_parse(&address, "vsock:4294967296:1"), NET_ADDRESS);
}

TEST_MAIN()
