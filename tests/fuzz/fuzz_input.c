/* platform/input: every normaliser and reader of values on the same bytes. A document that is
 * accepted is JSON, and normalising it again changes nothing. Bech32 survives a round trip. */
#include "fuzz.h"

#include "platform/input/input.h"
#include "platform/name.h"

enum { FILE_MAX = 1 << 21 };

static struct pl_wr copy_of(struct pl_span bytes)
{
    struct pl_wr file = pl_wr_heap(FILE_MAX);
    pl_wr_bytes(&file, bytes);
    return file;
}

static void as_certificates(struct pl_wr *file) { pl_input_pem(file, "CERTIFICATE"); }

static void rewrite(struct pl_span input)
{
    void (*const rewriters[])(struct pl_wr *) = {
        pl_input_text,      pl_input_binary,  pl_input_decoded, as_certificates,
        pl_input_canonical, pl_input_compact, pl_input_mail};
    for (size_t i = 0; i < sizeof(rewriters) / sizeof(*rewriters); i++) {
        struct pl_wr file PL_CLEANUP(pl_wr_free) = copy_of(input);
        rewriters[i](&file);
        FUZZ_CHECK(file.n <= file.cap);
    }
}

static void document(struct pl_span input)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = copy_of(input);
    const pl_err e = pl_input_document(&file, "file");
    FUZZ_CHECK(pl_err_code(e) != PL_E_BUG);
    if (e != PL_OK)
        return;
    struct pl_wr again PL_CLEANUP(pl_wr_free) = copy_of(pl_wr_span(&file));
    FUZZ_CHECK(pl_input_json_check(pl_wr_span(&file), "file") == PL_OK);
    FUZZ_CHECK(pl_err_code(pl_input_json_strict(pl_wr_span(&file), "file")) != PL_E_BUG);
    FUZZ_CHECK(pl_input_document(&again, "file") == PL_OK);
    FUZZ_CHECK(pl_span_eq(pl_wr_span(&again), pl_wr_span(&file)));
    FUZZ_CHECK(pl_input_locate(input, "/operations/0/allow").line <= input.n);
}

static void values(struct pl_span input)
{
    struct pl_wr digits PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    int64_t seconds;
    uint64_t milliseconds;
    pl_input_id(&digits, input);
    pl_input_one_line(&digits, input);
    FUZZ_CHECK(!pl_text_from(pl_wr_span(&digits), "\r").n);
    digits.n = 0;
    (void)pl_input_kind_of(input);
    (void)pl_input_time(&seconds, input);
    (void)pl_input_duration(&milliseconds, input);
    if (pl_input_digest(&digits, input))
        return;
    for (size_t i = 0; i < digits.n; i++)
        FUZZ_CHECK((digits.p[i] >= '0' && digits.p[i] <= '9') ||
                   (digits.p[i] >= 'a' && digits.p[i] <= 'f'));
}

static void bech32(struct pl_span input)
{
    struct pl_wr bytes PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    struct pl_wr text PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    (void)pl_decode_bech32_vartime(&bytes, "age", input);
    bytes.n = 0;
    pl_encode_bech32(&text, "age", input);
    FUZZ_CHECK(pl_decode_bech32_vartime(&bytes, "age", pl_wr_span(&text)));
    FUZZ_CHECK(pl_span_eq(pl_wr_span(&bytes), input));
}

/* The items are those that strsep() gives. */
static void list(struct pl_span input)
{
    char *text = fuzz_string(input), *copy = fuzz_string(input), *expected = copy;
    const char *rest = text;
    for (struct pl_span item; pl_text_item(&item, &rest, ", ");)
        FUZZ_CHECK(expected && pl_span_is(item, strsep(&expected, ", ")));
    FUZZ_CHECK(!expected);
    free(copy);
    free(text);
}

/* An escaped name is canonical, and escaping it again changes nothing. */
static void name(struct pl_span input)
{
    struct pl_wr json PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    struct pl_wr scratch PL_CLEANUP(pl_wr_free) = pl_wr_heap(FILE_MAX);
    char *text = fuzz_string(input), stored[PL_PERSON_NAME_SIZE], again[PL_PERSON_NAME_SIZE];
    pl_wr_u8(&json, '"');
    for (const char *c = pl_name_escape(stored, text); *c; c++) {
        pl_wr_str(&json, *c == '"' || *c == '\\' ? "\\" : "");
        pl_wr_u8(&json, (uint8_t)*c);
    }
    pl_wr_u8(&json, '"');
    FUZZ_CHECK(pl_jcs_check(&scratch, pl_wr_span(&json)) == PL_OK);
    FUZZ_CHECK(strcmp(stored, pl_name_escape(again, stored)) == 0);
    FUZZ_CHECK(pl_utf8_ok(pl_span_str(pl_name_unescape(again, text))));
    FUZZ_CHECK(!strpbrk(again, "\n\x1b") && !strstr(again, "\xe2\x80\x8f"));
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct pl_span input = pl_span(data, size);
    rewrite(input);
    document(input);
    values(input);
    bech32(input);
    list(input);
    name(input);
    return 0;
}
