/* What PKCS#11 clients call a key. A key's name is bound into its descriptor and cannot change, so
 * other labels are kept beside it, in NAME.labels. A key without that file has its name as label.
 */
#include "daemons/agent/internal.h"

#include "base/json.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LABELS_FILE_MAX = 64 * 1024, NAME_RANDOM_BYTES = 6 };

static const char automatic_prefix[] = "pkcs11-";

/* Makes the check that a label is unused and its assignment one step. */
static pthread_mutex_t changing = PTHREAD_MUTEX_INITIALIZER;

static pl_err copy_label(char out[static PL_AGENT_NAME_MAX + 1], struct pl_span text)
{
    bool valid = text.n > 0 && text.n <= PL_AGENT_NAME_MAX && pl_utf8_ok(text);
    for (size_t i = 0; valid && i < text.n; i++)
        valid = text.p[i] >= ' ' && text.p[i] != 0x7f;
    if (!valid)
        return agent_explain(PL_FAIL(CALL_ARGUMENT), "a label is 1 to %d bytes of text in UTF-8",
                             PL_AGENT_NAME_MAX);
    memcpy(out, text.p, text.n);
    out[text.n] = '\0';
    return PL_OK;
}

/* ---- The file -------------------------------------------------------------------------------- */

pl_err agent_labels_parse(struct agent_labels *out, struct pl_span text)
{
    json_auto_t *file = json_loadb((const char *)text.p, text.n, 0, NULL);
    const json_t *list = json_object_get(file, "labels");
    const char *certificate = json_string_value(json_object_get(file, "certificate"));
    struct agent_labels labels = {.n = json_array_size(list)};
    PL_REQUIRE(labels.n >= 1 && labels.n <= AGENT_LABELS_MAX, ENCODING);
    for (size_t i = 0; i < labels.n; i++)
        PL_TRY(
            copy_label(labels.label[i], pl_span_str(json_string_value(json_array_get(list, i)))));
    if (certificate)
        PL_TRY(copy_label(labels.certificate, pl_span_str(certificate)));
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
        return copy_label(out->label[out->n++], pl_span_str(name));
    return agent_explain(agent_labels_parse(out, pl_wr_span(&file)),
                         "%s must be a JSON object with 1 to %d \"labels\"; correct or remove it",
                         path, AGENT_LABELS_MAX);
}

static pl_err store(const struct agent *agent, const char *name, const struct agent_labels *labels)
{
    json_auto_t *file = json_pack("{s[] ss*}", "labels", "certificate",
                                  *labels->certificate ? labels->certificate : NULL);
    if (labels->n == 1 && strcmp(labels->label[0], name) == 0 && !*labels->certificate)
        return agent_file_write(agent, name, "labels", PL_LIT(""));
    for (size_t i = 0; i < labels->n; i++)
        PL_REQUIRE(json_array_append_new(json_object_get(file, "labels"),
                                         json_string(labels->label[i])) == 0,
                   NO_MEMORY);
    char *text PL_CLEANUP(pl_heap_cleanup) = json_dumps(file, JSON_INDENT(2));
    PL_REQUIRE(text, NO_MEMORY);
    return agent_file_write(agent, name, "labels", pl_span_str(text));
}

/* ---- New keys -------------------------------------------------------------------------------- */

pl_err agent_name_generate(char out[static PL_HSM_NAME_MAX + 1], const struct agent_client *c)
{
    uint8_t random[NAME_RANDOM_BYTES];
    char hex[2 * NAME_RANDOM_BYTES + 1];
    PL_TRY(pl_random(random, sizeof(random)));
    pl_hex(hex, PL_ARR(random));
    snprintf(out, PL_HSM_NAME_MAX + 1, "%s%u-%s", automatic_prefix, (unsigned)c->user, hex);
    return PL_OK;
}

static bool is_automatic(const char *name)
{
    return strncmp(name, automatic_prefix, strlen(automatic_prefix)) == 0;
}

pl_err agent_labels_reset(const struct agent *agent, const char *name)
{
    return agent_file_write(agent, name, "labels", PL_LIT(""));
}

/* ---- Changes --------------------------------------------------------------------------------- */

/* One label of one key, while `changing` is held. */
struct change {
    const struct agent_client *client;
    struct agent_key *key;
    struct agent_labels labels;
    size_t at;
};

static pl_err begin(struct change *ch, struct pl_span label)
{
    PL_TRY(agent_key_check_manager(ch->client, ch->key->name));
    PL_TRY(agent_labels_read(&ch->labels, ch->client->agent, ch->key->name));
    while (ch->at < ch->labels.n && !pl_span_is(label, ch->labels.label[ch->at]))
        ch->at++;
    if (ch->at == ch->labels.n)
        return agent_explain(PL_FAIL(NAME_UNKNOWN), "the key has another label now");
    return PL_OK;
}

/* A user could otherwise divert the searches of others to a key of their own. */
static pl_err assign(struct change *ch, size_t at, struct pl_span value)
{
    char label[PL_AGENT_NAME_MAX + 1];
    PL_TRY(copy_label(label, value));
    PL_TRY(agent_key_check_manager(ch->client, label));
    PL_TRY(agent_catalog_check_unused(ch->client->agent, AGENT_LABEL, value, ch->key->name));
    for (size_t i = 0; i < ch->labels.n; i++)
        if (i != at && strcmp(ch->labels.label[i], label) == 0)
            return agent_explain(PL_FAIL(NAME_TAKEN), "a copy of the key has this label");
    memcpy(ch->labels.label[at], label, strlen(label) + 1);
    return PL_OK;
}

/* Java generates a key without a label and then gives it only an id, which is the entry's alias.
 * The label follows that id where it can, so that other programs find the key by the alias too. */
static pl_err set_id(struct change *ch, struct pl_span id)
{
    const struct agent *agent = ch->client->agent;
    const char *name = ch->key->name, *label = ch->labels.label[ch->at];
    struct pl_wr old PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_ID_MAX);
    PL_REQUIRE(id.n <= PL_AGENT_ID_MAX, INPUT_SIZE);
    PL_TRY(agent_catalog_check_unused(agent, AGENT_ID, id, name));
    PL_TRY(agent_id_read(&old, agent, name));
    PL_TRY(agent_id_store(agent, name, id));
    const bool follows = strcmp(label, name) == 0 || pl_span_is(pl_wr_span(&old), label);
    if (is_automatic(name) && follows && assign(ch, ch->at, id) != PL_OK)
        agent_detail_clear();
    return PL_OK;
}

/* The first label of a key that was generated without one replaces its automatic name. */
static pl_err add_label(struct change *ch, struct pl_span value)
{
    const char *name = ch->key->name;
    if (is_automatic(name) && strcmp(ch->labels.label[ch->at], name) == 0)
        return assign(ch, ch->at, value);
    if (ch->labels.n == AGENT_LABELS_MAX)
        return agent_explain(PL_FAIL(CALL_ARGUMENT), "a key has at most %d labels",
                             AGENT_LABELS_MAX);
    PL_TRY(assign(ch, ch->labels.n, value));
    ch->labels.n++;
    return PL_OK;
}

static pl_err set(struct change *ch, uint8_t attribute, struct pl_span value)
{
    switch (attribute) {
    case PL_AGENT_SET_ID:
        return set_id(ch, value);
    case PL_AGENT_SET_LABEL:
        return assign(ch, ch->at, value);
    case PL_AGENT_ADD_LABEL:
        return add_label(ch, value);
    case PL_AGENT_SET_CERTIFICATE_LABEL:
        ch->labels.certificate[0] = '\0';
        return value.n ? copy_label(ch->labels.certificate, value) : PL_OK;
    default:
        return agent_explain(PL_FAIL(KEY_TYPE_OP), "this agent lacks attribute %u", attribute);
    }
}

pl_err agent_labels_set(const struct agent_client *c, struct agent_key *key, struct pl_span label,
                        uint8_t attribute, struct pl_span value)
{
    struct change ch = {.client = c, .key = key};
    pthread_mutex_lock(&changing);
    pl_err e = begin(&ch, label);
    if (e == PL_OK)
        e = set(&ch, attribute, value);
    if (e == PL_OK)
        e = store(c->agent, key->name, &ch.labels);
    pthread_mutex_unlock(&changing);
    return e;
}

static pl_err remove_label(struct change *ch)
{
    struct agent_labels *labels = &ch->labels;
    if (labels->n == 1)
        return agent_key_delete(ch->client, ch->key);
    labels->n--;
    memmove(labels->label[ch->at], labels->label[labels->n], sizeof(labels->label[0]));
    return store(ch->client->agent, ch->key->name, labels);
}

pl_err agent_labels_remove(const struct agent_client *c, struct agent_key *key,
                           struct pl_span label)
{
    struct change ch = {.client = c, .key = key};
    pthread_mutex_lock(&changing);
    pl_err e = begin(&ch, label);
    if (e == PL_OK)
        e = remove_label(&ch);
    pthread_mutex_unlock(&changing);
    return e;
}
