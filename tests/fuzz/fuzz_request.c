/* Requests to a vault that has keys, through its whole pipeline. The input is lines of
 *
 *     CALLER METHOD PATH [BODY]      or      authorization VALUE      or      if-match VALUE
 *
 * and then optionally a NUL and any bytes. These words in a line are replaced:
 *
 *     <TYPE>      the path of the key of that type
 *     <bytes>     the bytes after the NUL, in base64url
 *     <policy>    the policy of those keys
 *     <target>    the members of a request that name another vault, which that policy accepts
 *     <MEMBER>    the string in the latest response that has this member
 *
 * Anybody can seal to a vault, so HPKE opens everything here, as if it were not encrypted. */
#include "vault_state.h"

#include "crypto/hpke.h"
#include "deployment/threshold/guards/relay.h"

#include <string.h>

enum { LINES_MAX = 8, LINE_MAX_BYTES = 1 << 18 };

#define BY_OWNER "{\"by\":[\"owner/*\"]}"
#define ZEROS    "0000000000000000000000000000000000000000000000000000000000000000"
#define BUILD    "abababababababababababababababababababababababababababababababab"

static const char rules[] =
    ",{\"id\":\"use\",\"allow\":[\"sign\",\"verify\",\"wrap\",\"unwrap\",\"rotate\",\"export\","
    "\"derive\",\"keep\",\"mac\",\"mac_verify\",\"agree\",\"audit\"],\"to\":[\"owner/*\"]}],"
    "\"mutability\":{\"narrow\":" BY_OWNER ",\"operations\":" BY_OWNER ",\"profiles\":" BY_OWNER
    ",\"vault_profiles\":" BY_OWNER "},\"staging\":" BY_OWNER ",\"lifecycle\":{\"replicas\":2},"
    "\"vault_profiles\":{\"v\":{\"tee\":\"sim-sgx\",\"platforms\":\"any\",\"measurements\":{"
    "\"mrenclave\":[\"" BUILD "\"]},\"config_root\":[\"" ZEROS "\"]}},"
    "\"quotas\":[{\"id\":\"q\",\"ops\":[\"export\"],\"max\":2,\"per\":\"1d\",\"by\":\"key\"}";

static const char *const types[] = {"raw_share",   "aes256_gcm", "ed25519",   "p256",
                                    "hmac_sha256", "x25519",     "bip32_seed"};
enum { TYPES = sizeof(types) / sizeof(*types) };

static struct world *const w = vault;
static char path_of[TYPES][64];
static struct pl_wr snapshot, target;
static size_t entries;

struct script {
    struct pl_span bytes;
    struct pl_wr line[LINES_MAX], response[LINES_MAX];
    size_t lines;
};

FUZZ_DOUBLE(pl_err, pl_hpke_open,
            (struct pl_crypto * c, uint8_t *out, const struct pl_hpke_private *priv,
             const struct pl_hpke_binding *binding, struct pl_span sealed))
{
    const size_t overhead = pl_hpke_overhead(priv->kem);
    (void)c, (void)binding;
    memcpy(out, sealed.p + overhead - PL_GCM_TAG_BYTES, sealed.n - overhead);
    return PL_OK;
}

/* It would take seconds. A seed imports an RSA key instead. */
FUZZ_DOUBLE(pl_err, pl_rsa_generate, (void)) { return PL_FAIL(CRYPTO_FAILED); }

static void create_key(size_t i)
{
    char typed[8192];
    snprintf(typed, sizeof(typed), "{\"exportable\":true,\"policy\":%s,\"type\":\"%s\"}",
             world_policy(w, 1), types[i]);
    const char *body = i == 0 ? world_create_body(w, 1, 32, NULL) : typed;
    FUZZ_CHECK(world_call(w, &owner, "POST", "/v1/keys", body, NULL) == PL_OK);
    snprintf(path_of[i], sizeof(path_of[i]), "%s", world_path(w, ""));
    FUZZ_CHECK(world_call(w, &owner, "POST", world_path(w, "/activate"), NULL, NULL) == PL_OK);
}

static void set_up(void)
{
    char id[65];
    start();
    w->rules = rules;
    w->other_vault = &evidence[1];
    for (size_t i = 0; i < TYPES; i++)
        create_key(i);
    snapshot = snapshot_of(w->vault);
    entries = w->entries;
    pl_hex(id, PL_ARR(vault[1].self.vault_id));
    target = pl_wr_heap(LINE_MAX_BYTES);
    pl_wr_str(&target, "\"offer\":");
    pl_wr_bytes(&target, import_offer(1));
    pl_wr_str(&target, ",\"vault_id\":\"");
    pl_wr_str(&target, id);
    pl_wr_u8(&target, '"');
}

static struct pl_span value_of(const struct script *s, const char *word)
{
    if (strcmp(word, "policy") == 0)
        return pl_span_str(world_policy(w, 1));
    if (strcmp(word, "target") == 0)
        return pl_wr_span(&target);
    for (size_t i = 0; i < TYPES; i++)
        if (strcmp(word, types[i]) == 0)
            return pl_span_str(path_of[i]);
    char start[40];
    snprintf(start, sizeof(start), "\"%s\":\"", word);
    for (size_t i = s->lines; i-- > 0;) {
        struct pl_span rest = pl_wr_span(&s->response[i]);
        fuzz_until(&rest, pl_span_str(start));
        if (rest.n)
            return fuzz_until(&rest, PL_LIT("\""));
    }
    return PL_LIT("");
}

/* Returns NULL if the line becomes too long. */
static char *expand(struct script *s, char *rest)
{
    struct pl_wr *out = &s->line[s->lines];
    *out = pl_wr_heap(LINE_MAX_BYTES);
    while (rest) {
        pl_wr_str(out, strsep(&rest, "<"));
        const char *word = strsep(&rest, ">");
        if (word && strcmp(word, "bytes") == 0)
            pl_wr_b64u(out, s->bytes);
        else if (word)
            pl_wr_bytes(out, value_of(s, word));
    }
    pl_wr_u8(out, 0);
    return out->bad ? NULL : (char *)out->p;
}

/* Returns whether it was a request that succeeded. */
static bool perform(struct pl_wr *response, char *rest)
{
    static const struct pl_peer anonymous;
    const char *word = strsep(&rest, " ");
    if (strcmp(word, "authorization") == 0 || strcmp(word, "if-match") == 0) {
        *(*word == 'a' ? &w->authorization : &w->if_match) = rest;
        return false;
    }
    const struct pl_peer *peer = strcmp(word, "owner") == 0     ? &owner
                                 : strcmp(word, "app") == 0     ? &app
                                 : strcmp(word, "manager") == 0 ? &manager
                                                                : &anonymous;
    const char *method = strsep(&rest, " "), *path = strsep(&rest, " ");
    const pl_err e = world_call(w, peer, method, path, rest, NULL);
    check_response(w, e);
    *response = pl_wr_heap(w->body.max);
    pl_wr_bytes(response, e == PL_OK ? pl_wr_span(&w->body) : PL_LIT(""));
    return e == PL_OK;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!entries)
        set_up();
    struct script s = {.bytes = pl_span(data, size)};
    char *text = fuzz_string(fuzz_until(&s.bytes, PL_LIT("\0"))), *rest = text;
    bool served = false;
    load_snapshot(w, pl_wr_span(&snapshot));
    w->seed = UINT32_MAX;
    w->authorization = w->if_match = NULL;
    for (; rest && s.lines < LINES_MAX; s.lines++) {
        char *line = expand(&s, strsep(&rest, "\n"));
        served |= line && perform(&s.response[s.lines], line);
    }
    if (served) /* it takes twice as long as all the rest */
        check_restart(w, pl_wr_span(&snapshot), entries);
    rewind_vault(w, entries);
    for (size_t i = 0; i < s.lines; i++) {
        pl_wr_free(&s.line[i]);
        pl_wr_free(&s.response[i]);
    }
    free(text);
    return 0;
}
