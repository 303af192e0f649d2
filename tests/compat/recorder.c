/* Preloaded into the programs that write a fixture. It changes nothing that they do.
 *
 * For each message that they encrypt with AES-256-GCM, it appends a struct record to the file that
 * COMPAT_RECORDS names. packing.py uses the records to make the fixture's files compressible. A
 * missing or wrong record makes the archive larger, but never changes what is unpacked. */
#include <dlfcn.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define EXPORTED   __attribute__((visibility("default")))
#define REAL(name) ((typeof(&(name)))dlsym(RTLD_NEXT, #name))

/* The key and nonce of a shorter message would take more room than compression saves. */
enum { SHORTEST_MESSAGE = 256 };

struct record {
    uint8_t key[32], nonce[12];
    uint8_t start[16]; /* of the ciphertext */
    uint32_t length;
};

/* The encryption that this thread has begun, if `context` is not NULL. */
static thread_local struct {
    const EVP_CIPHER_CTX *context;
    struct record record;
} begun;

static void append(const struct record *record)
{
    const char *path = getenv("COMPAT_RECORDS");
    const int fd = path ? open(path, O_WRONLY | O_APPEND | O_CLOEXEC) : -1;
    if (fd < 0)
        return;
    if (write(fd, record, sizeof(*record)) != sizeof(*record))
        abort(); /* all later records would be misaligned */
    close(fd);
}

EXPORTED int EVP_CipherInit_ex2(EVP_CIPHER_CTX *ctx, const EVP_CIPHER *cipher,
                                const unsigned char *key, const unsigned char *iv, int enc,
                                const OSSL_PARAM params[])
{
    begun.context = NULL;
    if (enc == 1 && cipher && key && iv && !params &&
        EVP_CIPHER_get_nid(cipher) == NID_aes_256_gcm) {
        begun.context = ctx;
        memcpy(begun.record.key, key, sizeof(begun.record.key));
        memcpy(begun.record.nonce, iv, sizeof(begun.record.nonce));
    }
    return REAL(EVP_CipherInit_ex2)(ctx, cipher, key, iv, enc, params);
}

EXPORTED int EVP_CipherUpdate(EVP_CIPHER_CTX *ctx, unsigned char *out, int *outl,
                              const unsigned char *in, int inl)
{
    const int result = REAL(EVP_CipherUpdate)(ctx, out, outl, in, inl);
    if (ctx != begun.context || !out) /* without `out`, the input is associated data */
        return result;
    begun.context = NULL;
    if (result == 1 && *outl >= SHORTEST_MESSAGE) {
        memcpy(begun.record.start, out, sizeof(begun.record.start));
        begun.record.length = (uint32_t)*outl;
        append(&begun.record);
    }
    return result;
}
