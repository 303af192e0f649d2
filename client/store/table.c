/* The table of a key's files, and parsing their names. */
#include "client/store/store.h"
#include "private/explain.h"
#include "private/new_name.h"

#include <stdio.h>
#include <string.h>

#define ALPHANUMERIC "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789"

enum { ID_DIGITS = 2 * PL_STORE_ID_BYTES };

static const struct pl_store_row rows[PL_STORE_KINDS] = {
    {.suffix = ""},
#define KEY_FILE(kind, suffix, recorded, mode) {suffix, recorded, mode},
#include "client/store/files.def"
#undef KEY_FILE
};

const struct pl_store_row *pl_store_row(enum pl_store_kind kind) { return &rows[kind]; }

bool pl_store_is_former(enum pl_store_kind kind)
{
    const char *hyphen = strrchr(rows[kind].suffix, '-');
    return hyphen && !hyphen[1];
}

void pl_store_former_suffix(char out[static PL_SUFFIX_SIZE], enum pl_store_kind kind,
                            const uint8_t id[static PL_STORE_ID_BYTES])
{
    char digits[ID_DIGITS + 1];
    pl_hex(digits, pl_span(id, PL_STORE_ID_BYTES));
    snprintf(out, PL_SUFFIX_SIZE, "%s%s", rows[kind].suffix, digits);
}

enum pl_store_kind pl_store_kind_of(const char *suffix)
{
    for (enum pl_store_kind kind = PL_STORE_OTHER + 1; kind < PL_STORE_KINDS; kind++) {
        const size_t n = strlen(rows[kind].suffix);
        if (strncmp(suffix, rows[kind].suffix, n) != 0)
            continue;
        const size_t digits = pl_store_is_former(kind) ? ID_DIGITS : 0;
        if (strspn(suffix + n, "0123456789abcdef") == digits && !suffix[n + digits])
            return kind;
    }
    return PL_STORE_OTHER;
}

enum pl_store_kind pl_store_former_kind(const char *path)
{
    const char *last = strrchr(path, '.');
    for (enum pl_store_kind kind = PL_STORE_OTHER + 1; last && kind < PL_STORE_KINDS; kind++) {
        const char *ending = strrchr(rows[kind].suffix, '.');
        if (pl_store_is_former(kind) && strncmp(last, ending, strlen(ending)) == 0)
            return kind;
    }
    return PL_STORE_OTHER;
}

static bool is_name(const char *name, size_t n)
{
    return n > 0 && n <= PL_HSM_NAME_MAX && strspn(name, ALPHANUMERIC) > 0 &&
           strspn(name, ALPHANUMERIC "._-") >= n;
}

pl_err pl_hsm_check_name(const char *name)
{
    PL_REQUIRE(name && is_name(name, strlen(name)), NAME_FORM);
    return PL_OK;
}

pl_err pl_check_new_name(const char *name)
{
    if (pl_may_be_new_name(name))
        return PL_OK;
    return pl_hsm_explain(PL_FAIL(POLICY_NAME),
                          "the new name %.64s begins with a hyphen, so commands would take it for "
                          "an option; choose another",
                          name);
}

/* A name may contain dots. No suffix is the end of another, so at most one dot starts a suffix. */
enum pl_store_kind pl_store_parse(char out_name[static PL_HSM_NAME_MAX + 1], const char *file)
{
    out_name[0] = '\0';
    for (const char *dot = strchr(file, '.'); dot; dot = strchr(dot + 1, '.')) {
        const enum pl_store_kind kind = pl_store_kind_of(dot + 1);
        const size_t n = (size_t)(dot - file);
        if (kind == PL_STORE_OTHER || !is_name(file, n))
            continue;
        memcpy(out_name, file, n);
        out_name[n] = '\0';
        return kind;
    }
    return PL_STORE_OTHER;
}
