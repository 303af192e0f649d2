/* Vault ids as people read and type them. */
#include "client/base/common.h"
#include "private/places.h"

#include <string.h>
#include <strings.h>

enum { ID_DIGITS = 2 * PL_ID_BYTES, ID_DIGITS_MIN = 8 };

struct pl_hex32 pl_hex32(const uint8_t bytes[static 32])
{
    struct pl_hex32 hex;
    pl_hex(hex.text, pl_span(bytes, 32));
    return hex;
}

struct pl_short_id pl_short_id_of(const uint8_t vault_id[static PL_ID_BYTES])
{
    struct pl_short_id id;
    pl_hex(id.text, pl_span(vault_id, sizeof(id.text) / 2));
    return id;
}

struct pl_short_id pl_short_id(const struct pl_place *place)
{
    return pl_short_id_of(place->vault_id);
}

bool pl_is_id_prefix(const char *text)
{
    const size_t n = text ? strspn(text, "0123456789abcdefABCDEF") : 0;
    return n >= ID_DIGITS_MIN && n <= ID_DIGITS && !text[n];
}

pl_err pl_require_id_prefixes(const char *const *text, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (!pl_is_id_prefix(text[i]))
            return pl_hsm_explain(PL_FAIL(CALL_ARGUMENT),
                                  "a vault is named by 8 to 64 digits of its id");
    return PL_OK;
}

bool pl_id_starts_with(const uint8_t id[static PL_ID_BYTES], const char *prefix)
{
    return strncasecmp(pl_hex32(id).text, prefix, strlen(prefix)) == 0;
}

const struct pl_place *pl_find_place(const struct pl_place *place, size_t n, const char *prefix)
{
    const struct pl_place *found = NULL;
    for (size_t i = 0; i < n; i++) {
        if (!pl_id_starts_with(place[i].vault_id, prefix))
            continue;
        if (found && memcmp(found->vault_id, place[i].vault_id, PL_ID_BYTES) != 0)
            return NULL;
        found = &place[i];
    }
    return found;
}

struct pl_place pl_newest_place(struct pl_place known, const struct pl_place *place, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (memcmp(place[i].vault_id, known.vault_id, PL_ID_BYTES) == 0)
            known = place[i];
    return known;
}

const char *pl_place_ids(char out[static PL_PLACE_IDS_SIZE], const struct pl_place *places,
                         size_t n)
{
    struct pl_wr w = pl_wr_fixed(out, PL_PLACE_IDS_SIZE - 1);
    for (size_t i = 0; i < n; i++) {
        pl_wr_str(&w, i ? ", " : "");
        pl_wr_str(&w, pl_short_id(&places[i]).text);
    }
    out[w.n] = '\0';
    return out;
}
