/* Opening a key by its name. A command opens one key in several places, and a daemon again at each
 * reload, so keys that are open are shared: a passphrase or PIN is then needed only once, and a
 * pipe is read only once. */
#include "client/identity/identity.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum need { ANY_KEY, PRIVATE_BYTES, PUBLIC_HALF, UNLOCKED };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct pl_signing_key *open_keys;
static bool keeping;

static struct pl_priv *priv_of(const struct pl_signing_key *key)
{
    return (struct pl_priv *)(void *)key->locked.base;
}

const struct pl_priv *pl_signing_priv(const struct pl_signing_key *key) { return priv_of(key); }

const uint8_t *pl_signing_key_sha256(const struct pl_signing_key *key) { return key->sha256; }

/* ---- Sharing --------------------------------------------------------------------------------- */

/* A child process does not inherit locked memory. A holder that has failed may need a new session.
 */
static struct pl_signing_key *find_open(const uint8_t source[static PL_SHA256_BYTES])
{
    pthread_mutex_lock(&lock);
    struct pl_signing_key *key = open_keys;
    while (key && (key->process != getpid() || (key->failed && !key->kept) ||
                   !pl_ct_eq(key->source, source, PL_SHA256_BYTES)))
        key = key->next;
    if (key)
        key->references++;
    pthread_mutex_unlock(&lock);
    return key;
}

static void share(struct pl_signing_key *key)
{
    pthread_mutex_lock(&lock);
    key->process = getpid();
    key->kept = keeping;
    key->references += keeping;
    key->next = open_keys;
    open_keys = key;
    pthread_mutex_unlock(&lock);
}

void pl_signing_key_close(struct pl_signing_key *key)
{
    if (!key)
        return;
    pthread_mutex_lock(&lock);
    const bool last = --key->references == 0;
    struct pl_signing_key **link = &open_keys;
    while (*link && *link != key)
        link = &(*link)->next;
    if (last && *link)
        *link = key->next;
    pthread_mutex_unlock(&lock);
    if (!last)
        return;
    if (key->holder.close)
        key->holder.close(key->holder.state);
    pl_locked_unmap(&key->locked);
    pl_wr_free(&key->certificates);
    pl_wipe(key, sizeof(*key));
    free(key);
}

void pl_signing_keys_keep(bool keep)
{
    struct pl_signing_key *key;
    do {
        pthread_mutex_lock(&lock);
        keeping = keep;
        for (key = keep ? NULL : open_keys; key && !key->kept;)
            key = key->next;
        if (key)
            key->kept = false;
        pthread_mutex_unlock(&lock);
        pl_signing_key_close(key);
    } while (key);
}

/* ---- Signing --------------------------------------------------------------------------------- */

static pl_err sign_at_holder(void *arg, uint8_t out[static 64], struct pl_span message)
{
    struct pl_signing_key *key = arg;
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    uint8_t digest[PL_SHA256_BYTES];
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(pl_sha256_one(c, digest, message));
    const bool hashed = key->signer.pub.type == PL_PUB_P256 && !key->holder.hashes;
    const pl_err e = key->holder.sign(key->holder.state, out, hashed ? PL_ARR(digest) : message);
    key->failed = e != PL_OK;
    PL_TRY(e);
    return pl_pub_verify(c, &key->signer.pub, message, out);
}

/* ---- Opening --------------------------------------------------------------------------------- */

static pl_err new_key(struct pl_signing_key **out)
{
    *out = calloc(1, sizeof(**out));
    PL_REQUIRE(*out, NO_MEMORY);
    (*out)->references = 1;
    return pl_locked_map(&(*out)->locked, sizeof(struct pl_priv));
}

/* Completes a key that has its private bytes, or else its public half. */
static pl_err complete(struct pl_signing_key *key, struct pl_crypto *c)
{
    const struct pl_key_reference reference = {&key->signer};
    key->signer.sign = sign_at_holder;
    key->signer.arg = key;
    if (pl_is_reference(priv_of(key)))
        memcpy(priv_of(key)->raw, &reference, sizeof(reference));
    else
        PL_TRY(pl_priv_public(c, &key->signer.pub, priv_of(key)));
    key->spki_n = pl_pub_to_spki(key->spki, &key->signer.pub);
    return pl_sha256_one(c, key->sha256, pl_span(key->spki, key->spki_n));
}

static const char *after(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix) : NULL;
}

bool pl_signing_key_names_file(const char *name)
{
    return !after(name, PL_SSH_AGENT_PREFIX) && !after(name, PL_TOKEN_PREFIX);
}

static pl_err refuse_holder(const char *name)
{
    return pl_identity_refuse(PL_FAIL(KEY_NOT_IN_FILE),
                              after(name, PL_TOKEN_PREFIX) ? "the PKCS#11 URI" : name, "");
}

/* `key` follows PL_SSH_AGENT_PREFIX in `name`. */
static pl_err open_in_agent(struct pl_signing_key *out, const char *key, const char *name)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    if (after(key, "SHA256:"))
        return pl_ssh_agent_open(&out->holder, &out->signer.pub, key, name);
    if (*key)
        PL_TRY(pl_identity_read_file(&file, key));
    PL_TRY(pl_identity_find_public(&out->signer.pub, pl_wr_span(&file), key));
    if (out->signer.pub.type == PL_PUB_NONE)
        return pl_identity_refuse(PL_FAIL(KEY_FORMAT), name,
                                  "ssh-agent: takes a public key file or a SHA256: fingerprint");
    return pl_ssh_agent_open(&out->holder, &out->signer.pub, NULL, name);
}

static pl_err open_file(struct pl_signing_key *key, struct pl_crypto *c, struct pl_span file,
                        const char *path, enum need need)
{
    struct pl_pub *pub = &key->signer.pub;
    PL_TRY((need == PUBLIC_HALF ? pl_identity_find_public : pl_identity_find_ssh_line)(pub, file,
                                                                                       path));
    if (pub->type == PL_PUB_NONE)
        PL_TRY(pl_identity_decode(c, priv_of(key), file, path));
    else if (need == PRIVATE_BYTES)
        return refuse_holder(path);
    else if (need == ANY_KEY)
        PL_TRY(pl_ssh_agent_open(&key->holder, pub, NULL, path));
    key->certificates = pl_wr_heap(2 * (size_t)PL_IMPORT_KEY_FILE_MAX);
    if (pl_text_from(file, "-----BEGIN CERTIFICATE-----").n) {
        pl_wr_bytes(&key->certificates, file);
        pl_input_pem(&key->certificates, "CERTIFICATE");
    }
    return pl_wr_end(&key->certificates);
}

/* A file is known by its contents, so that a changed one is read again; a pipe is known by its
 * inode, and any other key by its name. Only a regular file is read here. */
static pl_err identify(uint8_t out[static PL_SHA256_BYTES], struct pl_wr *out_file,
                       struct pl_crypto *c, const char *name)
{
    struct stat st;
    if (!pl_signing_key_names_file(name))
        return pl_sha256(c, out, (struct pl_span[]){PL_LIT("n"), pl_span_str(name)}, 2);
    if (stat(name, &st) == 0 && S_ISFIFO(st.st_mode)) {
        const uint64_t inode[] = {st.st_dev, st.st_ino};
        return pl_sha256(c, out, (struct pl_span[]){PL_LIT("p"), pl_span(inode, sizeof(inode))}, 2);
    }
    PL_TRY(pl_identity_read_file(out_file, name));
    return pl_sha256(c, out, (struct pl_span[]){PL_LIT("f"), pl_wr_span(out_file)}, 2);
}

static pl_err open_first_time(struct pl_signing_key *key, struct pl_crypto *c, struct pl_wr *file,
                              const char *name, enum need need)
{
    if (after(name, PL_TOKEN_PREFIX))
        return pl_token_key_open(&key->holder, &key->signer.pub, name);
    if (after(name, PL_SSH_AGENT_PREFIX))
        return open_in_agent(key, after(name, PL_SSH_AGENT_PREFIX), name);
    if (!file->p)
        PL_TRY(pl_identity_read_file(file, name));
    return open_file(key, c, pl_wr_span(file), name, need);
}

/* With PUBLIC_HALF the result may be unable to sign. */
static pl_err open_named(struct pl_signing_key **out, struct pl_crypto *c, const char *name,
                         enum need need)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = {0};
    uint8_t source[PL_SHA256_BYTES];
    *out = NULL;
    PL_REQUIRE(name, CALL_ARGUMENT);
    if (need == PRIVATE_BYTES && !pl_signing_key_names_file(name))
        return refuse_holder(name);
    PL_TRY(identify(source, &file, c, name));
    struct pl_signing_key *key PL_CLEANUP(pl_signing_key_cleanup) = find_open(source);
    if (!key) {
        PL_REQUIRE(need != UNLOCKED || pl_span_contains(pl_wr_span(&file), "-BEGIN PRIVATE KEY-"),
                   IMPORT_PASSPHRASE);
        PL_TRY(new_key(&key));
        memcpy(key->source, source, sizeof(source));
        PL_TRY(open_first_time(key, c, &file, name, need));
        PL_TRY(complete(key, c));
        if (key->holder.sign || !pl_is_reference(priv_of(key)))
            share(key);
    }
    if (need == PRIVATE_BYTES && pl_is_reference(priv_of(key)))
        return refuse_holder(name);
    *out = key;
    key = NULL;
    return PL_OK;
}

pl_err pl_identity_open(struct pl_signing_key **out, struct pl_crypto *c, const char *name,
                        bool in_memory)
{
    return open_named(out, c, name, in_memory ? PRIVATE_BYTES : ANY_KEY);
}

pl_err pl_identity_open_unlocked(struct pl_signing_key **out, struct pl_crypto *c, const char *name)
{
    return open_named(out, c, name, UNLOCKED);
}

static pl_err enter_and_open(struct pl_signing_key **out, const char *name, enum need need)
{
    struct pl_crypto *c PL_CLEANUP(pl_crypto_cleanup) = NULL;
    *out = NULL;
    pl_hsm_enter();
    PL_TRY(pl_crypto_new(&c));
    PL_TRY(open_named(out, c, name, need));
    PL_ASSERT(*out);
    return PL_OK;
}

pl_err pl_signing_key_open(struct pl_signing_key **out, const char *path)
{
    return enter_and_open(out, path, ANY_KEY);
}

pl_err pl_public_key_read(uint8_t out[PL_PUBLIC_KEY_SPKI_MAX], size_t *out_n, const char *name)
{
    struct pl_signing_key *key PL_CLEANUP(pl_signing_key_cleanup) = NULL;
    static_assert(sizeof(key->spki) <= PL_PUBLIC_KEY_SPKI_MAX, "room for every type");
    *out_n = 0;
    PL_TRY(enter_and_open(&key, name, PUBLIC_HALF));
    memcpy(out, key->spki, key->spki_n);
    *out_n = key->spki_n;
    return PL_OK;
}

pl_err pl_private_key_read(unsigned char out[PL_PRIVATE_KEY_PKCS8_MAX], size_t *out_n,
                           const char *path)
{
    struct pl_signing_key *key PL_CLEANUP(pl_signing_key_cleanup) = NULL;
    struct pl_wr der = pl_wr_fixed(out, PL_PRIVATE_KEY_PKCS8_MAX);
    *out_n = 0;
    PL_TRY(enter_and_open(&key, path, PRIVATE_BYTES));
    pl_priv_to_pkcs8(&der, priv_of(key));
    *out_n = der.n;
    return pl_wr_end(&der);
}

pl_err pl_identity_adopt(struct pl_signing_key **out, struct pl_crypto *c,
                         const struct pl_priv *priv, struct pl_span text)
{
    struct pl_signing_key *key PL_CLEANUP(pl_signing_key_cleanup) = NULL;
    PL_TRY(new_key(&key));
    *priv_of(key) = *priv;
    PL_TRY(pl_sha256(c, key->source, (struct pl_span[]){PL_LIT("f"), text}, 2));
    PL_TRY(complete(key, c));
    share(key);
    *out = key;
    key = NULL;
    return PL_OK;
}
