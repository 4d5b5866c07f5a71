# One change
#
# A client shows its change at once, and keeps it in the outbox until the server has saved it.

given bob connects
ann connects
    # The handshake lists the client's confirmed changes. Ann has none yet.
    ann → server: follow
run
    server → ann: answer open

ann sets cells.a=1
    # The change gets the dot ann:1. The first submit on a connection is always a restart.
    ann shows cells.a=1, and keeps ann:1
    ann → server: submit ann:1 (joined, restart)
ann should see ann:1 as pending
run until server saves
    # The rules allow the change, so it is accepted. Ann learns that from the same broadcast as Bob.
    server merges ann:1
    server → bob, ann: changes ann:1
    bob shows cells.a=1
    server saves ann:1
    server → ann: saved ann:1
ann should see ann:1 as accepted

# Until this report arrives, Ann must assume that a crash of the server can still lose the change.
ann should keep ann:1
run
    ann keeps nothing
ann should keep nothing
bob should show cells.a=1
