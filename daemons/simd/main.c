/* pleiad-simd: one machine of simulated hardware. Options: docs/man/pleiad-simd.8. */
#include "daemons/simd/reseal.h"
#include "daemons/simd/server.h"
#include "platform/platform.h"

#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static const char usage[] =
    "usage: pleiad-simd --dir DIR --authority DIR [options]\n"
    "  --dir DIR          the machine's folder (mode 0700); its secret is made at the first start\n"
    "  --authority DIR    the development authority that certifies it\n"
    "  --socket PATH      where to listen (default DIR/simd.sock)\n"
    "  --quote-ms N       how long the device takes for a quote, 0 to 60000 (default 0)\n"
    "  --tcb-status S     UpToDate, SWHardeningNeeded, ConfigurationNeeded,\n"
    "                     ConfigurationAndSWHardeningNeeded, OutOfDate,\n"
    "                     OutOfDateConfigurationNeeded, Revoked, or Below (no level fits)\n"
    "  --cpusvn N         all TCB components and PCESVN, 0 to 255: a platform rolled back\n"
    "  --fmspc HEX        platform family, 12 digits\n"
    "  --debug            programs run in debug mode, and evidence says so\n"
    "  --revoked          the vendor revokes this platform: its serial goes onto the CRL\n"
    "  --trusted-timer    claim a timer that the host cannot slow\n"
    "  --ready-fd N       write a byte to this descriptor once the socket listens\n"
    "  --version, --help\n"
    "or:    pleiad-simd --new-authority DIR\n"
    "                     make a development authority with fresh keys, and end\n"
    "or:    pleiad-simd --dir DIR --authority DIR --reseal VAULT --builds FILE --to HEX\n"
    "                     seal a vault's directory for the build with this measurement, and end\n"
    "\nmore: man pleiad-simd\n";

enum {
    O_DIR = 1,
    O_AUTHORITY,
    O_SOCKET,
    O_QUOTE_MS,
    O_TCB_STATUS,
    O_CPUSVN,
    O_FMSPC,
    O_DEBUG,
    O_REVOKED,
    O_TIMER,
    O_READY_FD,
    O_NEW_AUTHORITY,
    O_RESEAL,
    O_BUILDS,
    O_TO,
    O_VERSION,
    O_HELP,
};

static const struct option options[] = {
    {"dir", required_argument, NULL, O_DIR},
    {"authority", required_argument, NULL, O_AUTHORITY},
    {"socket", required_argument, NULL, O_SOCKET},
    {"quote-ms", required_argument, NULL, O_QUOTE_MS},
    {"tcb-status", required_argument, NULL, O_TCB_STATUS},
    {"cpusvn", required_argument, NULL, O_CPUSVN},
    {"fmspc", required_argument, NULL, O_FMSPC},
    {"debug", no_argument, NULL, O_DEBUG},
    {"revoked", no_argument, NULL, O_REVOKED},
    {"trusted-timer", no_argument, NULL, O_TIMER},
    {"ready-fd", required_argument, NULL, O_READY_FD},
    {"new-authority", required_argument, NULL, O_NEW_AUTHORITY},
    {"reseal", required_argument, NULL, O_RESEAL},
    {"builds", required_argument, NULL, O_BUILDS},
    {"to", required_argument, NULL, O_TO},
    {"version", no_argument, NULL, O_VERSION},
    {"help", no_argument, NULL, O_HELP},
    {0},
};

static bool number(const char *text, long max, long *out)
{
    char *end = NULL;
    *out = *text >= '0' && *text <= '9' ? strtol(text, &end, 10) : -1;
    return *out >= 0 && *out <= max && *end == '\0';
}

static bool family(struct pl_machine_config *m, const char *text)
{
    m->has_fmspc = true;
    return pl_unhex(m->fmspc, sizeof(m->fmspc), pl_span_str(text)) == PL_OK;
}

static bool set_number(struct pl_simd_config *c, int option, const char *text)
{
    long v = 0;
    bool ok = number(text, option == O_QUOTE_MS ? PL_SIMD_QUOTE_MS_MAX : 255, &v);
    if (option == O_QUOTE_MS)
        c->quote_ms = (unsigned)v;
    else if (option == O_CPUSVN)
        c->machine.cpu_svn = (int)v;
    else
        c->ready_fd = (int)v;
    return ok;
}

static bool set(struct pl_simd_config *c, int option, const char *text)
{
    switch (option) {
    case O_DIR:
        c->machine.dir = text;
        return true;
    case O_AUTHORITY:
        c->machine.authority = text;
        return true;
    case O_SOCKET:
        c->socket_path = text;
        return true;
    case O_TCB_STATUS:
        c->machine.tcb_status = text;
        return true;
    case O_FMSPC:
        return family(&c->machine, text);
    case O_DEBUG:
        return c->machine.debug = true;
    case O_REVOKED:
        return c->machine.revoked = true;
    case O_TIMER:
        return c->machine.trusted_timer = true;
    case O_QUOTE_MS:
    case O_CPUSVN:
    case O_READY_FD:
        return set_number(c, option, text);
    default:
        return false;
    }
}

static bool set_reseal(struct pl_simd_reseal *r, int option, const char *text)
{
    if (option == O_RESEAL)
        r->vault_dir = text;
    else if (option == O_BUILDS)
        r->builds_file = text;
    else
        return option == O_TO && pl_unhex(r->to, sizeof(r->to), pl_span_str(text)) == PL_OK;
    return true;
}

static pl_err new_authority(const char *dir)
{
    struct pl_crypto *c = NULL;
    int64_t now;
    PL_TRY(pl_clock_wall(&now));
    PL_TRY(pl_crypto_new(&c));
    pl_err e = pl_authority_create(c, dir, now);
    pl_crypto_free(c);
    return e;
}

static int finish(pl_err e)
{
    if (e == PL_OK)
        return 0;
    fprintf(stderr, "pleiad-simd: %s [%s %s:%d]\n", pl_code_text(pl_err_code(e)),
            pl_code_name(pl_err_code(e)), e->file, e->line);
    return 1;
}

static bool names_folder(const char *option, const char *path)
{
    struct stat st;
    if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
        return true;
    fprintf(stderr, "pleiad-simd: %s %s: %s [%s]\n", option, path, pl_code_text(PL_E_FILE_MISSING),
            pl_code_name(PL_E_FILE_MISSING));
    return false;
}

/* Prints the measurement that had sealed the directory. */
static int reseal(const struct pl_simd_config *c, const struct pl_simd_reseal *r)
{
    uint8_t from[32];
    char hex[65];
    if (!r->vault_dir || !r->builds_file || pl_span_zero(PL_ARR(r->to))) {
        fputs("pleiad-simd: --reseal, --builds and --to go together; see pleiad-simd --help\n",
              stderr);
        return 2;
    }
    pl_err e = pl_simd_reseal(from, &c->machine, r);
    if (e != PL_OK)
        return finish(e);
    pl_hex(hex, PL_ARR(from));
    return puts(hex) < 0;
}

/* -1 to go on, or the exit code. */
static int parse(struct pl_simd_config *c, struct pl_simd_reseal *r, int argc, char **argv)
{
    int option;
    while ((option = getopt_long(argc, argv, "", options, NULL)) != -1) {
        if (option == O_HELP || option == O_VERSION) {
            fputs(option == O_HELP ? usage : "pleiad-simd " PL_VERSION " (simulated hardware)\n",
                  stdout);
            return 0;
        }
        if (option == O_NEW_AUTHORITY)
            return finish(new_authority(optarg));
        if (option == '?' || !(set(c, option, optarg) || set_reseal(r, option, optarg))) {
            fputs("pleiad-simd: invalid option; see pleiad-simd --help\n", stderr);
            return 2;
        }
    }
    if (optind != argc || !c->machine.dir || !c->machine.authority) {
        fputs("pleiad-simd: --dir and --authority are needed; see pleiad-simd --help\n", stderr);
        return 2;
    }
    return -1;
}

int main(int argc, char **argv)
{
    static char socket_path[PATH_MAX];
    struct pl_simd_config c = {.machine.cpu_svn = -1, .ready_fd = -1};
    struct pl_simd_reseal r = {0};
    int code = parse(&c, &r, argc, argv);
    if (code >= 0)
        return code;
    if (!names_folder("--dir", c.machine.dir) || !names_folder("--authority", c.machine.authority))
        return 1;
    if (r.vault_dir || r.builds_file || !pl_span_zero(PL_ARR(r.to)))
        return reseal(&c, &r);
    if (!c.socket_path) {
        snprintf(socket_path, sizeof(socket_path), "%s/simd.sock", c.machine.dir);
        c.socket_path = socket_path;
    }
    return finish(pl_simd_serve(&c));
}
