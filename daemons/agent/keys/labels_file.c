/* The file NAME.labels, which has the PKCS#11 attributes of a key. A key's name is bound into its
 * descriptor and cannot change, so its labels are kept here. Without the file, the label is the
 * name.
 *
 *     {"labels2": [TEXT, ...], "certificate": TEXT, "public": TEXT, "subject": TEXT,
 *      "forbidden": ["sign", ...], "mechanisms": [NUMBER, ...]}
 *
 * A TEXT is a string, or {"hex": DIGITS} for other bytes. The first version of the file has
 * "labels" in place of "labels2". */
#include "daemons/agent/keys/keys.h"

#include "base/json.h"

#include <stdlib.h>
#include <string.h>

enum { LABELS_FILE_MAX = 256 * 1024 };

/* By bit of enum pl_agent_restriction. */
static const char *const restriction_words[] = {"sign",   "verify", "encrypt", "decrypt",
                                                "derive", "modify", "copy",    "destroy"};
enum { RESTRICTIONS = sizeof(restriction_words) / sizeof(*restriction_words) };

pl_err agent_label_copy(struct agent_label *out, struct pl_span bytes)
{
    if (bytes.n > sizeof(out->bytes))
        return agent_explain(PL_FAIL(CALL_ARGUMENT), "a label has at most %d bytes",
                             PL_AGENT_LABEL_MAX);
    out->n = bytes.n;
    if (bytes.n)
        memcpy(out->bytes, bytes.p, bytes.n);
    return PL_OK;
}

bool agent_is_text(struct pl_span bytes)
{
    for (size_t i = 0; i < bytes.n; i++)
        if (bytes.p[i] < ' ' || bytes.p[i] == 0x7f)
            return false;
    return pl_utf8_ok(bytes);
}

/* ---- Reading --------------------------------------------------------------------------------- */

static struct pl_span string_of(const json_t *value)
{
    return pl_span(json_string_value(value), json_string_length(value));
}

/* An absent value is empty. */
static pl_err read_text(struct agent_label *out, const json_t *value)
{
    const struct pl_span hex = string_of(json_object_get(value, "hex"));
    if (!value || json_is_string(value))
        return agent_label_copy(out, string_of(value));
    PL_REQUIRE(hex.n > 0 && hex.n / 2 <= sizeof(out->bytes), ENCODING);
    out->n = hex.n / 2;
    return pl_unhex(out->bytes, out->n, hex);
}

static pl_err read_restrictions(struct agent_labels *out, const json_t *words)
{
    PL_REQUIRE(!words || json_is_array(words), ENCODING);
    for (size_t i = 0; i < json_array_size(words); i++) {
        unsigned bit = 0;
        while (bit < RESTRICTIONS &&
               !pl_span_is(string_of(json_array_get(words, i)), restriction_words[bit]))
            bit++;
        PL_REQUIRE(bit < RESTRICTIONS, ENCODING);
        out->restrictions |= (uint8_t)(1U << bit);
    }
    return PL_OK;
}

static pl_err read_mechanisms(struct agent_label *out, const json_t *numbers)
{
    struct pl_wr w = pl_wr_fixed(out->bytes, sizeof(uint32_t) * PL_AGENT_MECHANISMS_MAX);
    PL_REQUIRE(!numbers || json_array_size(numbers) > 0, ENCODING);
    for (size_t i = 0; i < json_array_size(numbers); i++) {
        const json_t *item = json_array_get(numbers, i);
        const json_int_t number = json_integer_value(item);
        PL_REQUIRE(json_is_integer(item) && number >= 0 && number <= UINT32_MAX, ENCODING);
        pl_wr_be32(&w, (uint32_t)number);
    }
    PL_REQUIRE(!w.bad, ENCODING);
    out->n = w.n;
    return PL_OK;
}

pl_err agent_labels_parse(struct agent_labels *out, struct pl_span text)
{
    json_auto_t *file = json_loadb((const char *)text.p, text.n, 0, NULL);
    const json_t *newer = json_object_get(file, "labels2");
    const json_t *list = newer ? newer : json_object_get(file, "labels");
    struct agent_labels labels = {.n = json_array_size(list)};
    PL_REQUIRE(labels.n >= 1 && labels.n <= AGENT_LABELS_MAX, ENCODING);
    for (size_t i = 0; i < labels.n; i++)
        PL_TRY(read_text(&labels.label[i], json_array_get(list, i)));
    if (!json_is_null(json_object_get(file, "certificate")))
        PL_TRY(read_text(&labels.certificate, json_object_get(file, "certificate")));
    PL_TRY(read_text(&labels.public_key, json_object_get(file, "public")));
    PL_TRY(read_text(&labels.subject, json_object_get(file, "subject")));
    PL_TRY(read_restrictions(&labels, json_object_get(file, "forbidden")));
    PL_TRY(read_mechanisms(&labels.mechanisms, json_object_get(file, "mechanisms")));
    *out = labels;
    return PL_OK;
}

pl_err agent_labels_read(struct agent_labels *out, const struct agent *agent, const char *name)
{
    struct pl_wr file PL_CLEANUP(pl_wr_free) = pl_wr_heap(LABELS_FILE_MAX);
    char path[PATH_MAX];
    *out = (struct agent_labels){0};
    PL_TRY(agent_file_path(path, agent, name, "labels"));
    PL_TRY(agent_file_read(&file, path));
    if (file.n == 0)
        return agent_label_copy(&out->label[out->n++], pl_span_str(name));
    return agent_explain(agent_own_file(agent_labels_parse(out, pl_wr_span(&file))),
                         "%s must be a JSON object with 1 to %d \"labels\"; correct or remove it",
                         path, AGENT_LABELS_MAX);
}

/* ---- Writing --------------------------------------------------------------------------------- */

static json_t *text_of(const struct agent_label *label)
{
    char hex[2 * PL_AGENT_LABEL_MAX + 1];
    if (agent_is_text(agent_label_span(label)))
        return json_stringn((const char *)label->bytes, label->n);
    pl_hex(hex, agent_label_span(label));
    return json_pack("{ss}", "hex", hex);
}

static bool put_text(json_t *file, const char *member, const struct agent_label *label)
{
    return label->n == 0 || json_object_set_new(file, member, text_of(label)) == 0;
}

/* Takes over the item, and creates the array with the first one. */
static bool append(json_t *file, const char *member, json_t *item)
{
    if (!json_object_get(file, member))
        json_object_set_new(file, member, json_array());
    return json_array_append_new(json_object_get(file, member), item) == 0;
}

static bool fill(json_t *file, const struct agent_labels *labels)
{
    bool ok = true;
    for (size_t i = 0; i < labels->n; i++)
        ok &= append(file, "labels2", text_of(&labels->label[i]));
    for (unsigned bit = 0; bit < RESTRICTIONS; bit++)
        if (labels->restrictions >> bit & 1)
            ok &= append(file, "forbidden", json_string(restriction_words[bit]));
    for (struct pl_rd r = pl_rd(agent_label_span(&labels->mechanisms)); pl_rd_left(&r);)
        ok &= append(file, "mechanisms", json_integer(pl_rd_be32(&r)));
    return ok && put_text(file, "certificate", &labels->certificate) &&
           put_text(file, "public", &labels->public_key) &&
           put_text(file, "subject", &labels->subject);
}

pl_err agent_labels_write(const struct agent *agent, const char *name,
                          const struct agent_labels *labels)
{
    json_auto_t *file = json_object();
    PL_REQUIRE(fill(file, labels), NO_MEMORY);
    if (json_object_size(file) == 1 && labels->n == 1 &&
        pl_span_is(agent_label_span(labels->label), name))
        return agent_file_write(agent, name, "labels", PL_LIT(""));
    char *text PL_CLEANUP(pl_heap_cleanup) = json_dumps(file, JSON_INDENT(2));
    PL_REQUIRE(text, NO_MEMORY);
    return agent_file_write(agent, name, "labels", pl_span_str(text));
}
