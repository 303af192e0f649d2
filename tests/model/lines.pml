/* Four vaults that witness each other follow a change of administrators. Vault 3 is down during it,
 * and may return updated. Lines are logged before they count, so a crash only delays a step.
 * A former quorum runs an old disk of vault 0 under the new roster. It knows generation 1,
 * so the generation of that disk, FORK, descends from 1 but from no later one.
 * Following a line stands for verifying it and cosigning under it; the provisional state between
 * those two is not modelled.
 *
 * Held: vault 0 and its old disk never both have witnesses, a vault that two peers have followed
 * into the new basis keeps them, and once nothing more can happen, every vault has witnesses. Only
 * vault 0 may lack them, if its old disk has reached two peers first.
 */
#define VAULTS 4
#define FORK 7
#define at(v, p) ((v) * VAULTS + (p))

byte generation[VAULTS] = 1; /* 1 is of the old basis */
byte line[VAULTS * VAULTS] = 1;
bool verified[VAULTS * VAULTS];
bool away = true, stopped, settled;

#define runs(v) (generation[v] > 1)
#define follows(v, p, g) (verified[at(v, p)] && line[at(v, p)] == (g))
#define followers(p, g) (follows(0, p, g) + follows(1, p, g) + follows(2, p, g) + follows(3, p, g))
#define descends(old, g) ((old) == (g) || (old) == 1 || ((old) < (g) && (g) != FORK))
#define accepts(v, p, g) (runs(v) && (v) != (p) && !follows(v, p, g) && \
                          (descends(line[at(v, p)], g) || followers(p, g) >= 2))
#define misled ((line[at(1, 0)] == FORK) + (line[at(2, 0)] == FORK) + (line[at(3, 0)] == FORK))
#define witness(v, p) (follows(p, v, generation[v]) && follows(v, p, generation[p]))
#define serves(v) (witness(v, 0) + witness(v, 1) + witness(v, 2) + witness(v, 3) >= 2)

inline begin_generation(v)
{
    generation[v]++;
    verified[at(v, 0)] = false; verified[at(v, 1)] = false;
    verified[at(v, 2)] = false; verified[at(v, 3)] = false
}

inline follow(v, p, g)
{
    line[at(v, p)] = g;
    verified[at(v, p)] = true;
    settled = settled || followers(0, generation[0]) >= 2;
    assert(!settled || followers(0, FORK) < 2)
}

#define meets(p) d_step { runs(p) && accepts(_pid, p, generation[p]) -> follow(_pid, p, generation[p]) }

active [VAULTS] proctype vault()
{
end:
    do
    :: d_step { generation[_pid] == 1 && (_pid != 3 || !away) -> begin_generation(_pid) }
    :: meets(0)
    :: meets(1)
    :: meets(2)
    :: meets(3)
    :: d_step { !stopped && accepts(_pid, 0, FORK) -> follow(_pid, 0, FORK) }
    od
}

active proctype world()
{
    if
    :: true -> timeout; assert(misled > 0 || (serves(0) && serves(1) && serves(2)))
    :: true
    fi;
    away = false;
    if
    :: d_step { runs(3) -> begin_generation(3) }
    :: true
    fi;
    timeout;
    assert(serves(1) && serves(2) && serves(3) && (serves(0) || misled >= 2))
}

active proctype old_disk_stops() { stopped = true }
