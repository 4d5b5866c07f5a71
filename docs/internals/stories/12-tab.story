# A tab without a socket
#
# Tabs are neighbors: they hold each other's entries, and decide nothing. This tab gets its confirmed state from Ann.

given ann connects, ann~tab connects to ann
ann~tab sets cells.a=1
    ann~tab shows cells.a=1, and keeps ann~tab:1
    # A submit to a neighbor brings no `saved` report by itself, so the tab asks for one. It is never joined either.
    ann~tab → ann: await ann~tab:1
    ann~tab → ann: submit ann~tab:1 (split, restart)
run
    ann → server: await ann~tab:1
    # The entry is now in both outboxes. `taken` is no verdict: it only keeps the sender from repeating it.
    ann shows cells.a=1, and keeps ann~tab:1
    ann → ann~tab: taken ann~tab:1
    ann → server: submit ann~tab:1 (joined, restart)
    server merges ann~tab:1
    server saves ann~tab:1
    # The confirmation and the report travel back through Ann.
    server → ann: changes ann~tab:1
    ann → ann~tab: changes ann~tab:1
    server → ann: saved ann~tab:1
    ann keeps nothing
    ann → ann~tab: saved ann~tab:1
    ann~tab keeps nothing
ann~tab should keep nothing

ann~tab sets locked.x=1
    ann~tab shows cells.a=1 locked.x=1, and keeps ann~tab:2
    ann~tab → ann: await ann~tab:2
    ann~tab → ann: submit ann~tab:2 (split)
run until ann~tab reports
    ann → server: await ann~tab:2
    # A pending change shows in every tab.
    ann shows cells.a=1 locked.x=1, and keeps ann~tab:2
    ann → ann~tab: taken ann~tab:2
    ann → server: submit ann~tab:2 (joined)
    server → ann: resend (split)
    ann → server: submit ann~tab:2 (split, restart)
    server rejects ann~tab:2
    server saves the void ann~tab:2
    server merges ann~tab:2
    server → ann: voids ann~tab:2 ("locked is read-only")
    server → ann: changes ann~tab:2
    # Each tab rebases its own outbox. It then asks its neighbors for a restart, and passes the void on.
    ann shows cells.a=1
    ann → ann~tab: resend (split)
    ann → ann~tab: voids ann~tab:2 ("locked is read-only")
    ann → ann~tab: changes ann~tab:2
    ann~tab → ann: await ann~tab:2
    # The void has not reached the tab yet. This restart lists the entry as standing, so Ann will not take it.
    ann~tab → ann: submit ann~tab:2 (split, restart)
    # Only the tab that made the change reports its rejection.
    ann~tab reports a rejection in locked ("locked is read-only")
    ann~tab shows cells.a=1
    ann~tab → ann: resend (split)
ann~tab should show cells.a=1
ann should have reported 0 rejections
