#include "client/base/behalf.h"
#include "api/api.h"
#include "private/logins.h"

static thread_local char current[PL_LIMIT_ON_BEHALF_BYTES + 1];

void pl_hsm_on_behalf_of(const char *name)
{
    size_t n = 0;
    for (; name && name[n] && n < PL_LIMIT_ON_BEHALF_BYTES; n++)
        current[n] = (char)(name[n] > ' ' && name[n] <= '~' ? name[n] : '?');
    current[n] = '\0';
}

const char *pl_on_behalf_of(void) { return current; }
