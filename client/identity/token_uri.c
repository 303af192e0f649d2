/* PKCS#11 URIs (RFC 7512). */
#include "client/identity/token.h"

#include <ctype.h>
#include <string.h>

static const char *const names[PL_URI_ATTRIBUTES] = {
    [PL_URI_TOKEN] = "token",
    [PL_URI_SERIAL] = "serial",
    [PL_URI_MANUFACTURER] = "manufacturer",
    [PL_URI_MODEL] = "model",
    [PL_URI_OBJECT] = "object",
    [PL_URI_ID] = "id",
    [PL_URI_TYPE] = "type",
    [PL_URI_MODULE_PATH] = "module-path",
    [PL_URI_PIN_SOURCE] = "pin-source",
};

static pl_err percent_decode(struct pl_span *out, char *value)
{
    uint8_t *decoded = (uint8_t *)value;
    size_t n = 0;
    for (const char *at = value; *at; n++) {
        if (*at != '%') {
            decoded[n] = (uint8_t)*at++;
            continue;
        }
        PL_REQUIRE(at[1] && at[2], IMPORT_URI);
        const uint8_t digits[2] = {(uint8_t)tolower((uint8_t)at[1]),
                                   (uint8_t)tolower((uint8_t)at[2])};
        PL_REQUIRE(pl_unhex(&decoded[n], 1, PL_ARR(digits)) == PL_OK, IMPORT_URI);
        at += 3;
    }
    decoded[n] = '\0';
    *out = pl_span(decoded, n);
    return PL_OK;
}

static pl_err parse_attribute(struct pl_token_uri *out, char *attribute)
{
    char *value = strchr(attribute, '=');
    PL_REQUIRE(value, IMPORT_URI);
    *value++ = '\0';
    for (size_t i = 0; i < PL_URI_ATTRIBUTES; i++)
        if (strcmp(attribute, names[i]) == 0 && !out->value[i].p)
            return percent_decode(&out->value[i], value);
    return pl_hsm_explain(PL_FAIL(IMPORT_URI), "the attribute %.32s is repeated or not supported",
                          attribute);
}

pl_err pl_token_uri_parse(struct pl_token_uri *out, const char *uri)
{
    static const char scheme[] = "pkcs11:";
    char *rest = NULL;
    memset(out, 0, sizeof(*out));
    PL_REQUIRE(uri && strncmp(uri, scheme, strlen(scheme)) == 0, IMPORT_URI);
    PL_REQUIRE(strlen(uri) < sizeof(out->text), IMPORT_URI);
    memcpy(out->text, uri, strlen(uri));
    for (char *a = strtok_r(out->text + strlen(scheme), ";?&", &rest); a;
         a = strtok_r(NULL, ";?&", &rest))
        PL_TRY(parse_attribute(out, a));
    return PL_OK;
}
