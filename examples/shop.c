/* shop: an attested application with a signing key, a disk and a secret that its team has given it.
 *
 *     shop disk FOLDER FILE     opens the disk, which it first formats if the file does not exist
 *     shop serve FOLDER         takes an order from each line of its input
 *
 * It reads anchor.json, and the templates shop-disk.json and shop-signing.json. Those refer to the
 * team's list of builds, so every version has the same files.
 *
 * Compile it with its version, as in -DSHOP_VERSION='"1"'. */
#include <pleiad/luks.h>
#include <pleiad/sdk.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { TEMPLATE_MAX = 64 * 1024, DISK_BYTES = 17 << 20, ORDER_MAX = 100 };

static const struct pl_app_config attested = {.must_attest = true};
static char template_text[TEMPLATE_MAX];
static struct pl_report report;

/* An empty template is refused with the library's error. */
static struct pl_bytes read_template(const char *path)
{
    FILE *f = fopen(path, "re");
    const size_t n = f ? fread(template_text, 1, sizeof(template_text), f) : 0;
    if (f)
        (void)fclose(f);
    else
        perror(path);
    return (struct pl_bytes){template_text, n};
}

static int finish(pl_err e, const char *detail)
{
    if (!pl_ok(e))
        (void)fprintf(stderr, "shop " SHOP_VERSION ": %s [%s]\n", pl_error_message(e, detail),
                      pl_error_name(e));
    return pl_ok(e) ? 0 : 1;
}

/* ---- The disk -------------------------------------------------------------------------------- */

static pl_err format_disk(struct pl_luks *disk, const struct pl_anchor *anchor)
{
    static struct pl_place place[PL_VAULTS_MAX];
    const struct pl_bytes template = read_template("shop-disk.json");
    const size_t vaults = pl_anchor_places(anchor, place);
    const struct pl_split_order order = {.name = "ledger",
                                         .k = 2,
                                         .n = (unsigned)vaults,
                                         .anchor = anchor,
                                         .grant = template.p,
                                         .grant_bytes = template.n,
                                         .place = place,
                                         .places = vaults};
    enum pl_resumed resumed;
    return pl_luks_format(disk, &order, DISK_BYTES, 0, &resumed, &report);
}

static int open_disk(const char *folder, const char *path)
{
    struct pl_app *app = NULL;
    struct pl_anchor *anchor = NULL;
    struct pl_luks *disk = NULL;
    pl_err e = pl_hsm_folder_app(&app, &attested, folder);
    if (pl_ok(e))
        e = pl_anchor_measured(&anchor, app, "anchor.json");
    if (pl_ok(e))
        e = pl_luks_new(&disk, app, path, NULL);
    if (pl_ok(e) && access(path, F_OK) != 0)
        e = format_disk(disk, anchor);
    if (pl_ok(e))
        e = pl_luks_load(disk);
    if (pl_ok(e))
        e = pl_luks_open(disk, &(struct pl_recover_order){.anchor = anchor}, NULL, 0, &report);
    if (pl_ok(e))
        printf("shop " SHOP_VERSION ": the disk opens\n");
    const int status = finish(e, disk ? pl_luks_detail(disk) : pl_app_detail(app));
    for (size_t i = 0; !pl_ok(e) && i < report.vaults; i++) {
        char line[PL_REPORT_LINE];
        pl_report_line(line, &report.vault[i]);
        (void)fprintf(stderr, "  %s\n", line);
    }
    pl_luks_free(disk);
    pl_anchor_free(anchor);
    pl_app_close(app);
    return status;
}

/* ---- Orders ---------------------------------------------------------------------------------- */

/* If another machine has created the key, the creation returns that one. */
static pl_err sign_with(struct pl_hsm *hsm, struct pl_bytes template, const char *name,
                        const char *text)
{
    const struct pl_hsm_call call = {.op = PL_HSM_SIGN, .data = {text, strlen(text)}};
    struct pl_hsm_key *key = NULL;
    struct pl_hsm_result *signature = NULL;
    pl_err e = pl_hsm_key_get(&key, hsm, name);
    if (strcmp(pl_error_name(e), "NAME_UNKNOWN") == 0)
        e = pl_hsm_key_add(&key, hsm,
                           &PL_HSM_KEY_SPEC(.name = name, .type = "ed25519", .grant = template));
    if (pl_ok(e))
        e = pl_hsm_run(key, &call, &signature);
    pl_hsm_result_free(signature);
    pl_hsm_key_close(key);
    return e;
}

/* Each order gets a key of its own, and a receipt under the shop's key. */
static pl_err take_order(struct pl_hsm *hsm, struct pl_bytes template, const char *order)
{
    struct pl_hsm_result *token = NULL;
    size_t n = 0;
    pl_err e = pl_hsm_secret_given(hsm, "shop/api-token", 0, &token);
    if (pl_ok(e))
        (void)pl_hsm_result_bytes(token, &n);
    pl_hsm_result_free(token);
    if (pl_ok(e))
        e = sign_with(hsm, template, "receipts", order);
    if (pl_ok(e))
        e = sign_with(hsm, template, order, order);
    if (pl_ok(e))
        printf("shop " SHOP_VERSION ": %s has a key and a receipt, and the token has %zu bytes\n",
               order, n);
    (void)fflush(stdout);
    return e;
}

static int serve(const char *folder)
{
    const struct pl_bytes template = read_template("shop-signing.json");
    struct pl_hsm *hsm = NULL;
    char order[ORDER_MAX];
    pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = folder, .app = &attested,
                                                .anchor = "anchor.json", .measured_anchor = true));
    while (pl_ok(e) && fgets(order, sizeof(order), stdin)) {
        order[strcspn(order, "\r\n")] = '\0';
        e = take_order(hsm, template, order);
    }
    const int status = finish(e, pl_hsm_detail());
    pl_hsm_close(hsm);
    return status;
}

int main(int argc, char **argv)
{
    if (argc == 4 && strcmp(argv[1], "disk") == 0)
        return open_disk(argv[2], argv[3]);
    if (argc == 3 && strcmp(argv[1], "serve") == 0)
        return serve(argv[2]);
    (void)fputs("usage: shop disk FOLDER FILE | shop serve FOLDER\n", stderr);
    return 2;
}
