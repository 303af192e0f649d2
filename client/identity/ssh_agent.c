/* A key in an ssh-agent (draft-ietf-sshm-ssh-agent). Each request has a connection of its own, so
 * that threads need no lock and the agent may restart. */
#include "client/base/ssh.h"
#include "client/identity/identity.h"
#include "platform/unix.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
    REQUEST_IDENTITIES = 11,
    IDENTITIES_ANSWER = 12,
    SIGN_REQUEST = 13,
    SIGN_RESPONSE = 14,
    MESSAGE_MAX = 256 * 1024, /* OpenSSH's limit */
    KEY_BLOB_MAX = 128,
    LIST_WAIT_S = 10,
    SIGN_WAIT_S = 60, /* the agent may ask its user to confirm */
};

struct agent_key {
    struct pl_pub pub;
    char path[]; /* of the agent's socket */
};

static bool send_all(int fd, struct pl_span bytes)
{
    for (size_t done = 0; done < bytes.n;) {
        const ssize_t n = send(fd, bytes.p + done, bytes.n - done, MSG_NOSIGNAL);
        if (n < 0 && errno != EINTR)
            return false;
        done += n > 0 ? (size_t)n : 0;
    }
    return true;
}

static bool receive_all(int fd, uint8_t *out, size_t size)
{
    for (size_t done = 0; done < size;) {
        const ssize_t n = recv(fd, out + done, size - done, 0);
        if (n == 0 || (n < 0 && errno != EINTR))
            return false;
        done += n > 0 ? (size_t)n : 0;
    }
    return true;
}

static pl_err exchange(struct pl_wr *out, const char *path, struct pl_span request, unsigned wait_s)
{
    const int fd PL_CLEANUP(pl_fd_cleanup) = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const struct timeval wait = {.tv_sec = wait_s};
    uint8_t length[4];
    struct pl_wr w = pl_wr_fixed(length, sizeof(length));
    pl_wr_be32(&w, (uint32_t)request.n);
    PL_REQUIRE(fd >= 0 && setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &wait, sizeof(wait)) == 0 &&
                   setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &wait, sizeof(wait)) == 0 &&
                   pl_unix_connect(fd, path) == 0,
               SSH_AGENT);
    PL_REQUIRE(send_all(fd, PL_ARR(length)) && send_all(fd, request) &&
                   receive_all(fd, length, sizeof(length)),
               SSH_AGENT);
    struct pl_rd r = pl_rd(PL_ARR(length));
    const size_t n = pl_rd_be32(&r);
    uint8_t *answer = n && n <= MESSAGE_MAX ? pl_wr_take(out, n) : NULL;
    PL_REQUIRE(answer && receive_all(fd, answer, n), SSH_AGENT);
    return PL_OK;
}

static pl_err sign(void *state, uint8_t out[static 64], struct pl_span message)
{
    const struct agent_key *key = state;
    const struct pl_type_row *row = pl_identity_row(&key->pub);
    struct pl_wr request PL_CLEANUP(pl_wr_free) = pl_wr_heap(MESSAGE_MAX);
    struct pl_wr answer PL_CLEANUP(pl_wr_free) = pl_wr_heap(MESSAGE_MAX);
    uint8_t mem[KEY_BLOB_MAX];
    struct pl_wr blob = pl_wr_fixed(mem, sizeof(mem));
    struct pl_sshsig signature = {0};
    pl_ssh_write_key(&blob, row, key->pub.raw);
    pl_wr_u8(&request, SIGN_REQUEST);
    pl_wr_vec(&request, pl_wr_span(&blob));
    pl_wr_vec(&request, message);
    pl_wr_be32(&request, 0); /* flags */
    PL_REQUIRE(!request.bad, SSH_AGENT_SIZE);
    PL_TRY(exchange(&answer, key->path, pl_wr_span(&request), SIGN_WAIT_S));
    struct pl_rd r = pl_rd(pl_wr_span(&answer));
    PL_REQUIRE(pl_rd_u8(&r) == SIGN_RESPONSE, SSH_AGENT_KEY);
    PL_REQUIRE(pl_ssh_read_signature(&signature, row, pl_rd_vec(&r, MESSAGE_MAX)) == PL_OK,
               SSH_AGENT);
    memcpy(out, signature.signature, row->signature_n);
    return PL_OK;
}

/* The fingerprint is "SHA256:" and base64, as `ssh-add -l` prints it. */
static bool has_fingerprint(struct pl_crypto *c, struct pl_span blob, const char *fingerprint)
{
    uint8_t digest[PL_SHA256_BYTES];
    struct pl_wr wanted PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_HSM_PATH_SIZE);
    return pl_decode_base64(&wanted, pl_span_str(strchr(fingerprint, ':') + 1)) &&
           pl_sha256_one(c, digest, blob) == PL_OK &&
           pl_span_eq(pl_wr_span(&wanted), PL_ARR(digest));
}

static pl_err find_key(struct agent_key *key, const char *fingerprint)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_wr answer PL_CLEANUP(pl_wr_free) = pl_wr_heap(MESSAGE_MAX);
    uint8_t mem[KEY_BLOB_MAX], request[] = {REQUEST_IDENTITIES};
    struct pl_wr wanted = pl_wr_fixed(mem, sizeof(mem));
    if (!fingerprint)
        pl_ssh_write_key(&wanted, pl_identity_row(&key->pub), key->pub.raw);
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_hsm_explain(exchange(&answer, key->path, PL_ARR(request), LIST_WAIT_S),
                          "SSH_AUTH_SOCK is %s", key->path));
    struct pl_rd r = pl_rd(pl_wr_span(&answer));
    PL_REQUIRE(pl_rd_u8(&r) == IDENTITIES_ANSWER, SSH_AGENT);
    for (uint32_t left = pl_rd_be32(&r); left && !r.bad; left--) {
        const struct pl_span blob = pl_rd_vec(&r, MESSAGE_MAX);
        (void)pl_rd_vec(&r, MESSAGE_MAX); /* the comment */
        if (fingerprint ? !has_fingerprint(c, blob, fingerprint)
                        : !pl_span_eq(blob, pl_wr_span(&wanted)))
            continue;
        if (pl_identity_from_ssh(&key->pub, blob))
            return PL_OK;
        return pl_hsm_explain(PL_FAIL(KEY_FORMAT),
                              "an OpenSSH key must be ssh-ed25519 or ecdsa-sha2-nistp256");
    }
    PL_REQUIRE(!r.bad, SSH_AGENT);
    return PL_FAIL(SSH_AGENT_KEY);
}

pl_err pl_ssh_agent_open(struct pl_key_holder *out, struct pl_pub *pub, const char *fingerprint,
                         const char *name)
{
    const char *path = getenv("SSH_AUTH_SOCK") ?: "";
    struct agent_key *key = malloc(sizeof(*key) + strlen(path) + 1);
    PL_REQUIRE(key, NO_MEMORY);
    key->pub = *pub;
    memcpy(key->path, path, strlen(path) + 1);
    *out = (struct pl_key_holder){.sign = sign, .close = free, .state = key, .hashes = true};
    if (!*path)
        return pl_identity_refuse(PL_FAIL(SSH_AGENT), name,
                                  "it names a public key, and SSH_AUTH_SOCK is not set");
    pl_hsm_enter();
    const pl_err e = find_key(key, fingerprint);
    *pub = key->pub;
    return e == PL_OK ? e : pl_identity_refuse(e, name, pl_hsm_detail());
}
