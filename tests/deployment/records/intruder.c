/* An attested program that presents vouchers for a policy of its own.
 *
 * intruder FOLDER ANCHOR POLICY
 *     prints the policy as the vaults get it.
 * intruder FOLDER ANCHOR POLICY APPLICATION/KEY GENERATION VOUCHER...
 *     splits the secret "planted" under that name, and writes its record. Without shares of its
 *     own it writes an empty record. It prints the outcomes of both steps. */
#include "client/records/kinds/application.h"
#include "client/records/sync/bundle.h"
#include "client/split.h"
#include "client/vault_list/team.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FIRST_VOUCHER = 6 };

static pl_err split(struct pl_hsm *hsm, const struct pl_acting *as, const char *name,
                    const char *path, uint64_t generation)
{
    static struct pl_place place[PL_VAULTS_MAX];
    struct pl_secret secret PL_CLEANUP(pl_secret_free) = {0};
    PL_TRY(pl_secret_new(&secret, strlen("planted")));
    memcpy(secret.p, "planted", secret.n);
    const size_t places = pl_anchor_places(hsm->anchor, place);
    const struct pl_split_order order = {.name = name,
                                         .k = 2,
                                         .n = (unsigned)places,
                                         .min_vaults = 2,
                                         .secret = &secret,
                                         .descriptor = path,
                                         .anchor = hsm->anchor,
                                         .policy = as->policy.p,
                                         .policy_bytes = as->policy.n,
                                         .auto_migrate = true,
                                         .place = place,
                                         .places = places};
    const struct pl_resplit resplit = {.generation = generation, .vouchers = as->vouchers};
    return pl_split_again(hsm->app, &order, &resplit, NULL);
}

static pl_err record(struct pl_hsm *hsm, const char *name, const char *path)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_DESCRIPTOR_MAX);
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LIMIT_RECORD_BYTES);
    struct pl_bundle b PL_CLEANUP(pl_bundle_free) = {.version = 1000};
    struct pl_register reg PL_CLEANUP(pl_register_close) = {0};
    struct pl_cell cell PL_CLEANUP(pl_cell_free) = {0};
    struct pl_value next = {.hold_s = PL_HOLD_FOREVER};
    if (pl_file_read(&file, path, PL_DESCRIPTOR_MAX) == PL_OK)
        PL_TRY(pl_bundle_put(&b, hsm->app->crypto, "key", pl_wr_span(&file)));
    PL_TRY(pl_bundle_write(&payload, &b));
    next.payload = pl_wr_span(&payload);
    (void)snprintf(cell.name, sizeof(cell.name), "%s", name);
    PL_TRY(pl_register_open(&reg, hsm, 0));
    PL_TRY(pl_register_read(&reg, &cell));
    memcpy(next.maker, reg.by.maker, sizeof(next.maker));
    PL_TRY(pl_entropy(next.id, sizeof(next.id)));
    cell.pinning = PL_PIN_AT_HOLDERS;
    return pl_register_swap(&reg, &cell, &next);
}

static pl_err intrude(struct pl_hsm *hsm, int argc, char **argv)
{
    struct pl_acting as PL_CLEANUP(pl_acting_end) = {0};
    struct pl_span voucher[PL_VOUCHERS_MAX];
    char name[PL_HSM_NAME_MAX + 1], path[PL_HSM_PATH_SIZE];
    size_t n = 0;
    PL_TRY(
        pl_acting_begin(&as, hsm->app, hsm->anchor, (struct pl_bytes){argv[3], strlen(argv[3])}));
    if (argc <= FIRST_VOUCHER) {
        printf("%.*s\n", (int)as.policy.n, (const char *)as.policy.p);
        return PL_OK;
    }
    for (int i = FIRST_VOUCHER; i < argc && n < PL_VOUCHERS_MAX; i++)
        voucher[n++] = pl_span_str(argv[i]);
    char *key = strchr(argv[4], '/');
    PL_REQUIRE(key, CALL_ARGUMENT);
    *key++ = '\0';
    PL_REQUIRE(pl_app_name_join(name, pl_span_str(argv[4]), key), CALL_ARGUMENT);
    PL_TRY(pl_acting_vouch(&as, argv[4], (struct pl_spans){voucher, n}));
    PL_TRY(pl_hsm_join(path, argv[1], "/planted.descriptor"));
    printf("shares %s\n", pl_error_name(split(hsm, &as, name, path, strtoull(argv[5], NULL, 10))));
    printf("record %s\n", pl_error_name(record(hsm, name, path)));
    return PL_OK;
}

int main(int argc, char **argv)
{
    struct pl_hsm *hsm;
    if (argc < 4 ||
        pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = argv[1], .anchor = argv[2])) != PL_OK)
        return 2;
    const pl_err e = intrude(hsm, argc, argv);
    pl_hsm_close(hsm);
    return e != PL_OK;
}
