# A long upload
#
# A long outbox travels in portions. Each is decided alone, so a break loses only those in flight.

given ann sets 160 cells of 2000 bytes
ann reloads
ann should keep ann:1-160

ann connects
    ann → server: follow
run until server merges ann:49
    server → ann: answer open
    # The upload starts with two portions of whole entries, of up to 48 KiB each.
    ann → server: submit ann:1-24 (joined, restart)
    ann → server: submit ann:25-48 (joined)
    server merges ann:1-24
    # The server has merged the join unchanged. It does not send it back: Ann merges her own copy.
    server → ann: confirmed ann:1-24
    server merges ann:25-48
    server → ann: confirmed ann:25-48
    # The first portions were fast, so the next is longer. A message above 64 KiB travels in chunks.
    ann → server: chunk (first)
    ann → server: chunk
    ann → server: chunk (last)
    ann → server: submit ann:144-160 (joined)
    server merges ann:49-143
    server → ann: confirmed ann:49-143

# The last portion is lost, and so is the confirmation of the one before it.
ann disconnects
server should show 143 cells

ann connects
    ann → server: follow (has ann:1-48)
run
    server → ann: answer open
    # Ann gets the portion whose confirmation she has missed, like any other confirmed change.
    server → ann: changes ann:49-143
    # She skips what the server has, and only asks for a report once it is saved.
    ann → server: await ann:1-143
    ann → server: submit ann:144-160 (joined, restart)
    server merges ann:144-160
    server → ann: confirmed ann:144-160
    server saves ann:1-160
    server → ann: saved ann:1-160
    ann keeps nothing
server should show 160 cells
ann should keep nothing
