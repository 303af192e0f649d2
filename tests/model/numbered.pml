/* Numbered holds on one secret, of which two of three shares suffice. A reshare, two restrictions, an
 * approved unfreeze and a backup run at once, and each may stop between any two messages. At the end
 * all vaults but one may be lost and restored.
 *
 * Held: after a restriction has succeeded, no generation has two shares that serve against it, unless
 * the quorum has asked for an unfreeze since that restriction began.
 * The restrictions are freezes, or with -DNARROWS the removal of a reader.
 * Weaknesses: -DNO_RELATIVES restricts only the addressed share, -DONLY_ACTIVE skips the relatives
 * that are frozen already, -DANY_HEIR accepts the heir of a restricted share, -DUNNUMBERED accepts an
 * approval without comparing restrictions, and -DNO_REVIEW confirms a restore without the survivor's
 * holds.
 */
#define N 3
#define OLD 0
#define NEW 1
#define AT(generation, vault) ((generation) * N + (vault))

mtype = { absent, prepared, open, frozen };

mtype state[2 * N] = absent, saved[N] = absent;
bool narrow[2 * N], saved_narrow[N]; /* the share's policy lacks the reader */
byte restrictions[2 * N];
bool held_frozen[N], held_narrow[N]; /* each vault's holds on the tag */
byte current = OLD;                  /* the generation that the team's record names */
bool in_force;                       /* a restriction has succeeded, and nothing may undo it */
bool unfreeze_asked;                 /* since the last restriction began */
bool lost;

#ifdef NARROWS
#define serves(i) (state[i] == open && !narrow[i])
#else
#define serves(i) (state[i] == open)
#endif
#define shares(g) (serves(AT(g, 0)) + serves(AT(g, 1)) + serves(AT(g, 2)))

proctype reshare()
{
    byte v;
    bool policy = narrow[AT(OLD, 0)];
    for (v : 0 .. N - 1) {
end_prepare:
        atomic {
#ifndef ANY_HEIR
            state[AT(OLD, v)] == open && narrow[AT(OLD, v)] == policy &&
#endif
            !lost -> state[AT(NEW, v)] = prepared; narrow[AT(NEW, v)] = policy
        }
    }
    for (v : 0 .. N - 1) {
end_activate:
        atomic { !lost && state[AT(NEW, v)] == prepared -> state[AT(NEW, v)] = open }
    }
end_record:
    atomic { !lost -> current = NEW };
    for (v : 0 .. N - 1) { /* this is about single copies, so it leaves no hold */
end_retire:
        atomic { !lost -> state[AT(OLD, v)] = frozen; restrictions[AT(OLD, v)]++ }
    }
}

inline stop_relative(i)
{
#ifdef NO_RELATIVES
    skip
#else
    if
    :: state[i] == prepared -> state[i] = absent
    :: state[i] == open -> state[i] = frozen; restrictions[i]++
#ifndef ONLY_ACTIVE
    :: state[i] == frozen -> restrictions[i]++
#endif
    :: else
    fi
#endif
}

proctype restrict()
{
    byte v, generation, round;
    for (round : 1 .. 2) {
        atomic { generation = current; unfreeze_asked = false };
        for (v : 0 .. N - 1) {
end_send:
            atomic {
                !lost;
                stop_relative(AT(1 - generation, v));
#ifdef NARROWS
                narrow[AT(generation, v)] = true;
                held_narrow[v] = true
#else
                state[AT(generation, v)] = frozen;
                restrictions[AT(generation, v)]++;
                held_frozen[v] = true
#endif
            }
        }
#ifdef NARROWS
        in_force = true
#else
        in_force = !unfreeze_asked
#endif
    }
}

proctype unfreeze()
{
    byte v, generation, named[N];
    atomic {
        generation = current;
        for (v : 0 .. N - 1) { named[v] = restrictions[AT(generation, v)] }
        unfreeze_asked = true;
#ifndef NARROWS
        in_force = false
#endif
    };
    for (v : 0 .. N - 1) {
end_present:
        atomic {
            !lost && state[AT(generation, v)] == frozen &&
#ifndef UNNUMBERED
            named[v] == restrictions[AT(generation, v)] &&
#endif
            narrow[AT(generation, v)] == held_narrow[v] ->
            state[AT(generation, v)] = open;
            held_frozen[v] = false
        }
    }
}

/* Vault 0 survives. Its holds are about the secret, so they count for the other shares too. */
proctype back_up_and_restore()
{
    byte v;
    for (v : 1 .. N - 1) {
        atomic { saved[v] = state[AT(OLD, v)]; saved_narrow[v] = narrow[AT(OLD, v)] }
    }
    atomic {
        lost = true;
        for (v : 1 .. N - 1) {
            state[AT(NEW, v)] = absent;
            narrow[AT(OLD, v)] = saved_narrow[v];
            if
#ifndef NO_REVIEW
            :: held_frozen[0] || held_narrow[0] != saved_narrow[v] -> state[AT(OLD, v)] = frozen
#endif
            :: else -> state[AT(OLD, v)] = saved[v]
            fi
        }
    }
}

init
{
    byte v;
    atomic {
        for (v : 0 .. N - 1) { state[AT(OLD, v)] = open }
        run reshare();
        run restrict();
        run unfreeze();
        run back_up_and_restore()
    };
    assert(!in_force || (shares(OLD) < 2 && shares(NEW) < 2))
}
