# A rejection, and the rebase after it
#
# Ann makes three changes offline. The server rejects the second, and keeps the text that she typed into its middle.

given bob connects
ann types "ab" at 0
    ann shows "ab", and keeps ann:1-2
ann types "XY" at 1 and sets locked.x=1
    ann shows "aXYb" locked.x=1, and keeps ann:1-5
ann types "c" at 2
    ann shows "aXcYb" locked.x=1, and keeps ann:1-6

ann connects
    ann → server: follow
run until ann reports
    server → ann: answer open
    # A join is checked like one change, which is cheap. Only if that fails does the server ask for each entry.
    ann → server: submit ann:1-6 (joined, restart)
    server → ann: resend (split)
    ann → server: submit ann:1-6 (split, restart)
    # The first entry is accepted at once. The third is rebased past the void, and waits until that is saved.
    server merges ann:1-2
    server rejects ann:3-5
    server → bob, ann: changes ann:1-2
    bob shows "ab"
    server saves ann:1-2
    server saves the void ann:3-5
    # A placeholder without visible content takes the dots ann:3-5. So nothing is renumbered or replayed.
    server merges ann:3-6
    # Every client gets the void before its placeholder. Only the author gets the reason.
    server → bob: voids ann:3-5
    server → ann: voids ann:3-5 ("locked is read-only")
    server → bob, ann: changes ann:3-6
    # Ann rebases her own outbox as soon as she knows the void.
    ann reports a rejection in locked ("locked is read-only")
    ann shows "acb"
ann should show "acb"
run
    bob shows "acb"
    server saves ann:3-6
    server → ann: saved ann:1-6
    ann keeps nothing
bob should show "acb"
bob should not have received "locked is read-only"

# The server cannot know whether a later submit was made before that rebase. So it takes only a restart.
ann types "!" at 3
    ann shows "acb!", and keeps ann:7
    ann → server: submit ann:7 (split)
run
    server → ann: resend (split)
    ann → server: submit ann:7 (split, restart)
    server merges ann:7
    server → bob, ann: changes ann:7
    bob shows "acb!"
    server saves ann:7
    server → ann: saved ann:7
    ann keeps nothing
bob should show "acb!"
ann should have reported 1 rejection
