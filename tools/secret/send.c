/* pleiad secret send and rotate-holders: the holder's side of the shard protocol.
 *
 * The enclave is verified twice. The first connection is closed before the holder confirms and
 * decrypts, which may take any time. The second carries the shard and stays open only briefly. */
#include "tools/secret/internal.h"

#include <fcntl.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

enum { CONNECT_MS = 10000, ANSWER_MS = 60000, NONCE_BYTES = 32 };

struct sender {
    struct tool *t;
    struct pl_ls_bundle *bundle;
    struct secret_trust *trust;
    struct secret_gnupg gnupg;
    char to[300];
    bool lacks_port; /* --to has none, and none has answered yet */
    struct pl_ls_address address;
    int fd;
    struct pl_claims claims;
    uint8_t enclave_key[32], secret[32];
    struct pl_ls_channel channel;
    struct pl_ls_shard shard;
    struct pl_ls_holders new_holders; /* empty unless this is a rotation */
    uint8_t proposal[32];
    struct pl_ls_reply reply;
};

static void sender_free(struct sender *s)
{
    pl_ls_close(&s->fd);
    secret_gnupg_close(&s->gnupg);
    secret_trust_free(&s->trust);
    pl_ls_bundle_free(&s->bundle);
    pl_ls_shard_free(&s->shard);
    pl_ls_holders_free(&s->new_holders);
    pl_ls_reply_free(&s->reply);
    pl_wipe(s, sizeof(*s));
}

static pl_err resolve(struct sender *s, const char *port)
{
    snprintf(s->to, sizeof(s->to), "%s%s", tool_text(s->t, "to"), port);
    return PL_LS_EXPLAIN(pl_ls_address_parse(&s->address, s->to), "%s", s->to);
}

static pl_err prepare(struct sender *s)
{
    const char *colon = strrchr(tool_text(s->t, "to"), ':');
    bool proven = false;
    s->lacks_port = !colon || strchr(colon, ']');
    PL_TRY(secret_trust_load(&s->trust, s->t, tool_text(s->t, "profile")));
    PL_TRY(secret_bundle_load(&s->bundle, &proven, s->t));
    PL_TRY(secret_gnupg_open(&s->gnupg, &s->bundle->holders, tool_text(s->t, "holder")));
    return resolve(s, s->lacks_port ? ":" PL_LS_PORT : "");
}

static pl_err connect_to_enclave(struct sender *s)
{
    const bool may_change_port = s->lacks_port;
    s->lacks_port = false;
    const pl_err e = pl_ls_connect(&s->fd, &s->address, CONNECT_MS);
    if (e == PL_OK || !may_change_port)
        return e;
    pl_ls_close(&s->fd);
    pl_failure_clear();
    PL_TRY(resolve(s, ":" PL_LS_CAUTION_PORT));
    return PL_LS_EXPLAIN(pl_ls_connect(&s->fd, &s->address, CONNECT_MS),
                         "port " PL_LS_PORT " did not answer either");
}

/* Steps 1 and 2. */
static pl_err attest(struct sender *s, struct pl_claims *claims)
{
    struct pl_ls_reply reply PL_CLEANUP(pl_ls_reply_free) = {0};
    struct pl_wr hello PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_FRAME_MAX);
    uint8_t random[NONCE_BYTES];
    char nonce[2 * NONCE_BYTES + 1];
    PL_TRY(pl_entropy(random, sizeof(random)));
    pl_hex(nonce, PL_ARR(random));
    pl_ls_hello_write(&hello, nonce);
    PL_TRY(connect_to_enclave(s));
    PL_TRY(pl_ls_exchange(&reply, s->fd, pl_wr_span(&hello), ANSWER_MS));
    PL_LS_REQUIRE(reply.kind == PL_LS_ATTESTATION, SHARD_MESSAGE, "expected an attestation");
    PL_TRY(secret_verify_session(claims, &reply, s->trust, nonce, s->bundle));
    memcpy(s->enclave_key, reply.key, sizeof(s->enclave_key));
    return PL_OK;
}

static void show_text(FILE *f, const char *name, const char *text)
{
    fprintf(f, "%-13s", name);
    tool_put(f, text);
    fputc('\n', f);
}

static void show_hex(FILE *f, const char *name, struct pl_span value)
{
    char hex[2 * PL_PROFILE_VALUE_BYTES + 1];
    if (value.n > PL_PROFILE_VALUE_BYTES)
        value.n = PL_PROFILE_VALUE_BYTES;
    pl_hex(hex, value);
    show_text(f, name, hex);
}

static void show(FILE *f, const struct sender *s)
{
    show_text(f, "destination", s->to);
    show_text(f, "tee", s->claims.name);
    for (enum pl_claim claim = PL_CLAIM_NONE + 1; claim < PL_CLAIM_COUNT; claim++)
        if (pl_claim_is_measurement(claim) && !pl_span_zero(pl_claim_get(&s->claims, claim)))
            show_hex(f, pl_claim_text(claim), pl_claim_get(&s->claims, claim));
    show_text(f, "bundle", secret_bundle_path(s->t));
    show_hex(f, "bundle hash", PL_ARR(s->bundle->hash));
    show_text(f, "public key", s->bundle->fingerprint);
    show_text(f, "holder", s->bundle->holders.at[s->gnupg.holder]->name);
    if (s->new_holders.n) {
        show_hex(f, "proposal", PL_ARR(s->proposal));
        fprintf(f, "%-13s%zu of %zu\n", "new quorum", s->shard.new_threshold, s->new_holders.n);
    }
    for (size_t i = 0; i < s->new_holders.n; i++)
        show_text(f, "new holder", s->new_holders.at[i]->name);
    fflush(f);
}

static pl_err confirm(const struct sender *s)
{
    char answer[16] = "";
    if (tool_flag(s->t, "yes"))
        return PL_OK;
    int fd PL_CLEANUP(pl_ls_close) = open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY);
    PL_LS_REQUIRE(fd >= 0, SHARD_NOT_CONFIRMED, "there is no terminal to ask on");
    PL_TRY(pl_fd_write(fd, s->new_holders.n
                               ? PL_LIT("Approve these holders with your shard? [y/N] ")
                               : PL_LIT("Send your shard to this enclave? [y/N] ")));
    PL_REQUIRE(read(fd, answer, sizeof(answer) - 1) > 0, SHARD_NOT_CONFIRMED);
    answer[strcspn(answer, "\r\n")] = '\0';
    PL_REQUIRE(strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0, SHARD_NOT_CONFIRMED);
    return PL_OK;
}

/* Whether the signature's key is one that the bundle's copy of the holder's certificate lacks. */
static bool is_from_new_subkey(const struct pl_ls_holder *holder, struct pl_span signature)
{
    struct pl_wr binary PL_CLEANUP(pl_wr_free) = {0};
    struct pl_pgp_issuer issuer;
    if (pl_pgp_dearmor(&binary, signature) != PL_OK ||
        pl_pgp_issuer(&issuer, pl_wr_span(&binary)) != PL_OK)
        return false;
    for (size_t i = 0; i < holder->cert.keys; i++)
        if (strcmp(pl_pgp_key_id_text(&holder->cert.key[i]), issuer.key_id) == 0)
            return false;
    return true;
}

/* Steps 3 and 4. */
static pl_err deliver(struct sender *s)
{
    struct pl_wr payload PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_FRAME_MAX);
    struct pl_wr signature PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_FRAME_MAX);
    struct pl_wr envelope PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_LS_FRAME_MAX);
    struct pl_claims again;
    uint8_t public_key[32];
    PL_TRY(attest(s, &again));
    PL_LS_REQUIRE(pl_claims_same_instance(&s->claims, &again), ENCLAVE_BINDING,
                  "a different enclave answered from the one that was shown");
    PL_TRY(pl_entropy(s->secret, sizeof(s->secret)));
    PL_TRY(pl_ls_x25519_public(public_key, s->secret));
    PL_TRY(pl_ls_channel_derive(&s->channel, s->secret, s->enclave_key));
    PL_TRY(pl_ls_payload_seal(&payload, &s->shard, &s->channel, public_key));
    PL_TRY(secret_gnupg_sign(&signature, &s->gnupg, pl_wr_span(&payload)));
    pl_ls_envelope_write(&envelope, pl_wr_span(&payload), pl_wr_span(&signature));
    PL_TRY(pl_wr_end(&envelope));
    const struct pl_ls_holder *holder = s->bundle->holders.at[s->gnupg.holder];
    const bool has_new_subkey = is_from_new_subkey(holder, pl_wr_span(&signature));
    const pl_err e = pl_ls_exchange(&s->reply, s->fd, pl_wr_span(&envelope), ANSWER_MS);
    /* The enclave cannot tell a holder's new subkey from the key of somebody else. */
    if (has_new_subkey && pl_err_code(e) == PL_E_LOCKSMITH_REJECTED &&
        strstr(pl_failure_detail(e), "[HOLDER_UNKNOWN]"))
        return PL_LS_FAIL(LOCKSMITH_REJECTED,
                          "%s signed with a subkey that the enclave's copy of their certificate "
                          "lacks; put the present certificate into the image, and name it with "
                          "`pleiad-locksmithd --refresh` [HOLDER_UNKNOWN]",
                          holder->name);
    return e;
}

static pl_err run(struct sender *s)
{
    PL_TRY(prepare(s));
    PL_TRY(PL_LS_EXPLAIN(attest(s, &s->claims), "%s", s->to));
    pl_ls_close(&s->fd);
    show(s->t->json || !tool_flag(s->t, "yes") ? stderr : stdout, s);
    PL_TRY(confirm(s));
    PL_TRY(secret_gnupg_shard(&s->shard, &s->gnupg, s->bundle));
    return PL_LS_EXPLAIN(deliver(s), "%s", s->to);
}

static pl_err report(const struct sender *s, const char *result)
{
    unsigned remaining = (unsigned)s->reply.remaining;
    if (s->t->json)
        return secret_print_json(
            s->t, json_pack("{ss si ss}", "result", result, "remaining", (int)remaining, "holder",
                            s->bundle->holders.at[s->gnupg.holder]->cert.key[0].fingerprint));
    if (remaining)
        printf("%s: %u more %s needed\n", result, remaining,
               remaining == 1 ? "shard is" : "shards are");
    else
        printf("%s: the enclave is unlocked\n", result);
    return PL_OK;
}

pl_err secret_send(struct tool *t)
{
    struct sender s PL_CLEANUP(sender_free) = {.t = t, .fd = -1};
    PL_TRY(run(&s));
    PL_LS_REQUIRE(s.reply.kind == PL_LS_ACCEPTED, SHARD_MESSAGE, "expected Accepted or Rejected");
    return report(&s, "accepted");
}

static pl_err propose(struct sender *s)
{
    struct pl_wr certs PL_CLEANUP(pl_wr_free) = {0};
    struct pl_ls_quorum quorum;
    PL_TRY(secret_quorum_load(&quorum, &s->new_holders, s->t));
    PL_TRY(pl_ls_holders_digest(s->proposal, &s->new_holders, quorum.threshold));
    PL_TRY(pl_ls_holders_bytes(&certs, &s->new_holders));
    s->shard.new_threshold = quorum.threshold;
    s->shard.new_keyring = pl_wr_heap(PL_LS_ROTATION_KEYRING_MAX);
    pl_err e = pl_pgp_armor(&s->shard.new_keyring, pl_wr_span(&certs), "public key", PL_LIT(""));
    PL_LS_REQUIRE(!s->shard.new_keyring.bad, LOCKSMITH_LIMIT,
                  "the new keyring exceeds %d bytes; export it with --export-options "
                  "export-minimal",
                  PL_LS_ROTATION_KEYRING_MAX);
    return e;
}

static pl_err save_rotated(const struct sender *s, const char *path)
{
    struct pl_ls_bundle *rotated PL_CLEANUP(pl_ls_bundle_free) = NULL;
    const struct pl_span text = pl_wr_span(&s->reply.bytes);
    uint8_t mac[32], digest[32];
    pl_ls_channel_mac(mac, &s->channel, text);
    PL_LS_REQUIRE(pl_ct_eq(mac, s->reply.key, sizeof(mac)), ENCLAVE_BINDING,
                  "the new bundle does not come from the enclave");
    PL_TRY(pl_ls_bundle_parse(&rotated, text));
    PL_TRY(pl_ls_holders_digest(digest, &rotated->holders, rotated->threshold));
    PL_LS_REQUIRE(strcmp(rotated->fingerprint, s->bundle->fingerprint) == 0 &&
                      memcmp(digest, s->proposal, sizeof(digest)) == 0,
                  BUNDLE_FORMAT, "the new bundle has another key or other holders than proposed");
    if (rotated->format == PL_LS_V1)
        PL_TRY(secret_verify_proof(s->trust, rotated));
    PL_TRY(secret_write(path, text, PL_FILE_NEW));
    if (!s->t->json)
        puts("rotated: build the next image with this bundle\n");
    return secret_show_bundle(s->t, rotated, path, true);
}

pl_err secret_rotate(struct tool *t)
{
    struct sender s PL_CLEANUP(sender_free) = {.t = t, .fd = -1};
    const char *path = tool_text(t, "out");
    PL_TRY(secret_require_absent(path));
    PL_TRY(propose(&s));
    PL_TRY(secret_prepare_folder(path));
    PL_TRY(run(&s));
    if (s.reply.kind == PL_LS_ROTATED)
        return save_rotated(&s, path);
    PL_LS_REQUIRE(s.reply.kind == PL_LS_APPROVED && s.reply.remaining, SHARD_MESSAGE,
                  "this locksmith does not support rotation, and took the shard for an unlock");
    return report(&s, "approved");
}
