// The fields that schedules with windows add to their cards: memberships, the comments of cards, and pins on comments.

import { lwwMap } from 'meldkit'
import type { Kind } from './kinds'
import { any, teams } from './row-kinds'
import type { Recorder } from './tokens'

export interface Member {
  readonly teams: readonly string[]
  /** A muted member may not change comments. */
  readonly isMuted: boolean
  readonly token: string
}

export interface Comment {
  readonly card: string
  readonly at: { readonly rank?: number | string | null }
  readonly token: string
}

export const userNames = ['ann', 'bob', 'eve'] as const
/** A pin has the key of its comment. */
export const commentKeys = Array.from({ length: 10 }, (_, at) => `c${at}`)
const positions: readonly Comment['at'][] = [{}, ...[null, 'top', -1, 0, 1, 1, 2.5, 3, 10].map(rank => ({ rank }))]

type MapEdit<Row> = { set(key: string, row: Row): void; delete(key: string): void }
type RowEdit<Row> = (edit: MapEdit<Row>, value: ReadonlyMap<string, Row>, recorder: Recorder) => unknown

function mapOf<Row extends { readonly token: string }>(hasRows: boolean, edits: Record<string, RowEdit<Row>>): Kind {
  const remove: RowEdit<Row> = (edit, value, recorder) =>
    recorder.some([...value.keys()], key => edit.delete(recorder.slot(key)))
  return {
    type: () => lwwMap(),
    isLww: true,
    hasRows,
    tokens: (value: ReadonlyMap<string, Row>) => [...value.values()].map(({ token }) => token),
    edits: { ...edits, remove },
  }
}

const setMember =
  (name?: string): RowEdit<Member> =>
  (edit, _, recorder) =>
    edit.set(recorder.slot(name ?? any(userNames, recorder)), {
      teams: any([[teams[0]], [teams[1]], teams, teams, []], recorder),
      isMuted: recorder.below(3) === 0,
      token: recorder.token(),
    })

/** @param more draws further properties of a comment. */
function commentsWith(more: (recorder: Recorder) => object): Kind {
  const set = (edit: MapEdit<Comment>, key: string, card: string, recorder: Recorder): void =>
    edit.set(recorder.slot(key), { card, at: any(positions, recorder), token: recorder.token(), ...more(recorder) })
  return mapOf<Comment>(true, {
    add: (edit, _, recorder) => recorder.anyRow(card => set(edit, any(commentKeys, recorder), card, recorder)),
    move: (edit, value, recorder) => recorder.some([...value], ([key, { card }]) => set(edit, key, card, recorder)),
  })
}

/** Some are equal without case and accents, and some change their order. */
const titles = [{}, ...['bear', 'Bär', 'BAR', 'Straße', 'strasse', 'Été', 'Zebra', null].map(title => ({ title }))]
const tags = [{}, ...[[], ['bug'], ['ui', 'bug'], ['bug', 7], ['ui'], 'bug'].map(tags => ({ tags }))]

export const windowKinds: Readonly<Record<string, Kind>> = {
  lwwMembers: mapOf(false, { add: setMember(), ...Object.fromEntries(userNames.map(name => [name, setMember(name)])) }),
  lwwComments: commentsWith(() => ({})),
  lwwTagged: commentsWith(recorder => ({ ...any(titles, recorder), ...any(tags, recorder) })),
  lwwPins: mapOf(true, {
    add: (edit, _, recorder) => edit.set(recorder.slot(any(commentKeys, recorder)), { token: recorder.token() }),
  }),
}
