/* A logins document, and after a NUL one line each with a mount, a role and a credential. A
 * credential that starts with a brace is the claims of a JWT, which a tab and a header may follow.
 * The rest is what jwks_url serves, the bytes of a token, and a path or the name of a key.
 * Any signature is valid (any_signature.c). */
#include "client/logins/logins.h"
#include "client/approvals/logins_warnings.h"
#include "daemons/agent/auth/auth.h"
#include "platform/marks.h"
#include "fuzz.h"
#include "private/cleanup.h"

#include <stdio.h>
#include <time.h>

static struct pl_span rest;

FUZZ_DOUBLE(time_t, time, (time_t *out))
{
    FUZZ_CHECK(!out);
    return 1000;
}

FUZZ_DOUBLE(pl_err, pl_http_get, (struct pl_wr * out, const char *url, struct pl_span ca_pem))
{
    FUZZ_CHECK(strncmp(url, "https://", 8) == 0 && (ca_pem.p || !ca_pem.n));
    pl_wr_bytes(out, rest);
    return pl_wr_end(out);
}

static char *credential_of(struct pl_span line)
{
    static const uint8_t signature[64] = {1, 2, 3};
    struct pl_wr w PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * line.n + 256);
    if (!line.n || line.p[0] != '{')
        return fuzz_string(line);
    const struct pl_span claims = fuzz_until(&line, PL_LIT("\t"));
    pl_wr_b64u(&w, line.n ? line : PL_LIT("{\"alg\":\"EdDSA\"}"));
    pl_wr_u8(&w, '.');
    pl_wr_b64u(&w, claims);
    pl_wr_u8(&w, '.');
    pl_wr_b64u(&w, PL_ARR(signature));
    return fuzz_string(pl_wr_span(&w));
}

/* The name of an accepted token fits a vault's log, and keeps its accessor there. */
static bool is_accepted(struct pl_logins *l, const char *token)
{
    struct pl_hsm_result *said PL_CLEANUP(pl_result_cleanup) = NULL;
    char name[LOGIN_TEXT_SIZE];
    if (pl_logins_check(l, token, &said) != PL_OK)
        return false;
    const struct pl_span json = pl_span(said->bytes, said->n);
    const char *accessor = strchr(pl_login_text(name, pl_json_member(json, "name")), '#');
    FUZZ_CHECK(!pl_json_member(json, "role").n ||
               (accessor && strlen(accessor) == 17 && !strpbrk(name, ", \n")));
    return true;
}

static void hear(void *arg, const char *text) { FUZZ_CHECK(!arg && *text); }

/* Asks the first policy of the token's role, as an agent does. */
static void apply_rules(struct pl_logins *l, const char *token)
{
    struct pl_hsm_result *said PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_wr canonical PL_CLEANUP(pl_wr_free) = pl_wr_heap(4 * l->document.n);
    char name[PL_KV_PATH_MAX + 1];
    if (l->version == 1 || pl_jcs(&canonical, pl_wr_span(&l->document)) != PL_OK ||
        !pl_span_eq(pl_wr_span(&canonical), pl_wr_span(&l->document)))
        return; /* a roster has only canonical documents */
    FUZZ_CHECK(pl_logins_check(l, token, &said) == PL_OK);
    json_auto_t *peer = json_loads(pl_hsm_result_bytes(said, NULL), 0, NULL);
    json_auto_t *document = json_loadb((const char *)canonical.p, canonical.n, 0, NULL);
    const char *policy = json_string_value(json_array_get(json_object_get(peer, "policies"), 0));
    const char *mount = json_string_value(json_object_get(peer, "mount"));
    FUZZ_CHECK(json_object_set(peer, "allow",
                               json_object_get(json_object_get(document, "policies"), policy)) ==
               0);
    if (agent_rules_check_subject(
            peer, json_object_get(json_object_get(document, "mounts"), mount)) != PL_OK)
        return;
    snprintf(name, sizeof(name), "%.*s", (int)rest.n, rest.n ? (const char *)rest.p : "");
    (void)agent_rules_permit_key(peer, name, "read");
    (void)agent_rules_permit_path(peer, name, "list", 2);
    /* Version 1 of KV has more rivals, so it allows no more. */
    FUZZ_CHECK(agent_rules_permit_path(peer, name, "read", 1) <=
               agent_rules_permit_path(peer, name, "read", 2));
}

static void log_in(struct pl_logins *l)
{
    struct pl_hsm_result *token PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_result *child PL_CLEANUP(pl_result_cleanup) = NULL;
    char *mount = fuzz_string(fuzz_until(&rest, PL_LIT("\n")));
    char *role = fuzz_string(fuzz_until(&rest, PL_LIT("\n")));
    char *credential = credential_of(fuzz_until(&rest, PL_LIT("\n")));
    FUZZ_CHECK(!is_accepted(l, credential));
    if (pl_logins_admit(l, mount, role, credential, &token) == PL_OK) {
        FUZZ_CHECK(pl_logins_child(l, pl_hsm_result_bytes(token, NULL), 0, &child) == PL_OK &&
                   is_accepted(l, pl_hsm_result_bytes(child, NULL)));
        apply_rules(l, pl_hsm_result_bytes(token, NULL));
    }
    free(mount), free(role), free(credential);
}

static void present_token(struct pl_logins *l)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(rest.n + 256);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(2 * bytes.max);
    pl_wr_bytes(&bytes, pl_wr_span(&l->agents));
    pl_wr_bytes(&bytes, rest);
    pl_wr_str(&text, PL_LOGIN_TOKEN_PREFIX);
    pl_wr_b64u(&text, pl_wr_span(&bytes));
    pl_wr_u8(&text, 0);
    (void)is_accepted(l, (const char *)text.p);
}

static void descend_from_a_removed_agent(struct pl_logins *l)
{
    struct pl_hsm_result *token PL_CLEANUP(pl_result_cleanup) = NULL;
    struct login_token t = {.subject = "parent", .expires_s = INT32_MAX, .ancestors = 1};
    if (pl_login_issue(&token, l, &t, 60) == PL_OK)
        FUZZ_CHECK(!is_accepted(l, pl_hsm_result_bytes(token, NULL)));
}

static void respell(struct pl_span json)
{
    struct pl_wr escaped PL_CLEANUP(pl_wr_free) = pl_wr_heap(8 * json.n + 1);
    struct pl_wr meant PL_CLEANUP(pl_wr_free) = pl_wr_heap(json.n + 1);
    pl_input_marks_escape(&escaped, json);
    pl_input_marks_unescape(&meant, pl_wr_span(&escaped));
    FUZZ_CHECK(!escaped.bad && !meant.bad);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct pl_logins *l;
    rest = pl_span(data, size);
    FUZZ_CHECK(pl_logins_open(&l, NULL, NULL, NULL) == PL_OK);
    pl_logins_set_warning(l, hear, NULL);
    const struct pl_span document = fuzz_until(&rest, PL_LIT("\0"));
    const pl_err e = pl_logins_load(l, document);
    FUZZ_CHECK(pl_logins_warn(document, hear, NULL) == PL_OK); /* signers see invalid ones too */
    FUZZ_CHECK(pl_err_code(e) != PL_E_BUG);
    if (e == PL_OK) {
        FUZZ_CHECK(pl_logins_review((struct pl_bytes){document.p, document.n}, hear, NULL) ==
                   PL_OK);
        log_in(l);
        present_token(l);
        descend_from_a_removed_agent(l);
        respell(pl_wr_span(&l->document));
    }
    pl_logins_close(l);
    return 0;
}
