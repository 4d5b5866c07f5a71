# A repair that is refused in one field
#
# A server takes only those fields of a repair that its sender may write. It records the rest as missing.

given ann connects, locked becomes writable
the disk of server stalls
ann types "a" at 0 and sets locked.x=1
    ann shows "a" locked.x=1, and keeps ann:1-2
    ann → server: submit ann:1-2 (joined, restart)
run
    server merges ann:1-2
    server → ann: changes ann:1-2
ann should see ann:2 as accepted

server crashes and restarts
    server has nothing
the disk of server resumes
locked becomes read-only
ann connects
    ann → server: follow (has ann:1-2)
run
    server → ann: answer repair
    ann → server: repair ann:1-2
    ann → server: follow (has ann:1-2, retry)
    # The server takes the text. In `locked`, those dots are now missing. A client that may write there can fill them.
    server logs a warning
    server merges ann:1-2
    # Ann still has more than the server, and her repair has not helped. So she must fetch the state again.
    server → ann: answer reset ("locked is read-only")
    ann → server: follow (retry)
    server → ann: answer open (missing in locked: ann:1-2)
    server → ann: changes ann:1-2
    # Her entry wrote to the field that lacks it, so it counts as undecided again.
    ann → server: submit ann:1-2 (joined, restart)
    server → ann: resend (split)
    ann → server: submit ann:1-2 (split, restart)
    # The change cannot become void, since its text is confirmed.
    server → ann: drop ann:1-2 ("locked is read-only")
    ann logs a warning
    ann shows "a", and keeps nothing
    server saves ann:1-2
server should show "a"
ann should show "a"

# The change is neither accepted nor rejected.
ann should see ann:2 as unknown
ann should have reported 0 rejections
