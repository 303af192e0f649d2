/* A vault that treats a repair as release 0.3.0 does while its directory has the file `older`: it
 * has no features, refuses the newer members of requests, and lets only a key's creator activate
 * it. While the directory also has `older.busy`, it serves no policy, and with `older.mute` it
 * lists no records. With `older.fading`, it gives its status only once more. With
 * `older.routeless`, it lacks GET /v1/team/changes. */
#include "api/api.h"
#include "vault/internal.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static char marker[4096];

/* The C library passes the program's arguments to constructors. */
__attribute__((constructor)) static void find_marker(int argc, char **argv)
{
    for (int i = 1; i + 1 < argc; i++)
        if (strcmp(argv[i], "--dir") == 0)
            (void)snprintf(marker, sizeof(marker), "%s/older", argv[i + 1]);
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names. */
typeof(pl_features_read) __real_pl_features_read, __wrap_pl_features_read;
typeof(pl_features_write) __real_pl_features_write, __wrap_pl_features_write;
typeof(pl_api_read) __real_pl_api_read, __wrap_pl_api_read;
typeof(pl_api_write) __real_pl_api_write, __wrap_pl_api_write;
typeof(pl_record_is_authoritys) __real_pl_record_is_authoritys, __wrap_pl_record_is_authoritys;

static bool has_marker(const char *extension)
{
    char path[sizeof(marker) + 8];
    (void)snprintf(path, sizeof(path), "%s%s", marker, extension);
    return access(path, F_OK) == 0;
}

static bool is_older(void) { return has_marker(""); }

uint32_t __wrap_pl_features_read(struct pl_span header)
{
    return is_older() ? 0 : __real_pl_features_read(header);
}

struct pl_span __wrap_pl_features_write(char text[static PL_FEATURES_TEXT], uint32_t features)
{
    return __real_pl_features_write(text, is_older() ? 0 : features);
}

pl_err __wrap_pl_api_read(enum pl_api_msg kind, void *out, struct pl_api_in *in)
{
    PL_TRY(__real_pl_api_read(kind, out, in));
    const bool is_new = (kind == PL_API_transfer && ((struct pl_api_transfer *)out)->has_shown) ||
                        (kind == PL_API_terms && ((struct pl_api_terms *)out)->has_frozen);
    return is_new && is_older() ? PL_FAIL(JSON_UNKNOWN) : PL_OK;
}

pl_err __wrap_pl_api_write(enum pl_api_msg kind, struct pl_wr *w, const void *m)
{
    static unsigned statuses;
    statuses = has_marker(".fading") ? statuses + (kind == PL_API_status) : 0;
    PL_REQUIRE(kind != PL_API_status || statuses <= 1, NO_MEMORY);
    PL_REQUIRE(kind != PL_API_policy || !has_marker(".busy"), LOG_FULL);
    PL_REQUIRE(kind != PL_API_record_page || !has_marker(".mute"), NO_MEMORY);
    PL_REQUIRE(kind != PL_API_changes || !has_marker(".routeless"), NO_ROUTE);
    return __real_pl_api_write(kind, w, m);
}

/* Outside record.c, only the activation of members and the reshare of frozen keys ask this. */
bool __wrap_pl_record_is_authoritys(const struct record *r)
{
    return !is_older() && __real_pl_record_is_authoritys(r);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
