/* vault.conf. The operator is part of the vault's evidence. No other setting affects what the vault
 * permits, so none is measured, and all vaults of one image have the same measurement. */
#include "attest/entry.h"
#include "daemons/image/init.h"
#include "daemons/common/service.h"
#include "platform/input/input.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

enum {
    IPV4_BITS = 32,
    IPV6_BITS = 128,
    DIGEST_BYTES = 32,
    ADVERTISED_MAX = 8,
    ENTRY_LABELS_MAX = 16
};

static struct pl_dopt opts[] = {
    {"operator", "DIGEST", "the team or operator, from `pleiad image settings`", NULL, false},
    {"authority", "DIGEST", "who may enrol the TPM, from the same command", NULL, false},
    {"address", "ADDRESS/PREFIX,...", "an IPv4 address, an IPv6 address or both; otherwise DHCP",
     NULL, false},
    {"gateway", "ADDRESS,...", "the default routers", NULL, false},
    {"dns", "ADDRESS,...", "name servers", NULL, false},
    {"mtu", "BYTES", "the network's MTU", NULL, false},
    {"log", "ADDRESS,...", "syslog servers, over UDP", NULL, false},
    {"log-port", "PORT", "their port", "514", false},
    {"metrics-from", "ADDRESS,...", "IPv4 addresses that may read port 9443", NULL, false},
    {"workers", "N", "as in pleiad-vaultd(8)", NULL, false},
    {"allowed-rate", "N", "as in pleiad-vaultd(8)", NULL, false},
    {"rate", "N", "as in pleiad-vaultd(8)", NULL, false},
    {"work-rate", "UNITS", "as in pleiad-vaultd(8)", NULL, false},
    {"advertise", "HOST:PORT,...", "as in pleiad-vaultd(8)", NULL, false},
    {"label", "NAME=VALUE,...", "as in pleiad-vaultd(8)", NULL, false},
    {"registry", "HOST:PORT", "as in pleiad-vaultd(8)", NULL, false},
    PL_SERVICE_OPTS,
    {NULL, NULL, NULL, NULL, false},
};

static const char *const vault_options[] = {"--operator",     "--metrics-from", "--workers",
                                            "--allowed-rate", "--rate",         "--work-rate",
                                            "--advertise",    "--label",        "--registry"};
enum { PASSED_ON = sizeof(vault_options) / sizeof(*vault_options) };
static_assert(2 * PASSED_ON < VAULT_OPTIONS_MAX, "each needs room for its value");

static bool refuse(const char *name, const char *problem)
{
    const char *file = pl_daemon_opt(opts, "settings");
    (void)fprintf(stderr, "pleiad-init: %s: %s: %s\n", file ? file : "options", name, problem);
    return false;
}

static bool parse_address(struct address *out, struct pl_span text, bool with_prefix)
{
    const uint8_t *slash = memchr(text.p, '/', text.n);
    const size_t n = slash ? (size_t)(slash - text.p) : text.n;
    uint64_t prefix = 0;
    if (n >= sizeof(out->text) || with_prefix != (slash != NULL))
        return false;
    memcpy(out->text, text.p, n);
    out->family = strchr(out->text, ':') ? AF_INET6 : AF_INET;
    if (slash && (pl_undecimal(&prefix, pl_span(slash + 1, text.n - n - 1)) != PL_OK ||
                  prefix == 0 || prefix > (out->family == AF_INET ? IPV4_BITS : IPV6_BITS)))
        return false;
    out->prefix = (unsigned)prefix;
    return inet_pton(out->family, out->text, &out->v6) == 1;
}

static bool read_addresses(struct addresses *out, const char *name, bool with_prefix)
{
    static const char separators[] = ", \t";
    const char *text = pl_daemon_opt(opts, name);
    while (text && *(text += strspn(text, separators))) {
        const size_t n = strcspn(text, separators);
        if (out->n == ADDRESSES_MAX)
            return refuse(name, "give at most three addresses");
        if (!parse_address(&out->at[out->n++], pl_span(text, n), with_prefix))
            return refuse(name, with_prefix
                                    ? "write each with its prefix length, such as 192.0.2.1/24"
                                    : "write numeric addresses without a port, such as 192.0.2.1");
        text += n;
    }
    return true;
}

static bool one_of_each_family(const struct addresses *list, const char *name)
{
    return list->n < 2 || (list->n == 2 && list->at[0].family != list->at[1].family) ||
           refuse(name, "give at most one IPv4 and one IPv6 address");
}

static bool has_ipv4(const struct addresses *list)
{
    return list->at[0].family == AF_INET || list->at[1].family == AF_INET;
}

static bool choose_dhcp(struct settings *out)
{
    static const char problem[] =
        "this machine gets its IPv4 address and routes by DHCP; remove this IPv4 address, or set "
        "`address` in a vault.conf on the boot disk";
    out->dhcp |= out->own.n == 0;
    if (out->dhcp && has_ipv4(&out->own))
        return refuse("address", problem);
    return !out->dhcp || !has_ipv4(&out->gateways) || refuse("gateway", problem);
}

static bool read_network(struct settings *out)
{
    return read_addresses(&out->own, "address", true) && one_of_each_family(&out->own, "address") &&
           read_addresses(&out->gateways, "gateway", false) &&
           one_of_each_family(&out->gateways, "gateway") && choose_dhcp(out) &&
           read_addresses(&out->dns, "dns", false) && read_addresses(&out->log, "log", false);
}

static bool check_digest(const char *name, bool required)
{
    const char *text = pl_daemon_opt(opts, name);
    uint8_t digest[DIGEST_BYTES];
    const bool valid =
        text ? pl_unhex(digest, sizeof(digest), pl_span_str(text)) == PL_OK : !required;
    return valid || refuse(name, "copy this line from `pleiad image settings`");
}

static bool is_list(const char *name, size_t max, bool (*is_valid)(struct pl_span))
{
    const char *rest = pl_daemon_opt(opts, name);
    struct pl_span item;
    for (size_t n = 0; rest && *rest && pl_text_item(&item, &rest, ","); n++)
        if (n == max || !is_valid(item))
            return false;
    return true;
}

/* pleiad-vaultd would refuse these only once it has joined a constellation. */
static bool check_registry_entry(void)
{
    if (!is_list("advertise", ADVERTISED_MAX, pl_endpoint_ok))
        return refuse("advertise", "give at most eight of HOST:PORT, with commas and no spaces");
    return !pl_daemon_opt(opts, "advertise") || is_list("label", ENTRY_LABELS_MAX, pl_label_ok) ||
           refuse("label", "give at most sixteen of name=value, with commas and no spaces");
}

/* pleiad-vaultd would refuse these only after the enrolment. */
static bool check_vault_options(void)
{
    bool ok = true;
    if (pl_daemon_opt(opts, "workers"))
        (void)pl_daemon_number(opts, "workers", 1, PL_SERVICE_WORKERS_MAX, &ok);
    return (ok || refuse("workers", "correct or remove this line")) &&
           (pl_metrics_allow(pl_daemon_opt(opts, "metrics-from")) ||
            refuse("metrics-from", "list single addresses, not names or networks"));
}

int settings_read(struct settings *out, int argc, char **argv)
{
    static const struct pl_service_default no_defaults[] = {{NULL, PL_NO_FOLDER, NULL}};
    static const struct pl_service_info info = {
        "pleiad-init", "the first process of the vault image; elsewhere it only checks settings",
        "vault.conf", no_defaults};
    const int done = pl_service_args(opts, &info, argc, argv);
    if (done >= 0)
        return done;
    bool ok = check_digest("operator", true) && check_digest("authority", false) &&
              read_network(out) && check_vault_options() && check_registry_entry();
    if (pl_daemon_opt(opts, "mtu"))
        out->mtu = (unsigned)pl_daemon_number(opts, "mtu", MTU_MIN, MTU_MAX, &ok);
    out->log_port = (unsigned)pl_daemon_number(opts, "log-port", 1, UINT16_MAX, &ok);
    out->authority = pl_daemon_opt(opts, "authority");
    out->has_metrics = pl_daemon_opt(opts, "metrics-from") != NULL;
    for (size_t i = 0, n = 0; i < PASSED_ON; i++) {
        const char *value = pl_daemon_opt(opts, vault_options[i] + strlen("--"));
        if (!value)
            continue;
        out->vault_options[n++] = vault_options[i];
        out->vault_options[n++] = value;
    }
    return ok ? -1 : 2;
}
