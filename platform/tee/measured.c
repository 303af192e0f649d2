/* Measured input on hardware. The files lie anywhere; their digest is part of the TEE's launch. */
#include "platform/tee/internal.h"

#include "crypto/crypto.h"
#include "platform/platform.h"

#include <limits.h>
#include <string.h>

/* sha256sum prints a name with a backslash or control character in another form. */
static bool is_plain_name(const char *name)
{
    const size_t n = strlen(name);
    for (size_t i = 0; i < n; i++)
        if ((unsigned char)name[i] < ' ' || name[i] == '\\' || name[i] == ':')
            return false;
    return n >= 1 && n <= PL_TEE_FILE_NAME_MAX;
}

pl_err pl_tee_files_add(struct pl_tee_files *f, const char *path)
{
    const char *slash = strrchr(path, '/');
    const char *name = slash ? slash + 1 : path;
    if (f->n == PL_TEE_MEASURED_MAX)
        return pl_tee_explain(PL_FAIL(TEE_SETUP), "more than %d measured files",
                              PL_TEE_MEASURED_MAX);
    if (!is_plain_name(name) || pl_tee_file(f, name).p)
        return pl_tee_explain(PL_FAIL(TEE_SETUP),
                              "%s: each measured file needs a name of its own, of 1 to %d bytes "
                              "without colons, backslashes or control characters",
                              path, PL_TEE_FILE_NAME_MAX);
    const size_t before = f->mem.n;
    pl_wr_u8(&f->mem, 0); /* gives an empty file an address too */
    pl_err e = pl_file_read(&f->mem, path, PL_TEE_FILES_BYTES_MAX);
    if (e != PL_OK)
        return pl_tee_explain(pl_err_code(e) == PL_E_NO_SPACE ? PL_FAIL(FILE_SIZE) : e, "%s", path);
    memcpy(f->file[f->n].name, name, strlen(name) + 1);
    f->file[f->n++].bytes.n = f->mem.n - before - 1;
    const uint8_t *at = f->mem.p; /* the buffer may have moved */
    for (size_t i = 0; i < f->n; i++) {
        f->file[i].bytes.p = at + 1;
        at += 1 + f->file[i].bytes.n;
    }
    return PL_OK;
}

static pl_err digest_files(struct pl_crypto *c, const struct pl_tee_files *f, uint8_t *out)
{
    char hex[2 * PL_SHA256_BYTES + 1];
    uint8_t lines[PL_TEE_FILES_MAX * (sizeof(hex) + PL_TEE_FILE_NAME_MAX + 2)];
    struct pl_wr w = pl_wr_fixed(lines, sizeof(lines));
    for (size_t i = 0; i < f->n; i++) {
        PL_TRY(pl_sha256_one(c, out, f->file[i].bytes));
        pl_hex(hex, pl_span(out, PL_SHA256_BYTES));
        pl_wr_str(&w, hex);
        pl_wr_str(&w, "  ");
        pl_wr_str(&w, f->file[i].name);
        pl_wr_u8(&w, '\n');
    }
    PL_TRY(pl_wr_end(&w));
    return pl_sha256_one(c, out, pl_wr_span(&w));
}

pl_err pl_tee_files_digest(const struct pl_tee_files *f, uint8_t out[static PL_TEE_DIGEST_BYTES])
{
    struct pl_crypto *c = NULL;
    PL_TRY(pl_crypto_new(&c));
    pl_err e = digest_files(c, f, out);
    pl_crypto_free(c);
    return e;
}

pl_err pl_tee_files_listed(struct pl_tee_files *out, uint8_t out_digest[static PL_TEE_DIGEST_BYTES])
{
    char path[PATH_MAX];
    const char *list = pl_tee_setting("PLEIAD_MEASURED", "");
    for (list += strspn(list, ":"); *list; list += strspn(list, ":")) {
        const size_t n = strcspn(list, ":");
        if (n >= sizeof(path))
            return pl_tee_explain(PL_FAIL(TEE_SETUP), "a path in PLEIAD_MEASURED is too long");
        memcpy(path, list, n);
        path[n] = '\0';
        PL_TRY(pl_tee_files_add(out, path));
        list += n;
    }
    return out->n ? pl_tee_files_digest(out, out_digest) : PL_OK;
}

pl_err pl_tee_files_check(struct pl_tee_files *out, struct pl_span launched, const char *where)
{
    uint8_t digest[PL_TEE_DIGEST_BYTES] = {0};
    char hex[2 * PL_TEE_DIGEST_BYTES + 1];
    PL_TRY(pl_tee_files_listed(out, digest));
    if (out->n == 0 ||
        (launched.n >= sizeof(digest) && memcmp(launched.p, digest, sizeof(digest)) == 0 &&
         pl_span_zero(pl_span_sub(launched, sizeof(digest), launched.n - sizeof(digest)))))
        return PL_OK;
    pl_hex(hex, PL_ARR(digest));
    return pl_tee_explain(PL_FAIL(TEE_UNMEASURED), "%s is not their digest, %s", where, hex);
}

pl_err pl_tee_measured_by_environment(void *dev, struct pl_tee_files *out)
{
    static const char variable[] = "PLEIAD_MEASURED_DIGEST";
    uint8_t digest[PL_TEE_DIGEST_BYTES];
    (void)dev;
    pl_err e = pl_unhex(digest, sizeof(digest), pl_span_str(pl_tee_setting(variable, "")));
    return pl_tee_files_check(out, pl_span(digest, e == PL_OK ? sizeof(digest) : 0), variable);
}
