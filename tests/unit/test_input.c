/* platform/input: every spelling gives the one right value, and what is ambiguous is refused. */
#include "platform/input/input.h"
#include "test.h"
#include "platform/platform.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define COUNT(a) (sizeof(a) / sizeof(*(a)))

static struct pl_wr file_of(struct pl_span bytes)
{
    struct pl_wr file = pl_wr_heap(bytes.n + 1);
    pl_wr_bytes(&file, bytes);
    return file;
}

static void check_rewrite(void (*rewrite)(struct pl_wr *), struct pl_span in, struct pl_span want)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = file_of(in);
    rewrite(&file);
    CHECK_BYTES(pl_wr_span(&file), want);
    for (size_t n = 0; n < in.n; n++) { /* for the sanitizers */
        struct pl_wr cut PL_CLEANUP(pl_wr_free) = file_of(pl_span(in.p, n));
        rewrite(&cut);
    }
}

TEST(text)
{
    static const char *const same[] = {
        "61c3a90a62f09f98800a",
        "efbbbf61c3a90d0a62f09f98800d0a",
        "61c3a90d62f09f98800d1a",
        "fffe6100e9000d000a0062003dd800de0d000a00",
        "feff006100e9000a0062d83dde00000a0000",
        "fffe000061000000e90000000a0000006200000000f601000a000000",
    };
    static const char *const binary[] = {"30030d0a0100", "fffe61003dd8", "fffe6100010002"};
    for (size_t i = 0; i < COUNT(same); i++)
        check_rewrite(pl_input_text, test_hex(same[i]), test_hex(same[0]));
    for (size_t i = 0; i < COUNT(binary); i++)
        check_rewrite(pl_input_text, test_hex(binary[i]), test_hex(binary[i]));
    check_rewrite(pl_input_text, test_hex("6100620063006400"), PL_LIT("abcd"));
}

#define SIGNED "{\"a\":\"b c\",\"typ\":\"pleiad-key-1\"}"

TEST(mail)
{
    static const char *const undone[][2] = {
        {"Hi,\n> > " SIGNED "\n> Ann\n", "\n" SIGNED "\n"},
        {"```json\n" SIGNED "\n```\n", "\n" SIGNED "\n"},
        {"`" SIGNED "`", SIGNED "\n"},
        {"{\"a\":\"b c\",\"t\nyp\":\"pleiad-k\ney-1\"}\n", SIGNED},
        {"> {\n>\n>  \"pleiad_policy\": 1\n> }\n", "{\n\n \"pleiad_policy\": 1\n}\n"},
    };
    static const char *const named[][2] = {
        {"{\"a\":\"b\nc\",\"typ\":\"pleiad-key-1\"}", "wrapped"},
        {"{\"a\":\"b c\",\"t=\nyp\":\"pleiad-k=\ney-1\"}", "wrapped"},
        {"{\"pleiad_p\nolicy\":1,\"\na\":1}", "wrapped"}, /* nothing would reveal a lost space */
        {"{\"pleiad_policy\":1}\n,\"quotas\":1}", "at the document"},
        {"\"quotas\":1},\n{\"pleiad_policy\":1}", "at the document"},
        {"Hi,\n" SIGNED "\n" SIGNED, "text before"},
        {"> {\"a\":1}", "quoted"},
    };
    for (size_t i = 0; i < COUNT(undone); i++)
        check_rewrite(pl_input_mail, pl_span_str(undone[i][0]), pl_span_str(undone[i][1]));
    for (size_t i = 0; i < COUNT(named); i++) {
        struct pl_wr file PL_CLEANUP(pl_wr_free) = file_of(pl_span_str(named[i][0]));
        const struct pl_input_fault *fault = pl_input_fault(pl_input_document(&file, "file"));
        CHECK(fault && strstr(fault->cause, named[i][1]));
    }
}

#define DER    "30060201fb0201ff"
#define PEM(b) "-----BEGIN CERTIFICATE-----" b "MAYCAfsCAf8=" b "-----END CERTIFICATE-----"
static const char *const der_as_text[] = {
    DER,
    "0x30060201FB0201FF\r\n",
    "30:06:02:01:fb:02:01:ff",
    "MAYCAfsCAf8=\n",
    "MAYC\nAfsCAf8",
    "MAYCAfsCAf8%3D",
    "\"MAYCAfsCAf8=\"",
    "[48, 6, 2, 1, 251, 2, 1, 255]",
    "{\"quote\": \"0x" DER "\", \"event_log\": \"[]\"}",
    "{\"type\":\"Buffer\",\"data\":[48,6,2,1,251,2,1,255]}",
    PEM("\r\n"),
    PEM(" "),
    "subject=CN = a\n  " PEM("\n  ") "\nmore",
    "KEY=" PEM("\\n"),
    "\"" PEM("\\n") "\"",
    "-----BEGIN%20CERTIFICATE-----%0AMAYCAfsCAf8%3D%0A-----END%20CERTIFICATE-----%0A",
    "-----BEGIN+CERTIFICATE-----%0aMAYCAfsCAf8%3d%0a-----END+CERTIFICATE-----",
};

static void as_certificates(struct pl_wr *file) { pl_input_pem(file, "CERTIFICATE"); }

TEST(binary_as_text)
{
    for (size_t i = 0; i < COUNT(der_as_text); i++) {
        check_rewrite(pl_input_binary, pl_span_str(der_as_text[i]), test_hex(DER));
        check_rewrite(as_certificates, pl_span_str(der_as_text[i]), PL_LIT(PEM("\n") "\n"));
    }
    check_rewrite(pl_input_binary, test_hex(DER "00"), test_hex(DER));
    check_rewrite(pl_input_binary, test_hex("0300020000"), test_hex("0300020000"));
#define OPEN_ENCLAVE "01000000020000000500000000000000"
    check_rewrite(pl_input_binary, test_hex(OPEN_ENCLAVE "0300020000"), test_hex("0300020000"));
    check_rewrite(pl_input_binary, test_hex(OPEN_ENCLAVE "0300"), test_hex(OPEN_ENCLAVE "0300"));
    check_rewrite(as_certificates, test_hex(DER DER), PL_LIT(PEM("\n") "\n" PEM("\n") "\n"));
}

TEST(a_damaged_chain_is_not_shortened)
{
    const struct pl_span chain = PL_LIT(PEM("\n") "\n-----BEGIN CERTIFICATE-----\nMAYC");
    check_rewrite(as_certificates, chain, chain);
    check_rewrite(pl_input_binary, chain, chain);
}

TEST(times)
{
    static const char *const same[] = {
        "2030-01-01T00:00:00Z",          "2030-01-01t00:00:00.999z",
        "2030-01-01T00:00:00+00:00",     "2030-01-01 05:30:00,123456789+05:30",
        "2029-12-31T16:00-0800",         "2030-01-01 01:00:00+01",
        "2030-01-01 00:00:00 +0000 UTC", "20300101T000000Z",
        "Tue, 01 Jan 2030 00:00:00 GMT", "Tue Jan  1 00:00:00 UTC 2030",
        "Jan  1 00:00:00 2030 GMT",      " @1893456000\n",
    };
    static const char *const refused[] = {
        "2030-01-01T00:00:00",
        "2030-01-01",
        "01/02/2030",
        "2030-02-30T00:00:00Z",
        "2030-01-01T00:00:00+24:00",
        "2030-01-01T00:00:00 CST",
        "2030-01-01T00:00:00+1:00",
        "1970-01-01T00:00:00+01:00",
        "30-01-01T00:00:00Z",
        "",
    };
    int64_t s = 0;
    for (size_t i = 0; i < COUNT(same); i++)
        test_check(!pl_input_time(&s, pl_span_str(same[i])) && s == 1893456000, same[i], "", 0);
    for (size_t i = 0; i < COUNT(refused); i++)
        test_check(pl_input_time(&s, pl_span_str(refused[i])), refused[i], "", 0);
}

TEST(durations)
{
    static const char *const same[] = {"90m",     "1h30m",     "1h 30m 0s",        "1.5h",
                                       "PT1H30M", "5400000ms", "1 hour 30 minutes"};
    static const char *const refused[] = {"90",    "1M",   "P1M",   "1y",          "30m1h", "-1h",
                                          "0.5ms", "1,5h", "1h 30", "9999999999d", "P"};
    uint64_t ms = 0;
    for (size_t i = 0; i < COUNT(same); i++)
        test_check(!pl_input_duration(&ms, pl_span_str(same[i])) && ms == 5400000, same[i], "", 0);
    for (size_t i = 0; i < COUNT(refused); i++)
        test_check(pl_input_duration(&ms, pl_span_str(refused[i])), refused[i], "", 0);
    CHECK(!pl_input_duration(&ms, PL_LIT("P1W1DT1S")) && ms == 691201000);
}

#define HEX "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

TEST(digests)
{
    static const char *const same[] = {
        "0x" HEX,
        "SHA256:" HEX "\n",
        HEX "  a=b",
        "SHA2-256(file)= " HEX,
        "E3:B0:C4:42:98:FC:1C:14:9A:FB:F4:C8:99:6F:B9:24:27:AE:41:E4:64:9B:93:4C:A4:95:99:1B:78:52:"
        "B8:55",
    };
    for (size_t i = 0; i < COUNT(same); i++) {
        struct pl_wr digits PL_CLEANUP(pl_wr_free) = pl_wr_heap(256);
        CHECK(!pl_input_digest(&digits, pl_span_str(same[i])));
        CHECK_BYTES(pl_wr_span(&digits), PL_LIT(HEX));
    }
    struct pl_wr digits PL_CLEANUP(pl_wr_free) = pl_wr_heap(256);
    CHECK(pl_input_digest(&digits, PL_LIT("SHA256:47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU")));
}

TEST(places)
{
    static const char *const rows[][3] = {
        {"{\n \"a\": 1\n \"b\": 2\n}", "f:3:2", "comma"},
        {"{\"\xc3\xa9\": [1,]}", "f:1:10", "remove the comma"},
        {"{\n  // why\n}", "f:2:3", "comments"},
        {"{'a': 1}", "f:1:2", "double quotes"},
        {"", "f:1:1", "empty"},
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        const struct pl_input_fault *f =
            pl_input_fault(pl_input_json_check(pl_span_str(rows[i][0]), "f"));
        if (CHECK(f))
            test_check(strcmp(f->where, rows[i][1]) == 0 && strstr(f->cause, rows[i][2]), f->where,
                       f->cause, (int)i);
    }
    CHECK(!pl_input_fault(PL_FAIL(JSON_SYNTAX)));
    const struct pl_span json = PL_LIT("{\"a/b\": [\n 0,\n {\"c\": 1.5}]}");
    const struct pl_input_place place = pl_input_locate(json, "/a~1b/1/missing");
    CHECK(place.line == 3 && place.column == 2);
    const struct pl_input_fault *f = pl_input_fault(pl_input_json_strict(json, "f"));
    CHECK(f && strcmp(f->where, "f:3:8") == 0);
}

TEST(compacting_keeps_strings)
{
    check_rewrite(pl_input_compact, PL_LIT("{ \"b\" : \"x \\\" y\\\\\" ,\n \"a\" : 1 }"),
                  PL_LIT("{\"b\":\"x \\\" y\\\\\",\"a\":1}"));
}

static pl_err read_token(struct pl_wr *out, const char *text)
{
    char path[32];
    const int fd = memfd_create("token", 0);
    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    pl_err e = pl_fd_write(fd, pl_span_str(text));
    if (e == PL_OK)
        e = pl_input_read_token(out, path, 64);
    close(fd);
    return e;
}

TEST(tokens)
{
    static const char *const same[] = {"a.b.c\r\n", "\"a.b.c\"", "Authorization: Bearer a.b.c",
                                       "{\"access_token\":\"opaque\",\"id_token\":\"a.b.c\"}"};
    for (size_t i = 0; i < COUNT(same); i++) {
        struct pl_wr token PL_CLEANUP(pl_wr_free) = {0};
        CHECK_OK(read_token(&token, same[i]));
        CHECK_BYTES(pl_wr_span(&token), PL_LIT("a.b.c"));
    }
    struct pl_wr token PL_CLEANUP(pl_wr_free) = {0};
    CHECK_ERR(read_token(&token, "{\"access_token\":\"d.e.f\",\"id_token\":\"a.b.c\"}"), JWT_FORM);
}

TEST(pem_is_not_taken_for_base64)
{
    /* Two blocks without padding have a multiple of four characters that are all base64url. */
    const struct pl_span pem =
        PL_LIT("-----BEGIN CERTIFICATE-----\nMAEA\n-----END CERTIFICATE-----\n"
               "-----BEGIN CERTIFICATE-----\nMAEB\n-----END CERTIFICATE-----\n");
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(1024);
    pl_wr_bytes(&file, pem);
    as_certificates(&file);
    CHECK_BYTES(pl_wr_span(&file), pem);
}

TEST_MAIN()
