# A fast clock
#
# The server lowers a timestamp that is too far ahead. Otherwise that write would win against all others for hours.

given the clock of ann is 9000 s ahead, ann connects
ann sets cells.a=early
    ann shows cells.a=early, and keeps ann:1
    ann → server: submit ann:1 (joined, restart)
run until server merges
    server → ann: resend (split)
    ann → server: submit ann:1 (split, restart)
    # The server accepts the entry with its own time, under the same dot.
    server merges ann:1
    # Ann gets the server's time, for her next changes.
    server → ann: clock
    # The marker records that ann:1 now has another form than Ann gave it.
    server → ann: voids (marker for ann:1)
    server → ann: changes ann:1

# Ann makes another change before those messages arrive. It stays pending for a while.
the connection from ann to server is congested
ann sets cells.b=1
    ann shows cells.a=early cells.b=1, and keeps ann:1-2
run
    server saves ann:1
    server → ann: saved ann:1
    ann keeps ann:2

# Bob writes five seconds later, without having seen Ann's write. So only the timestamps decide.
5 s pass
bob sets cells.a=late
    bob shows cells.a=late, and keeps bob:1
bob connects
    bob → server: follow
run
    server → bob: answer open (marker for ann:1)
    server → bob: changes ann:1
    bob → server: submit bob:1 (joined, restart)
    server merges bob:1
    server → ann, bob: changes bob:1
    # Ann has rebuilt what she shows from the confirmed form of ann:1. Her own form would have won here.
    ann shows cells.a=late cells.b=1
    server saves bob:1
    server → bob: saved bob:1
    bob keeps nothing
server should show cells.a=late
ann should show cells.a=late cells.b=1

the connection from ann to server clears
    ann → server: submit ann:2 (split)
run
    # Ann made this change before she knew the server's time, so it is lowered too.
    server merges ann:2
    server → ann: clock
    server → ann, bob: voids (marker for ann:2)
    server → ann, bob: changes ann:2
    bob shows cells.a=late cells.b=1
    server saves ann:2
    server → ann: saved ann:2
    ann keeps nothing
bob should show cells.a=late cells.b=1
