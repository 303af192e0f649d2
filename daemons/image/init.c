#include "daemons/image/init.h"
#include "platform/platform.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/reboot.h>
#include <sys/signalfd.h>
#include <sysexits.h>
#include <unistd.h>

enum { RETRY_MS = 10000, EXIT_USAGE = 2, FIXED_OPTIONS = 12 };

static const char *listen_address(const struct settings *s)
{
    const bool ipv6 = s->own.at[0].family == AF_INET6 || s->own.at[1].family == AF_INET6;
    return ipv6 ? "[::]:8443" : "0.0.0.0:8443";
}

/* It returns 0 at once if the TPM is enrolled already. */
static int enrol(struct machine *m)
{
    static const char certificate[] = TPM_CERTIFICATE;
    const char *const argv[] = {"/pleiad-enrold",
                                "--listen",
                                listen_address(&m->settings),
                                "--authority",
                                m->settings.authority,
                                "--certificate",
                                certificate,
                                m->provider ? "--provider" : NULL,
                                m->provider,
                                NULL};
    /* AWS's proof needs a vendor command, which the kernel's resource manager refuses. */
    const int status =
        system_give("/dev/tpm0", VAULT_USER) ? machine_run(m, argv, ROLE_VAULT, -1) : -1;
    return system_give("/dev/tpm0", 0) ? status : -1;
}

static int run_vault(struct machine *m, bool only_check)
{
    const struct settings *s = &m->settings;
    const char *argv[FIXED_OPTIONS + VAULT_OPTIONS_MAX] = {"/pleiad-vaultd",
                                                           "--system",
                                                           "--dir",
                                                           VAULT_DIRECTORY,
                                                           "--listen",
                                                           listen_address(s),
                                                           "--tee",
                                                           m->snp ? "snp" : "tpm",
                                                           s->has_metrics ? "--metrics" : NULL,
                                                           "0.0.0.0:9443"};
    size_t n = 0;
    while (argv[n])
        n++;
    if (only_check)
        argv[n++] = "--check";
    for (size_t i = 0; i < VAULT_OPTIONS_MAX; i++)
        argv[n + i] = s->vault_options[i];
    return machine_run(m, argv, m->snp ? ROLE_SNP_VAULT : ROLE_VAULT, -1);
}

/* Restarts the vault as its systemd unit does, until only an operator can help. */
static void supervise(struct machine *m)
{
    bool enrolled = m->snp;
    while (!m->stopping) {
        const int status = enrolled ? run_vault(m, false) : enrol(m);
        if (status == EXIT_USAGE || status == EX_CONFIG)
            return;
        enrolled |= status == 0;
        /* Each start adds a log segment, so failures must not follow each other quickly. */
        if (status != 0 && status != EX_TEMPFAIL)
            machine_pause(m, RETRY_MS);
    }
}

/* The rest of the environment, including the selection of PCRs, comes from the kernel's command
 * line, which is measured. */
static bool set_environment(void)
{
    return (setenv("PLEIAD_TPM_EVENT_LOG", EVENT_LOG, 1) == 0 &&
            setenv("PLEIAD_TPM_CERTIFICATE", TPM_CERTIFICATE, 1) == 0) ||
           failed("system", "environment", NULL);
}

/* Each image uses one TEE. A cloud's machine may have both, but its SEV-SNP cannot seal a vault. */
static bool find_tee(struct machine *m)
{
    if (m->snp)
        return access("/dev/sev-guest", F_OK) == 0 ||
               failed("tee", "/dev/sev-guest",
                      "launch this image on SEV-SNP, or boot vault.efi with a TPM");
    if (access("/dev/tpmrm0", F_OK) != 0)
        return failed("tee", "/dev/tpmrm0",
                      "give this machine a TPM 2.0, or launch vault-snp.efi on SEV-SNP");
    errno = EINVAL;
    return m->settings.authority ||
           failed("tee", "authority", "copy this line from `pleiad image settings` to vault.conf");
}

static bool prepare(struct machine *m)
{
    if (!set_environment() || !system_prepare())
        return false;
    m->snp = pl_span_is(pl_span_str(getenv("PLEIAD_IMAGE")), "snp");
    m->button = system_power_button();
    if (!configure(m))
        return false;
    const char *address = m->settings.dhcp ? m->dhcp.address : m->settings.own.at[0].text;
    if (!relay_start(&m->settings, address))
        return false;
    pl_event(PL_LOG_INFO, "image", "commit", getenv("PLEIAD_COMMIT"), "address", address, NULL);
    /* The data disk is mounted only after every setting has been checked. */
    return system_close() && find_tee(m) && run_vault(m, true) == 0 && disks_mount_data(m);
}

int main(int argc, char **argv)
{
    static struct machine m = {.button = -1};
    sigset_t signals;
    if (strcmp(argv[0], "/sbin/poweroff") == 0) /* the kernel runs this link for Hyper-V */
        return kill(1, SIGTERM) != 0;
    if (getpid() != 1) {
        const int code = settings_read(&m.settings, argc, argv);
        return code < 0 ? 0 : code;
    }
    sigemptyset(&signals);
    sigaddset(&signals, SIGCHLD);
    sigaddset(&signals, SIGTERM);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    m.signals = signalfd(-1, &signals, SFD_CLOEXEC);
    if (prepare(&m))
        supervise(&m);
    if (!m.stopping)
        pl_event(PL_LOG_ERROR, "halted", "text", "correct the error above, and restart the machine",
                 NULL);
    while (!m.stopping)
        machine_wait(&m, TICK_MS);
    pl_event(PL_LOG_INFO, "power-off", NULL);
    relay_stop();
    sync();
    (void)umount("/data");
    return reboot(RB_POWER_OFF);
}
