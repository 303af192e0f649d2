/* Profiles for each kind of TEE: their measurements, claims and minimums, and which of them count
 * as another build of the same program. */
#include "policy_world.h"
#include "policy/internal.h"
#include "policy/say.h"
#include "policy/staged.h"

#define HEX16(b)        b b b b b b b b b b b b b b b b
#define HEX48(b)        HEX(b) HEX16(b)
#define LIST(name, hex) "'" name "':['" hex "']"
#define SGX             LIST("mrenclave", HEX("01"))
#define SNP             LIST("measurement", HEX48("01"))
#define TDX             LIST("mrtd", HEX48("01"))
#define NITRO           LIST("pcr0", HEX48("01"))
#define IMAGE(b)        LIST("image", "sha256:" HEX(b)) ","
#define SIGNER(b)       "'signer':[{'isv_prod_id':1,'mrsigner':'" HEX(b) "'}]"

static struct pl_profile p;
static struct pl_refusal why;

/* Canonical, if `before` holds members that sort before `measurements`. */
static struct pl_span text_of(const char *tee, const char *measurements, const char *before)
{
    return json("{%s'measurements':{%s},'platforms':'any','tee':'%s'}", before, measurements, tee);
}

static pl_err load(const char *tee, const char *measurements, const char *more)
{
    return pl_profile_load(&p, NULL, c, text_of(tee, measurements, more), &why);
}

static pl_err load_claims(const char *tee, const char *measurements, const char *claims)
{
    return load(tee, measurements, (const char *)json("'claims':{%s},", claims).p);
}

static struct pl_span value_of(const struct pl_profile_value *v) { return pl_span(v->want, v->n); }

/* ---- Claims --------------------------------------------------------------------------------- */

TEST(a_claim_is_stored_as_evidence_has_it)
{
    static const char *const rows[][2] = {
        {"'vmpl':0", "0000000000000000"},
        {"'vmpl':9007199254740991", "001fffffffffffff"},
        {"'smt':true", "01"},
        {"'smt':false", "00"},
        {"'product':'G'", "47"},
        {"'product':' a~'", "20617e"},
        {"'csp_id':'" HEX("aa") "'", HEX("6161")},
        {"'policy':'0102030405060708'", "0102030405060708"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        CHECK_OK(load_claims("snp", SNP, rows[i][0]));
        CHECK(p.claims == 1);
        CHECK_BYTES(value_of(&p.claim[0]), test_hex(rows[i][1]));
    }
}

TEST(a_text_claim_is_short_printable_ascii)
{
    static const char *const rows[] = {"'csp_id':''", "'csp_id':'" HEX("aa") "a'",
                                       "'csp_id':'\xc3\xa9'", "'csp_id':'Genoa\xc3\xa9'"};
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        CHECK(refusal_is(load_claims("snp", SNP, rows[i]), &why, PL_E_POLICY_VALUE,
                         "/claims/csp_id", "1 to 64 characters"));
}

/* The canonical form has no DEL, so this goes to the loader directly. */
TEST(a_text_claim_is_checked_from_its_first_byte)
{
    struct pl_json j;
    pl_json_init(&j, text_of("snp", SNP, "'claims':{'product':'\x7fGenoa'},"));
    pl_load_profile(&why, &j, &p);
    CHECK_ERR(j.err, POLICY_VALUE);
    CHECK(strstr(why.text, "printable ASCII") != NULL);
}

TEST(a_claim_has_its_own_type_and_tee)
{
    static const struct {
        const char *claim;
        enum pl_code code;
        const char *pointer, *words;
    } rows[] = {
        {"'vmpl':'1'", PL_E_JSON_TYPE, "/claims/vmpl", "a number"},
        {"'smt':1", PL_E_JSON_TYPE, "/claims/smt", "true or false"},
        {"'product':1", PL_E_JSON_TYPE, "/claims/product", "a string"},
        {"'policy':'01'", PL_E_JSON_LENGTH, "/claims/policy", ""},
        {"'isv_svn':1", PL_E_POLICY_NAME, "/claims/isv_svn", "no claim `isv_svn`"},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        CHECK(refusal_is(load_claims("snp", SNP, rows[i].claim), &why, rows[i].code,
                         rows[i].pointer, rows[i].words));
}

TEST(a_profile_has_at_most_sixteen_claims)
{
    char claims[2048] = "";
    for (unsigned i = 0; i <= PL_PROFILE_CLAIMS_MAX; i++) {
        const size_t n = strlen(claims);
        snprintf(claims + n, sizeof(claims) - n, "%s'pcr%u':'" HEX("01") "'", i ? "," : "", i);
        const pl_err e = load_claims("nitro", NITRO, claims);
        CHECK(pl_err_code(e) == (i < PL_PROFILE_CLAIMS_MAX ? PL_E_OK : PL_E_POLICY_LIMIT));
    }
}

/* ---- Measurements --------------------------------------------------------------------------- */

TEST(a_pcr_has_20_to_64_bytes)
{
    static const char digits[] = HEX("abab") "abab";
    for (int n = 38; n <= 130; n++) {
        const pl_err e = load("tpm", (const char *)json("'pcr0':['%.*s']", n, digits).p, "");
        if (n % 2 == 0 && n >= 40 && n <= 128)
            CHECK(e == PL_OK && p.measurement[0].n == n / 2 &&
                  p.measurement[0].want[n / 2 - 1] == 0xab);
        else
            CHECK(refusal_is(e, &why, PL_E_POLICY_VALUE, "/measurements/pcr0/0", "20 to 64 bytes"));
    }
    CHECK_ERR(load("tpm", LIST("pcr0", HEX("ag")), ""), POLICY_VALUE);
}

TEST(a_profile_has_at_most_96_values)
{
    static const char full[] = HEX(",'" HEX16("01") "01010101'");
    const char *pcrs =
        (const char *)json("'pcr0':[%s],'pcr1':[%s],'pcr2':[%s]", full + 1, full + 1, full + 1).p;
    CHECK_OK(load("nitro", pcrs, ""));
    CHECK(p.measurements == PL_PROFILE_VALUES_MAX);
    CHECK(refusal_is(load("nitro", pcrs, IMAGE("1a")), &why, PL_E_POLICY_LIMIT,
                     "/measurements/pcr2/31", "more than 96"));
}

TEST(an_image_is_a_sha256_digest)
{
    CHECK_OK(load("tdx", TDX, IMAGE("1a")));
    CHECK(p.measurements == 2 && p.measurement[0].claim == PL_CLAIM_IMAGE);
    CHECK_BYTES(value_of(&p.measurement[0]), test_hex(HEX("1a")));
    CHECK_ERR(load("tdx", TDX, LIST("image", "sha512:" HEX("1a")) ","), POLICY_VALUE);
    CHECK_ERR(load("tdx", TDX, LIST("image", "sha256:1a") ","), POLICY_VALUE);
    CHECK_ERR(load("sgx", SGX, IMAGE("1a")), JSON_UNKNOWN);
}

TEST(a_measurement_belongs_to_the_profiles_tee)
{
    CHECK(refusal_is(load("snp", SNP "," SIGNER("02"), ""), &why, PL_E_JSON_UNKNOWN,
                     "/measurements/signer", "use measurement"));
    CHECK(refusal_is(load("tdx", SGX, ""), &why, PL_E_JSON_UNKNOWN, "/measurements/mrenclave",
                     "use mrtd"));
    CHECK(refusal_is(load("sgx", SGX "," LIST("misc_select", "01020304"), ""), &why,
                     PL_E_JSON_UNKNOWN, "/measurements/misc_select", "use mrenclave"));
}

TEST(under_a_custom_root_the_measurements_decide_the_tee)
{
    CHECK_OK(load("custom-own", SGX, ""));
    CHECK_OK(load("custom-own", SNP, ""));
    CHECK_ERR(load("custom-own", SNP "," SGX, ""), JSON_UNKNOWN);
    CHECK_ERR(load("custom-own", SGX, "'claims':{'vmpl':1},"), JSON_UNKNOWN);
}

/* ---- The TCB -------------------------------------------------------------------------------- */

TEST(only_intel_rates_a_tcb)
{
    static const struct {
        const char *tee, *program;
        bool rated;
    } rows[] = {
        {"sgx", SGX, true},
        {"tdx", TDX, true},
        {"azure-tdx", TDX "," LIST("pcr4", HEX("04")), true},
        {"custom-own", TDX, true},
        {"snp", SNP, false},
        {"azure-snp", SNP "," LIST("pcr4", HEX("04")), false},
        {"nitro", NITRO, false},
        {"tpm", LIST("pcr_digest", HEX("01")), false},
        {"custom-own", SNP, false},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
        CHECK_OK(load(rows[i].tee, rows[i].program, ""));
        CHECK(p.tcb == (rows[i].rated ? PL_TCB_FLOOR : PL_TCB_BIT(PL_TCB_NOT_RATED)));
        const pl_err e = load(rows[i].tee, rows[i].program, "'tcb':['OutOfDate'],");
        if (rows[i].rated)
            CHECK(e == PL_OK && p.tcb == PL_TCB_BIT(PL_TCB_OUT_OF_DATE));
        else
            CHECK(refusal_is(e, &why, PL_E_POLICY_VALUE, "", "only Intel"));
    }
}

TEST(a_minimum_is_a_byte_for_a_component_of_sev_snp)
{
    CHECK_OK(load("snp", SNP, "'min_tcb':{'tcb_snp':255,'tcb_tee':0},"));
    CHECK(p.minimums == 2 && p.minimum[0].claim == PL_CLAIM_TCB_SNP && p.minimum[0].least == 255);
    CHECK(p.minimum[1].claim == PL_CLAIM_TCB_TEE && p.minimum[1].least == 0);
    CHECK(load("snp", SNP, "'min_tcb':{'tcb_snp':256},") != PL_OK);
    CHECK(strcmp(why.pointer, "/min_tcb/tcb_snp") == 0);
    CHECK_ERR(load("snp", SNP, "'min_tcb':{'vmpl':1},"), POLICY_NAME);
    CHECK_ERR(load("sgx", SGX, "'min_tcb':{'tcb_snp':1},"), POLICY_NAME);
}

TEST(a_minimum_may_name_a_known_processor_line)
{
    static const char *const unknown[] = {"Venice.tcb_snp", ".tcb_snp",   "Milan.",
                                          "Milan",          "Milan.vmpl", "Milan.Milan.tcb_snp"};
    char text[256];
    struct pl_wr w = pl_wr_fixed(text, sizeof(text));
    for (size_t i = 0; i < sizeof(unknown) / sizeof(*unknown); i++)
        CHECK_ERR(load("snp", SNP, (const char *)json("'min_tcb':{'%s':1},", unknown[i]).p),
                  POLICY_NAME);
    CHECK(load("snp", SNP, "'min_tcb':{'Milan.tcb_snp':256},") != PL_OK);
    CHECK_ERR(load("sgx", SGX, "'min_tcb':{'current_mitigations':1},"), POLICY_NAME);
    CHECK_OK(load("snp", SNP, "'min_tcb':{'Milan.tcb_snp':24,'current_mitigations':4096},"));
    pl_minimums_say(&w, &p);
    CHECK_BYTES(pl_wr_span(&w), PL_LIT("; on Milan, its tcb_snp is at least 24; its "
                                       "current_mitigations include all bits of 4096; "
                                       "no other processor line is accepted"));
}

TEST(a_profile_has_room_for_every_minimum)
{
    unsigned names = 0;
    for (enum pl_claim claim = PL_CLAIM_NONE; claim < PL_CLAIM_COUNT; claim++)
        names += pl_minimum_parse(&p.minimum[0], pl_span_str(pl_claim_text(claim))) > 0;
    CHECK(names * PL_LINE_COUNT == PL_PROFILE_MINIMUMS_MAX);
}

/* ---- The next build ------------------------------------------------------------------------- */

static bool is_next_build(struct pl_span was, struct pl_span is)
{
    struct pl_policy *policy PL_CLEANUP(free_policy) = load_text(
        json("{'pleiad_policy':1,'salt':'AAAAAAAAAAAAAAAAAAAAAA','principals':{'owner':{'me':%s},"
             "'apps':{'one':{'kind':'tee','profiles':['p']}}},'profiles':{'p':%s},'operations':[]}",
             KEY("11"), (const char *)was.p));
    return policy &&
           pl_policy_next_build(policy, json("{'app':'one','profile':%s}", (const char *)is.p));
}

TEST(the_next_build_changes_what_is_measured_and_not_who_signs_or_owns_it)
{
#define SNP2          LIST("measurement", HEX48("02"))
#define SGX2          LIST("mrenclave", HEX("02"))
#define WITH(name, b) LIST(name, HEX48(b)) ","
    static const struct {
        const char *tee, *was, *is;
        bool next;
    } rows[] = {
        {"snp", SNP, SNP2, true},
        {"snp", WITH("id_key_digest", "0a") SNP, WITH("id_key_digest", "0a") SNP2, true},
        {"snp", WITH("id_key_digest", "0a") SNP, WITH("id_key_digest", "0b") SNP, false},
        {"snp", WITH("author_key_digest", "0a") SNP, WITH("author_key_digest", "0b") SNP, false},
        {"tdx", WITH("mr_owner", "0a") TDX, WITH("mr_owner", "0b") TDX, false},
        {"tdx", TDX "," LIST("rtmr1", HEX48("0a")), TDX "," LIST("rtmr2", HEX48("0a")), false},
        {"tdx", TDX "," LIST("rtmr1", HEX48("0a")), TDX, false},
        {"tdx", TDX, TDX "," LIST("rtmr1", HEX48("0a")), false},
        {"sgx", SGX "," SIGNER("0a"), SGX2 "," SIGNER("0a"), true},
        {"sgx", SGX "," SIGNER("0a"), SGX2 "," SIGNER("0b"), false},
        {"sgx", SIGNER("0a"), SIGNER("0a"), false},
    };
    for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++)
        if (!CHECK(is_next_build(text_of(rows[i].tee, rows[i].was, ""),
                                 text_of(rows[i].tee, rows[i].is, "")) == rows[i].next))
            printf("# row %zu\n", i);
    CHECK(is_next_build(text_of("tdx", TDX, IMAGE("1a")), text_of("tdx", TDX, IMAGE("2b"))));
    CHECK(!is_next_build(text_of("tdx", TDX, IMAGE("1a")), text_of("tdx", TDX, "")));
    CHECK(!is_next_build(text_of("tdx", TDX, ""), text_of("sim-tdx", TDX, "")));
}

TEST_MAIN()
