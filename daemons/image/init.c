#include "daemons/image/init.h"
#include "platform/platform.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/reboot.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

enum { TICK_MS = 10000, RETRY_MS = 10000, STOP_MS = 20000, EXIT_USAGE = 2, FIXED_OPTIONS = 12 };

struct machine {
    struct settings settings;
    bool snp;
    int children, button; /* descriptors */
    bool stopping;        /* the power button was pressed */
};

/* Waits for at most this long, or until a child ends or the power button is pressed. */
static void wait_for_event(struct machine *m, int64_t ms)
{
    struct pollfd fds[] = {{.fd = m->children, .events = POLLIN},
                           {.fd = m->stopping ? -1 : m->button, .events = POLLIN}};
    struct signalfd_siginfo info;
    clock_follow_host();
    if (poll(fds, 2, (int)ms) <= 0)
        return;
    m->stopping |= (fds[1].revents & POLLIN) != 0;
    if (fds[0].revents && read(m->children, &info, sizeof(info)) < 0)
        failed("system", "signals", NULL);
}

/* Runs a program to its end. Returns its exit status, or -1 if it has none. */
static int run(struct machine *m, const char *const *argv)
{
    char *const *arguments = NULL;
    memcpy(&arguments, &argv, sizeof(argv)); /* execv's type lacks a const */
    const pid_t pid = system_spawn(arguments, m->snp);
    int64_t kill_at = 0;
    int status = 0;
    if (pid < 0)
        return -1;
    while (waitpid(pid, &status, WNOHANG) == 0) {
        if (m->stopping && (!kill_at || pl_clock_mono_ms() >= kill_at)) {
            kill(pid, kill_at ? SIGKILL : SIGTERM);
            kill_at = pl_clock_mono_ms() + STOP_MS;
        }
        wait_for_event(m, TICK_MS);
    }
    if (WIFEXITED(status))
        return WEXITSTATUS(status);
    pl_event(PL_LOG_ERROR, "killed", "what", argv[0], "signal", pl_num((uint64_t)WTERMSIG(status)),
             NULL);
    return -1;
}

static const char *listen_address(const struct settings *s)
{
    return s->own.n == 1 && s->own.at[0].family == AF_INET ? "0.0.0.0:8443" : "[::]:8443";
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
                                NULL};
    return run(m, argv);
}

static int serve(struct machine *m)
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
    for (size_t i = 0; i < VAULT_OPTIONS_MAX; i++)
        argv[n + i] = s->vault_options[i];
    return run(m, argv);
}

/* Each start adds a log segment, so failures must not follow each other quickly. */
static void pause_before_retry(struct machine *m)
{
    const int64_t end = pl_clock_mono_ms() + RETRY_MS;
    for (int64_t left = RETRY_MS; left > 0 && !m->stopping; left = end - pl_clock_mono_ms())
        wait_for_event(m, left);
}

/* Restarts the vault as its systemd unit does, until only an operator can help. */
static void supervise(struct machine *m)
{
    bool enrolled = m->snp;
    while (!m->stopping) {
        const int status = enrolled ? serve(m) : enrol(m);
        if (status == EXIT_USAGE || status == EX_CONFIG)
            return;
        enrolled |= status == 0;
        if (status != 0 && status != EX_TEMPFAIL)
            pause_before_retry(m);
    }
}

/* The rest of the environment comes from the kernel's command line, which is measured.
 *
 * These PCRs depend on the image alone, so tools/image/predict.c can compute them. Those of the
 * firmware would add nothing, because whoever supplies it also runs the virtual TPM. */
static bool set_environment(void)
{
    return (setenv("PLEIAD_TPM_PCRS", "4,9,11,12", 1) == 0 &&
            setenv("PLEIAD_TPM_CERTIFICATE", TPM_CERTIFICATE, 1) == 0) ||
           failed("system", "environment", NULL);
}

static bool find_tee(struct machine *m)
{
    m->snp = access("/dev/sev-guest", F_OK) == 0;
    if (m->snp)
        return true;
    if (access("/dev/tpmrm0", F_OK) != 0)
        return failed("tee", "/dev/tpmrm0", "give this machine a TPM 2.0, or launch it on SEV-SNP");
    errno = EINVAL;
    return m->settings.authority ||
           failed("tee", "authority", "copy this line from `pleiad image settings` to vault.conf");
}

static bool prepare(struct machine *m)
{
    char *argv[] = {"pleiad-init", "--settings", SETTINGS_FILE, NULL};
    if (!set_environment() || !system_prepare())
        return false;
    m->button = system_power_button();
    if (!disks_copy_settings() || settings_read(&m->settings, 3, argv) >= 0 ||
        !network_start(&m->settings) || !relay_start(&m->settings))
        return false;
    pl_event(PL_LOG_INFO, "image", "commit", getenv("PLEIAD_COMMIT"), "address",
             m->settings.own.at[0].text, NULL);
    return system_close() && find_tee(m) && disks_mount_data();
}

int main(int argc, char **argv)
{
    static struct machine m = {.button = -1};
    sigset_t children;
    if (getpid() != 1) {
        const int code = settings_read(&m.settings, argc, argv);
        return code < 0 ? 0 : code;
    }
    sigemptyset(&children);
    sigaddset(&children, SIGCHLD);
    sigprocmask(SIG_BLOCK, &children, NULL);
    m.children = signalfd(-1, &children, SFD_CLOEXEC);
    if (prepare(&m))
        supervise(&m);
    if (!m.stopping)
        pl_event(PL_LOG_ERROR, "halted", "text", "correct the error above, and restart the machine",
                 NULL);
    while (!m.stopping)
        wait_for_event(&m, TICK_MS);
    pl_event(PL_LOG_INFO, "power-off", NULL);
    relay_stop();
    sync();
    (void)umount("/data");
    return reboot(RB_POWER_OFF);
}
