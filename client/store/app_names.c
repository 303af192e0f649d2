#include "client/store/app_names.h"
#include "private/team.h"

#include <stdio.h>
#include <string.h>

#define PREFIX    "app."
#define SEPARATOR ".."

const char *pl_app_name_split(struct pl_span *out_application, const char *stored)
{
    if (pl_hsm_check_name(stored) != PL_OK || strncmp(stored, PREFIX, strlen(PREFIX)) != 0)
        return NULL;
    const char *application = stored + strlen(PREFIX), *end = strstr(application, SEPARATOR);
    if (!end || end == application || pl_hsm_check_name(end + strlen(SEPARATOR)) != PL_OK)
        return NULL;
    if (out_application)
        *out_application = pl_span(application, (size_t)(end - application));
    return end + strlen(SEPARATOR);
}

bool pl_app_name_join(char out[static PL_HSM_NAME_MAX + 1], struct pl_span application,
                      const char *key)
{
    struct pl_span found;
    const int n = snprintf(out, PL_HSM_NAME_MAX + 1, PREFIX "%.*s" SEPARATOR "%s",
                           (int)application.n, (const char *)application.p, key);
    return n <= PL_HSM_NAME_MAX && pl_app_name_split(&found, out) && found.n == application.n;
}

const char *pl_app_name_stored(char buffer[static PL_HSM_NAME_MAX + 1], const char *given)
{
    const char *slash = given ? strchr(given, '/') : NULL;
    return slash && pl_app_name_join(buffer, pl_span(given, (size_t)(slash - given)), slash + 1)
               ? buffer
               : given;
}

const char *pl_team_key_name(char buffer[PL_HSM_NAME_MAX + 1], const char *stored)
{
    struct pl_span application;
    const char *key = pl_app_name_split(&application, stored);
    if (!key)
        return stored;
    snprintf(buffer, PL_HSM_NAME_MAX + 1, "%.*s/%s", (int)application.n,
             (const char *)application.p, key);
    return buffer;
}

bool pl_name_matches(const char *given, const char *stored)
{
    char buffer[PL_HSM_NAME_MAX + 1];
    const char *key = pl_app_name_split(NULL, stored);
    return strcmp(given, stored) == 0 || (key && strcmp(given, key) == 0) ||
           strcmp(pl_app_name_stored(buffer, given), stored) == 0;
}
