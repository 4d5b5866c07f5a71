# An overturned change, and a reset
#
# A server loses an accepted change, and rejects it the second time. A client that has it must fetch the state again.

given ann connects, bob connects, locked becomes writable
the disk of server stalls
ann sets locked.x=1
    ann shows locked.x=1, and keeps ann:1
    ann → server: submit ann:1 (joined, restart)
run until server merges
    server merges ann:1
    server → ann, bob: changes ann:1
# Bob receives the change, but Ann misses its confirmation.
ann disconnects
run
    bob shows locked.x=1

server crashes and restarts
    server has nothing
the disk of server resumes
locked becomes read-only
# For Ann, the change is still pending. So she submits it again, and gets an ordinary rejection.
given ann connects
ann should see ann:1 as rejected

bob sets cells.b=1
    bob shows cells.b=1 locked.x=1, and keeps bob:1
bob connects
    bob → server: follow (has ann:1)
run until server → bob: answer open
    # Both have the dot ann:1, but only the server has it as void. No merge could take its content away from Bob.
    server → bob: answer reset
    # Bob asks as if he had nothing.
    bob → server: follow (retry)
    server → bob: answer open (voids ann:1)

# The old state stays visible until the new one is complete. The outbox survives the reset.
bob should show cells.b=1 locked.x=1
run
    server → bob: changes ann:1
    bob shows cells.b=1
    bob → server: submit bob:1 (joined, restart)
    server merges bob:1
    server → ann, bob: changes bob:1
    ann shows cells.b=1
    server saves bob:1
    server → bob: saved bob:1
    bob keeps nothing
bob should show cells.b=1
server should show cells.b=1
