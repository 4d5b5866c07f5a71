# Nobody learns of a rejection before it is saved. So after a crash, the server may still accept the change.
server starts
ann starts
ann connects
    ann → server: follow
all settles
    server → ann: answer "open" isEmpty
    ann writes data
    ann writes ledger
    ann writes ledger
the disk of server stalls
ann sets locked.a
    ann → server: submit ann:1 isJoined isRestart
    ann shows locked.a; 1 pending, 1 kept
ann sets cells.b
    ann shows cells.b locked.a; 2 pending, 2 kept
all settles
    server → ann: resend isSplit
    ann writes outbox
    ann → server: submit ann:1-2 isRestart
    server writes ledger
ann sets cells.c
    ann shows cells.b cells.c locked.a; 3 pending, 3 kept
all settles
    ann writes outbox
    ann → server: submit ann:3
server crashes and restarts
the disk of server resumes
the lock ends
ann connects
    ann → server: follow
all settles
    server → ann: answer "open" isEmpty
    ann → server: submit ann:1-3 isJoined isRestart
    server shows cells.b cells.c locked.a
    server writes data
    server → ann: changes ann:1-3
    ann shows cells.b cells.c locked.a; 0 pending, 3 kept
    server → ann: saved ann:1-3
    ann shows cells.b cells.c locked.a
    ann writes data
