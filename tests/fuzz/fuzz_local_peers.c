/* What programs and devices on the same machine say: age to its plugin, an ssh-agent, and the Nitro
 * Secure Module. The plugin also reads a file with a passphrase. The first byte selects one. */
#include "fuzz.h"

/* The plugin is one file with a main(). */
int plugin_main(int argc, char **argv);
#define main plugin_main
#include "integrations/age/plugin.c" // NOLINT(bugprone-suspicious-include)
#undef main

#include "client/identity/identity.h"
#include "platform/tee/internal.h"

#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

static struct pl_span said;

/* ---- age ------------------------------------------------------------------------------------- */

FUZZ_DOUBLE(pl_err, pl_hsm_open, (struct pl_hsm * *out, const struct pl_hsm_config *config))
{
    const char *const paths[] = {config->folder, config->anchor, config->app->token};
    (void)out;
    for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++)
        FUZZ_CHECK(!paths[i] || strlen(paths[i]) < said.n);
    return PL_FAIL(FILE_MISSING);
}

static void read_age(struct pl_span in)
{
    static struct session s;
    FILE *const before = stdin;
    said = in;
    s.identities = s.stanzas = 0;
    s.fault = NULL;
    FUZZ_CHECK((stdin = fmemopen((void *)(uintptr_t)in.p, in.n, "r")));
    const bool done = receive(&s);
    fclose(stdin);
    stdin = before;
    for (size_t i = 0; i < s.identities; i++) {
        if (done && !s.fault)
            FUZZ_CHECK(try_identity(&s, (const char *)s.identity[i].p) != PL_OK);
        pl_wr_free(&s.identity[i]);
    }
}

static void read_passphrase_file(struct pl_span in)
{
    char path[32], passphrase[64];
    size_t n = 0;
    const int fd = memfd_create("passphrase", MFD_CLOEXEC);
    FUZZ_CHECK(fd >= 0 && pl_fd_write(fd, in) == PL_OK);
    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    if (read_passphrase(passphrase, sizeof(passphrase), &n, path) == PL_OK)
        FUZZ_CHECK(n <= sizeof(passphrase) && !memchr(passphrase, '\n', n));
    close(fd);
}

/* ---- ssh-agent ------------------------------------------------------------------------------- */

static int far_end = -1;

/* Replaces the socket by one on which the whole answer waits already. */
FUZZ_DOUBLE(int, connect, (int fd, const struct sockaddr *address, socklen_t size))
{
    int end[2];
    (void)address, (void)size;
    FUZZ_CHECK(socketpair(AF_UNIX, SOCK_STREAM, 0, end) == 0 && dup2(end[0], fd) == fd);
    FUZZ_CHECK(pl_fd_write(end[1], said) == PL_OK && shutdown(end[1], SHUT_WR) == 0);
    close(end[0]);
    if (far_end >= 0)
        close(far_end);
    far_end = end[1];
    return 0;
}

/* The input is the answer to each request: for a key by its value or fingerprint, and to sign. */
static void read_ssh_agent(struct pl_span in)
{
    static char variable[] = "SSH_AUTH_SOCK=/nonexistent";
    static const char *const fingerprints[] = {
        NULL, "SHA256:kmYcvdi2GkPeWxB6XLjrZB8JHsy2Hm8luHMFp9GMvqk"};
    static const enum pl_pub_type types[] = {PL_PUB_ED25519, PL_PUB_P256};
    FUZZ_CHECK(putenv(variable) == 0);
    said = pl_span(in.p, in.n < 32 * 1024 ? in.n : 32 * 1024);
    for (size_t i = 0; i < 2; i++) {
        struct pl_pub pub = {.type = types[i]};
        struct pl_key_holder holder;
        uint8_t signature[64];
        if (pl_ssh_agent_open(&holder, &pub, fingerprints[i], "key") == PL_OK)
            FUZZ_CHECK(pub.type == PL_PUB_ED25519);
        FUZZ_CHECK(pl_err_code(holder.sign(holder.state, signature, PL_LIT("m"))) != PL_E_BUG);
        holder.close(holder.state);
    }
}

/* ---- The Nitro Secure Module ----------------------------------------------------------------- */

int __real_access(const char *path, int mode);
FUZZ_DOUBLE(int, access, (const char *path, int mode))
{
    return strcmp(path, "/dev/nsm") == 0 ? 0 : __real_access(path, mode);
}

FUZZ_DOUBLE(pl_err, pl_tee_ioctl, (const char *path, unsigned long request, void *argument))
{
    struct {
        uint64_t request, request_bytes, response, response_bytes;
    } *call = argument;
    (void)path, (void)request;
    if (said.n && said.n <= call->response_bytes)
        memcpy((void *)(uintptr_t)call->response, said.p, said.n);
    call->response_bytes = said.n;
    return PL_OK;
}

static pl_err answer_as_module(struct pl_wr *out, struct pl_span request)
{
    (void)request;
    pl_wr_bytes(out, said);
    return pl_wr_end(out);
}

static void read_nitro(struct pl_span in)
{
    static const struct pl_nsm_channel channel = {"module", answer_as_module};
    static const uint8_t report_data[PL_TEE_REPORT_DATA_BYTES];
    void *device;
    struct pl_wr document PL_CLEANUP(pl_wr_free) = pl_wr_heap(in.n);
    struct pl_tee_self self;
    said = in;
    if (pl_backend_nitro.open(&device, &self) == PL_OK)
        pl_backend_nitro.close(device);
    if (pl_nsm_document(&document, &channel, report_data) == PL_OK)
        FUZZ_CHECK(!document.bad);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct fuzz_parser parsers[] = {{'a', read_age},
                                                 {'p', read_passphrase_file},
                                                 {'s', read_ssh_agent},
                                                 {'n', read_nitro},
                                                 {0}};
    return fuzz_one_of(parsers, data, size);
}
