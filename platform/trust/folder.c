/* Reading a collateral folder and its sub-folders. */
#include "attest/path.h"
#include "platform/platform.h"
#include "platform/stamp.h"
#include "platform/trust/internal.h"
#include "platform/input/input.h"

#include <dirent.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    PATH_BYTES = PL_TRUST_PATH_SIZE,
    ENDORSEMENT_BYTES = 16 * 1024 * 1024,
    BUNDLE_BYTES = 4 * 1024 * 1024
};
enum { EXPANSION = 4 }; /* of a file as hex in UTF-16 */

static const char crl_issuer[] = "pck_crl_issuer_chain.pem";

/* Throughout this file, `at` has PATH_BYTES, and names what an error would be about. */
static void blame(char *at, const char *path) { snprintf(at, PATH_BYTES, "%s", path); }

static bool join(char out[static PATH_BYTES], const char *dir, const char *name)
{
    const int n = snprintf(out, PATH_BYTES, "%s/%s", dir, name);
    return n > 0 && n < PATH_BYTES;
}

static pl_err read_file(struct pl_wr *out, char *at, const char *dir, const char *name, size_t max)
{
    PL_REQUIRE(join(at, dir, name), FILE_KIND);
    PL_TRY(pl_input_read_bytes(out, at, EXPANSION * max));
    pl_collateral_normalise(out, name);
    PL_REQUIRE(out->n <= max, FILE_SIZE);
    return pl_wr_end(out);
}

static bool is_file(const char *path)
{
    struct stat st;
    return stat(path, &st) == 0 && !S_ISDIR(st.st_mode);
}

/* ---- Listing ---- */

struct listing {
    struct dirent **entry;
    int n; /* negative when the folder cannot be read */
};

static int visible(const struct dirent *e) { return e->d_name[0] != '.'; }

static struct listing list(const char *dir)
{
    struct listing l = {0};
    l.n = scandir(dir, &l.entry, visible, alphasort);
    return l;
}

static void listing_free(struct listing *l)
{
    for (int i = 0; i < l->n; i++)
        free(l->entry[i]);
    free((void *)l->entry);
}

/* Whether the folder has any of the first `files` files of Intel's collateral. */
static bool has_any(const char *dir, unsigned files)
{
    char path[PATH_BYTES];
    for (unsigned i = 0; i < files; i++)
        if (join(path, dir, pl_collateral_file[i].name) && access(path, F_OK) == 0)
            return true;
    return false;
}

/* The name under which verifiers know this file; NULL when it is no endorsement. */
static const char *endorsement_name(const char *file)
{
    static const char *const rows[][2] = {
        {"vcek.pem", "vcek.pem"},   {"vlek.pem", "vlek.pem"},  {"chain.pem", "chain.pem"},
        {"crl.der", "crl.der"},     {"ark*.pem", "chain.pem"}, {"ask*.pem", "chain.pem"},
        {"asvk*.pem", "chain.pem"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        if (fnmatch(rows[i][0], file, 0) == 0)
            return rows[i][1];
    return NULL;
}

/* ---- Intel ---- */

const struct pl_collateral *pl_trust_entry_collateral(const struct pl_trust_entry *e)
{
    return e->collateral;
}

const char *pl_trust_entry_folder(const struct pl_trust_entry *e) { return e->folder; }

void pl_trust_entry_free(struct pl_trust_entry *e)
{
    if (--e->references > 0)
        return;
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++)
        pl_wr_free(&e->file[i]);
    free(e->collateral);
    free(e->folder);
    free(e);
}

void pl_trust_entry_part(char *out, size_t cap, const struct pl_trust_entry *e, const char *file)
{
    if (e->bundled)
        snprintf(out, cap, "%s, member %.*s", e->folder, (int)strcspn(file, "."), file);
    else
        snprintf(out, cap, "%s/%s", e->folder, file);
}

static pl_err read_part(struct pl_wr *out, char *at, const struct pl_trust_entry *e,
                        struct pl_span bundle, const char *name, size_t max)
{
    if (!e->bundled)
        return read_file(out, at, e->folder, name, max);
    pl_trust_entry_part(at, PATH_BYTES, e, name);
    PL_TRY(pl_trust_bundle_part(out, bundle, name));
    pl_collateral_normalise(out, name);
    PL_REQUIRE(out->n <= max, FILE_SIZE);
    return pl_wr_end(out);
}

pl_err pl_trust_verify_files(struct pl_trust_entry *e, struct pl_crypto *c,
                             const struct pl_roots *roots)
{
    struct pl_span part[PL_COLLATERAL_FILES];
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++)
        part[i] = pl_wr_span(&e->file[i]);
    const struct pl_collateral_in in = pl_collateral_of(part);
    return pl_collateral_verify(c, roots, e->collateral, &in);
}

static bool is_bad_signature(pl_err e)
{
    return pl_err_code(e) == PL_E_TCB_INFO_SIG || pl_err_code(e) == PL_E_QE_IDENTITY_SIG;
}

/* Intel signs JSON without white space, so removing it restores a file that was only indented. */
static pl_err verify_entry(struct pl_trust_entry *e, struct pl_crypto *c,
                           const struct pl_roots *roots)
{
    pl_err why = pl_trust_verify_files(e, c, roots);
    for (unsigned i = 0; i < PL_COLLATERAL_FILES && is_bad_signature(why); i++) {
        if (strcmp(pl_collateral_file[i].name, pl_collateral_file_at_fault(why)) == 0) {
            pl_input_compact(&e->file[i]);
            why = pl_trust_verify_files(e, c, roots);
        }
    }
    return why;
}

/* The verifier's errors about syntax do not say which file they are about. */
static const char *malformed_file(const struct pl_trust_entry *e)
{
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++) {
        const char *name = pl_collateral_file[i].name;
        const struct pl_span bytes = pl_wr_span(&e->file[i]);
        struct pl_wr der PL_CLEANUP(pl_wr_free) = pl_wr_heap(bytes.n + 1);
        if (strstr(name, ".pem") && pl_certs_der(&der, bytes) != PL_OK)
            return name;
        if (strstr(name, ".der") && !pl_input_is_der(bytes))
            return name;
    }
    return NULL;
}

static pl_err blame_entry(char *at, const struct pl_trust_entry *e, pl_err why)
{
    const char *file = pl_collateral_file_at_fault(why);
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++) {
        if (!strstr(pl_collateral_file[i].name, ".json"))
            continue;
        pl_trust_entry_part(at, PATH_BYTES, e, pl_collateral_file[i].name);
        PL_TRY(pl_input_json_check(pl_wr_span(&e->file[i]), at));
    }
    file = file ? file : malformed_file(e);
    if (file)
        pl_trust_entry_part(at, PATH_BYTES, e, file);
    else
        blame(at, e->folder);
    if (!is_bad_signature(why))
        return why;
    return pl_input_blame(why, at, (struct pl_input_place){0},
                          "the signature covers the exact bytes, so sorted keys or any other edit "
                          "cannot be repaired");
}

static pl_err read_entry(struct pl_trust_entry *e, char *at, struct pl_crypto *c,
                         const struct pl_roots *roots)
{
    struct pl_wr issuer PL_CLEANUP(pl_wr_free) = {0};
    struct pl_wr json PL_CLEANUP(pl_wr_free) = {0};
    e->bundled = is_file(e->folder);
    if (e->bundled)
        PL_TRY(pl_input_read_document(&json, e->folder, BUNDLE_BYTES));
    const struct pl_span bundle = pl_wr_span(&json);
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++)
        PL_TRY(read_part(&e->file[i], at, e, bundle, pl_collateral_file[i].name,
                         pl_collateral_file[i].max));
    const pl_err why = verify_entry(e, c, roots);
    if (why != PL_OK)
        return blame_entry(at, e, why);
    if (read_part(&issuer, at, e, bundle, crl_issuer, PL_PCK_CHAIN_MAX) == PL_OK)
        e->crl_verified = pl_collateral_crl_verifies(c, e->collateral, pl_wr_span(&issuer));
    blame(at, e->folder);
    return PL_OK;
}

static pl_err add_entry(struct pl_trust_set *t, char *at, struct pl_crypto *c, const char *dir)
{
    blame(at, dir);
    PL_REQUIRE(t->n < PL_TRUST_FOLDERS, TRUST_FULL);
    struct pl_trust_entry *e = calloc(1, sizeof(*e));
    PL_REQUIRE(e, NO_MEMORY);
    e->references = 1;
    t->read[t->n++] = e;
    e->collateral = malloc(pl_collateral_size());
    e->folder = strdup(dir);
    PL_REQUIRE(e->collateral && e->folder, NO_MEMORY);
    PL_TRY(read_entry(e, at, c, &t->roots));
    for (size_t i = 0; i + 1 < t->n; i++)
        PL_REQUIRE(!pl_collateral_same_platform(t->read[i]->collateral, e->collateral),
                   TRUST_TWICE);
    return PL_OK;
}

/* ---- Other vendors ---- */

/* The bytes may still move, so only their length is recorded. */
static pl_err add_endorsement(struct pl_trust_set *t, char *at, const char *dir, const char *file)
{
    struct pl_wr one PL_CLEANUP(pl_wr_free) = {0};
    PL_TRY(read_file(&one, at, dir, file, PL_CRL_MAX));
    PL_REQUIRE(t->endorsements < PL_TRUST_ENDORSEMENTS, TRUST_FULL);
    struct pl_endorsement *more = realloc(t->endorsement, (t->endorsements + 1) * sizeof(*more));
    PL_REQUIRE(more, NO_MEMORY);
    t->endorsement = more;
    more[t->endorsements++] = (struct pl_endorsement){endorsement_name(file), {NULL, one.n}};
    pl_wr_bytes(&t->endorsement_bytes, pl_wr_span(&one));
    return pl_wr_end(&t->endorsement_bytes);
}

static pl_err add_endorsements(struct pl_trust_set *t, char *at, const char *dir,
                               const struct listing *l)
{
    for (int i = 0; i < l->n; i++)
        if (endorsement_name(l->entry[i]->d_name))
            PL_TRY(add_endorsement(t, at, dir, l->entry[i]->d_name));
    return PL_OK;
}

/* ---- The tree ---- */

static bool named_for_a_tee(const char *name)
{
    return strncmp(name, "sgx", 3) == 0 || strncmp(name, "tdx", 3) == 0 ||
           strncmp(name, "snp", 3) == 0;
}

static pl_err read_sub_folder(struct pl_trust_set *t, char *at, struct pl_crypto *c,
                              const char *dir)
{
    struct listing l PL_CLEANUP(listing_free) = list(dir);
    if (has_any(dir, PL_COLLATERAL_FILES))
        PL_TRY(add_entry(t, at, c, dir));
    return add_endorsements(t, at, dir, &l);
}

pl_err pl_trust_read_folder(struct pl_trust_set *t, char *at, struct pl_crypto *c, const char *dir)
{
    struct listing l PL_CLEANUP(listing_free) = list(dir);
    const bool own = is_file(dir) || has_any(dir, 1);
    char sub[PATH_BYTES];
    t->endorsement_bytes = pl_wr_heap(ENDORSEMENT_BYTES);
    blame(at, dir);
    PL_REQUIRE(own || l.n >= 0, FILE_MISSING);
    if (own)
        PL_TRY(add_entry(t, at, c, dir));
    PL_TRY(add_endorsements(t, at, dir, &l));
    for (int i = 0; i < l.n; i++)
        if ((!own || named_for_a_tee(l.entry[i]->d_name)) && join(sub, dir, l.entry[i]->d_name))
            PL_TRY(read_sub_folder(t, at, c, sub));
    struct pl_rd bytes = pl_rd(pl_wr_span(&t->endorsement_bytes));
    for (size_t i = 0; i < t->endorsements; i++)
        t->endorsement[i].bytes = pl_rd_bytes(&bytes, t->endorsement[i].bytes.n);
    blame(at, dir);
    PL_REQUIRE(t->n + t->endorsements > 0, TRUST_EMPTY);
    return PL_OK;
}

/* ---- The last renewal ---- */

/* Returns the earlier of first_s and the folder's own time. 0 stands for none. */
static int64_t earlier_renewal(int64_t first_s, const char *dir)
{
    uint8_t line[PL_TIME_LEN + 2];
    struct pl_wr text = pl_wr_fixed(line, sizeof(line));
    char path[PATH_BYTES];
    int64_t at_s = 0;
    if (!join(path, dir, PL_TRUST_RENEWED) || pl_file_read(&text, path, sizeof(line)) != PL_OK ||
        pl_time_parse(&at_s, pl_trimmed(pl_wr_span(&text))) != PL_OK)
        return first_s;
    return first_s && first_s < at_s ? first_s : at_s;
}

int64_t pl_trust_renewed(const char *dir)
{
    struct listing l PL_CLEANUP(listing_free) = list(dir);
    char sub[PATH_BYTES];
    int64_t first_s = earlier_renewal(0, dir);
    for (int i = 0; i < l.n; i++)
        if (join(sub, dir, l.entry[i]->d_name))
            first_s = earlier_renewal(first_s, sub);
    return first_s;
}

/* ---- Noticing a change ---- */

static bool is_collateral(const char *name)
{
    for (unsigned i = 0; i < PL_COLLATERAL_FILES; i++)
        if (strcmp(name, pl_collateral_file[i].name) == 0)
            return true;
    return endorsement_name(name) != NULL;
}

static uint64_t mark_files(const char *dir, const struct listing *l)
{
    char path[PATH_BYTES];
    uint64_t mark = 0;
    for (int i = 0; i < l->n; i++)
        if (is_collateral(l->entry[i]->d_name) && join(path, dir, l->entry[i]->d_name))
            mark = mark * 3 + pl_file_stamp(path);
    return mark;
}

uint64_t pl_trust_mark(const char *dir)
{
    struct listing l PL_CLEANUP(listing_free) = list(dir);
    char sub[PATH_BYTES];
    if (is_file(dir))
        return pl_file_stamp(dir);
    uint64_t mark = mark_files(dir, &l);
    for (int i = 0; i < l.n; i++) {
        if (is_collateral(l.entry[i]->d_name) || !join(sub, dir, l.entry[i]->d_name))
            continue;
        struct listing inner PL_CLEANUP(listing_free) = list(sub);
        mark += mark_files(sub, &inner);
    }
    return mark;
}
