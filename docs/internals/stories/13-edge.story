# An edge
#
# An edge checks and saves the entries of its clients, but only the central server decides about them.

given edge connects, ann connects to edge
the connection from edge to server is congested
ann sets cells.a=1
    ann shows cells.a=1, and keeps ann:1
    ann → edge: await ann:1
    ann → edge: submit ann:1 (split, restart)
run
    edge → server: await ann:1
    edge shows cells.a=1, and keeps ann:1
    edge → ann: taken ann:1
    # The edge's rules allow the entry. Once it is on the edge's disk, it is provisional.
    edge saves ann:1
    edge → ann: accepted ann:1
ann should see ann:1 as provisional

the connection from edge to server clears
    edge → server: submit ann:1 (joined, restart)
run
    server merges ann:1
    server saves ann:1
    server → edge: changes ann:1
    edge → ann: changes ann:1
    # `saved` comes only from the central server. Until then, both the edge and Ann keep the entry.
    server → edge: saved ann:1
    edge keeps nothing
    edge → ann: saved ann:1
    ann keeps nothing
ann should see ann:1 as accepted

# The two servers have different rules for the next change.
given locked is writable at edge
ann sets locked.x=1
    ann shows cells.a=1 locked.x=1, and keeps ann:2
    ann → edge: await ann:2
    ann → edge: submit ann:2 (split)
run until edge → ann: accepted
    edge → server: await ann:2
    edge shows cells.a=1 locked.x=1, and keeps ann:2
    edge → ann: taken ann:2
    # The edge does not wait for its own disk before it submits.
    edge → server: submit ann:2 (joined)
    server → edge: resend (split)
    edge → server: submit ann:2 (split, restart)
    server rejects ann:2
    edge saves ann:2
    edge → ann: accepted ann:2
run until ann reports
    server saves the void ann:2
    server merges ann:2
    server → edge: voids ann:2 ("locked is read-only")
    server → edge: changes ann:2
    # The edge rebases its outbox like any follower, and passes the void on with its reason.
    edge shows cells.a=1
    edge → ann: resend (split)
    edge → ann: voids ann:2 ("locked is read-only")
    edge → ann: changes ann:2
    ann → edge: await ann:2
    ann → edge: submit ann:2 (split, restart)
    ann reports a rejection in locked ("locked is read-only")
    ann shows cells.a=1
    ann → edge: resend (split)
ann should see ann:2 as rejected
ann should show cells.a=1
