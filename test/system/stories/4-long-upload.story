# A long outbox survives a reload, travels in parts, and gets past a rejection.
server starts
ann starts
ann sets 80 cells of 2000 bytes
    ann shows 80 cells; 80 pending, 80 kept
all settles
    ann writes ledger, outbox
ann crashes and restarts
ann connects
    ann → server: follow
all settles
    server → ann: answer "open" isEmpty
    ann writes data
    ann writes ledger
    ann writes ledger
    ann → server: submit ann:1-24 isRestart isJoined standing(ann:1-80)
    ann → server: submit ann:25-48 isJoined standing(ann:1-80)
    server → ann: confirmed ann:1-24
    server shows 24 cells
    server → ann: confirmed ann:25-48
    server shows 48 cells
    ann → server: submit ann:49-80 isJoined standing(ann:1-80)
    ann shows 80 cells; 56 pending, 80 kept
    server → ann: confirmed ann:49-80
    server shows 80 cells
    ann shows 80 cells; 32 pending, 80 kept
    ann shows 80 cells; 0 pending, 80 kept
    server writes data
    server → ann: saved ann:1-80
    ann shows 80 cells
    ann writes data
ann disconnects
ann sets locked.b
    ann shows 80 cells locked.b; 1 pending, 1 kept
ann sets 40 cells of 3000 bytes
    ann shows 80 cells locked.b; 41 pending, 41 kept
ann connects
    ann → server: follow seen(ann:1-80)
all settles
    server → ann: answer "open"
    ann writes outbox
    ann → server: submit ann':1-17 isRestart isJoined standing(ann':1-41)
    ann → server: submit ann':18-33 isJoined standing(ann':1-41)
    server → ann: resend isSplit
    ann → server: chunk isFirst
    ann → server: chunk isLast
    server writes ledger
    server → ann: voids ann':1 ann':1 "locked is read-only" data("locked") sender("ann")
    server → ann: changes ann':1-41
    ann reports a rejection in locked: locked is read-only
    ann shows 80 cells; 41 pending, 41 kept
    ann shows 80 cells; 0 pending, 41 kept
    server writes data
    server → ann: saved ann':1-41
    ann shows 80 cells
    ann writes ledger
