/* An attested application with many data owners, each of whom has a signing key of their own.
 *
 *     bench_owners enrol FOLDER ANCHOR DATABASE N TEMPLATE
 *     bench_owners verify FOLDER ANCHOR DATABASE N
 *
 * `enrol` creates a key for each owner, and wraps their number with it. `verify` unwraps them all.
 * The database has each owner's grant, descriptor and ciphertext. The owners' keys are discarded.
 */
#include "client/identity/identity.h"
#include "private/data_owner.h"

#include <fcntl.h>
#include <pthread.h>
#include <sodium.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { CALLERS = 256, ATTEMPTS = 10, DEADLINE_MS = 120000 };

struct row {
    size_t grant_n, descriptor_n, ciphertext_n;
    char grant[3400], descriptor[512], ciphertext[160];
};

static struct pl_hsm *hsm;
static char template[8192];
static int database;
static long owners;
static atomic_long next;

static void require(bool holds, const char *otherwise)
{
    if (holds)
        return;
    (void)fprintf(stderr, "near owner %ld: %s\n", (long)next, otherwise);
    _Exit(1);
}

static void must(pl_err e)
{
    if (!pl_ok(e))
        require(false, pl_error_message(e, pl_hsm_detail()));
}

/* Like any application, it repeats a call after a temporary error. */
static bool repeats(pl_err e, unsigned attempt)
{
    const bool temporary = !pl_ok(e) && (strcmp(pl_error_class(e), "AGAIN") == 0 ||
                                         strcmp(pl_error_class(e), "LOCKED") == 0);
    if (!temporary || attempt == ATTEMPTS) {
        must(e);
        return false;
    }
    (void)printf("%s\n", pl_error_name(e));
    sleep(attempt);
    return true;
}

static struct pl_bytes bytes_of(const struct pl_hsm_result *r)
{
    struct pl_bytes bytes;
    bytes.p = pl_hsm_result_bytes(r, &bytes.n);
    return bytes;
}

static size_t keep(char *out, size_t room, struct pl_bytes bytes)
{
    require(bytes.n <= room, "a row of the database is too small");
    memcpy(out, bytes.p, bytes.n);
    return bytes.n;
}

static void issue_grant(struct row *row)
{
    struct pl_priv secret = {.type = PL_PUB_ED25519};
    struct pl_crypto *crypto PL_CLEANUP(pl_crypto_cleanup) = NULL;
    struct pl_signing_key *owner;
    struct pl_hsm_result *draft, *grant;
    randombytes_buf(secret.raw, crypto_sign_SEEDBYTES);
    must(pl_crypto_new(&crypto));
    must(pl_identity_adopt(&owner, crypto, &secret, PL_ARR(secret.raw)));
    must(pl_data_grant_draft(
        &draft, &(struct pl_data_grant_spec){
                    .policy = {template, strlen(template)}, .key = owner, .name = "note"}));
    must(pl_data_grant_sign(&grant, bytes_of(draft), owner));
    row->grant_n = keep(row->grant, sizeof(row->grant), bytes_of(grant));
    pl_hsm_result_free(grant);
    pl_hsm_result_free(draft);
    pl_signing_key_close(owner);
}

/* Creates the key if the row has no descriptor yet. */
static struct pl_hsm_result *use(struct row *row, struct pl_hsm_call call)
{
    struct pl_hsm_key *key;
    struct pl_hsm_result *result;
    struct pl_bytes descriptor = {row->descriptor, row->descriptor_n};
    const struct pl_bytes grant = {row->grant, row->grant_n};
    unsigned attempt = 1;
    while (repeats(pl_hsm_owner_key(&key, hsm, grant, descriptor), attempt))
        attempt++;
    descriptor.p = pl_hsm_key_descriptor(key, &descriptor.n);
    row->descriptor_n = keep(row->descriptor, sizeof(row->descriptor), descriptor);
    while (repeats(pl_hsm_run(key, &call, &result), attempt))
        attempt++;
    pl_hsm_key_close(key);
    return result;
}

static void enrol(long i)
{
    struct row row = {0};
    issue_grant(&row);
    struct pl_hsm_result *r =
        use(&row, (struct pl_hsm_call){.op = PL_HSM_WRAP, .data = {&i, sizeof(i)}});
    row.ciphertext_n = keep(row.ciphertext, sizeof(row.ciphertext), bytes_of(r));
    pl_hsm_result_free(r);
    require(pwrite(database, &row, sizeof(row), i * (off_t)sizeof(row)) == sizeof(row),
            "cannot write the database");
}

static void verify(long i)
{
    struct row row;
    require(pread(database, &row, sizeof(row), i * (off_t)sizeof(row)) == sizeof(row),
            "cannot read the database");
    struct pl_hsm_result *r =
        use(&row,
            (struct pl_hsm_call){.op = PL_HSM_UNWRAP, .data = {row.ciphertext, row.ciphertext_n}});
    require(bytes_of(r).n == sizeof(i) && memcmp(bytes_of(r).p, &i, sizeof(i)) == 0,
            "wrong plaintext");
    pl_hsm_result_free(r);
}

static void *work(void *unused)
{
    for (long i; (i = next++) < owners;)
        (*template ? enrol : verify)(i);
    return unused;
}

int main(int argc, char **argv)
{
    pthread_t thread[CALLERS];
    const bool enrols = argc == 7 && strcmp(argv[1], "enrol") == 0;
    require(enrols || (argc == 6 && strcmp(argv[1], "verify") == 0), "wrong arguments");
    if (enrols)
        require(read(open(argv[6], O_RDONLY | O_CLOEXEC), template, sizeof(template) - 1) > 0,
                argv[6]);
    database = open(argv[4], O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    owners = strtol(argv[5], NULL, 10);
    require(sodium_init() >= 0, "cannot start libsodium");
    must(pl_hsm_open(
        &hsm, &PL_HSM_CONFIG(.folder = argv[2], .anchor = argv[3], .deadline_ms = DEADLINE_MS)));
    for (size_t i = 0; i < CALLERS; i++)
        require(pthread_create(&thread[i], NULL, work, NULL) == 0, "cannot start a thread");
    for (size_t i = 0; i < CALLERS; i++)
        pthread_join(thread[i], NULL);
    pl_hsm_close(hsm);
    return 0;
}
