/* pl_hsm_manage() takes and returns JSON text. The examples write and read it with Jansson. */
#ifndef EXAMPLES_MANAGE_H
#define EXAMPLES_MANAGE_H

#include <pleiad/sdk.h>

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Performs an action, and releases `arguments`. Returns its result, or prints why it failed and
 * returns NULL. */
static inline json_t *manage(struct pl_hsm *hsm, const char *action, json_t *arguments)
{
    struct pl_hsm_result *result;
    char *text = json_dumps(arguments, JSON_COMPACT);
    json_decref(arguments);
    if (!text) {
        (void)fprintf(stderr, "%s: an argument is missing or is not UTF-8\n", action);
        return NULL;
    }
    const pl_err e = pl_hsm_manage(hsm, action, (struct pl_bytes){text, strlen(text)}, &result);
    free(text);
    if (!pl_ok(e)) {
        (void)fprintf(stderr, "%s: %s [%s]\n", action, pl_error_message(e, pl_hsm_detail()),
                      pl_error_name(e));
        return NULL;
    }
    json_t *json = json_loads(pl_hsm_result_bytes(result, NULL), 0, NULL);
    pl_hsm_result_free(result);
    return json;
}

enum { ADDRESS_SIZE = 2 * PL_ID_BYTES + 1 + 256 };

/* Writes an entry of the action "registry.list" as ID@HOST:PORT. */
static inline const char *address_of(char out[ADDRESS_SIZE], const json_t *vault)
{
    (void)snprintf(out, ADDRESS_SIZE, "%s@%s",
                   json_string_value(json_object_get(vault, "vault_id")),
                   json_string_value(json_object_get(vault, "endpoint")));
    return out;
}

#endif
