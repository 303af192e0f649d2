/* billing: an app with an encrypted disk whose key no machine has.
 *
 *     billing format|open --disk FILE --anchor FILE --root FILE --collateral DIR
 *                         --registry HOST:PORT | --vaults FILE  [--grant FILE] [--linger MS]
 *                         [--descriptor FILE]
 *
 * The anchor is measured input: it says whose key this is and which vaults may hold it, and a
 * process with another anchor is another app to every vault. Everything else on the command line
 * comes from whoever owns the machine and can at worst make it fail.
 *     cc billing.c $(pkg-config --cflags --libs libpleiad jansson) */
#include "manage.h"

#include <pleiad/luks.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { GRANT_MAX = 512 * 1024, DISK_BYTES = 24 << 20, PLACES = 4096 /* of a registry */ };

struct options {
    const char *verb, *disk, *anchor, *vaults, *registry, *root, *collateral, *grant, *descriptor;
    unsigned linger_ms;
};

static struct pl_place place[PLACES];
static struct pl_report report;
static char grant[GRANT_MAX];
static struct pl_luks *disk;

static int failed(struct pl_app *app, const char *what, pl_err e)
{
    const char *detail = disk ? pl_luks_detail(disk) : pl_app_detail(app);
    printf("billing: %s: %s [%s]\n", what, pl_error_message(e, detail), pl_error_name(e));
    return 1;
}

static void show_vaults(void)
{
    char line[PL_REPORT_LINE];
    for (size_t i = 0; i < report.vaults; i++) {
        pl_report_line(line, &report.vault[i]);
        printf("  %s\n", line);
    }
}

static bool read_grant(const char *path, size_t *n)
{
    FILE *f = fopen(path, "re");
    *n = f ? fread(grant, 1, sizeof(grant), f) : 0;
    if (f)
        fclose(f);
    return *n > 0 && *n < sizeof(grant);
}

/* A registry only says where vaults are; the disk's calls check each against the measured anchor.
 * This handle therefore needs no TEE. */
static json_t *list_vaults(const struct options *o)
{
    struct pl_hsm *hsm;
    const struct pl_root_file root = {o->root, "dev", "sgx", true};
    const struct pl_app_config cfg = {
        .no_tee = true, .collateral = o->collateral, .root = &root, .roots = 1};
    const pl_err e = pl_hsm_open(&hsm, &PL_HSM_CONFIG(.app = &cfg, .anchor = o->anchor));
    if (!pl_ok(e)) {
        printf("billing: %s [%s]\n", pl_error_message(e, pl_hsm_detail()), pl_error_name(e));
        return NULL;
    }
    json_t *list = manage(hsm, "registry.list", json_pack("{s:s}", "url", o->registry));
    pl_hsm_close(hsm);
    return list;
}

/* A disk that exists is opened with the addresses in its descriptor if the registry fails. */
static bool read_registry(const struct options *o, size_t *n)
{
    char address[ADDRESS_SIZE];
    json_t *list = list_vaults(o);
    if (!list)
        return strcmp(o->verb, "open") == 0;
    const json_t *vaults = json_object_get(list, "vaults");
    for (size_t i = 0; i < json_array_size(vaults) && *n < PLACES; i++)
        if (pl_ok(pl_place_parse(&place[*n], address_of(address, json_array_get(vaults, i)))))
            (*n)++;
    const json_int_t rejected = json_integer_value(json_object_get(list, "rejected"));
    if (rejected)
        printf("billing: %lld of the entries at the registry %s do not verify\n",
               (long long)rejected, o->registry);
    json_decref(list);
    return true;
}

static bool find_vaults(struct pl_app *app, const struct options *o, size_t *n)
{
    if (o->registry)
        return read_registry(o, n);
    pl_err e = pl_places_file(place, PLACES, n, o->vaults);
    if (!pl_ok(e))
        failed(app, o->vaults, e);
    return pl_ok(e);
}

static int do_format(struct pl_app *app, const struct options *o, struct pl_split_order *order)
{
    enum pl_resumed how;
    if (!read_grant(o->grant, &order->grant_bytes)) {
        printf("billing: %s: no grant can be read from it\n", o->grant);
        return 1;
    }
    order->grant = grant;
    pl_err e = pl_luks_format(disk, order, DISK_BYTES, 0, &how, &report);
    show_vaults();
    if (!pl_ok(e))
        return failed(app, o->disk, e);
    if (how == PL_RESUMED_UNDONE)
        puts("billing: an interrupted format was discarded and started again");
    else if (how == PL_RESUMED_DONE)
        puts("billing: an interrupted format was completed");
    printf("billing: %s is formatted, its key split %u-of-%u\n", o->disk, order->k, order->n);
    return 0;
}

static int do_open(struct pl_app *app, const struct options *o,
                   const struct pl_recover_order *order)
{
    pl_err e = pl_luks_load(disk);
    if (pl_ok(e))
        e = pl_luks_open(disk, order, NULL, 0, &report);
    show_vaults();
    if (!pl_ok(e))
        return failed(app, o->disk, e);
    printf("billing: %s opens with the recovered key, in this process\n", o->disk);
    return 0;
}

static int run(struct pl_app *app, const struct options *o)
{
    struct pl_anchor *anchor;
    size_t n = 0;
    const char *slash = strrchr(o->anchor, '/');
    pl_err e = pl_anchor_measured(&anchor, app, slash ? slash + 1 : o->anchor);
    if (!pl_ok(e))
        return failed(app, o->anchor, e);
    if (!find_vaults(app, o, &n)) {
        pl_anchor_free(anchor);
        return 1;
    }
    struct pl_split_order split = {.anchor = anchor,
                                   .place = place,
                                   .places = n,
                                   .name = "disk",
                                   .k = 2,
                                   .n = 4,
                                   .descriptor = o->descriptor};
    const struct pl_recover_order recover = {
        .anchor = anchor, .place = place, .places = n, .name = "disk", .linger_ms = o->linger_ms};
    e = pl_luks_new(&disk, app, o->disk, NULL);
    int code = !pl_ok(e)                        ? failed(app, o->disk, e)
               : strcmp(o->verb, "format") == 0 ? do_format(app, o, &split)
                                                : do_open(app, o, &recover);
    pl_luks_free(disk);
    pl_anchor_free(anchor);
    return code;
}

/* "--name value" pairs, and the verb. */
static bool parse(struct options *o, int argc, char **argv)
{
    const char *linger = "0";
    const struct {
        const char *name, **to;
    } known[] = {{"--disk", &o->disk},
                 {"--anchor", &o->anchor},
                 {"--vaults", &o->vaults},
                 {"--registry", &o->registry},
                 {"--root", &o->root},
                 {"--grant", &o->grant},
                 {"--collateral", &o->collateral},
                 {"--descriptor", &o->descriptor},
                 {"--linger", &linger}};
    for (int i = 2; i + 1 < argc; i += 2)
        for (size_t k = 0; k < sizeof(known) / sizeof(*known); k++)
            if (strcmp(argv[i], known[k].name) == 0)
                *known[k].to = argv[i + 1];
    o->verb = argc > 1 && argc % 2 == 0 ? argv[1] : "";
    o->linger_ms = (unsigned)strtoul(linger, NULL, 10);
    return o->disk && o->anchor && (o->vaults || o->registry) && o->root && o->collateral;
}

static bool known_verb(const struct options *o)
{
    return strcmp(o->verb, "open") == 0 || (strcmp(o->verb, "format") == 0 && o->grant);
}

int main(int argc, char **argv)
{
    struct options o = {0};
    struct pl_app *app;
    if (!parse(&o, argc, argv) || !known_verb(&o)) {
        fputs("usage: billing format|open --disk FILE --anchor FILE --root FILE --collateral DIR\n"
              "                           --registry HOST:PORT | --vaults FILE [--grant FILE]\n"
              "                           [--linger MS] [--descriptor FILE]\n",
              stderr);
        return 2;
    }
    const struct pl_root_file root = {o.root, "dev", "sgx", true};
    const struct pl_app_config cfg = {
        .must_attest = true, .collateral = o.collateral, .root = &root, .roots = 1};
    pl_err e = pl_app_open(&app, &cfg);
    if (!pl_ok(e))
        return failed(NULL, "start", e);
    int code = run(app, &o);
    pl_app_close(app);
    return code;
}
