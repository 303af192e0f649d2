/* Preloaded into commands, it appends a line to the file $COUNTED for each start, connection,
 * received roster and verified P-256 signature. A line begins with the process's id. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <arpa/inet.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/ec.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#define EXPORT     __attribute__((visibility("default")))
#define NEXT(name) (__extension__((typeof(&(name)))dlsym(RTLD_NEXT, #name)))

static const char *log_path;

/* The simulator does not see these system calls, so counting does not change a run. */
static void count(const char *kind, const char *first, const char *second)
{
    char line[512];
    const int n = snprintf(line, sizeof(line), "%d %s %.200s %.200s\n", getpid(), kind, first, second);
    const long fd = syscall(SYS_openat, AT_FDCWD, log_path, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd < 0 || syscall(SYS_write, fd, line, n) != n || syscall(SYS_close, fd) != 0)
        abort();
}

/* Some commands go on in a program of their own. */
static bool is_command(const char *program)
{
    return !strcmp(program, "pleiad") || !strcmp(program, "pleiad-agent") ||
           !strcmp(program, "pleiad-console");
}

__attribute__((constructor)) static void begin(int n, char **words)
{
    if (n < 2 || !is_command(program_invocation_short_name))
        return;
    log_path = getenv("COUNTED");
    if (log_path)
        count("starts", words[1], n > 2 ? words[2] : "");
}

EXPORT int connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t n)
{
    const int result = NEXT(connect)(fd, address, n), error = errno;
    char port[8];
    if (log_path && address.__sockaddr__->sa_family == AF_INET &&
        (result == 0 || error == EINPROGRESS)) {
        (void)snprintf(port, sizeof(port), "%u", ntohs(address.__sockaddr_in__->sin_port));
        count("connects", port, "");
    }
    errno = error;
    return result;
}

EXPORT int SSL_read_ex(SSL *ssl, void *out, size_t cap, size_t *out_n)
{
    static const char rosters[] = "{\"rosters\":[{";
    const int result = NEXT(SSL_read_ex)(ssl, out, cap, out_n);
    if (log_path && result == 1 && memmem(out, *out_n, rosters, strlen(rosters)))
        count("receives", "rosters", "");
    return result;
}

EXPORT int ECDSA_do_verify(const unsigned char *digest, int n, const ECDSA_SIG *sig, EC_KEY *key)
{
    const int result = NEXT(ECDSA_do_verify)(digest, n, sig, key);
    char *r = log_path && result == 1 ? BN_bn2hex(ECDSA_SIG_get0_r(sig)) : NULL;
    if (r)
        count("verifies", r, "");
    OPENSSL_free(r);
    return result;
}
