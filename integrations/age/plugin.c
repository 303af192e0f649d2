/* age-plugin-pleiad: the identity-v1 side of age's plugin protocol (C2SP age-plugin). It opens the
 * plain X25519 stanzas of a file (C2SP age) with a key in a vault. */
#include "crypto/crypto.h"
#include "integrations/age/age.h"
#include "platform/input/input.h"
#include "platform/platform.h"
#include "private/cleanup.h"
#include "private/import.h"
#include "private/signer.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    LINE_BYTES = 64 * 1024,
    BODY_COLUMNS = 64,
    BODY_BYTES = 22 * BODY_COLUMNS, /* holds a passphrase of 1024 bytes in base64 */
    WORDS_MAX = 5,
    IDENTITIES_MAX = 64,
    STANZAS_MAX = 1024, /* each costs a request to a vault for each key version */
    FILE_KEY_BYTES = 16,
    SEALED_BYTES = FILE_KEY_BYTES + crypto_aead_chacha20poly1305_ietf_ABYTES,
    MESSAGE_BYTES = 1024,
};

/* A command of the protocol. Words beyond WORDS_MAX and the rest of a long body are dropped. */
struct command {
    char line[LINE_BYTES], body[BODY_BYTES + 1];
    const char *word[WORDS_MAX];
    size_t words;
};

struct stanza {
    uint64_t file;
    uint8_t share[PL_X25519_BYTES], sealed[SEALED_BYTES];
    bool opened; /* its file has its key */
};

struct session {
    struct command command;
    struct pl_wr identity[IDENTITIES_MAX];
    struct stanza stanza[STANZAS_MAX];
    size_t identities, stanzas;
    const char *fault; /* of the input */
    struct pl_crypto *crypto;
};

/* ---- The protocol ---------------------------------------------------------------------------- */

static bool read_line(char *out, size_t size)
{
    char *end = fgets(out, (int)size, stdin) ? strchr(out, '\n') : NULL;
    if (end)
        *end = '\0';
    return end != NULL;
}

static bool read_body(struct command *c)
{
    char line[BODY_COLUMNS + 2];
    struct pl_wr body = pl_wr_fixed(c->body, BODY_BYTES);
    bool ended = false;
    while (!ended && read_line(line, sizeof(line))) {
        pl_wr_str(&body, line);
        ended = strlen(line) < BODY_COLUMNS;
    }
    c->body[body.n] = '\0';
    pl_wipe(line, sizeof(line));
    return ended;
}

static bool read_command(struct command *c)
{
    if (!read_line(c->line, sizeof(c->line)) || strncmp(c->line, "-> ", 3) != 0 || !read_body(c))
        return false;
    c->words = 0;
    for (char *rest = c->line + 3; rest && c->words < WORDS_MAX;)
        c->word[c->words++] = strsep(&rest, " ");
    return true;
}

/* Sends a command, and reads the client's response. Returns whether that is `ok`. */
static bool send_command(struct session *s, const char *words, struct pl_span body)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * MESSAGE_BYTES);
    pl_wr_b64(&text, body);
    while (text.n && text.p[text.n - 1] == '=')
        text.n--;
    printf("-> %s\n", words);
    for (size_t at = 0; at <= text.n; at += BODY_COLUMNS)
        printf("%.*s\n", (int)(text.n - at < BODY_COLUMNS ? text.n - at : BODY_COLUMNS),
               text.n ? (const char *)text.p + at : "");
    return fflush(stdout) == 0 && read_command(&s->command) &&
           strcmp(s->command.word[0], "ok") == 0;
}

static bool decode_exactly(uint8_t *out, size_t n, const char *text)
{
    size_t got = 0;
    return sodium_base642bin(out, n, text, strlen(text), NULL, &got, NULL,
                             sodium_base64_VARIANT_ORIGINAL_NO_PADDING) == 0 &&
           got == n;
}

/* The words are recipient-stanza, the file's number, X25519 and the sender's share. */
static const char *add_stanza(struct session *s, const struct command *c)
{
    if (s->stanzas == STANZAS_MAX)
        return "the file has more than 1024 recipients";
    struct stanza *stanza = &s->stanza[s->stanzas++];
    const bool valid = c->words == 4 &&
                       pl_undecimal(&stanza->file, pl_span_str(c->word[1])) == PL_OK &&
                       decode_exactly(stanza->share, sizeof(stanza->share), c->word[3]) &&
                       decode_exactly(stanza->sealed, sizeof(stanza->sealed), c->body);
    return valid ? NULL : "the file's header has a malformed X25519 stanza";
}

static const char *add_identity(struct session *s, const char *text)
{
    size_t fields = 0;
    if (s->identities == IDENTITIES_MAX)
        return "there are more than 64 identities";
    struct pl_wr *w = &s->identity[s->identities++];
    *w = pl_wr_heap(LINE_BYTES);
    const bool decoded = pl_decode_bech32_vartime(w, AGE_IDENTITY_PREFIX, pl_span_str(text));
    for (size_t i = 0; i < w->n; i++)
        fields += w->p[i] == 0;
    return decoded && fields >= AGE_FIELDS ? NULL
                                           : "the identity names no key; make one with `pleiad key "
                                             "public --format age-identity`";
}

static bool receive(struct session *s)
{
    const struct command *c = &s->command;
    while (read_command(&s->command)) {
        if (strcmp(c->word[0], "done") == 0)
            return true;
        if (s->fault)
            continue;
        if (strcmp(c->word[0], "add-identity") == 0 && c->words == 2)
            s->fault = add_identity(s, c->word[1]);
        else if (strcmp(c->word[0], "recipient-stanza") == 0 && c->words >= 3 &&
                 strcmp(c->word[2], "X25519") == 0)
            s->fault = add_stanza(s, c);
    }
    return false;
}

/* ---- The caller's passphrase or PIN ---------------------------------------------------------- */

static pl_err read_passphrase(void *out, size_t cap, size_t *out_n, const char *file)
{
    struct pl_wr text PL_CLEANUP(pl_wr_free) = {0};
    char path[PL_HSM_PATH_SIZE];
    /* age starts a plugin in the directory for temporary files, so find age's own directory. */
    snprintf(path, sizeof(path), "/proc/%d/cwd/%s", (int)getppid(), file);
    PL_TRY(pl_input_read(&text, *file == '/' ? file : path, cap));
    *out_n = strcspn((const char *)text.p, "\n");
    memcpy(out, text.p, *out_n);
    return PL_OK;
}

/* A passphrase is never tried as a PIN, since tokens lock after a few failures. */
static pl_err give_passphrase(void *session, const char *name, void *out, size_t cap, size_t *out_n)
{
    struct session *s = session;
    char question[MESSAGE_BYTES], *body = s->command.body;
    const char *file = getenv("PLEIAD_PASSPHRASE_FILE");
    const bool pin = !pl_signing_key_names_file(name);
    if (!pin && file && *file)
        return read_passphrase(out, cap, out_n, file);
    snprintf(question, sizeof(question), "%s of %.900s:", pin ? "PIN" : "Passphrase", name);
    const bool given = send_command(s, "request-secret", pl_span_str(question)) &&
                       sodium_base642bin(out, cap, body, strlen(body), NULL, out_n, NULL,
                                         sodium_base64_VARIANT_ORIGINAL_NO_PADDING) == 0;
    pl_wipe(body, BODY_BYTES);
    PL_REQUIRE(given, IMPORT_PASSPHRASE);
    return PL_OK;
}

/* ---- Opening stanzas ------------------------------------------------------------------------- */

static void deliver(struct session *s, uint64_t file, struct pl_span file_key)
{
    char words[48];
    snprintf(words, sizeof(words), "file-key %llu", (unsigned long long)file);
    send_command(s, words, file_key);
    for (size_t i = 0; i < s->stanzas; i++)
        s->stanza[i].opened |= s->stanza[i].file == file;
}

/* A stanza does not say whom it is for, so it is no error if it does not open. *version may be 0
 * for the newest, and becomes the one that was used. */
static pl_err try_stanza(struct session *s, const struct stanza *stanza, struct pl_hsm_key *key,
                         uint32_t *version)
{
    static const uint8_t nonce[crypto_aead_chacha20poly1305_ietf_NPUBBYTES];
    struct pl_hsm_result *shared PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_result *own PL_CLEANUP(pl_result_cleanup) = NULL;
    uint8_t salt[2 * PL_X25519_BYTES] = {0}, wrap_key[crypto_aead_chacha20poly1305_ietf_KEYBYTES],
                     file_key[FILE_KEY_BYTES] = {0};
    PL_TRY(pl_hsm_agree(key, stanza->share, sizeof(stanza->share),
                        &PL_HSM_OPTIONS(.version = *version), &shared));
    *version = pl_hsm_result_version(shared);
    PL_TRY(pl_hsm_public_key(key, PL_HSM_RAW, &PL_HSM_OPTIONS(.version = *version), &own));
    memcpy(salt, stanza->share, PL_X25519_BYTES);
    memcpy(salt + PL_X25519_BYTES, pl_hsm_result_bytes(own, NULL), PL_X25519_BYTES);
    const pl_err e = pl_hkdf(s->crypto, wrap_key, sizeof(wrap_key),
                             pl_span(pl_hsm_result_bytes(shared, NULL), PL_X25519_BYTES),
                             PL_ARR(salt), PL_LIT("age-encryption.org/v1/X25519"));
    if (e == PL_OK &&
        crypto_aead_chacha20poly1305_ietf_decrypt(file_key, NULL, NULL, stanza->sealed,
                                                  SEALED_BYTES, NULL, 0, nonce, wrap_key) == 0)
        deliver(s, stanza->file, PL_ARR(file_key));
    pl_wipe(wrap_key, sizeof(wrap_key));
    pl_wipe(file_key, sizeof(file_key));
    return e;
}

static bool has_work(const struct session *s)
{
    for (size_t i = 0; i < s->stanzas; i++)
        if (!s->stanza[i].opened)
            return true;
    return false;
}

static pl_err try_version(struct session *s, struct pl_hsm_key *key, uint32_t *version)
{
    for (size_t i = 0; i < s->stanzas; i++)
        if (!s->stanza[i].opened)
            PL_TRY(try_stanza(s, &s->stanza[i], key, version));
    return PL_OK;
}

/* Tries the newest version, and then the others from the first on. They may go beyond the newest of
 * the replica that answered, and may be usable when that one is not. */
static pl_err try_key(struct session *s, struct pl_hsm_key *key)
{
    uint32_t newest = 0;
    const pl_err first = try_version(s, key, &newest);
    pl_err e = PL_OK;
    for (uint32_t version = 1; e == PL_OK && has_work(s); version++) {
        e = version == newest ? PL_OK : try_version(s, key, &version);
        /* A threshold key lacks the versions that a restore has lost. */
        const bool lost = pl_err_code(e) == PL_E_KEY_VERSION && version < newest;
        e = lost || pl_err_code(e) == PL_E_KEY_VERSION_RETIRED ? PL_OK : e;
    }
    return e == PL_OK || pl_err_code(e) == PL_E_KEY_VERSION ? first : e;
}

static pl_err try_identity(struct session *s, const char *next)
{
    struct pl_hsm *hsm PL_CLEANUP(pl_hsm_cleanup) = NULL;
    struct pl_hsm_key *key PL_CLEANUP(pl_hsm_key_cleanup) = NULL;
    const char *field[AGE_FIELDS];
    for (size_t i = 0; i < AGE_FIELDS; i++, next += strlen(next) + 1)
        field[i] = *next ? next : NULL;
    PL_REQUIRE(field[AGE_KEY] && field[AGE_CALLER], CALL_ARGUMENT);
    const struct pl_app_config app = {.client_key = field[AGE_CLIENT_KEY],
                                      .token = field[AGE_TOKEN]};
    PL_TRY(
        pl_hsm_open(&hsm, &PL_HSM_CONFIG(.folder = field[AGE_FOLDER], .anchor = field[AGE_ANCHOR],
                                         .as_owner = strcmp(field[AGE_CALLER], "owner") == 0,
                                         .app = &app, .connections = 1)));
    PL_TRY(pl_process_harden()); /* after the TEE has measured this process */
    PL_TRY(pl_hsm_key_open(&key, hsm, field[AGE_KEY]));
    return try_key(s, key);
}

static void explain(char out[static MESSAGE_BYTES], const char *name, pl_err e)
{
    const struct pl_input_fault *fault = pl_input_fault(e);
    const char *detail = fault && !*fault->cause ? fault->where : pl_hsm_detail();
    snprintf(out, MESSAGE_BYTES, "%.200s: %s [%s]", name, pl_error_message(e, detail),
             pl_error_name(e));
}

/* An identity's failure is reported only if no other identity opens the file. */
static void respond(struct session *s)
{
    char message[MESSAGE_BYTES] = "";
    for (size_t i = 0; !s->fault && i < s->identities && has_work(s); i++) {
        const char *name = (const char *)s->identity[i].p;
        const pl_err e = try_identity(s, name);
        if (e != PL_OK && !*message)
            explain(message, name, e);
    }
    if (s->fault)
        send_command(s, "error internal", pl_span_str(s->fault));
    else if (*message && has_work(s)) /* after an error, age would try no further identity */
        send_command(s, "msg", pl_span_str(message));
    fputs("-> done\n\n", stdout);
}

int main(int argc, char **argv)
{
    static struct session s;
    if (argc == 2 && strcmp(argv[1], "--age-plugin=recipient-v1") == 0) /* age -e -i */
        s.fault = "this identity only decrypts; encrypt with `age -r` to the recipient in the "
                  "first line of its file";
    else if (argc != 2 || strcmp(argv[1], "--age-plugin=identity-v1") != 0) {
        fputs("age-plugin-pleiad: age starts this program to decrypt; see age-plugin-pleiad(1)\n",
              stderr);
        return 2;
    }
    setvbuf(stdin, NULL, _IONBF, 0); /* a buffer would keep a copy of the passphrase */
    const bool ready = pl_crypto_new(&s.crypto) == PL_OK && receive(&s);
    pl_passphrase_source(give_passphrase, &s);
    pl_signing_keys_keep(true); /* so that several identities ask only once */
    if (ready)
        respond(&s);
    pl_signing_keys_keep(false);
    for (size_t i = 0; i < s.identities; i++)
        pl_wr_free(&s.identity[i]);
    pl_crypto_free(s.crypto);
    return ready && fflush(stdout) == 0 ? 0 : 1;
}
