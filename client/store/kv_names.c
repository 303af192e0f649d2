#include "client/store/kv_names.h"

#include <stdio.h>
#include <string.h>

#define PREFIX "kv-"

enum { DIGEST_BYTES = (PL_KV_ENTRY_NAME - (sizeof(PREFIX) - 1)) / 2 };

enum pl_kv_name pl_kv_name_kind(struct pl_span name)
{
    static const char form[] =
        PREFIX "########################################-################-##";
    if (name.n != PL_KV_ENTRY_NAME && name.n != strlen(form))
        return PL_KV_OTHER;
    for (size_t i = 0; i < name.n; i++) {
        const char c = (char)name.p[i];
        const bool hex = ((unsigned)(c - '0') < 10) | ((unsigned)(c - 'a') < 6); /* no branches */
        if (form[i] == '#' ? !hex : c != form[i])
            return PL_KV_OTHER;
    }
    return name.n == PL_KV_ENTRY_NAME ? PL_KV_ENTRY : PL_KV_PART;
}

pl_err pl_kv_entry_name(char out[static PL_HSM_NAME_MAX + 1], struct pl_crypto *c,
                        struct pl_span path)
{
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_sha256_one(c, digest, path));
    memcpy(out, PREFIX, sizeof(PREFIX));
    pl_hex(out + strlen(PREFIX), pl_span(digest, DIGEST_BYTES));
    return PL_OK;
}

void pl_kv_part_name(char out[static PL_HSM_NAME_MAX + 1], const char *entry,
                     const uint8_t id[static PL_KV_ID_BYTES], unsigned part)
{
    char digits[2 * PL_KV_ID_BYTES + 1];
    pl_hex(digits, pl_span(id, PL_KV_ID_BYTES));
    snprintf(out, PL_HSM_NAME_MAX + 1, "%.*s-%s-%02x", PL_KV_ENTRY_NAME, entry, digits, part);
}

pl_err pl_kv_part_id(uint8_t out[static PL_KV_ID_BYTES], const char *name)
{
    PL_REQUIRE(pl_kv_name_kind(pl_span_str(name)) == PL_KV_PART, NAME_FORM);
    return pl_unhex(out, PL_KV_ID_BYTES,
                    pl_span(name + PL_KV_ENTRY_NAME + 1, (size_t)2 * PL_KV_ID_BYTES));
}

bool pl_kv_is_key_name(const char *name)
{
    if (!name || strncmp(name, PL_KV_KEY_PREFIX, strlen(PL_KV_KEY_PREFIX)) != 0)
        return false;
    const char *digest = strrchr(name, '.') + 1;
    return strspn(digest, "0123456789abcdef") == 8 && digest[8] == '-';
}
