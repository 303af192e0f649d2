/* Writes a root.parts that no vault has made, for a root that the caller knows.
 *
 *   invented_root OPERATOR FILE         writes the file, and prints the vault's id
 *   invented_root OPERATOR FILE KEY     prints its two shares for a locked vault's key, one a line
 *
 * It also seals a simulated vault's root again with another operator, which no real host can do.
 *
 *   invented_root OPERATOR FILE DEVICE_SECRET_FILE MEASUREMENT
 */
#include "ledger/ledger.h"
#include "platform/platform.h"
#include "policy/backup/unlock.h"
#include "vault/vault.h"

#include <stdio.h>
#include <string.h>

enum { HOLDERS = 2 };

static struct pl_crypto *crypto;
static struct pl_holder_keys holder[HOLDERS];
static const uint8_t key[PL_PART_BYTES] = {1}, any[32] = {2};

static pl_err make_parts(struct pl_wr *out, const struct pl_vault_root *root)
{
    static alignas(max_align_t) uint8_t memory[2 * PL_PARTS_SCRATCH];
    struct pl_wr key_list PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_KEY_LIST_BYTES);
    struct pl_arena secrets = pl_arena(memory, sizeof(memory));
    struct pl_api_team_custodian custodian[HOLDERS] = {0};
    const struct pl_roster roster = {
        .m = {.custodians = {custodian, HOLDERS}, .custodian_quorum = HOLDERS, .serial = 1}};
    struct pl_vault_keys keys;
    struct pl_vault_self self;
    for (size_t i = 0; i < HOLDERS; i++) {
        PL_TRY(pl_custodian_keys(&holder[i], crypto, (const uint8_t[32]){(uint8_t)i}));
        memcpy(custodian[i].key, holder[i].x25519_public.key, sizeof(custodian[i].key));
    }
    PL_TRY(pl_vault_keys(crypto, &keys, &self, root->key));
    memcpy(self.operator_id, root->operator_id, sizeof(self.operator_id));
    PL_TRY(pl_key_list_make(crypto, &key_list, &self, &keys.identity));
    return pl_parts_make(out, crypto,
                         &(struct pl_parts_order){.self = &self,
                                                  .attestation = &keys.use[PL_USE_ATTESTATION],
                                                  .key_list = pl_wr_span(&key_list),
                                                  .roster = &roster,
                                                  .config_root = any,
                                                  .machine = any,
                                                  .key = key,
                                                  .entropy = any},
                         &secrets);
}

static pl_err write_file(const char *path, const struct pl_parts *parts,
                         const struct pl_vault_root *root)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)PL_PARTS_BYTES);
    uint8_t blob[PL_ROOT_BLOB_MAX];
    char id[65];
    PL_TRY(pl_root_seal(crypto, blob, root, key, any, "parts"));
    pl_wr_str(&file, "PLPARTS1");
    pl_wr_vec(&file, parts->text);
    pl_wr_vec(&file, pl_span(blob, pl_root_blob_bytes(root)));
    pl_hex(id, PL_ARR(parts->m.vault_id));
    puts(id);
    return pl_file_write(path, pl_wr_span(&file), 0600, PL_FILE_REPLACE);
}

static pl_err print_shares(const struct pl_parts *parts, const char *hex)
{
    struct pl_part_target to = {.key.kem = PL_HPKE_X25519};
    uint8_t share[PL_PART_BYTES];
    PL_TRY(pl_unhex(to.key.key, PL_X25519_BYTES, pl_span_str(hex)));
    for (size_t i = 0; i < HOLDERS; i++) {
        struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PARTS_BYTES);
        const struct pl_api_root_part *part = &parts->m.custodians.v[i];
        PL_TRY(pl_part_open(share, crypto, parts, part, &holder[i].x25519));
        PL_TRY(pl_part_send(&text, crypto, parts, part, share, &to));
        printf("%.*s\n", (int)text.n, (const char *)text.p);
    }
    return PL_OK;
}

static pl_err run(const char *operator_id, const char *path, const char *to)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_PARTS_BYTES);
    struct pl_parts parts PL_CLEANUP(pl_parts_free) = {0};
    struct pl_vault_root root = {.key = {3}, .log = {{.from = 1, .secret = {4}}}};
    PL_TRY(pl_unhex(root.operator_id, sizeof(root.operator_id), pl_span_str(operator_id)));
    PL_TRY(pl_crypto_new(&crypto));
    PL_TRY(make_parts(&text, &root));
    PL_TRY(pl_parts_load(&parts, crypto, pl_wr_span(&text)));
    return to ? print_shares(&parts, to) : write_file(path, &parts, &root);
}

/* The key is that of pl_machine_seal_key, for a vault on a machine without debugging. */
static pl_err reseal(const char *operator_id, const char *path, const char *secret_path,
                     const char *measurement)
{
    struct pl_wr secret PL_CLEANUP(pl_wr_free) = pl_wr_heap(256);
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * (size_t)PL_ROOT_BLOB_MAX);
    uint8_t info[] = "................................\0pleiad vault root 1";
    uint8_t seal_key[PL_AES_KEY_BYTES], blob[PL_ROOT_BLOB_MAX], salt[PL_EPOCH_SALT_BYTES];
    char sealer[PL_SEALER_BYTES + 1];
    struct pl_vault_root root;
    PL_TRY(pl_crypto_new(&crypto));
    PL_TRY(pl_unhex(info, 32, pl_span_str(measurement)));
    PL_TRY(pl_file_read(&secret, secret_path, 256));
    PL_TRY(pl_hkdf(crypto, seal_key, sizeof(seal_key), pl_wr_span(&secret),
                   PL_LIT("pleiad simulated sealing 1"), pl_span(info, sizeof(info) - 1)));
    PL_TRY(pl_file_read(&file, path, PL_ROOT_BLOB_MAX));
    PL_TRY(pl_root_open(crypto, &root, pl_wr_span(&file), seal_key));
    pl_root_sealer(sealer, pl_wr_span(&file));
    PL_TRY(pl_unhex(root.operator_id, sizeof(root.operator_id), pl_span_str(operator_id)));
    PL_TRY(pl_entropy(salt, sizeof(salt)));
    PL_TRY(pl_root_seal(crypto, blob, &root, seal_key, salt, sealer));
    return pl_file_write(path, pl_span(blob, pl_root_blob_bytes(&root)), 0600, PL_FILE_REPLACE);
}

int main(int argc, char **argv)
{
    if (argc < 3)
        return 2;
    const pl_err e =
        argc == 5 ? reseal(argv[1], argv[2], argv[3], argv[4]) : run(argv[1], argv[2], argv[3]);
    pl_crypto_free(crypto);
    if (e != PL_OK)
        fprintf(stderr, "%s\n", pl_code_text(pl_err_code(e)));
    return e != PL_OK;
}
