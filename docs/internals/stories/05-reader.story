# A reader
#
# Ann may write nothing. Her own changes become void, but she cannot cause a void for the change of another user.

# Bob may write. But his tab has no socket, so its changes travel on Ann's connection, with her permissions.
given ann may only read, ann connects, bob~tab connects to ann
bob~tab sets cells.a=1
    bob~tab shows cells.a=1, and keeps bob~tab:1
    bob~tab → ann: await bob~tab:1
    bob~tab → ann: submit bob~tab:1 (split, restart)
run
    ann → server: await bob~tab:1
    ann shows cells.a=1, and keeps bob~tab:1
    ann → bob~tab: taken bob~tab:1
    ann → server: submit bob~tab:1 (joined, restart)
    server → ann: resend (split)
    ann → server: submit bob~tab:1 (split, restart)
    # With a void, a reader could use up the dots of any writer. So the server refuses the entry, and records nothing.
    server → ann: drop bob~tab:1 ("ann may only read")
    ann shows nothing, and keeps nothing
    ann → bob~tab: resend (split)
    bob~tab → ann: await bob~tab:1
    bob~tab → ann: submit bob~tab:1 (split, restart)
    ann → server: await bob~tab:1
    # The tab has no other connection to the server, so it drops the entry too.
    ann → bob~tab: drop bob~tab:1 ("ann may only read")
    bob~tab reports a rejection in cells ("ann may only read")
    bob~tab shows nothing, and keeps nothing
    bob~tab → ann: resend (split)

# A drop is no verdict: another holder of the change could still get it accepted.
bob~tab should see bob~tab:1 as unknown
bob~tab should show nothing

# The dropped dot leaves a gap, so the tab continues as a new writer.
given bob~tab disconnects from ann
bob~tab sets cells.b=1
    bob~tab shows cells.b=1, and keeps bob~tab':1
bob~tab should keep bob~tab':1

ann sets cells.c=1
    ann shows cells.c=1, and keeps ann:1
    ann → server: submit ann:1 (split, restart)
run
    # This void uses up only Ann's own dot, so the server records it.
    server rejects ann:1
    server saves the void ann:1
    server merges ann:1
    server → ann: voids ann:1 ("ann may only read")
    server → ann: changes ann:1
    ann reports a rejection in cells ("ann may only read")
    ann shows nothing
    server saves ann:1
    server → ann: saved ann:1
    ann keeps nothing
ann should see ann:1 as rejected
