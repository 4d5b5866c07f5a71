# A reader's changes are rejected. She learns that after a break, in the handshake.
server starts
ann starts
ann may only read
ann connects
    ann → server: follow
all settles
    server → ann: answer "open" isEmpty
    ann writes data
    ann writes ledger
    ann writes ledger
the disk of server stalls
ann sets cells.a
    ann → server: submit ann:1 isJoined isRestart
    ann shows cells.a; 1 pending, 1 kept
ann types "a" at 0
    ann shows cells.a "a"; 2 pending, 2 kept
all settles
    server → ann: resend isSplit
    ann writes outbox
    ann → server: submit ann:1-2 isRestart
    server writes ledger
ann disconnects
the disk of server resumes
all settles
ann connects
    ann → server: follow
all settles
    server → ann: answer "open" voids(ann:1-2) isEmpty ann:1 "ann may only read" data("cells") sender("ann") ann:2 "ann may only read" data("note") sender("ann")
    ann reports a rejection in cells: ann may only read
    ann reports a rejection in note: ann may only read
    ann → server: submit ann:1-2 isRestart
    ann shows nothing; 2 pending, 2 kept
    server → ann: changes ann:1-2
    ann shows nothing; 0 pending, 2 kept
    server writes data
    server → ann: saved ann:1-2
    ann shows nothing
    ann writes ledger
server crashes and restarts
ann crashes and restarts
ann connects
    ann → server: follow seen(ann:1-2) voids(ann:1-2)
ann sets cells.b
    ann shows cells.b; 1 pending, 1 kept
all settles
    server → ann: answer "open" voids(ann:1-2)
    ann → server: submit ann':1 isJoined isRestart
    server → ann: resend isSplit
    ann → server: submit ann':1 isRestart
    server writes ledger
    server → ann: voids ann':1 ann':1 "ann may only read" data("cells") sender("ann")
    server → ann: changes ann':1
    ann reports a rejection in cells: ann may only read
    ann shows nothing; 1 pending, 1 kept
    ann shows nothing; 0 pending, 1 kept
    server writes data
    server → ann: saved ann':1
    ann shows nothing
    ann writes ledger
