# The server lowers a timestamp that is too far ahead, and corrects the clock.
server starts
the clock of ann is 9000 s ahead
ann starts
bob starts
bob connects
    bob → server: follow
ann sets cells.a
    ann shows cells.a; 1 pending, 1 kept
ann connects
    ann → server: follow
all settles
    server → bob: answer "open" isEmpty
    bob writes data
    server → ann: answer "open" isEmpty
    ann → server: submit ann:1 isJoined isRestart
    server → ann: resend isSplit
    ann writes data
    ann → server: submit ann:1 isRestart
    server → ann: clock
    server → bob: voids ~rewritten4325432064322:1
    server → ann: voids ~rewritten4325432064322:1
    server → bob: changes ann:1
    server → ann: changes ann:1
    server shows cells.a
    bob shows cells.a
    ann shows cells.a; 0 pending, 1 kept
    server writes ledger
    server → ann: saved ann:1
    ann shows cells.a
    ann writes ledger
    ann writes ledger
    bob writes ledger
    bob writes ledger
ann sets cells.b
    ann → server: submit ann:2
    ann shows cells.a cells.b; 1 pending, 1 kept
bob sets cells.a
    bob → server: submit bob:1 isJoined isRestart
    bob shows cells.a; 1 pending, 1 kept
all settles
    server → bob: changes bob:1
    server → ann: changes bob:1
    bob shows cells.a; 0 pending, 1 kept
    server shows cells.a cells.b
    server writes data
    ann writes outbox
    bob writes outbox
    server → bob: changes ann:2
    server → ann: changes ann:2
    bob shows cells.a cells.b; 0 pending, 1 kept
    ann shows cells.a cells.b; 0 pending, 1 kept
    server → bob: saved bob:1
    server → ann: saved ann:2
    bob shows cells.a cells.b
    ann shows cells.a cells.b
    ann writes data
    bob writes data
