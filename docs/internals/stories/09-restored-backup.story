# A restored backup
#
# A `saved` report counts only until the next handshake, because the server may have another disk by then.

given ann connects
server is backed up

# Backpressure holds the confirmation back, but not the short report. Ann keeps the entry until she has both.
the connection from server to ann is congested
ann sets cells.a=1
    ann shows cells.a=1, and keeps ann:1
    ann → server: submit ann:1 (joined, restart)
run
    server merges ann:1
    server saves ann:1
    server → ann: saved ann:1
ann should keep ann:1

server is restored from the backup
    server has nothing
the disk of server stalls
ann connects
    ann → server: follow
run
    # Ann's confirmed state has nothing that the server lacks, so no repair is needed. The outbox returns the change.
    server → ann: answer open
    ann → server: submit ann:1 (joined, restart)
    server merges ann:1
    server → ann: changes ann:1
ann should see ann:1 as accepted

# The old report covered this dot. Trusting it, Ann would now drop an entry that is on no disk of the server.
ann should keep ann:1

the disk of server resumes
run
    server saves ann:1
    server → ann: saved ann:1
    ann keeps nothing
ann should keep nothing
