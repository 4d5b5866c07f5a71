# A crash, and its repair
#
# A server accepts a change before it has saved it, so a crash can lose it. Any client that has it then returns it.

given ann connects, bob connects
the disk of server stalls
ann types "a" at 0
    ann shows "a", and keeps ann:1
    ann → server: submit ann:1 (joined, restart)
run
    server merges ann:1
    server → ann, bob: changes ann:1
    bob shows "a"
ann types "b" at 1
    ann shows "ab", and keeps ann:1-2
    ann → server: submit ann:2 (joined)
run
    server merges ann:2
    server → ann, bob: changes ann:2
    bob shows "ab"

# Only the first of the two writes finishes.
the disk of server resumes
run until server saves
    server saves ann:1
the disk of server stalls
run
    server → ann: saved ann:1
    ann keeps ann:2
ann should see ann:2 as accepted
ann should keep ann:2

server crashes and restarts
    server has ann:1
the disk of server resumes
bob connects
    bob → server: follow (has ann:1-2)
run
    # Bob has more than the server, so sync does not start yet. The answer lists what he can leave out.
    server → bob: answer repair (has ann:1)
    bob → server: repair ann:2
    bob → server: follow (has ann:1-2, retry)
    # The rules check a repair like any change of its sender.
    server merges ann:2
    server → bob: answer open
    server saves ann:2
server should show "ab"

# The change has kept its dot, so Ann sees that the server has it. She does not submit it again, and it counts once.
ann connects
    ann → server: follow (has ann:1-2)
run
    server → ann: answer open
    ann → server: await ann:2
    server → ann: saved ann:2
    ann keeps nothing
ann should show "ab"
ann should keep nothing
