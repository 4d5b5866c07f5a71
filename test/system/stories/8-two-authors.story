# Bob's changes are accepted while Ann's wait behind an unsaved rejection.
server starts
ann starts
bob starts
ann types "ab" at 0
    ann shows "ab"; 1 pending, 1 kept
ann connects
    ann → server: follow
bob connects
    bob → server: follow
all settles
    server → ann: answer "open" isEmpty
    ann → server: submit ann:1-2 isJoined isRestart
    server shows "ab"
    ann writes data
    server → bob: answer "open"
    server → bob: changes ann:1-2
    bob shows "ab"
    bob writes data
    server writes data
    ann writes ledger, outbox
    ann writes ledger
    bob writes ledger
    bob writes ledger
    server → ann: changes ann:1-2
    ann shows "ab"; 0 pending, 1 kept
    server → ann: saved ann:1-2
    ann shows "ab"
    ann writes data
the disk of server stalls
ann types "X" at 1 and sets locked
    ann → server: submit ann:3-4 isJoined
    ann shows locked.x "aXb"; 1 pending, 1 kept
ann types "c" at 2
    ann shows locked.x "aXcb"; 2 pending, 2 kept
ann sets locked.b
    ann shows locked.b locked.x "aXcb"; 3 pending, 3 kept
ann sets cells.a
    ann shows cells.a locked.b locked.x "aXcb"; 4 pending, 4 kept
all settles
    server → ann: resend isSplit
    ann writes outbox
    ann → server: submit ann:3-7 isRestart
    server writes ledger
bob types "d" at 1
    bob → server: submit bob:1 isJoined isRestart
    bob shows "adb"; 1 pending, 1 kept
bob sets locked.c
    bob shows locked.c "adb"; 2 pending, 2 kept
ann sets cells.e
    ann shows cells.a cells.e locked.b locked.x "aXcb"; 5 pending, 5 kept
all settles
    server → ann: changes bob:1
    server → bob: changes bob:1
    server shows "adb"
    ann shows cells.a cells.e locked.b locked.x "aXcdb"; 5 pending, 5 kept
    bob shows locked.c "adb"; 1 pending, 2 kept
    ann writes outbox
    bob writes outbox
    ann → server: submit ann:8
    bob → server: submit bob:2 isJoined
    server → bob: resend isSplit
    bob → server: await bob:1
    bob → server: submit bob:2 isRestart
the disk of server resumes
all settles
    server → ann: voids ann:3-4,6 ann:3-4 "locked is read-only" data("locked") sender("ann") ann:6 "locked is read-only" data("locked") sender("ann")
    server → bob: voids ann:3-4,6
    server → ann: changes ann:3-7
    server → bob: changes ann:3-7
    server → ann: resend isSplit
    server writes ledger
    server shows cells.a "acdb"
    ann reports a rejection in locked: locked is read-only
    ann reports a rejection in locked: locked is read-only
    ann shows cells.a cells.e "acdb"; 5 pending, 5 kept
    ann shows cells.a cells.e "acdb"; 1 pending, 5 kept
    bob shows cells.a locked.c "acdb"; 1 pending, 2 kept
    server → ann: voids bob:2
    server → bob: voids bob:2 bob:2 "locked is read-only" data("locked") sender("bob")
    server writes data
    bob reports a rejection in locked: locked is read-only
    bob shows cells.a "acdb"; 1 pending, 2 kept
    server writes data
    ann writes ledger, outbox
    bob writes ledger, outbox
    ann → server: await ann:3-7
    ann → server: submit ann:8 isRestart
    server shows cells.a cells.e "acdb"
    server writes data
    server → ann: changes ann:8 bob:2
    server → bob: changes ann:8 bob:2
    ann shows cells.a cells.e "acdb"; 0 pending, 5 kept
    bob shows cells.a cells.e "acdb"; 0 pending, 2 kept
    server → bob: saved bob:1-2
    server → ann: saved ann:3-8
    ann shows cells.a cells.e "acdb"
    bob shows cells.a cells.e "acdb"
    ann writes data
    bob writes data
