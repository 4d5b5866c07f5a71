# Ann works offline. The server rejects one change, and keeps the text that she typed next to it.
server starts
ann starts
bob starts
bob connects
    bob → server: follow
bob sets cells.b
    bob shows cells.b; 1 pending, 1 kept
all settles
    server → bob: answer "open" isEmpty
    bob → server: submit bob:1 isJoined isRestart
    server shows cells.b
    bob writes data
    server writes data
    bob writes ledger, outbox
    bob writes ledger
    server → bob: changes bob:1
    bob shows cells.b; 0 pending, 1 kept
    server → bob: saved bob:1
    bob shows cells.b
    bob writes data
ann types "ab" at 0
    ann shows "ab"; 1 pending, 1 kept
ann types "XY" at 1 and sets locked
    ann shows locked.x "aXYb"; 2 pending, 2 kept
ann types "c" at 2
    ann shows locked.x "aXcYb"; 3 pending, 3 kept
ann sets cells.a
    ann shows cells.a locked.x "aXcYb"; 4 pending, 4 kept
ann connects
    ann → server: follow
all settles
    server → ann: answer "open"
    server → ann: changes bob:1
    ann → server: submit ann:1-7 isJoined isRestart
    server → ann: resend isSplit
    ann shows cells.a cells.b locked.x "aXcYb"; 4 pending, 4 kept
    ann writes data
    ann → server: submit ann:1-7 isRestart
    server → bob: changes ann:1-2
    server → ann: changes ann:1-2
    server shows cells.b "ab"
    bob shows cells.b "ab"
    ann shows cells.a cells.b locked.x "aXcYb"; 3 pending, 4 kept
    server writes ledger
    server → bob: voids ann:3-5
    server → ann: voids ann:3-5 ann:3-5 "locked is read-only" data("locked") sender("ann")
    server shows cells.a cells.b "acb"
    ann reports a rejection in locked: locked is read-only
    ann shows cells.a cells.b "acb"; 3 pending, 4 kept
    server writes data
    ann writes ledger, outbox
    ann writes ledger
    bob writes ledger
    server → bob: changes ann:3-7
    server → ann: changes ann:3-7
    bob shows cells.a cells.b "acb"
    ann shows cells.a cells.b "acb"; 0 pending, 4 kept
    server → ann: saved ann:1-7
    ann shows cells.a cells.b "acb"
    ann writes data
    bob writes data
ann sets cells.d
    ann → server: submit ann:8
    ann shows cells.a cells.b cells.d "acb"; 1 pending, 1 kept
ann sets cells.e
    ann shows cells.a cells.b cells.d cells.e "acb"; 2 pending, 2 kept
all settles
    server → ann: resend isSplit
    ann writes outbox
    ann → server: submit ann:8-9 isRestart
    server → bob: changes ann:8-9
    server → ann: changes ann:8-9
    server shows cells.a cells.b cells.d cells.e "acb"
    bob shows cells.a cells.b cells.d cells.e "acb"
    ann shows cells.a cells.b cells.d cells.e "acb"; 0 pending, 2 kept
    server writes data
    server → ann: saved ann:8-9
    ann shows cells.a cells.b cells.d cells.e "acb"
    ann writes data
    bob writes data
