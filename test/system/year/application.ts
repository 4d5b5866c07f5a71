// The application of the simulated year: a board with tasks, comments, labels, seats and presence.

import { causal, eventual, lwwMap, lwwRegister, orMap, pnCounter, presence, strong, struct, text, weak } from 'meldkit'
import { action, actionsOf, rulesOf, type Store } from 'meldkit/store'
import { z } from 'zod'

const row = () =>
  orMap(struct({ owner: lwwRegister(''), column: lwwRegister(''), text: lwwRegister(''), at: lwwRegister(0) }))

export const schema = {
  title: eventual(lwwRegister('')),
  tasks: eventual(row()),
  comments: causal(row()),
  labels: eventual(lwwMap<string>()),
  /** The keys of these rows must stay, so only one setting uses them. */
  polls: eventual(orMap(struct({ votes: pnCounter() }))),
  notes: eventual(orMap(struct({ body: text() }))),
  seats: strong(lwwMap<string>()),
  online: weak(presence<{ name: string }>()),
}

export type Board = Store<typeof schema>

export const rowMaps = ['tasks', 'comments'] as const
export type RowMap = (typeof rowMaps)[number]

export const onDemand = [...rowMaps, 'labels', 'polls', 'notes']

export interface Row {
  readonly owner: string
  readonly column: string
  readonly text: string
  readonly at: number
}

interface User {
  readonly id: string
}

/** The server rejects a title with this text. */
export const forbiddenText = 'Buy cheap watches'

const ownRows = { read: ({ user, row }: { user: User; row: Row }) => row.owner === user.id }

export const actions = actionsOf<typeof schema, User>(schema)({
  move: action(z.object({ from: z.string(), to: z.string(), name: z.string() }), ({ edit }, { from, to, name }) => {
    edit.seats.delete(from)
    edit.seats.set(to, name)
    edit.labels.set('last move', to)
  }),
})

export const isGuest = (user: string): boolean => user.startsWith('guest')

/** A guest reads only their own rows. With `forward`, no rule applies to the staff, so they can hold whole maps. */
export const serverOptions = {
  actions,
  rules: rulesOf<typeof schema, User>(schema, { tasks: ownRows, comments: ownRows }),
  authorize: ({ credentials: id }: { credentials: string }) => ({
    user: { id },
    write: true,
    strong: true,
    actions: true,
    forward: !isGuest(id),
  }),
  canApply: ({ value }: { value: { title?: string } }) => value.title !== forbiddenText,
}
