/* Options whose values have a syntax of their own. The first byte selects the parser. The rest is
 * one value, or for a command a line "NAME VALUE" for each option. An address is only parsed: the
 * resolver and the connection are doubles that fail. */
#include "readers/readers.h"

#include "integrations/locksmith/locksmithd/locksmithd.h"
#include "platform/net/net.h"
#include "platform/tlog/tlog.h"
#include "tools/constellation/constellation.h"

#include <netdb.h>

static char *value; /* the input after its first byte */

/* ---- The command line ------------------------------------------------------------------------ */

static const char *lines[TOOL_VALUES_MAX];

static void split_lines(void)
{
    char *rest = value;
    for (size_t i = 0; i < TOOL_VALUES_MAX; i++)
        lines[i] = strsep(&rest, "\n");
}

const char *tool_nth(const struct tool *t, const char *name, unsigned i)
{
    const size_t n = strlen(name);
    (void)t;
    for (size_t k = 0; k < TOOL_VALUES_MAX && lines[k]; k++)
        if (strncmp(lines[k], name, n) == 0 && lines[k][n] == ' ' && i-- == 0)
            return lines[k] + n + 1;
    return NULL;
}

const char *tool_nth_if_taken(const struct tool *t, const char *name, unsigned i)
{
    return tool_nth(t, name, i);
}

const char *tool_text(const struct tool *t, const char *name) { return tool_nth(t, name, 0); }

bool tool_takes(const struct tool *t, const char *name) { return tool_text(t, name) != NULL; }

bool tool_exists(const char *path) { return strstr(path, "exists") != NULL; }

/* What was chosen is the same after it was recorded and read again. */
static void read_tcb(void)
{
    static struct constellation c;
    static struct record again;
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(4096);
    struct pl_jw j = pl_jw(&text);
    c.r.tcb = again.tcb = 0;
    memset(c.r.min_tcb, 0, sizeof(c.r.min_tcb));
    memset(again.min_tcb, 0, sizeof(again.min_tcb));
    if (tcb_choose(&c) >= 0)
        return;
    pl_jw_open(&j, '{');
    min_tcb_put(&j, &c.r);
    tcb_put(&j, &c.r);
    pl_jw_close(&j, '}');
    FUZZ_CHECK(min_tcb_read(&again, pl_json_member(pl_wr_span(&text), "min_tcb")) == PL_OK);
    FUZZ_CHECK(tcb_read(&again, pl_json_member(pl_wr_span(&text), "tcb")) == PL_OK);
    FUZZ_CHECK(memcmp(again.min_tcb, c.r.min_tcb, sizeof(again.min_tcb)) == 0);
    FUZZ_CHECK(again.tcb == c.r.tcb && !tcb_accepted(&again, "Revoked"));
}

static void read_command(struct pl_span in)
{
    (void)in;
    split_lines();
    fuzz_read_agent_options();
    fuzz_read_dev_options();
    fuzz_read_members();
    read_tcb();
}

static void read_words(struct pl_span in)
{
    (void)in;
    fuzz_read_cpu(value);
    fuzz_read_image(value);
    fuzz_read_set(value);
    fuzz_read_vault_id(value);
    fuzz_read_principals(value);
}

/* ---- Addresses ------------------------------------------------------------------------------- */

/* The resolver gets the host and the port that were written, and no other. */
FUZZ_DOUBLE(int, getaddrinfo,
            (const char *host, const char *port, const struct addrinfo *hints,
             struct addrinfo **out))
{
    const size_t n = strlen(value) - strlen(port) - 1;
    const bool brackets = value[0] == '[' && value[n - 1] == ']';
    const struct pl_span written = brackets ? pl_span(value + 1, n - 2) : pl_span(value, n);
    (void)hints, (void)out;
    FUZZ_CHECK(value[n] == ':' && strcmp(value + n + 1, port) == 0);
    FUZZ_CHECK(pl_span_is(written, host) || written.n >= NI_MAXHOST ||
               (pl_span_is(written, "localhost") && strcmp(host, "127.0.0.1") == 0));
    return EAI_NONAME;
}

static void read_address(struct pl_span in)
{
    struct pl_ls_address address, again;
    char text[PL_LS_ADDRESS_TEXT];
    (void)in;
    fuzz_read_agent_address(value);
    fuzz_read_console_address(value);
    fuzz_read_advertise(value);
    fuzz_read_registry(value);
    if (pl_ls_address_parse(&address, value) != PL_OK)
        return;
    FUZZ_CHECK(address.storage.ss_family == AF_VSOCK);
    pl_ls_address_format(text, &address);
    FUZZ_CHECK(pl_ls_address_parse(&again, text) == PL_OK && again.length == address.length);
    FUZZ_CHECK(
        pl_span_eq(pl_span(&again.storage, again.length), pl_span(&address.storage, again.length)));
}

static void read_metrics(struct pl_span in)
{
    (void)in;
    fuzz_read_metrics(value);
}

FUZZ_DOUBLE(pl_err, pl_tls_ctx_new,
            (struct pl_tls_ctx * *out, struct pl_crypto *c, const struct pl_tls_config *config))
{
    (void)c, (void)config;
    *out = NULL;
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_client_new, (struct pl_client * *out, struct pl_crypto *c))
{
    (void)c;
    *out = NULL;
    return PL_OK;
}

FUZZ_DOUBLE(pl_err, pl_link_open,
            (struct pl_client * client, struct pl_link **out, const struct pl_link_config *config))
{
    const char *host = value + strlen("https://");
    const size_t n = strcspn(host, "/");
    (void)client, (void)out;
    FUZZ_CHECK(strncmp(config->address, host, n) == 0 && strchr(config->address, ':'));
    FUZZ_CHECK(!config->address[n] || strcmp(config->address + n, ":443") == 0);
    return PL_FAIL(NET_ADDRESS);
}

/* Anything but a URL names a folder, which opening does not touch. */
static void read_log_url(struct pl_span in)
{
    struct pl_log_files *files = NULL;
    (void)in;
    const bool is_url = strncmp(value, "https://", strlen("https://")) == 0;
    FUZZ_CHECK((pl_log_files_open(&files, NULL, value, 0, 0) == PL_OK) != is_url);
    pl_log_files_close(files);
}

/* ---- The grants of pleiad-locksmithd --------------------------------------------------------- */

static void read_grants(struct pl_span in)
{
    static struct locksmith l;
    (void)in;
    l.grants = 0;
    if (keys_allow(&l, value) != PL_OK)
        return;
    FUZZ_CHECK(l.grants >= 1 && l.grants <= GRANTS_MAX);
    for (const struct grant *g = l.grant; g < l.grant + l.grants; g++)
        FUZZ_CHECK(g->path.depth >= 1 && g->path.depth <= PL_LS_PATH_DEPTH && g->uid != (uid_t)-1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {{'c', read_command},
                                                 {'w', read_words},
                                                 {'a', read_address},
                                                 {'m', read_metrics},
                                                 {'u', read_log_url},
                                                 {'g', read_grants},
                                                 {0}};
    value = fuzz_string(size ? pl_span(data + 1, size - 1) : PL_LIT(""));
    fuzz_one_of(parsers, data, size);
    free(value);
    return 0;
}
