# A rejection is saved first
#
# No client learns of a void before it is on the server's disk. So no crash reverses a rejection that a client knows.

given ann connects
the disk of server stalls
ann sets locked.x=1
    ann shows locked.x=1, and keeps ann:1
    ann → server: submit ann:1 (joined, restart)
ann sets cells.a=1
    ann shows cells.a=1 locked.x=1, and keeps ann:1-2
ann sets cells.b=1
    ann shows cells.a=1 cells.b=1 locked.x=1, and keeps ann:1-3
ann flushes
    ann → server: submit ann:2-3 (joined)
run
    # Having refused the first join, the server ignores the second. Accepting it would break the order of Ann's changes.
    server → ann: resend (split)
    ann → server: submit ann:1-3 (split, restart)
    # The server sends no answer. The placeholder of ann:1 waits for the disk, and ann:2-3 wait behind it.
    server rejects ann:1
server should show nothing

ann disconnects
ann connects
    ann → server: follow
run
    # This answer would list the voids. It leaves out the unsaved one.
    server → ann: answer open
    ann → server: submit ann:1-3 (joined, restart)
    server → ann: resend (split)
    ann → server: submit ann:1-3 (split, restart)
ann should not have received voids
ann should see ann:1 as pending

# The crash loses the void. The rule changes meanwhile, so the same change now gets the opposite verdict.
server crashes and restarts
    server has nothing
the disk of server resumes
locked becomes writable
ann connects
    ann → server: follow
run
    server → ann: answer open
    ann → server: submit ann:1-3 (joined, restart)
    server merges ann:1-3
    server saves ann:1-3
    server → ann: changes ann:1-3
    server → ann: saved ann:1-3
    ann keeps nothing
ann should show cells.a=1 cells.b=1 locked.x=1
ann should have reported 0 rejections
