/* Which documents, JWTs, issuers' keys and secret ids admit a workload. */
#include "rows.h"

#include "client/logins/logins.h"

#include <time.h>

#define HEADER "{'alg':'EdDSA','kid':'k'}"
#define CLAIMS "{'iss':'https://i','aud':'us','sub':'job','a':'x','z':'v1-eu','iat':2000000000,'exp':2000900000}"
#define MOUNT(patch)   "{'mounts':{'jwt':" patch "}}"
#define ROLE(patch)    MOUNT("{'roles':{'r':" patch "}}")
#define POD(patch)     "{'mounts':{'pod':{'roles':{'r':" patch "}}}}"
#define APPROLE(patch) "{'mounts':{'app':{'roles':{'r':" patch "}}}}"
#define FETCHED        MOUNT("{'keys':null,'jwks_url':'https://i'}")
#define SECRET         "a-secret-id-with-32-characters.."
#define OTHER_SECRET   "the-secret-id-of-the-second-role"
#define SHORT_SECRET   "a-secret-id-with-31-characters."
#define DIGEST         "'000000000000000000000000000000000000000000000000000000000000000"

static const struct pl_priv issuer = {PL_PUB_ED25519, {1}}, other = {PL_PUB_ED25519, {2}};
static struct pl_logins *logins;
static char served[1024]; /* by jwks_url, which does not answer if this is empty */
static unsigned fetches;

FUZZ_DOUBLE(pl_err, pl_http_get, (struct pl_wr * out, const char *url, struct pl_span ca_pem))
{
    CHECK(strcmp(url, "https://i") == 0 && !ca_pem.n);
    fetches++;
    pl_wr_str(out, served);
    return *served ? PL_OK : PL_FAIL(NET_CONNECT);
}

static const char *base64(struct pl_span bytes)
{
    char text[1024] = "";
    struct pl_wr w = pl_wr_fixed(text, sizeof(text) - 1);
    pl_wr_b64u(&w, bytes);
    return rows_text("%s", text);
}

static const char *jwk_of(const struct pl_priv *key)
{
    struct pl_pub pub;
    uint8_t spki[PL_SPKI_MAX];
    CHECK_OK(pl_priv_public(logins->crypto, &pub, key));
    const size_t n = pl_pub_to_spki(spki, &pub);
    return rows_text("{'kty':'OKP','crv':'Ed25519','kid':'k','x':'%s'}",
                     base64(pl_span(spki + n - 32, 32)));
}

static const char *digest_of(const char *secret)
{
    char digits[AGENT_TOKEN_DIGITS + 1];
    CHECK(agent_token_digest(digits, secret));
    return rows_text("%s", digits);
}

static pl_err load(const char *patch)
{
    rows_reset_date();
    pl_logins_close(logins);
    PL_TRY(pl_logins_open(&logins, NULL, NULL, NULL));
    const char *document = rows_text(
        "{'pleiad_logins':2,'agents':'agents','policies':{'p':[]},'mounts':{"
        "'jwt':{'type':'jwt','issuer':'https://i','keys':[%s],'roles':{'r':{"
        "'audience':'us','claims':{'a':['x','y',7],'z':['v*-eu']},'policies':['p']}}},"
        "'pod':{'type':'kubernetes','issuer':'https://i','keys':[%s],'roles':{'r':{"
        "'audience':'us','service_accounts':['prod/shop','pr-*/web'],'policies':['p']}}},"
        "'app':{'type':'approle','roles':{'r':{'role_id':'id','policies':['p'],'secret_ids':["
        "{'name':'short','sha256':'%s'},"
        "{'name':'host','sha256':'%s','expires':'2033-05-18T03:35:00Z'}]},"
        "'s':{'role_id':'id2','policies':['p'],'secret_ids':[{'name':'host','sha256':'%s'}]}}}}}",
        jwk_of(&issuer), jwk_of(&issuer), digest_of(SHORT_SECRET), digest_of(SECRET),
        digest_of(OTHER_SECRET));
    return pl_logins_load(logins, pl_span_str(rows_patched(document, patch)));
}

/* The header and the claims are patches of valid ones. */
static const char *jwt(const struct pl_priv *key, const char *header, const char *claims)
{
    uint8_t signature[64];
    const char *input = rows_text("%s.%s", base64(pl_span_str(rows_patched(HEADER, header))),
                                  base64(pl_span_str(rows_patched(CLAIMS, claims))));
    CHECK_OK(pl_priv_sign(logins->crypto, signature, key, pl_span_str(input)));
    return rows_text("%s.%s", input, base64(PL_ARR(signature)));
}

static pl_err admit(const char *mount, const char *role, const char *credential)
{
    struct pl_hsm_result *token PL_CLEANUP(pl_result_cleanup) = NULL;
    return pl_logins_admit(logins, mount, role, credential, &token);
}

static pl_err admit_signed_by(const struct pl_priv *key)
{
    return admit("jwt", "r", jwt(key, "{}", rows_text("{'iat':%lld}", (long long)time(NULL))));
}

struct patch_row {
    const char *patch;
    enum pl_code code;
};

TEST(each_claim_of_a_jwt_is_checked)
{
    static const struct patch_row rows[] = {
        {"{}", PL_E_OK},
        {"{'iss':'https://i.test'}", PL_E_JWT_ISSUER},
        {"{'iss':'https://'}", PL_E_JWT_ISSUER},
        {"{'iss':'accounts.google.com'}", PL_E_JWT_ISSUER},
        {"{'iss':null}", PL_E_JWT_ISSUER},
        {"{'aud':['a','us','b']}", PL_E_OK},
        {"{'aud':['u','users']}", PL_E_JWT_AUDIENCE},
        {"{'aud':['us',1]}", PL_E_JWT_AUDIENCE},
        {"{'aud':[]}", PL_E_JWT_AUDIENCE},
        {"{'aud':'users'}", PL_E_JWT_AUDIENCE},
        {"{'aud':null}", PL_E_JWT_AUDIENCE},
        {"{'exp':2000000001}", PL_E_OK},
        {"{'exp':2000000000}", PL_E_JWT_EXPIRED},
        {"{'exp':null}", PL_E_JWT_CLAIM},
        {"{'nbf':'soon'}", PL_E_JWT_CLAIM},
        {"{'nbf':2000000060}", PL_E_OK},
        {"{'nbf':2000000061}", PL_E_JWT_EARLY},
        {"{'iat':2000000060}", PL_E_OK},
        {"{'iat':2000000061,'nbf':2000000000}", PL_E_JWT_EARLY},
        {"{'iat':1999913600}", PL_E_OK},
        {"{'iat':1999913599,'nbf':2000000000}", PL_E_DENIED},
        {"{'iat':null,'nbf':1999913599}", PL_E_DENIED},
        {"{'iat':null,'exp':2000000210}", PL_E_OK},
        {"{'iat':null,'exp':2000000211}", PL_E_JWT_EARLY},
        {"{'cnf':{'jkt':'a'}}", PL_E_JWT_HOLDER},
        {"{'jti':1}", PL_E_JWT_CLAIM},
        {"{'sub':''}", PL_E_JWT_CLAIM},
        {"{'a':['w','y']}", PL_E_OK},
        {"{'a':['w']}", PL_E_DENIED},
        {"{'a':[]}", PL_E_DENIED},
        {"{'a':'xx'}", PL_E_DENIED},
        {"{'a':'X'}", PL_E_DENIED},
        {"{'a':''}", PL_E_DENIED},
        {"{'a':'*'}", PL_E_DENIED},
        {"{'a':null}", PL_E_DENIED},
        {"{'a':70}", PL_E_DENIED},
        {"{'z':'v-eu-eu'}", PL_E_OK},
        {"{'z':'v1-e'}", PL_E_DENIED},
        {"{'z':'v1-eu2'}", PL_E_DENIED},
        {"{'z':'av1-eu'}", PL_E_DENIED},
        {"{'z':null}", PL_E_DENIED},
    };
    const char *const versions[] = {
        rows_patched(ROLE("{'claims':{'a':['x','y']}}"), "{'pleiad_logins':1}"), "{}"};
    for (EACH_ROW(version, versions)) {
        NEED(CHECK_OK(load(*version)));
        for (EACH_ROW(row, rows))
            CHECK_NAMED_CODE(row->patch, admit("jwt", "r", jwt(&issuer, "{}", row->patch)),
                             row->code);
    }
    CHECK_OK(admit("jwt", "r", jwt(&issuer, "{}", "{'a':7}")));
    CHECK_ERR(admit("jwt", "r", jwt(&issuer, "{}", "{'a':[7]}")), DENIED);
}

TEST(the_header_and_the_signature_of_a_jwt_are_checked)
{
    static const struct patch_row rows[] = {
        {"{'typ':'application/at+jwt','kid':null}", PL_E_OK},
        {"{'typ':'logout+JWT'}", PL_E_JWT_TYP},
        {"{'typ':1}", PL_E_JWT_TYP},
        {"{'alg':'none'}", PL_E_JWT_ALG},
        {"{'alg':'HS256'}", PL_E_JWT_ALG},
        {"{'alg':'RS256'}", PL_E_JWT_ALG},
        {"{'alg':'ES256'}", PL_E_JWT_ALG},
        {"{'alg':'Ed25519'}", PL_E_JWT_ALG},
        {"{'kid':'k2'}", PL_E_JWT_KEY},
        {"{'kid':1}", PL_E_JWT_JSON},
        {"{'nonce':1}", PL_E_JWT_JSON},
        {"{'crit':['a']}", PL_E_JWT_CRIT},
        {"{'b64':false}", PL_E_JWT_CRIT},
        {"{'jwk':{'kty':'oct'}}", PL_E_JWT_OWN_KEY},
        {"{'x5c':['AAAA']}", PL_E_JWT_OWN_KEY},
    };
    NEED(CHECK_OK(load("{}")));
    for (EACH_ROW(row, rows))
        CHECK_NAMED_CODE(row->patch, admit("jwt", "r", jwt(&issuer, row->patch, "{}")), row->code);
    CHECK_ERR(admit("jwt", "r", jwt(&other, rows_text("{'jwk':%s}", jwk_of(&other)), "{}")),
              JWT_SIGNATURE);
    CHECK_ERR(admit("jwt", "r", "a.b"), JWT_FORM);
    CHECK_ERR(admit("jwt", "", jwt(&issuer, "{}", "{}")), DENIED);
    CHECK_ERR(admit("jwt2", "r", jwt(&issuer, "{}", "{}")), DENIED);
}

TEST(a_pod_needs_a_listed_service_account)
{
    static const struct patch_row rows[] = {
        {"{'sub':'system:serviceaccount:prod:shop'}", PL_E_OK},
        {"{'sub':'system:serviceaccount:pr-1:web'}", PL_E_OK},
        {"{'sub':'system:serviceaccount:prod:web'}", PL_E_DENIED},
        {"{'sub':'system:serviceaccount:prod:shop2'}", PL_E_DENIED},
        {"{'sub':'system:serviceaccount:pr-1:a/web'}", PL_E_DENIED},
        {"{'sub':'system:serviceaccount:prod'}", PL_E_DENIED},
        {"{'sub':'system:anotheraccount:prod:shop'}", PL_E_DENIED},
        {"{'sub':'system:serviceaccount:prod:shop','aud':'api'}", PL_E_JWT_AUDIENCE},
        {"{'sub':'system:serviceaccount:prod:shop','exp':1}", PL_E_JWT_EXPIRED},
    };
    NEED(CHECK_OK(load("{}")));
    for (EACH_ROW(row, rows))
        CHECK_NAMED_CODE(row->patch, admit("pod", "r", jwt(&issuer, "{}", row->patch)), row->code);
}

TEST(a_secret_id_gives_only_its_own_role)
{
    NEED(CHECK_OK(load("{}")));
    CHECK_OK(admit("app", "id", SECRET));
    CHECK_OK(admit("app", "id2", OTHER_SECRET));
    CHECK_ERR(admit("app", "id", OTHER_SECRET), DENIED);
    CHECK_ERR(admit("app", "r", SECRET), DENIED);
    CHECK_ERR(admit("app", "id", SECRET "."), DENIED);
    CHECK_ERR(admit("app", "id", digest_of(SECRET)), DENIED);
    CHECK_ERR(admit("app", "id", SHORT_SECRET), DENIED);
    rows_wait_s(99);
    CHECK_OK(admit("app", "id", SECRET));
    rows_wait_s(1);
    CHECK_ERR(admit("app", "id", SECRET), DENIED);
}

static json_int_t lifetime_s(const char *mount, const char *role, const char *credential)
{
    struct pl_hsm_result *token PL_CLEANUP(pl_result_cleanup) = NULL;
    struct pl_hsm_result *said PL_CLEANUP(pl_result_cleanup) = NULL;
    if (pl_logins_admit(logins, mount, role, credential, &token) != PL_OK ||
        pl_logins_check(logins, pl_hsm_result_bytes(token, NULL), &said) != PL_OK)
        return -1;
    json_auto_t *about = rows_parse(pl_hsm_result_bytes(said, NULL));
    return json_integer_value(json_object_get(about, "expires")) - START_S;
}

TEST(a_token_lasts_as_long_as_its_role_and_its_secret_id_allow)
{
    static const struct {
        const char *patch;
        json_int_t lifetime_s;
    } rows[] = {{"{}", 3600},
                {ROLE("{'ttl':90}"), 90},
                {ROLE("{'ttl':'1m'}"), 60},
                {ROLE("{'ttl':'24h'}"), 86400}};
    for (EACH_ROW(row, rows)) {
        NEED(CHECK_OK(load(row->patch)));
        CHECK_NAMED(row->patch,
                    lifetime_s("jwt", "r", jwt(&issuer, "{}", "{}")) == row->lifetime_s);
    }
    CHECK(lifetime_s("app", "id", SECRET) == 100);
    NEED(CHECK_OK(load(APPROLE("{'ttl':90}"))));
    CHECK(lifetime_s("app", "id", SECRET) == 90);
}

static void serve(const char *keys)
{
    snprintf(served, sizeof(served), "%s", rows_json(rows_text("{'keys':[%s]}", keys)));
    fetches = 0;
}

TEST(an_issuers_key_for_another_purpose_is_not_used)
{
    static const char *const patches[] = {"{'use':'sig','alg':'EdDSA','issuer':'https://i'}",
                                          "{'use':'enc'}",
                                          "{'use':1}",
                                          "{'alg':'ES256'}",
                                          "{'alg':1}",
                                          "{'issuer':'https://j'}",
                                          "{'crv':'X25519'}",
                                          "{'d':'AA'}",
                                          "{'priv':'AA'}"};
    for (EACH_ROW(patch, patches)) {
        NEED(CHECK_OK(load(FETCHED)));
        serve(rows_patched(jwk_of(&issuer), *patch));
        CHECK_NAMED_CODE(*patch, admit_signed_by(&issuer),
                         patch == patches ? PL_E_OK : PL_E_JWT_KEY);
    }
}

TEST(a_withdrawn_key_ends_within_an_hour)
{
    NEED(CHECK_OK(load(FETCHED)));
    serve(jwk_of(&issuer));
    CHECK_OK(admit_signed_by(&issuer));
    serve("");
    rows_wait_s(3600);
    CHECK(admit_signed_by(&issuer) == PL_OK && fetches == 0);
    rows_wait_ms(1);
    CHECK_ERR(admit_signed_by(&issuer), JWT_KEY);
}

TEST(the_keys_of_a_silent_issuer_last_a_day)
{
    NEED(CHECK_OK(load(FETCHED)));
    serve(jwk_of(&issuer));
    CHECK_OK(admit_signed_by(&issuer));
    *served = '\0';
    rows_wait_s(86400);
    CHECK_OK(admit_signed_by(&issuer));
    rows_wait_ms(1);
    CHECK_ERR(admit_signed_by(&issuer), JWT_KEY);
}

TEST(keys_are_fetched_at_most_once_a_minute)
{
    NEED(CHECK_OK(load(FETCHED)));
    serve(jwk_of(&issuer));
    CHECK_OK(admit_signed_by(&issuer));
    serve(jwk_of(&other));
    rows_wait_ms(59999);
    CHECK_ERR(admit_signed_by(&other), JWT_SIGNATURE);
    rows_wait_ms(1);
    CHECK_OK(admit_signed_by(&other));
    CHECK_ERR(admit_signed_by(&issuer), JWT_SIGNATURE);
    CHECK(fetches == 1);
}

TEST(a_document_with_a_mistake_is_refused)
{
    static const struct {
        const char *patch, *cause;
    } rows[] = {
        {"{'agents':null}", "is missing"},
        {"{'mounts':{'cert':{'type':'approle','roles':{}}}}", "reserved"},
        {"{'mounts':{'token':{'type':'approle','roles':{}}}}", "reserved"},
        {"{'mounts':{'a/':{'type':'approle','roles':{}}}}", "a name has"},
        {"{'policies':{'p':[{'operations':['read']}]}}", "either keys or paths"},
        {"{'policies':{'p':[{'keys':['{{service_account_name}}'],'operations':['read']}]}}",
         "has a template"},
        {MOUNT("{'type':'ldap'}"), "a mount's type"},
        {MOUNT("{'issuer':null}"), "is missing"},
        {MOUNT("{'keys':null}"), "either keys or jwks_url"},
        {MOUNT("{'keys':[]}"), "expected a JWK Set"},
        {MOUNT("{'jwks_url':'https://i'}"), "either keys or jwks_url"},
        {MOUNT("{'keys':null,'jwks_url':'http://issuer'}"), "https://"},
        {MOUNT("{'ca':'-----BEGIN CERTIFICATE-----'}"), "goes with jwks_url"},
        {MOUNT(
             "{'keys':null,'jwks_url':'https://i','ca':'-----BEGIN CERTIFICATE----- PRIVATE KEY'}"),
         "no private key"},
        {MOUNT("{'roles':{'a/b':{}}}"), "no slash"},
        {ROLE("{'audience':null}"), "is missing"},
        {ROLE("{'audience':''}"), "1 to 255 bytes"},
        {ROLE("{'claims':null}"), "is missing"},
        {ROLE("{'claims':{'a':null,'z':null}}"), "all of the issuer's users"},
        {ROLE("{'claims':{'a':null,'z':null,'iss':['a'],'aud':['a']}}"),
         "all of the issuer's users"},
        {ROLE("{'claims':{'a':['x','**']}}"), "a longer value"},
        {ROLE("{'claims':{'a':[]}}"), "is empty"},
        {ROLE("{'policies':['p','q']}"), "no such policy"},
        {ROLE("{'ttl':0}"), "1s to 24h"},
        {ROLE("{'ttl':86401}"), "1s to 24h"},
        {POD("{'audience':null}"), "is missing"},
        {POD("{'service_accounts':null}"), "is missing"},
        {POD("{'service_accounts':['*']}"), "NAMESPACE/NAME"},
        {POD("{'service_accounts':['a/b/c']}"), "NAMESPACE/NAME"},
        {APPROLE("{'role_id':'id2'}"), "the same role_id"},
        {APPROLE("{'secret_ids':[{'name':'a','sha256':" DIGEST "'}]}"), "64 lower-case"},
        {APPROLE("{'secret_ids':[{'name':'a','sha256':" DIGEST "0','expires':'soon'}]}"),
         "/expires"},
        {APPROLE("{'secret_ids':[{'name':'a','sha256':" DIGEST "0'},{'name':'a','sha256':" DIGEST
                 "1'}]}"),
         "the same name"},
        {APPROLE("{'secret_ids':[{'name':'a','sha256':" DIGEST "0'},{'name':'b','sha256':" DIGEST
                 "0'}]}"),
         "the same sha256"},
    };
    for (EACH_ROW(row, rows))
        CHECK_NAMED(row->patch, load(row->patch) != PL_OK && strstr(pl_hsm_detail(), row->cause));
}
