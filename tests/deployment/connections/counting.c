/* Preloaded into commands, it appends a line to the file $COUNTED for each start, connection,
 * received roster and verified P-256 signature. A vault appends one when it starts to listen. A
 * line begins with the process's id. */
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

enum { DESCRIPTORS = 1024 };

static const char *log_path;
static bool is_counted, is_vault;

/* The simulator does not see these system calls, so counting does not change a run. */
static void count(const char *kind, const char *first, const char *second)
{
    char line[512];
    const int n =
        snprintf(line, sizeof(line), "%d %s %.200s %.200s\n", getpid(), kind, first, second);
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
    log_path = getenv("COUNTED");
    is_counted = log_path && n >= 2 && is_command(program_invocation_short_name);
    is_vault = log_path && strcmp(program_invocation_short_name, "pleiad-vaultd-sim") == 0;
    if (is_counted)
        count("starts", words[1], n > 2 ? words[2] : "");
}

static void count_port(const char *kind, const struct sockaddr_in *address)
{
    char port[8];
    (void)snprintf(port, sizeof(port), "%u", ntohs(address->sin_port));
    count(kind, port, "");
}

/* Where each descriptor is connecting to, until something has been sent on it. */
static struct sockaddr_in connecting[DESCRIPTORS];

EXPORT int connect(int fd, __CONST_SOCKADDR_ARG address, socklen_t n)
{
    if (is_counted && address.__sockaddr__->sa_family == AF_INET && fd < DESCRIPTORS)
        connecting[fd] = *address.__sockaddr_in__;
    return NEXT(connect)(fd, address, n);
}

EXPORT int close(int fd)
{
    if (fd >= 0 && fd < DESCRIPTORS)
        connecting[fd].sin_port = 0;
    return NEXT(close)(fd);
}

EXPORT ssize_t send(int fd, const void *bytes, size_t n, int flags)
{
    const ssize_t sent = NEXT(send)(fd, bytes, n, flags);
    if (sent > 0 && fd < DESCRIPTORS && connecting[fd].sin_port) {
        count_port("connects", &connecting[fd]);
        connecting[fd].sin_port = 0;
    }
    return sent;
}

EXPORT int bind(int fd, __CONST_SOCKADDR_ARG address, socklen_t n)
{
    if (is_vault && address.__sockaddr__->sa_family == AF_INET)
        count_port("listens", address.__sockaddr_in__);
    return NEXT(bind)(fd, address, n);
}

EXPORT int SSL_read_ex(SSL *ssl, void *out, size_t cap, size_t *out_n)
{
    static const char rosters[] = "{\"rosters\":[{";
    const int result = NEXT(SSL_read_ex)(ssl, out, cap, out_n);
    if (is_counted && result == 1 && memmem(out, *out_n, rosters, strlen(rosters)))
        count("receives", "rosters", "");
    return result;
}

EXPORT int ECDSA_do_verify(const unsigned char *digest, int n, const ECDSA_SIG *sig, EC_KEY *key)
{
    const int result = NEXT(ECDSA_do_verify)(digest, n, sig, key);
    char *r = is_counted && result == 1 ? BN_bn2hex(ECDSA_SIG_get0_r(sig)) : NULL;
    if (r)
        count("verifies", r, "");
    OPENSSL_free(r);
    return result;
}
