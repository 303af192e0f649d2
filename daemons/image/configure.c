/* Takes the settings from the boot disk or from the provider, and starts the network. */
#include "daemons/image/helpers/response.h"
#include "daemons/image/init.h"

#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sysexits.h>
#include <unistd.h>

enum { FETCH_AGAIN_MS = 5000, READY_ATTEMPTS = 6 };

static bool start_card(struct machine *m)
{
    struct patience patience = {.event = "network",
                                .text = "waiting for a virtio, ENA, gVNIC or Hyper-V network card"};
    while (!if_nametoindex(NETWORK_CARD))
        if (!machine_wait_more(m, &patience))
            return false;
    return network_bring_up();
}

static bool obtain_lease(struct machine *m)
{
    struct patience patience = {
        .event = "dhcp",
        .text = "waiting for a lease; without a DHCP server, set `address` in vault.conf"};
    errno = EINVAL;
    if (m->snp) /* its host is not trusted, so it has as little code as possible */
        return failed(
            "network", "address",
            "vault-snp.efi has no DHCP client; set this in a vault.conf on the boot disk");
    if (!dhcp_start(&m->dhcp))
        return false;
    while (!m->dhcp.lease.address)
        if (!machine_wait_more(m, &patience))
            return false;
    return true;
}

/* Runs pleiad-fetch, whose output fits into a pipe, and stores that in `file` unless it is NULL.
 * Returns 0, EX_CONFIG, or another status if the failure may be temporary. */
static int fetch(struct machine *m, const char *task, const char *address, const char *file)
{
    const char *const argv[] = {"/pleiad-fetch", task, address, NULL};
    char text[FETCHED_SETTINGS_BYTES + 1] = "";
    int ends[2];
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
        failed("system", argv[0], NULL);
        return EX_TEMPFAIL;
    }
    const int status = machine_run(m, argv, ROLE_FETCH, ends[1]);
    const ssize_t n = read(ends[0], text, FETCHED_SETTINGS_BYTES);
    close(ends[0]);
    close(ends[1]);
    if (status == 0)
        return !file || put_file(file, pl_span(text, n > 0 ? (size_t)n : 0)) ? 0 : EX_CONFIG;
    pl_event(status == EX_CONFIG ? PL_LOG_ERROR : PL_LOG_WARN, "metadata", "what", task, "address",
             address, "text", text, NULL);
    return status;
}

/* Azure restarts a new machine that does not report. An existing vault must start regardless. */
static void report_ready(struct machine *m, const struct provider *p)
{
    for (unsigned i = 0; p->wire_server && i < READY_ATTEMPTS; i++) {
        const int status = fetch(m, "azure-ready", p->wire_server, NULL);
        if (status == 0 || status == EX_CONFIG || !machine_pause(m, FETCH_AGAIN_MS))
            return;
    }
}

static bool read_settings(struct machine *m, bool fetched)
{
    char *argv[] = {"pleiad-init", "--settings", SETTINGS_FILE, NULL};
    struct settings next = {.dhcp = fetched};
    if (settings_read(&next, 3, argv) >= 0)
        return false;
    m->settings = next;
    return true;
}

static bool from_disk(struct machine *m, const struct provider *p)
{
    if (!read_settings(m, false) || !start_card(m) || (m->settings.dhcp && !obtain_lease(m)) ||
        !network_apply_settings(&m->settings))
        return false;
    report_ready(m, p);
    return true;
}

/* The report comes first, so that a machine with bad settings stays up and shows its console. */
static bool from_provider(struct machine *m, const struct provider *p)
{
    int status = 0;
    if (!start_card(m) || !obtain_lease(m))
        return false;
    report_ready(m, p);
    while ((status = fetch(m, p->name, p->metadata, SETTINGS_FILE)) != 0)
        if (status == EX_CONFIG || !machine_pause(m, FETCH_AGAIN_MS))
            return false;
    pl_event(PL_LOG_INFO, "settings", "from", p->name, "address", p->metadata, NULL);
    return read_settings(m, true) && network_apply_settings(&m->settings);
}

bool configure(struct machine *m)
{
    struct provider p = {0};
    if (!provider_find(&p) || !disks_copy_settings(m))
        return false;
    m->provider = p.name;
    if (access(SETTINGS_FILE, F_OK) == 0)
        return from_disk(m, &p);
    if (p.name)
        return from_provider(m, &p);
    return failed(
        "disk", "/boot/vault.conf",
        "outside AWS, Google Cloud and Azure, write this file as pleiad-image(1) describes");
}
