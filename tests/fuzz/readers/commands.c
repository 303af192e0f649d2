#include "readers.h"

#define main agent_main /* the fuzzer has its own */
int main(int argc, char **argv);

#include "tools/agent/main.c"    // NOLINT(bugprone-suspicious-include)
#include "tools/cli/container.c" // NOLINT(bugprone-suspicious-include)
#include "tools/policy/new.c"    // NOLINT(bugprone-suspicious-include)
#include "tools/tee/tee.c"       // NOLINT(bugprone-suspicious-include)

/* ---- pleiad agent ---------------------------------------------------------------------------- */

/* The name service is not asked. */
FUZZ_DOUBLE(struct passwd *, getpwnam, (const char *name))
{
    static struct passwd web = {.pw_uid = 33};
    return strcmp(name, "web") == 0 ? &web : NULL;
}

static void check_mount(const struct agent_config *config, const struct agent_mount *m)
{
    static const struct agent_mount sys = {.path = "sys", .path_n = 3};
    FUZZ_CHECK(m->path_n && m->path[0] != '/' && m->path[m->path_n - 1] != '/');
    FUZZ_CHECK(!agent_mounts_overlap(m, &sys) && !strchr(m->prefix, '/') &&
               !(m->kv_version && *m->prefix));
    for (const struct agent_mount *other = config->mount; m->kv_version && other < m; other++)
        FUZZ_CHECK(!agent_mounts_overlap(m, other));
}

void fuzz_read_agent_options(void)
{
    static struct agent_config config;
    int code = -1;
    config = (struct agent_config){.listen = "127.0.0.1:0"};
    if (read_access(NULL, &config) < 0)
        for (size_t i = 0; i < config.rules; i++)
            FUZZ_CHECK(*config.rule[i].keys && config.rule[i].user != (uid_t)-1);
    for (unsigned kv_version = 0; code < 0 && kv_version <= 2; kv_version++)
        code = read_mounts(NULL, &config, kv_version);
    for (size_t i = 0; i < config.mounts; i++)
        check_mount(&config, &config.mount[i]);
}

/* ---- pleiad policy --------------------------------------------------------------------------- */

/* A name is written into JSON without escapes. */
static void check_members(struct draft *d, const struct group *g)
{
    struct member m;
    for (unsigned i = 0; i < count(d, g); i++)
        if (parse_member(d, &m, g, i) < 0)
            FUZZ_CHECK(*m.name &&
                       !m.name[strspn(m.name, "abcdefghijklmnopqrstuvwxyz0123456789-_")]);
}

void fuzz_read_members(void)
{
    struct draft d = {.reads_options = true, .application = "billing"};
    check_members(&d, &clients);
    check_members(&d, &apps);
}

/* ---- pleiad image predict -------------------------------------------------------------------- */

void fuzz_read_cpu(const char *text)
{
    const uint64_t number = hex_number(text, 16);
    char *end = NULL;
    FUZZ_CHECK(!number || (strtoull(text, &end, 0) == number && !*end));
    const uint32_t signature = cpu_signature(text);
    FUZZ_CHECK(!signature || signature == number || strncasecmp(text, "EPYC", strlen("EPYC")) == 0);
}

void fuzz_read_image(const char *text)
{
    uint8_t digest[TOOL_IMAGE_BYTES];
    char hex[2 * sizeof(digest) + 1];
    if (!tool_image_read(NULL, digest, text))
        return;
    pl_hex(hex, PL_ARR(digest));
    FUZZ_CHECK(strcmp(text + strlen(text) - strlen(hex), hex) == 0);
}
