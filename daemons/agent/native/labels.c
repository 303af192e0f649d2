/* The labels of PKCS#11: who may give a key which one, the names that follow from them, and their
 * changes. */
#include "daemons/agent/native/native.h"

#include <ctype.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>

enum { NAME_RANDOM_BYTES = 6, NAME_STEM_MAX = 64 };

static const char automatic_prefix[] = "pkcs11-";

/* Makes the check of a label and its assignment one step. */
static pthread_mutex_t changing = PTHREAD_MUTEX_INITIALIZER;

/* A user could otherwise divert the searches of others to a key of their own. Nobody searches for
 * an empty label. */
pl_err agent_label_check(const struct agent_client *c, struct pl_span label)
{
    char text[PL_AGENT_LABEL_MAX + 1];
    if (label.n == 0)
        return PL_OK;
    snprintf(text, sizeof(text), "%.*s", (int)label.n, (const char *)label.p);
    PL_TRY(agent_key_check_manager(c, text));
    return agent_catalog_check_label(c, label);
}

/* ---- The names of new keys ------------------------------------------------------------------- */

static bool is_free(const struct agent_client *c, const char *name)
{
    return !pl_kv_is_key_name(name) && agent_permits(c, name, true) &&
           !agent_key_exists(c->agent, name);
}

/* The letters and digits of a label, with one hyphen for each run of other bytes between them. */
static void write_stem(char out[static NAME_STEM_MAX + 1], struct pl_span label)
{
    size_t n = 0;
    for (size_t i = 0; i < label.n && n < NAME_STEM_MAX; i++) {
        if (label.p[i] < 0x80 && isalnum(label.p[i]))
            out[n++] = (char)label.p[i];
        else if (n > 0 && out[n - 1] != '-')
            out[n++] = '-';
    }
    out[n > 0 && out[n - 1] == '-' ? n - 1 : n] = '\0';
}

pl_err agent_name_choose(char out[static PL_HSM_NAME_MAX + 1], const struct agent_client *c,
                         struct pl_span label)
{
    uint8_t random[NAME_RANDOM_BYTES];
    char hex[2 * NAME_RANDOM_BYTES + 1], stem[NAME_STEM_MAX + 1];
    if (agent_name_read(out, label) == PL_OK && agent_permits(c, out, true)) {
        PL_TRY(agent_key_fetch(c->agent, out)); /* or else a name would seem free in an outage */
        if (is_free(c, out))
            return PL_OK;
    }
    PL_TRY(pl_random(random, sizeof(random)));
    pl_hex(hex, PL_ARR(random));
    write_stem(stem, label);
    snprintf(out, PL_HSM_NAME_MAX + 1, "%s-%s", stem, hex);
    if (!*stem || !is_free(c, out))
        snprintf(out, PL_HSM_NAME_MAX + 1, "%s%u-%s", automatic_prefix, (unsigned)c->user, hex);
    agent_detail_clear();
    return PL_OK;
}

static bool is_automatic(const char *name)
{
    return strncmp(name, automatic_prefix, strlen(automatic_prefix)) == 0;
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
    while (ch->at < ch->labels.n && !pl_span_eq(label, agent_label_span(&ch->labels.label[ch->at])))
        ch->at++;
    if (ch->at == ch->labels.n)
        return agent_explain(PL_FAIL(NAME_UNKNOWN), "the key has another label now");
    return PL_OK;
}

static pl_err assign(struct change *ch, size_t at, struct pl_span value)
{
    PL_TRY(agent_label_check(ch->client, value));
    for (size_t i = 0; i < ch->labels.n; i++)
        if (i != at && pl_span_eq(agent_label_span(&ch->labels.label[i]), value))
            return agent_explain(PL_FAIL(NAME_TAKEN), "a copy of the key has this label");
    return agent_label_copy(&ch->labels.label[at], value);
}

/* Whether the label is still the name that the agent chose for a key without one. */
static bool is_unlabelled(const struct change *ch)
{
    return is_automatic(ch->key->name) &&
           pl_span_is(agent_label_span(&ch->labels.label[ch->at]), ch->key->name);
}

/* Java generates a key without a label and then gives it only an id, which is the entry's alias.
 * The label follows that id where it can, so that other programs find the key by the alias too. */
static pl_err set_id(struct change *ch, struct pl_span id)
{
    const struct agent *agent = ch->client->agent;
    const char *name = ch->key->name;
    const struct pl_span label = agent_label_span(&ch->labels.label[ch->at]);
    struct pl_wr old PL_CLEANUP(pl_wr_free) = pl_wr_heap(PL_AGENT_ID_MAX);
    PL_REQUIRE(id.n <= PL_AGENT_ID_MAX, INPUT_SIZE);
    PL_TRY(agent_catalog_check_unused(agent, AGENT_ID, id, name));
    PL_TRY(agent_id_read(&old, agent, name));
    PL_TRY(agent_id_store(agent, name, id));
    const bool follows = is_unlabelled(ch) || pl_span_eq(pl_wr_span(&old), label);
    if (is_automatic(name) && follows && id.n && agent_is_text(id) &&
        assign(ch, ch->at, id) != PL_OK)
        agent_detail_clear();
    return PL_OK;
}

/* The first label of a key that was generated without one replaces its automatic name. */
static pl_err add_label(struct change *ch, struct pl_span value)
{
    if (is_unlabelled(ch))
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
    if (attribute != PL_AGENT_SET_CERTIFICATE_LABEL)
        PL_TRY(agent_key_check_restriction(ch->client->agent, ch->key,
                                           attribute == PL_AGENT_ADD_LABEL ? PL_AGENT_NO_COPY
                                                                           : PL_AGENT_NO_MODIFY));
    switch (attribute) {
    case PL_AGENT_SET_ID:
        return set_id(ch, value);
    case PL_AGENT_SET_LABEL:
        return assign(ch, ch->at, value);
    case PL_AGENT_ADD_LABEL:
        return add_label(ch, value);
    case PL_AGENT_SET_CERTIFICATE_LABEL:
        return agent_label_copy(&ch->labels.certificate, value);
    case PL_AGENT_SET_PUBLIC_LABEL:
        PL_TRY(agent_label_check(ch->client, value));
        return agent_label_copy(&ch->labels.public_key, value);
    case PL_AGENT_SET_SUBJECT:
        return agent_label_copy(&ch->labels.subject, value);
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
        e = agent_labels_write(c->agent, key->name, &ch.labels);
    pthread_mutex_unlock(&changing);
    return e;
}

static pl_err remove_label(struct change *ch)
{
    struct agent_labels *labels = &ch->labels;
    if (labels->n == 1)
        return agent_key_delete(ch->client, ch->key);
    PL_TRY(agent_key_check_restriction(ch->client->agent, ch->key, PL_AGENT_NO_DESTROY));
    labels->label[ch->at] = labels->label[--labels->n];
    return agent_labels_write(ch->client->agent, ch->key->name, labels);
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
