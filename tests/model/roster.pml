/* Two desks publish rosters to four vaults that witness each other. Any message may be lost, and a
 * vault may be cut off for any time. Rosters 1 and 2 are rivals that both follow roster 0. Roster 3
 * follows roster 1 alone. Roster 4 names both rivals, and any desk may sign it after a tie.
 *
 * Held: two rivals are never both in force, and a vault obtains cosignatures only while its roster
 * is in force and no later one is.
 */
#define VAULTS 4
#define W 2 /* of the three others */
#define ROSTERS 5

#define serial(r) ((r) == 0 -> 0 : ((r) < 3 -> 1 : 2))
/* Whether a vault that has `now` logs `next`. With the same administrators it may skip a roster. */
#define follows(now, next) (serial(next) > serial(now) && !((now) == 2 && (next) == 3))
#define most(set) ((set & 1) + (set >> 1 & 1) + (set >> 2 & 1) + (set >> 3 & 1) > VAULTS / 2)

byte has[VAULTS];
byte logged[ROSTERS]; /* the set of vaults that have ever logged it */
bool exists[ROSTERS];

inline offer(vault, roster)
{
    if
    :: follows(has[vault], roster) -> has[vault] = roster; logged[roster] = logged[roster] | 1 << vault
    :: else
    fi;
    assert(!(most(logged[1]) && most(logged[2])) && !(most(logged[3]) && most(logged[4])))
}

active proctype desks()
{
    byte v, r;
    logged[0] = (1 << VAULTS) - 1;
    exists[1] = true;
    exists[2] = true;
end:
    do
    :: logged[1] -> exists[3] = true
    :: logged[1] && logged[2] -> exists[4] = true
    :: atomic {
        select(v : 0 .. VAULTS - 1);
        select(r : 1 .. ROSTERS - 1);
        if
        :: exists[r] -> offer(v, r)
        :: else
        fi;
        v = 0;
        r = 0 }
    od
}

/* One vault asks the others in turn. `newest` is the serial that was in force when it began. */
active proctype rounds()
{
    byte me, mine, w, have, newest;
    logged[0] != 0;
end:
    do
    :: atomic {
        select(me : 0 .. VAULTS - 1);
        mine = has[me];
        newest = (most(logged[3]) || most(logged[4]) -> 2 : (most(logged[1]) || most(logged[2]) -> 1 : 0)) };
        for (w : 0 .. VAULTS - 1) {
            atomic {
                if
                :: w != me && has[w] == mine -> have++
                :: w != me && serial(has[w]) > serial(mine) -> offer(me, has[w])
                :: w != me && serial(has[w]) < serial(mine) -> offer(w, mine)
                :: true
                fi }
        };
        atomic {
            assert(have < W || (most(logged[mine]) && serial(mine) >= newest));
            me = 0; mine = 0; w = 0; have = 0; newest = 0 }
    od
}
