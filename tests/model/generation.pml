/* One vault begins generations. The power may fail between any two steps, and the next start may be
 * under another build, which then needs the root from root.parts. Each variable is the number of the
 * generation whose secret a file has or needs.
 *
 * Held: every start finds a root that opens the newest snapshot and the log, peers never see a
 * generation that a start loses, and nothing is logged under a secret older than the roster's basis.
 * Excluded: a crash between the two root files, a second during the start that repairs this, and
 * then an update. The previous build still opens such a vault.
 * With -DSNAPSHOT_FIRST or -DPARTS_LAST, the steps are in an order that loses the vault.
 */
#define LAST 5

byte sealed, parts;     /* root.sealed, root.parts */
byte unnamed, snapshot; /* snapshot.new, and the newest snapshot with a name */
byte log, shown;        /* the last frame; the evidence that peers have seen */
byte basis;             /* of the newest roster in the log */
byte basis_of[LAST + 1];
bool repairing;  /* a start has found root.parts behind root.sealed */
bool own = true; /* the running build has generated the secret in root.sealed */

#define may_crash if :: goto start :: true fi

active proctype vault()
{
    byte root;
start:
    if
    :: root = sealed; repairing = parts != sealed
    :: !(repairing && parts != sealed) -> root = parts; sealed = parts; own = false /* after an update */
    fi;
    may_crash;
    assert(snapshot <= root && log <= root && shown <= root);
    assert(snapshot == root || unnamed == root);
    snapshot = root;
    may_crash;
    log = root; /* the boot entry */
    may_crash;
    parts = root; /* a crash may have come before the dealing */
    repairing = false;
    do
    :: own && basis_of[root] == basis ->
        if
        :: log = root; shown = root; assert(basis_of[log] == basis) /* a request */
        :: basis < 2 -> basis++
        :: goto start
        fi
    :: else ->
end:    root < LAST;
        may_crash;
        root++;
        basis_of[root] = basis;
        unnamed = root;
#ifdef SNAPSHOT_FIRST
        snapshot = root;
#endif
        may_crash;
        atomic { sealed = root; own = true };
        may_crash;
#ifndef PARTS_LAST
        parts = root;
        may_crash;
#endif
        snapshot = root;
        may_crash;
        log = root;
        parts = root
    od
}
