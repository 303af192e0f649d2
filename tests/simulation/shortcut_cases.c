/* The simulated side of test_shortcuts.py. Each line of its output has a case's name, the result,
 * and "skipped" or "computed", separated by tabs. It also runs outside the simulator. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <dlfcn.h>
#include <fcntl.h>
#include <openssl/ec.h>
#include <openssl/obj_mac.h>
#include <openssl/rand.h>
#include <openssl/sha.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

enum { DIGEST = 32, LARGE = 300000, ED25519_BYTES = 32 };

static const char *subject;
static int64_t shortcuts_before;

static void need(bool has_worked)
{
    if (!has_worked)
        abort();
}

static void report(const char *name, const char *result)
{
    int64_t (*count)(void) = dlsym(RTLD_DEFAULT, "simulation_shortcuts");
    const int64_t shortcuts = count ? count() : 0;
    printf("%s: %s\t%s\t%s\n", subject, name, result,
           shortcuts > shortcuts_before ? "skipped" : "computed");
    shortcuts_before = shortcuts;
}

static void report_bytes(const char *name, const uint8_t bytes[DIGEST])
{
    char hex[2 * DIGEST + 1];
    report(name, sodium_bin2hex(hex, sizeof(hex), bytes, DIGEST));
}

static const char *word_for(bool is_accepted) { return is_accepted ? "accepted" : "refused"; }

/* ---- ECDSA ---- */

static EC_KEY *new_key(int curve)
{
    EC_KEY *key = EC_KEY_new_by_curve_name(curve);
    need(key && EC_KEY_generate_key(key) == 1);
    return key;
}

/* Verifies twice, so that a remembered refusal would show. */
static void verify_ecdsa(const char *name, const uint8_t *digest, int n, const ECDSA_SIG *signature,
                         EC_KEY *key)
{
    for (int i = 0; i < 2; i++)
        report(name, word_for(ECDSA_do_verify(digest, n, signature, key) == 1));
}

/* Verifies a copy of the signature, in which `change` has altered r or s. */
static void verify_altered(const char *name, const uint8_t *digest, const ECDSA_SIG *signature,
                           EC_KEY *key, void (*change)(BIGNUM *r, BIGNUM *s, const BIGNUM *order))
{
    BIGNUM *r = BN_dup(ECDSA_SIG_get0_r(signature)), *s = BN_dup(ECDSA_SIG_get0_s(signature));
    ECDSA_SIG *altered = ECDSA_SIG_new();
    need(r && s && altered);
    change(r, s, EC_GROUP_get0_order(EC_KEY_get0_group(key)));
    need(ECDSA_SIG_set0(altered, r, s) == 1);
    verify_ecdsa(name, digest, DIGEST, altered, key);
    ECDSA_SIG_free(altered);
}

static void next_r(BIGNUM *r, BIGNUM *, const BIGNUM *) { need(BN_add_word(r, 1)); }
static void next_s(BIGNUM *, BIGNUM *s, const BIGNUM *) { need(BN_add_word(s, 1)); }
static void negative_r(BIGNUM *r, BIGNUM *, const BIGNUM *) { BN_set_negative(r, 1); }
static void negative_s(BIGNUM *, BIGNUM *s, const BIGNUM *) { BN_set_negative(s, 1); }
static void unreduced_s(BIGNUM *, BIGNUM *s, const BIGNUM *order) { need(BN_add(s, s, order)); }
static void huge_r(BIGNUM *r, BIGNUM *, const BIGNUM *) { need(BN_set_bit(r, 600)); }
static void mirrored_s(BIGNUM *, BIGNUM *s, const BIGNUM *order) { need(BN_sub(s, order, s)); }

static void ecdsa_cases(const char *curve_name, int curve)
{
    const uint8_t digest[DIGEST] = {1}, other_digest[DIGEST] = {1, [DIGEST - 1] = 1};
    EC_KEY *key = new_key(curve), *other = new_key(curve), *mixed = EC_KEY_dup(key),
           *empty = EC_KEY_new_by_curve_name(curve);
    ECDSA_SIG *signature = ECDSA_do_sign(digest, DIGEST, key);
    need(signature && mixed && empty);
    subject = curve_name;
    verify_ecdsa("a signature of this run", digest, DIGEST, signature, key);
    verify_altered("a signature from elsewhere", digest, signature, key, mirrored_s);
    verify_ecdsa("another key", digest, DIGEST, signature, other);
    verify_ecdsa("no public key", digest, DIGEST, signature, empty);
    verify_ecdsa("another digest", other_digest, DIGEST, signature, key);
    verify_ecdsa("a shorter digest", digest, DIGEST - 1, signature, key);
    verify_altered("another r", digest, signature, key, next_r);
    verify_altered("another s", digest, signature, key, next_s);
    verify_altered("a negative r", digest, signature, key, negative_r);
    verify_altered("a negative s", digest, signature, key, negative_s);
    verify_altered("s plus the order", digest, signature, key, unreduced_s);
    verify_altered("an r with further high bits", digest, signature, key, huge_r);
    ECDSA_SIG_free(signature);

    need(EC_KEY_set_public_key(mixed, EC_KEY_get0_public_key(other)) == 1);
    signature = ECDSA_do_sign(digest, DIGEST, mixed);
    need(signature);
    verify_ecdsa("a signer whose public key does not match", digest, DIGEST, signature, mixed);
    ECDSA_SIG_free(signature);
    EC_KEY *const keys[] = {key, other, mixed, empty};
    for (size_t i = 0; i < sizeof(keys) / sizeof(*keys); i++)
        EC_KEY_free(keys[i]);
}

/* ---- Ed25519 ---- */

static void verify_ed25519(const char *name, const uint8_t *signature, const char *message,
                           const uint8_t *key)
{
    for (int i = 0; i < 2; i++)
        report(name, word_for(crypto_sign_verify_detached(signature, (const uint8_t *)message,
                                                          strlen(message), key) == 0));
}

static void check_point(const char *name, const uint8_t *point)
{
    subject = "point";
    for (int i = 0; i < 2; i++)
        report(name, word_for(crypto_core_ed25519_is_valid_point(point) == 1));
}

static void multiply(const char *name, uint8_t negated_scalar, const uint8_t *point)
{
    uint8_t scalar[ED25519_BYTES], product[ED25519_BYTES];
    crypto_core_ed25519_scalar_negate(scalar, (const uint8_t[ED25519_BYTES]){negated_scalar});
    subject = "product";
    for (int i = 0; i < 2; i++)
        if (crypto_scalarmult_ed25519_noclamp(product, scalar, point) == 0)
            report_bytes(name, product);
        else
            report(name, "refused");
}

static void ed25519_cases(void)
{
    uint8_t key[ED25519_BYTES], other[ED25519_BYTES], pair[crypto_sign_SECRETKEYBYTES],
        signature[crypto_sign_BYTES];
    const uint8_t identity[ED25519_BYTES] = {1};
    crypto_sign_seed_keypair(other, pair, (const uint8_t[ED25519_BYTES]){2});
    crypto_sign_seed_keypair(key, pair, (const uint8_t[ED25519_BYTES]){1});
    crypto_sign_detached(signature, NULL, (const uint8_t *)"message", strlen("message"), pair);
    subject = "Ed25519";
    verify_ed25519("a signature from elsewhere", signature, "message", key);
    verify_ed25519("another key", signature, "message", other);
    verify_ed25519("another message", signature, "messagf", key);
    verify_ed25519("a shorter message", signature, "mess", key);
    signature[0] ^= 1;
    verify_ed25519("another r", signature, "message", key);
    signature[0] ^= 1;
    signature[ED25519_BYTES] ^= 1;
    verify_ed25519("another s", signature, "message", key);
    memcpy(pair + ED25519_BYTES, other, sizeof(other));
    crypto_sign_detached(signature, NULL, (const uint8_t *)"message", strlen("message"), pair);
    verify_ed25519("a signer whose public key does not match", signature, "message", other);

    check_point("a public key", key);
    check_point("the identity", identity);
    multiply("a public key by -1", 1, key);
    multiply("the same by -2", 2, key);
    multiply("the identity by -1", 1, identity);
}

/* ---- Hashes and holes ---- */

static uint8_t large[LARGE];

static void hash_large(const char *name, int (*begin)(SHA256_CTX *), size_t n)
{
    for (int i = 0; i < 2; i++) {
        uint8_t hash[DIGEST] = {};
        SHA256_CTX state;
        need(begin(&state) && SHA256_Update(&state, large, n) && SHA256_Final(hash, &state));
        report_bytes(name, hash);
    }
}

static int begin_with_a_byte(SHA256_CTX *state)
{
    return SHA256_Init(state) && SHA256_Update(state, "x", 1);
}

static void hash_cases(void)
{
    subject = "hash";
    hash_large("a large file", SHA256_Init, LARGE);
    hash_large("a shorter one", SHA256_Init, LARGE - 1);
    hash_large("after another byte", begin_with_a_byte, LARGE);
    hash_large("with SHA-224", SHA224_Init, LARGE);
    large[LARGE - 1] = 1;
    hash_large("with another last byte", SHA256_Init, LARGE);
    large[LARGE - 1] = 0;
}

/* The result has the number of bytes written, the file's size, and the sum of its bytes. */
static void write_large(const char *name, int fd, off_t offset)
{
    char result[64];
    uint8_t block[4096];
    long size = 0, sum = 0;
    const long written = pwrite(fd, large, LARGE, offset);
    for (ssize_t n = 0; (n = pread(fd, block, sizeof(block), size)) > 0; size += n)
        for (ssize_t i = 0; i < n; i++)
            sum += block[i];
    snprintf(result, sizeof(result), "%ld %ld %ld", written, size, sum);
    report(name, result);
}

static void hole_cases(void)
{
    const int fd = open("file", O_RDWR | O_CREAT | O_TRUNC, 0600), reader = open("file", O_RDONLY);
    need(fd >= 0 && reader >= 0);
    subject = "write";
    write_large("zeros at the end", fd, 0);
    write_large("zeros to a descriptor for reading", reader, LARGE);
    large[LARGE - 1] = 1;
    write_large("zeros and a last byte", fd, LARGE);
    memset(large, 1, LARGE);
    write_large("equal bytes", fd, 2 * LARGE);
    memset(large, 0, LARGE);
    write_large("zeros over data", fd, 2 * LARGE);
    need(signal(SIGXFSZ, SIG_IGN) != SIG_ERR &&
         setrlimit(RLIMIT_FSIZE, &(struct rlimit){3 * LARGE + 10, 3 * LARGE + 10}) == 0);
    write_large("zeros beyond the limit of a file's size", fd, 3 * LARGE);
    close(reader);
    close(fd);
}

/* With an argument, it allocates that many bytes and then prints OpenSSL's first random bytes. */
int main(int n, char **words)
{
    if (n == 2) {
        uint8_t random[DIGEST];
        void *volatile earlier = malloc(strtoul(words[1], NULL, 10));
        need(earlier && RAND_bytes(random, sizeof(random)) == 1);
        subject = "random";
        report_bytes("bytes", random);
        free(earlier);
        return 0;
    }
    need(sodium_init() >= 0);
    ecdsa_cases("P-256", NID_X9_62_prime256v1);
    ecdsa_cases("P-384", NID_secp384r1);
    ed25519_cases();
    hash_cases();
    hole_cases();
    return 0;
}
