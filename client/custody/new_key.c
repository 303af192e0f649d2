#include "client/custody/new_key.h"
#include "client/hsm/hsm.h"

#include <string.h>

static _Thread_local struct pl_new_key *current;

void pl_hsm_note_new_key(struct pl_new_key *note) { current = note; }

bool pl_hsm_is_new_key(const struct pl_hsm_key *key)
{
    return current && current->exists &&
           memcmp(current->handle, key->handle, sizeof(current->handle)) == 0;
}

bool pl_new_key_is_trusted(const struct pl_hsm_key *key)
{
    return pl_hsm_is_new_key(key) && current->is_trusted;
}

void pl_new_key_note(const struct pl_hsm_key *key, struct pl_span statement)
{
    const struct pl_span quoted =
        pl_json_member(pl_json_member(statement, "statement"), "created_earliest");
    if (!current)
        return;
    *current = (struct pl_new_key){.is_trusted = current->is_trusted, .exists = true};
    memcpy(current->handle, key->handle, sizeof(current->handle));
    if (quoted.n != PL_TIME_LEN + 2 ||
        pl_time_parse(&current->created_s, pl_span_sub(quoted, 1, PL_TIME_LEN)) != PL_OK)
        current->created_s = 0;
}
