# Two servers
#
# Each server accepts a change alone. Before it rejects one, the other must promise not to decide about it alone.

given east connects to west, ann connects to east
ann sets cells.a=1
    ann shows cells.a=1, and keeps ann:1
    ann → east: submit ann:1 (joined, restart)
run
    east merges ann:1
    east → ann, west: changes ann:1
    west merges ann:1
    east saves ann:1
    west saves ann:1
    # With several members, a change is saved once a majority of them have it on disk.
    east → ann: saved ann:1 (by east and west)
    ann keeps nothing

# West would allow the next change, and east does not.
given locked is writable at west
the disk of east stalls
ann sets locked.x=1
    ann shows cells.a=1 locked.x=1, and keeps ann:2
    ann → east: submit ann:2 (joined)
run
    east → ann: resend (split)
    ann → east: submit ann:2 (split, restart)
    east → west: hold ann:2
    # The promise is saved before it is given, so it survives a crash.
    west saves a hold on ann:2
    west → east: held
    east rejects ann:2

# Ann does not know the verdict yet, and submits the same entry to west.
ann disconnects from east
ann connects to west
    ann → west: follow (has ann:1)
run
    west → ann: answer open
    ann → west: submit ann:2 (joined, restart)
    west → ann: resend (split)
    ann → west: submit ann:2 (split, restart)
    # Without its hold, west would accept the entry now. East does not answer while its void is unsaved.
    west → east: hold ann:2
west should show cells.a=1

the disk of east resumes
run
    east saves the void ann:2
    east → west: voids ann:2 ("locked is read-only")
    west → east, ann: voids ann:2 ("locked is read-only")
    ann reports a rejection in locked ("locked is read-only")
    ann shows cells.a=1
    east saves a hold on ann:2
    east → west: held
    west → ann: resend (split)
    # East's placeholder was parked on Ann's connection, and has ended with it. So Ann submits her own.
    ann → west: submit ann:2 (split, restart, placeholder for ann:2)
    west → east: hold ann:2
    east → west: held
    west merges ann:2
    west → east, ann: changes ann:2
    east merges ann:2
    east saves ann:2
    west saves ann:2
    west → ann: saved ann:2 (by east and west)
    ann keeps nothing
ann should see ann:2 as rejected
east should show cells.a=1
west should show cells.a=1
