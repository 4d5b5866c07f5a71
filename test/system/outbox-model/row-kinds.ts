// The maps of the model that have rules per row. Each row has an owner, who decides about its readers, and a column.

import { addWinsSet, type Edit, lwwMap, lwwRegister, mvMap, orMap, pnCounter, struct, text, type Value } from 'meldkit'
import type { Kind, Traits } from './kinds'
import { deletion, digitsIn, keyFor, type Recorder, tokenLength, tokensIn } from './tokens'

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

export const any = <Item>(items: readonly Item[], recorder: Recorder): Item => items[recorder.below(items.length)]!

const cardV1 = {
  ...{ owner: lwwRegister(''), column: lwwRegister(''), title: lwwRegister('') },
  ...{ votes: pnCounter(), note: text() },
}
const cardV2 = struct({ ...cardV1, labels: addWinsSet<string>() })
type Card = Value<typeof cardV2>
type CardEdit = Edit<typeof cardV2>
type Cards = ReadonlyMap<string, Card>
type CardsEdit = { at(key: string): CardEdit; delete(key: string): void }

function place(edit: CardEdit, recorder: Recorder): void {
  edit.owner.set(any(owners, recorder))
  edit.column.set(any(columns, recorder) + recorder.padding())
}

function vote({ votes }: CardEdit, recorder: Recorder): void {
  const weight = recorder.weight('any')
  votes[weight > 0 ? 'increment' : 'decrement'](Math.abs(weight))
}

function fill(edit: CardEdit, recorder: Recorder): void {
  const choice = recorder.below(3)
  if (choice === 0) vote(edit, recorder)
  else if (choice === 1 && edit.labels !== undefined) edit.labels.add(recorder.token())
  else edit.note.insert(0, recorder.token())
}

const erase = (edit: CardEdit, { note }: Card, recorder: Recorder): void =>
  recorder.some(tokensIn(note), (_, at) => edit.note.delete(at * tokenLength, tokenLength))

type Edits = Record<string, (edit: CardsEdit, value: Cards, recorder: Recorder) => unknown>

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
  (use: (edit: CardEdit, card: Card, recorder: Recorder) => unknown): Edits[string] =>
  (edit, value, recorder) =>
    recorder.some(
      [...value].filter(([, { title }]) => title),
      ([key, card]) => {
        recorder.inside(card.title)
        use(edit.at(recorder.slot(key)), card, recorder)
      },
    )

/** Makes an edit of a card that the store need not have, and that its user may not be allowed to read. */
const ofAnyCard =
  (use: (edit: CardEdit, recorder: Recorder) => unknown): Edits[string] =>
  (edit, _, recorder) =>
    recorder.anyRow((key, title) => {
      recorder.inside(title)
      use(edit.at(recorder.slot(key)), recorder)
    })

/** Each card has a key of its own. */
const ownKeys: Edits = {
  add(edit, _, recorder) {
    const token = recorder.token()
    const card = edit.at(recorder.slot(keyFor(any(prefixes, recorder), token)))
    card.title.set(token)
    place(card, recorder)
  },
  edit: ofCard((edit, _, recorder) => fill(edit, recorder)),
  erase: ofCard(erase),
  give: ofCard((edit, _, recorder) => edit.owner.set(any(owners, recorder))),
  move: ofCard((edit, _, recorder) => edit.column.set(any(columns, recorder))),
  blind: ofAnyCard(fill),
  vote: ofAnyCard(vote),
  remove: (edit, value, recorder) =>
    recorder.some(
      [...value].filter(([, { title }]) => title),
      ([key, { title }]) => {
        recorder.touch(title)
        edit.delete(recorder.slot(key))
      },
    ),
}

/** All users create, edit and delete the same few keys. */
const reusedKeys: Edits = {
  add(edit, value, recorder) {
    const key = recorder.slot(any(sharedKeys, recorder))
    if (!value.has(key) || recorder.below(3) === 0) place(edit.at(key), recorder)
    fill(edit.at(key), recorder)
  },
  blind: (edit, _, recorder) => fill(edit.at(recorder.slot(any(sharedKeys, recorder))), recorder),
  vote: (edit, _, recorder) => vote(edit.at(recorder.slot(any(sharedKeys, recorder))), recorder),
  erase: (edit, value, recorder) =>
    recorder.some([...value], ([key, card]) => erase(edit.at(recorder.slot(key)), card, recorder)),
  remove: (edit, value, recorder) =>
    recorder.some([...value.keys()], key => {
      recorder.touch(deletion)
      edit.delete(recorder.slot(key))
    }),
}

type Seat = Placed & { readonly token: string }
type Seats = ReadonlyMap<string, Seat | readonly Seat[]>
type SeatsEdit = { set(key: string, seat: Seat): void; delete(key: string): void }

const seats = (type: Kind['type'], traits: Traits): Kind => ({
  ...{ type, hasRows: true, ...traits },
  tokens: (value: Seats) => [...value.values()].flat().map(({ token }) => token),
  edits: {
    add: (edit: SeatsEdit, _: Seats, recorder: Recorder) =>
      edit.set(recorder.slot(any(sharedKeys, recorder)), {
        owner: any(owners, recorder),
        column: any(columns, recorder) + recorder.padding(),
        token: recorder.token(),
      }),
    remove: (edit: SeatsEdit, value: Seats, recorder: Recorder) =>
      recorder.some([...value.keys()], key => edit.delete(recorder.slot(key))),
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
