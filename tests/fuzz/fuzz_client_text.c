/* One line of text as a PKCS#11 URI, a vault's address, and an error's detail, which a vault can
 * choose. The first byte selects the error. A message is cut to its buffer and otherwise the same.
 */
#include "fuzz.h"

#include "base/message.h"
#include "client/identity/token.h"

#include <string.h>

static void as_detail(enum pl_code code, const char *text)
{
    char whole[PL_MESSAGE_SIZE], cut[40];
    pl_message(whole, sizeof(whole), code, text);
    pl_message(cut, sizeof(cut), code, text);
    FUZZ_CHECK(*whole && strncmp(whole, cut, sizeof(cut) - 1) == 0);
}

static void as_uri(const char *text)
{
    static struct pl_token_uri uri;
    size_t bytes = 0;
    if (pl_token_uri_parse(&uri, text) != PL_OK)
        return;
    for (size_t i = 0; i < PL_URI_ATTRIBUTES; i++) {
        FUZZ_CHECK(!uri.value[i].p || uri.value[i].p[uri.value[i].n] == 0);
        bytes += uri.value[i].n;
    }
    FUZZ_CHECK(bytes < strlen(text));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct pl_place place;
    char *text = n ? calloc(1, n) : NULL;
    if (!text)
        return 0;
    memcpy(text, data + 1, n - 1);
    for (unsigned code = data[0]; code < PL_E_COUNT; code += 256)
        as_detail((enum pl_code)code, text);
    as_uri(text);
    if (pl_place_parse(&place, text) == PL_OK)
        FUZZ_CHECK(strcmp(place.endpoint, strchr(text, '@') + 1) == 0);
    free(text);
    return 0;
}
