# The server loses an accepted change. Bob returns it. Ann has reloaded meanwhile, and it still counts once.
server starts
ann starts
bob starts
ann connects
    ann → server: follow
bob connects
    bob → server: follow
ann types "a" at 0
    ann shows "a"; 1 pending, 1 kept
all settles
    server → ann: answer "open" isEmpty
    ann → server: submit ann:1 isJoined isRestart
    server shows "a"
    ann writes data
    server → bob: answer "open"
    server → bob: changes ann:1
    bob shows "a"
    bob writes data
    server writes data
    ann writes ledger, outbox
    ann writes ledger
    bob writes ledger
    bob writes ledger
    server → ann: changes ann:1
    ann shows "a"; 0 pending, 1 kept
    server → ann: saved ann:1
    ann shows "a"
    ann writes data
the disk of server stalls
ann types "b" at 1
    ann → server: submit ann:2 isJoined
    ann shows "ab"; 1 pending, 1 kept
all settles
    server → ann: changes ann:2
    server → bob: changes ann:2
    server shows "ab"
    ann shows "ab"; 0 pending, 1 kept
    bob shows "ab"
    server writes data
    ann writes outbox
    bob writes data
server crashes and restarts
    server shows "a"
the disk of server resumes
ann types "c" at 2
    ann shows "abc"; 1 pending, 2 kept
all settles
    ann writes outbox
ann crashes and restarts
bob connects
    bob → server: follow seen(ann:1-2)
all settles
    server → bob: answer "repair" seen(ann:1)
    bob → server: repair ann:2
    bob → server: follow seen(ann:1-2) hasRepaired
    server shows "ab"
    server → bob: answer "open"
    server writes data
ann connects
    ann → server: follow seen(ann:1-2)
ann types "d" at 3
    ann shows "abcd"; 2 pending, 3 kept
all settles
    server → ann: answer "open"
    ann → server: await ann:2
    ann → server: submit ann:3 ann':1 isJoined isRestart
    server → bob: changes ann:3 ann':1
    server → ann: changes ann:3 ann':1
    server shows "abcd"
    bob shows "abcd"
    ann shows "abcd"; 0 pending, 3 kept
    server writes data
    ann writes outbox
    bob writes data
    server → ann: saved ann:2-3 ann':1
    ann shows "abcd"
