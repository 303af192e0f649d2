/* Faults: their text, the points at which they fire, and the functions by which a test controls
 * them. README.md describes all three. */
#include "preload.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define X(kind, name) name,
static const char *const kind_names[] = {FAULT_KINDS(X)};
#undef X

static struct fault own_fault; /* from SIMULATION_FAULT; it counts only this process's points */
static const char *points_file;

int node_named(const char *name)
{
    int node = 0;
    if (strcmp(name, "all") == 0)
        return ALL_NODES;
    while (node < world->nodes_n && strcmp(world->nodes[node].name, name) != 0)
        node++;
    if (node == NODES_MAX || strlen(name) >= NAME_BYTES)
        give_up("there are too many nodes, or the name is too long", name);
    if (node == world->nodes_n)
        snprintf(world->nodes[world->nodes_n++].name, NAME_BYTES, "%s", name);
    return node;
}

bool is_hit_by(enum fault_kind kind)
{
    const bool is_hit = me && suffers(me->node, kind);
    world->effects[kind] += is_hit;
    return is_hit;
}

/* ---- Reading a fault ---- */

static enum fault_kind kind_named(const char *name)
{
    enum fault_kind kind = 0;
    while (kind < KINDS && strcmp(kind_names[kind], name) != 0)
        kind++;
    return kind;
}

static bool read_field(struct fault *f, const char *name, const char *value)
{
    const struct {
        const char *name;
        int *node;
        int64_t *number, unit;
    } fields[] = {{"on", &f->on, NULL, 0},       {"when", &f->when, NULL, 0},
                  {"to", &f->to, NULL, 0},       {"from", &f->from, NULL, 0},
                  {"for", NULL, &f->length, MS}, {"by", NULL, &f->by, MS},
                  {"keep", NULL, &f->keep, 1},   {"nth", NULL, &f->left, 1}};
    char *end = NULL;
    if (strcmp(name, "at") == 0)
        return snprintf(f->at, sizeof(f->at), "%s", value) < (int)sizeof(f->at);
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++) {
        if (strcmp(name, fields[i].name) != 0)
            continue;
        if (fields[i].node)
            *fields[i].node = node_named(value);
        else
            *fields[i].number = strtoll(value, &end, 10) * fields[i].unit;
        return !end || !*end;
    }
    return false;
}

static bool is_on_peer(const struct fault *f)
{
    return f->on >= 0 && strcmp(world->nodes[f->on].name, "peer") == 0;
}

static bool names_a_point(const char *pattern)
{
    const size_t n = strspn(pattern, "abcdefghijklmnopqrstuvwxyz");
    return (pattern[n] && pattern[n] != ':') || !*pattern ||
           fnmatch("@(send|file|sync):*", pattern, FNM_EXTMATCH) == 0;
}

static const char *problem_of(const struct fault *f)
{
    const bool has_direction = f->to != NO_NODE || f->from != NO_NODE;
    if (f->kind == KINDS)
        return "its kind is unknown";
    if (!names_a_point(f->at))
        return "a point begins with send:, file: or sync:";
    if (is_on_peer(f) && (f->when == NO_NODE || strncmp(f->at, "send:", strlen("send:")) != 0))
        return "on=peer needs the fields when= and at=send:";
    if (f->on == ALL_NODES || f->left <= 0 || f->length < 0)
        return "on= must name one node, nth= must be positive, and for= must not be negative";
    return has_direction == (f->kind == PARTITION) ? NULL
                                                   : "to= or from= belongs to each partition alone";
}

/* Returns what is wrong with the text, or NULL. */
static const char *read_fault(struct fault *f, const char *text)
{
    char copy[PATH_BYTES], *rest = copy;
    *f = (struct fault){.when = NO_NODE, .on = NO_NODE, .to = NO_NODE, .from = NO_NODE, .left = 1};
    if (snprintf(f->text, sizeof(f->text), "%s", text) >= (int)sizeof(f->text))
        return "it is too long";
    memcpy(copy, f->text, sizeof(copy));
    f->kind = kind_named(strsep(&rest, " "));
    while (rest) {
        char *value = strsep(&rest, " ");
        const char *name = strsep(&value, "=");
        if (!value || !*value || !read_field(f, name, value))
            return "a field is unknown, or its value is missing, too long or not a number";
    }
    const char *problem = problem_of(f);
    f->when = f->when == NO_NODE ? f->on : f->when;
    return problem;
}

/* ---- Firing ---- */

/* Kills the node's processes. The caller dies last, if it is one of them. */
static void kill_node(int node)
{
    for (struct thread *t = world->threads; t < world->threads + world->threads_n; t++)
        if (t->is_live && t->node == node && t->pid != me->pid)
            send_signal(t->pid, SIGKILL);
    if (me->node == node)
        RAW(kill, me->pid, SIGKILL);
}

static bool has_processes(int node)
{
    for (const struct thread *t = world->threads; t < world->threads + world->threads_n; t++)
        if (t->is_live && t->node == node)
            return true;
    return false;
}

static int target_of(const struct fault *f, const char *at)
{
    char peer[NAME_BYTES];
    if (!is_on_peer(f))
        return f->on == NO_NODE ? me->node : f->on;
    at += strlen("send:");
    snprintf(peer, sizeof(peer), "%.*s", (int)strcspn(at, ":"), at);
    return node_named(peer);
}

static void fire(struct fault *f, const char *at)
{
    const int target = target_of(f, at);
    const bool ends_processes = f->kind == KILL || f->kind == POWER_CUT;
    struct node *node = &world->nodes[target];
    int64_t *until = &node->until[ends_processes ? PAUSE : f->kind];
    f->fired = world->now;
    trace(EVENTS, "fault", "%s (%s)", f->text, at);
    *until = *until > world->now + f->length ? *until : world->now + f->length;
    if (f->kind == LATENCY)
        node->latency = f->by;
    if (f->kind == CLOCK_SKEW)
        node->skew = f->by;
    if (f->kind == PARTITION) {
        node->cut_to = f->to;
        node->cut_from = f->from;
    }
    if (f->kind == PAUSE || f->kind == KILL)
        world->effects[f->kind] += has_processes(target);
    if (f->kind == POWER_CUT)
        world->effects[POWER_CUT] += drop_unsynced(target, f->keep) > 0;
    if (ends_processes && f->on == NO_NODE)
        RAW(kill, me->pid, SIGKILL);
    if (ends_processes)
        kill_node(target);
    if (suffers(me->node, PAUSE))
        wait_until(0, "is paused");
}

bool is_watched(void)
{
    return me && (me->node != 0 || own_fault.left || points_file ||
                  (is_product && world->detail >= POINTS));
}

static void append_point(const char *name)
{
    char line[2 * PATH_BYTES + 1];
    const long fd = RAW(open, points_file, O_WRONLY | O_CREAT | O_APPEND, 0600);
    RAW(write, fd, line, snprintf(line, sizeof(line), "%s\n", name));
    RAW(close, fd);
}

static void count_point(struct fault *f, const char *name)
{
    if (f->left && fnmatch(f->at, name, FNM_EXTMATCH) == 0 && --f->left == 0)
        fire(f, name);
}

void point(const char *format, ...)
{
    if (!is_watched())
        return;
    char name[2 * PATH_BYTES];
    const int error = errno;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(name, sizeof(name), format, arguments);
    va_end(arguments);
    trace(POINTS, "point", "%s", name);
    if (points_file)
        append_point(name);
    count_point(&own_fault, name);
    for (int i = 0; i < world->faults_n; i++)
        if (world->faults[i].when == me->node || world->faults[i].when == ALL_NODES)
            count_point(&world->faults[i], name);
    errno = error;
}

void arm_own_fault(void)
{
    const char *text = getenv("SIMULATION_FAULT");
    points_file = getenv("SIMULATION_POINTS");
    const char *problem = text ? read_fault(&own_fault, text) : NULL;
    char message[256];
    if (text && !problem && !*own_fault.at)
        problem = "it needs the field at=";
    if (!problem)
        return;
    snprintf(message, sizeof(message),
             "SIMULATION_FAULT is not a fault, because %s; see tests/simulation/README.md",
             problem);
    give_up(message, text);
}

/* ---- What simulator_control.py calls ---- */

EXPORT int simulation_arm(const char *text);
EXPORT int64_t simulation_fired(int fault);
EXPORT int64_t simulation_effects(const char *kind);
EXPORT void simulation_end_faults(void);

/* Returns the fault's number, or -1 if the text is wrong or there are too many. */
EXPORT int simulation_arm(const char *text)
{
    const int number = world->faults_n;
    struct fault *f = &world->faults[number];
    if (number == FAULTS_MAX || read_fault(f, text) || f->on == NO_NODE)
        return -1;
    world->faults_n++;
    trace(POINTS, "armed", "%s", text);
    if (!*f->at) {
        f->left = 0;
        fire(f, "at once");
    }
    return number;
}

EXPORT int64_t simulation_fired(int fault) { return world->faults[fault].fired; }

/* Returns how often faults of this kind have changed what a program did, or -1 for no such kind. */
EXPORT int64_t simulation_effects(const char *kind)
{
    return kind_named(kind) == KINDS ? -1 : (int64_t)world->effects[kind_named(kind)];
}

EXPORT void simulation_end_faults(void)
{
    for (int i = 0; i < world->faults_n; i++)
        world->faults[i].left = 0;
    for (int i = 0; i < world->nodes_n; i++)
        memset(world->nodes[i].until, 0, sizeof(world->nodes[i].until));
    for (int i = 0; i < world->held_n; i++)
        world->held[i].due = world->now;
    world->next_due = world->now;
}
