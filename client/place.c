/* Where a vault is: its place as text and in a descriptor. */
#include "client/place.h"
#include "platform/input/input.h"

#include <stdio.h>
#include <string.h>

enum { LIST_BYTES = 64 * 1024 };

void pl_place_of(struct pl_place *out, const struct pl_api_descriptor_vault *v)
{
    memset(out, 0, sizeof(*out));
    memcpy(out->vault_id, v->vault_id, sizeof(out->vault_id));
    if (v->endpoints.n)
        snprintf(out->endpoint, sizeof(out->endpoint), "%s", (const char *)v->endpoints.v[0].p);
}

bool pl_same_platform(const struct pl_vc *one, const struct pl_vc *other)
{
    const struct pl_claims *a = pl_session_leaf_claims(&one->session);
    const struct pl_claims *b = pl_session_leaf_claims(&other->session);
    return a->platform_id_n == b->platform_id_n &&
           memcmp(a->platform_id, b->platform_id, a->platform_id_n) == 0;
}

static const char *vendor_of(const struct pl_vc *vc)
{
    return pl_claims_vendor(pl_session_leaf_claims(&vc->session));
}

bool pl_same_vendor(const struct pl_vc *a, const struct pl_vc *b)
{
    return strcmp(vendor_of(a), vendor_of(b)) == 0;
}

pl_err pl_place_parse(struct pl_place *out, const char *text)
{
    memset(out, 0, sizeof(*out));
    const char *at = strchr(text, '@');
    PL_REQUIRE(at && at - text == 2 * PL_ID_BYTES, PLACE_FORM);
    PL_REQUIRE(strlen(at + 1) > 0 && strlen(at + 1) < sizeof(out->endpoint), PLACE_FORM);
    PL_REQUIRE(pl_unhex(out->vault_id, PL_ID_BYTES, pl_span(text, 2 * PL_ID_BYTES)) == PL_OK,
               PLACE_FORM);
    memcpy(out->endpoint, at + 1, strlen(at + 1) + 1);
    return PL_OK;
}

const struct pl_place *pl_place_find(const struct pl_place *place, size_t n,
                                     const uint8_t *vault_id)
{
    for (size_t i = 0; i < n; i++)
        if (memcmp(place[i].vault_id, vault_id, PL_ID_BYTES) == 0)
            return &place[i];
    return NULL;
}

pl_err pl_places_read(struct pl_place *out, size_t cap, size_t *out_n, const char *path,
                      bool strict)
{
    struct pl_wr w PL_CLEANUP(pl_wr_free) = {0};
    struct pl_input_place at = {.line = 1, .column = 1};
    *out_n = 0;
    PL_TRY(pl_input_read(&w, path, LIST_BYTES));
    for (char *rest = (char *)w.p, *line; (line = strsep(&rest, "\n")); at.line++) {
        const size_t n = *out_n;
        line += strspn(line, " \t");
        line[pl_trimmed(pl_span_str(line)).n] = 0;
        if (!*line || *line == '#')
            continue;
        const bool good = n < cap && pl_place_parse(&out[n], line) == PL_OK;
        if (!good && !strict)
            return pl_input_blame(PL_FAIL(PLACE_FORM), path, at, "");
        if (strict && (!good || !strchr(line, ':') || pl_place_find(out, n, out[n].vault_id)))
            return pl_input_blame(PL_FAIL(DEV_LIST), path, at, "");
        ++*out_n;
    }
    return PL_OK;
}

pl_err pl_places_file(struct pl_place *out, size_t cap, size_t *out_n, const char *path)
{
    return pl_places_read(out, cap, out_n, path, false);
}
