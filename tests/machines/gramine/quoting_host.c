/* usage: quoting_host [ARGUMENT...], started by `pleiad sim run`, with a script in ENCLAVE.
 *
 * gramine-direct has no /dev/attestation. This program makes a folder beside the script, and runs
 * the script there with the arguments. It fills that folder's `attestation` with the simulator's
 * measurement, sealing key and quotes, for the manifest to mount. It passes SIGTERM on, and exits
 * with the script's status.
 *
 * A quote must be made between the write of user_report_data and the read of `quote`. This program
 * holds a lease on `quote`, so the kernel delays the enclave's open until the quote is written. */
#include "platform/sim/backend.h"

#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { TARGET_INFO_BYTES = 512, REPORT_BYTES = 432, MRENCLAVE = 64, MRSIGNER = 128 };
enum { KEY_BYTES = 16, QUOTE_MS = 30000 };

static struct pl_tee_device *simulator;

static void put(const char *name, const void *bytes, size_t n)
{
    const int fd = open(name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    PL_ASSERT(fd >= 0 && write(fd, bytes, n) == (ssize_t)n && close(fd) == 0);
}

static void put_constant_files(void)
{
    const struct pl_tee_self *self = pl_tee_self(simulator);
    const uint8_t zeros[TARGET_INFO_BYTES] = {0};
    uint8_t report[REPORT_BYTES] = {0};
    uint8_t key[PL_TEE_SEAL_KEY_BYTES];
    memcpy(report + MRENCLAVE, self->measurement[0].bytes, self->measurement[0].n);
    memcpy(report + MRSIGNER, self->measurement[1].bytes, self->measurement[1].n);
    PL_ASSERT(pl_tee_seal_key(simulator, key, PL_LIT("mrenclave"), "") == PL_OK);
    PL_ASSERT(mkdir("keys", 0700) == 0);
    put("keys/_sgx_mrenclave", key, KEY_BYTES);
    put("attestation_type", "dcap", strlen("dcap"));
    put("my_target_info", zeros, TARGET_INFO_BYTES);
    put("target_info", zeros, TARGET_INFO_BYTES);
    put("user_report_data", zeros, PL_TEE_REPORT_DATA_BYTES);
    put("report", report, sizeof(report));
    put(strrchr(PL_SIM_GRAMINE_MARK, '/') + 1, "", 0);
}

/* Replaces `quote` with an empty file, and returns a descriptor that holds a lease on that. */
static int lease_next_quote(void)
{
    const int fd = open("next", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    PL_ASSERT(fd >= 0 && fcntl(fd, F_SETLEASE, F_WRLCK) == 0 && rename("next", "quote") == 0);
    return fd;
}

/* Fills the file that the enclave is opening, lets it go on, and returns the next lease. */
static int answer(int leased)
{
    uint8_t data[PL_TEE_REPORT_DATA_BYTES];
    struct pl_wr quote PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_TEE_EVIDENCE_MAX);
    const int fd = open("user_report_data", O_RDONLY | O_CLOEXEC);
    PL_ASSERT(fd >= 0 && read(fd, data, sizeof(data)) == sizeof(data) && close(fd) == 0);
    PL_ASSERT(pl_tee_evidence(simulator, &quote, data, QUOTE_MS) == PL_OK);
    PL_ASSERT(write(leased, quote.p, quote.n) == (ssize_t)quote.n);
    const int next = lease_next_quote();
    PL_ASSERT(close(leased) == 0);
    return next;
}

static pid_t start(char **argv, const sigset_t *blocked)
{
    const pid_t child = fork();
    PL_ASSERT(child >= 0);
    if (child > 0)
        return child;
    PL_ASSERT(prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == 0);
    PL_ASSERT(sigprocmask(SIG_UNBLOCK, blocked, NULL) == 0 && chdir("..") == 0);
    execv(argv[0], argv);
    _exit(127);
}

int main(int argc, char **argv)
{
    char folder[PATH_MAX];
    sigset_t awaited;
    int status = 0;
    argv[0] = getenv("ENCLAVE");
    PL_ASSERT(argc > 0 && argv[0] && argv[0][0] == '/' && pl_tee_open(&simulator, "sim") == PL_OK);
    (void)snprintf(folder, sizeof(folder), "%s.XXXXXX", argv[0]);
    PL_ASSERT(mkdtemp(folder) && chdir(folder) == 0);
    PL_ASSERT(mkdir("attestation", 0700) == 0 && chdir("attestation") == 0);
    put_constant_files();

    sigemptyset(&awaited);
    sigaddset(&awaited, SIGIO);
    sigaddset(&awaited, SIGTERM);
    sigaddset(&awaited, SIGCHLD);
    PL_ASSERT(sigprocmask(SIG_BLOCK, &awaited, NULL) == 0);
    int leased = lease_next_quote();
    const pid_t child = start(argv, &awaited);
    while (waitpid(child, &status, WNOHANG) == 0) {
        const int number = sigwaitinfo(&awaited, NULL);
        if (number == SIGIO)
            leased = answer(leased);
        else if (number == SIGTERM)
            kill(child, SIGTERM);
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}
