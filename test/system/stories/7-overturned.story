# The server loses a change, and rejects it the second time. Bob had it as accepted, so he fetches the state again.
server starts
ann starts
bob starts
the lock ends
ann connects
    ann → server: follow
bob connects
    bob → server: follow
ann sets cells.a
    ann shows cells.a; 1 pending, 1 kept
all settles
    server → ann: answer "open" isEmpty
    ann → server: submit ann:1 isJoined isRestart
    server shows cells.a
    ann writes data
    server → bob: answer "open"
    server → bob: changes ann:1
    bob shows cells.a
    bob writes data
    server writes data
    ann writes ledger, outbox
    ann writes ledger
    bob writes ledger
    bob writes ledger
    server → ann: changes ann:1
    ann shows cells.a; 0 pending, 1 kept
    server → ann: saved ann:1
    ann shows cells.a
    ann writes data
the disk of server stalls
ann sets locked.a
    ann → server: submit ann:2 isJoined
    ann shows cells.a locked.a; 1 pending, 1 kept
all settles
    server → ann: changes ann:2
    server → bob: changes ann:2
    server shows cells.a locked.a
    ann shows cells.a locked.a; 0 pending, 1 kept
    bob shows cells.a locked.a
    server writes data
    ann writes outbox
    bob writes data
ann disconnects
server crashes and restarts
    server shows cells.a
the disk of server resumes
the lock begins
bob sets cells.b
    bob shows cells.a cells.b locked.a; 1 pending, 1 kept
bob connects
    bob → server: follow seen(ann:1-2)
all settles
    server → bob: answer "repair" seen(ann:1)
    bob → server: repair ann:2
    bob → server: follow seen(ann:1-2) hasRepaired
    server warns: Store: this server lost changes, and its clients have restored only a part of them. locked may lack changes until a client connects that has them and may write there.
    server writes ledger
    server → bob: answer "reset" "locked is read-only" data("locked")
    bob → server: follow hasRepaired
    server → bob: answer "open" missing(locked(ann:2))
    server → bob: changes ann:1-2
    bob → server: submit bob:1 isJoined isRestart
    bob writes ledger, outbox
    bob shows cells.a cells.b; 1 pending, 1 kept
    server shows cells.a cells.b
    server writes data
    server → bob: changes bob:1
    bob shows cells.a cells.b; 0 pending, 1 kept
    server → bob: saved bob:1
    bob shows cells.a cells.b
    bob writes data
ann connects
    ann → server: follow seen(ann:1-2)
all settles
    server → ann: answer "repair"
    ann → server: repair ann:1-2
    ann → server: follow seen(ann:1-2) hasRepaired
    server → ann: answer "reset" "locked is read-only" data("locked")
    ann → server: follow hasRepaired
    server → ann: answer "open" missing(locked(ann:2))
    server → ann: changes ann:1-2 bob:1
    ann → server: submit ann:2 isJoined isRestart
    ann writes ledger
    ann shows cells.a cells.b locked.a; 1 pending, 1 kept
    server → ann: resend isSplit
    ann → server: submit ann:2 isRestart
    server → ann: drop ann:2 "locked is read-only" data("locked")
    ann warns: Store: the server lost an accepted change, and this store may not restore it. locked is read-only Its receipt is unknown.
    ann shows cells.a cells.b
    ann writes ledger
