#include "readers.h"

#include "tools/policy_set.c"     // NOLINT(bugprone-suspicious-include)
#include "tools/policy_what_if.c" // NOLINT(bugprone-suspicious-include)

void fuzz_read_set(const char *text)
{
    char name[TOOL_PROFILE_NAME];
    const char *path = split_set(text, name);
    if (path)
        FUZZ_CHECK(strlen("profiles.=@") + strlen(name) + strlen(path) == strlen(text));
}

const struct pl_principal *tool_policy_principal(const struct pl_policy *p, const char *name)
{
    static const struct pl_principal anybody = {.kind = PL_KIND_KEY};
    (void)p;
    return strchr(name, '/') ? &anybody : NULL;
}

void fuzz_read_principals(char *list)
{
    const struct asking a = {0};
    struct pl_span name[NAMES];
    const size_t n = names_of(&a, list, name, NAMES, false);
    for (size_t i = 0; i < n; i++)
        FUZZ_CHECK(name[i].n && strcspn((const char *)name[i].p, ", ") == name[i].n);
}
