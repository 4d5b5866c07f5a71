// The maps of the model that have rules per row. Each row has an owner, who decides about its readers, and a column.

import { addWinsSet, type Edit, lwwMap, lwwRegister, mvMap, orMap, pnCounter, struct, text, type Value } from 'meldkit'
import type { Kind, Traits } from './kinds'
import { deletion, digitsIn, keyFor, type Pen, tokenLength, tokensIn } from './tokens'

/** Everybody may read the rows of `all`. Nobody may read a row without an owner. */
export const teams = ['red', 'blue'] as const
export const owners = [...teams, 'all'] as const
export const columns = ['todo', 'done'] as const
export const prefixes = ['a', 'b'] as const
export const sharedKeys = ['a1', 'a2', 'b1'] as const

interface Placed {
  readonly owner: string
  readonly column: string
}

/** The row of an `mvMap` has several values. */
export const valuesIn = (row: unknown): readonly Placed[] => [row].flat() as Placed[]

const any = <Item>(items: readonly Item[], pen: Pen): Item => items[pen.below(items.length)]!

const cardV1 = {
  ...{ owner: lwwRegister(''), column: lwwRegister(''), title: lwwRegister('') },
  ...{ votes: pnCounter(), note: text() },
}
const cardV2 = struct({ ...cardV1, labels: addWinsSet<string>() })
type Card = Value<typeof cardV2>
type CardEdit = Edit<typeof cardV2>
type Cards = ReadonlyMap<string, Card>
type CardsEdit = { at(key: string): CardEdit; delete(key: string): void }

function place(edit: CardEdit, pen: Pen): void {
  edit.owner.set(any(owners, pen))
  edit.column.set(any(columns, pen))
}

function vote({ votes }: CardEdit, pen: Pen): void {
  const weight = pen.weight('any')
  votes[weight > 0 ? 'increment' : 'decrement'](Math.abs(weight))
}

function fill(edit: CardEdit, pen: Pen): void {
  const choice = pen.below(3)
  if (choice === 0) vote(edit, pen)
  else if (choice === 1 && edit.labels !== undefined) edit.labels.add(pen.token())
  else edit.note.insert(0, pen.token())
}

const erase = (edit: CardEdit, { note }: Card, pen: Pen): void =>
  pen.some(tokensIn(note), (_, at) => edit.note.delete(at * tokenLength, tokenLength))

type Edits = Record<string, (edit: CardsEdit, value: Cards, pen: Pen) => unknown>

const cardsKind = (onConflict: 'keep' | 'delete' | undefined, traits: Traits, edits: Edits): Kind => ({
  ...{ hasRows: true, hasWholeRows: onConflict !== undefined, keeps: onConflict === 'keep', ...traits, edits },
  type: version => orMap(version > 1 ? cardV2 : struct(cardV1), onConflict && { onConflict }),
  tokens: (value: Cards) =>
    [...value.values()].flatMap(({ title, note, votes, labels = [] }) => [
      ...tokensIn(title + note),
      ...digitsIn(votes),
      ...labels,
    ]),
})

/** Makes an edit of a loaded card. */
const ofCard =
  (use: (edit: CardEdit, card: Card, pen: Pen) => unknown): Edits[string] =>
  (edit, value, pen) =>
    pen.some(
      [...value].filter(([, { title }]) => title),
      ([key, card]) => {
        pen.inside(card.title)
        use(edit.at(pen.slot(key)), card, pen)
      },
    )

/** Makes an edit of a card that the store need not have, and that its user may not be allowed to read. */
const ofAnyCard =
  (use: (edit: CardEdit, pen: Pen) => unknown): Edits[string] =>
  (edit, _, pen) =>
    pen.anyRow((key, title) => {
      pen.inside(title)
      use(edit.at(pen.slot(key)), pen)
    })

/** Each card has a key of its own. */
const ownKeys: Edits = {
  add(edit, _, pen) {
    const token = pen.token()
    const card = edit.at(pen.slot(keyFor(any(prefixes, pen), token)))
    card.title.set(token)
    place(card, pen)
  },
  edit: ofCard((edit, _, pen) => fill(edit, pen)),
  erase: ofCard(erase),
  give: ofCard((edit, _, pen) => edit.owner.set(any(owners, pen))),
  move: ofCard((edit, _, pen) => edit.column.set(any(columns, pen))),
  blind: ofAnyCard(fill),
  vote: ofAnyCard(vote),
  remove: (edit, value, pen) =>
    pen.some(
      [...value].filter(([, { title }]) => title),
      ([key, { title }]) => {
        pen.touch(title)
        edit.delete(pen.slot(key))
      },
    ),
}

/** All users create, edit and delete the same few keys. */
const reusedKeys: Edits = {
  add(edit, value, pen) {
    const key = pen.slot(any(sharedKeys, pen))
    if (!value.has(key) || pen.below(3) === 0) place(edit.at(key), pen)
    fill(edit.at(key), pen)
  },
  blind: (edit, _, pen) => fill(edit.at(pen.slot(any(sharedKeys, pen))), pen),
  vote: (edit, _, pen) => vote(edit.at(pen.slot(any(sharedKeys, pen))), pen),
  erase: (edit, value, pen) => pen.some([...value], ([key, card]) => erase(edit.at(pen.slot(key)), card, pen)),
  remove: (edit, value, pen) =>
    pen.some([...value.keys()], key => {
      pen.touch(deletion)
      edit.delete(pen.slot(key))
    }),
}

type Seat = Placed & { readonly token: string }
type Seats = ReadonlyMap<string, Seat | readonly Seat[]>
type SeatsEdit = { set(key: string, seat: Seat): void; delete(key: string): void }

const seats = (type: Kind['type'], traits: Traits): Kind => ({
  ...{ type, hasRows: true, ...traits },
  tokens: (value: Seats) => [...value.values()].flat().map(({ token }) => token),
  edits: {
    add: (edit: SeatsEdit, _: Seats, pen: Pen) =>
      edit.set(pen.slot(any(sharedKeys, pen)), {
        owner: any(owners, pen),
        column: any(columns, pen),
        token: pen.token(),
      }),
    remove: (edit: SeatsEdit, value: Seats, pen: Pen) => pen.some([...value.keys()], key => edit.delete(pen.slot(key))),
  },
})

export const cardKinds: Readonly<Record<string, Kind>> = {
  cards: cardsKind(undefined, { isRuled: true }, ownKeys),
  keptCards: cardsKind('keep', { isRuled: true }, ownKeys),
  deletedCards: cardsKind('delete', { isRuled: true }, ownKeys),
}

export const slotKinds: Readonly<Record<string, Kind>> = {
  slots: cardsKind(undefined, { reusesKeys: true }, reusedKeys),
  keptSlots: cardsKind('keep', { reusesKeys: true }, reusedKeys),
  deletedSlots: cardsKind('delete', { reusesKeys: true }, reusedKeys),
  lwwSeats: seats(() => lwwMap(), { isLww: true }),
  mvSeats: seats(() => mvMap(), { overwrites: true, isRuled: true }),
}
