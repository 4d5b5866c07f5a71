# Two authors
#
# An unsaved void delays only the changes of its sender. Those of other clients pass.

given ann connects, bob connects
the disk of server stalls
ann sets locked.x=1
    ann shows locked.x=1, and keeps ann:1
    ann → server: submit ann:1 (joined, restart)
ann sets cells.a=1
    ann shows cells.a=1 locked.x=1, and keeps ann:1-2
run
    server → ann: resend (split)
    ann → server: submit ann:1-2 (split, restart)
    # ann:2 is allowed, but is parked behind this void.
    server rejects ann:1

bob sets cells.b=1
    bob shows cells.b=1, and keeps bob:1
    bob → server: submit bob:1 (joined, restart)
ann sets cells.c=1
    ann shows cells.a=1 cells.c=1 locked.x=1, and keeps ann:1-3
run
    server merges bob:1
    server → ann, bob: changes bob:1
    ann shows cells.a=1 cells.b=1 cells.c=1 locked.x=1
    # The server ignores this submit, because Ann's earlier entries are still parked.
    ann → server: submit ann:3 (split)
server should show cells.b=1

the disk of server resumes
run
    server saves the void ann:1
    # The state has changed since ann:2 was checked. So it is checked again, and merged into the new state.
    server merges ann:1-2
    server → ann: voids ann:1 ("locked is read-only")
    server → bob: voids ann:1
    server → ann, bob: changes ann:1-2
    # The server remembers that it has ignored a submit, and asks for it.
    server → ann: resend (split)
    ann reports a rejection in locked ("locked is read-only")
    ann shows cells.a=1 cells.b=1 cells.c=1
    bob shows cells.a=1 cells.b=1
    # Decided entries are not sent again. Ann only asks for a report once they are saved.
    ann → server: await ann:1-2
    ann → server: submit ann:3 (split, restart)
    server merges ann:3
    server saves bob:1
    server saves ann:1-3
    server → ann, bob: changes ann:3
    bob shows cells.a=1 cells.b=1 cells.c=1
    server → bob: saved bob:1
    server → ann: saved ann:1-3
    bob keeps nothing
    ann keeps nothing
server should show cells.a=1 cells.b=1 cells.c=1
bob should show cells.a=1 cells.b=1 cells.c=1
ann should keep nothing
