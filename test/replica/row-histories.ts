// Random histories of three users who edit rows, and a model that only knows the list of changes and who had seen
// which. An undo strikes its change off that list.

import fc from 'fast-check'
import {
  type AnyCrdt,
  addWinsSet,
  branch,
  change,
  decode,
  type Edit,
  encode,
  lwwRegister,
  merge,
  movableList,
  orMap,
  pnCounter,
  type Replica,
  record,
  replica,
  struct,
  text,
  tree,
  undo,
  undoHistory,
  type Value,
} from 'meldkit'
import type { RowOptions } from 'meldkit/schema'

export const Row = struct({ title: lwwRegister(''), likes: pnCounter(), tags: addWinsSet<string>(), note: text() })
type RowEdit = Edit<typeof Row>
type RowValue = Value<typeof Row>

/** A container of rows that are found by their title. */
export interface Rows {
  readonly type: AnyCrdt
  rows(of: Replica<AnyCrdt>): readonly RowValue[]
  insert(edit: never, index: number, title: string): RowEdit
  at(edit: never, index: number, title: string): RowEdit
  delete(edit: never, index: number, title: string): void
  move?(edit: never, from: number, to: number): void
}

export const containers = {
  orMap(options?: RowOptions): Rows {
    const type = orMap(Row, options)
    const at = (edit: Edit<typeof type>, _: number, title: string) => edit.at(title)
    return {
      type,
      rows: of => [...type.view(of.state).values()],
      insert: at,
      at,
      delete: (edit: Edit<typeof type>, _, title) => edit.delete(title),
    }
  },
  movableList(options?: RowOptions): Rows {
    const type = movableList(Row, options)
    type E = Edit<typeof type>
    return {
      type,
      rows: of => type.view(of.state),
      insert: (edit: E, index) => edit.insert(index),
      at: (edit: E, index) => edit.at(index),
      delete: (edit: E, index) => edit.delete(index),
      move: (edit: E, from, to) => edit.move(from, to),
    }
  },
  tree(options?: RowOptions): Rows {
    const type = tree(Row, options)
    type E = Edit<typeof type>
    const id = (edit: E, index: number) => edit.children(null)[index]!
    return {
      type,
      rows: of => type.view(of.state).roots.map(node => node.value),
      insert: (edit: E, index) => edit.at(edit.create(null, index)),
      at: (edit: E, index) => edit.at(id(edit, index)),
      delete: (edit: E, index) => edit.delete(id(edit, index)),
      move: (edit: E, from, to) => edit.move(id(edit, from), null, to),
    }
  },
}

/** Writes one letter into the counter, the set and the text of a row. */
export function write(row: RowEdit, letter: string): void {
  row.likes.increment(letter.charCodeAt(0))
  row.tags.add(letter)
  row.note.insert(0, letter)
}

/** Undoes a change as after a reload: from decoded states, and under another writer id. */
export function undoReloaded<T extends AnyCrdt>(
  type: T,
  now: Replica<T>,
  before: Replica<T>,
  after: Replica<T>,
  id: string,
): Replica<T> {
  const copy = (of: Replica<T>): Replica<T> => ({ ...of, state: decode(type, encode(type, of)).state })
  return undo(type, branch(type, copy(now), id), record(type, undoHistory(type), copy(before), copy(after))).replica
}

interface Change {
  readonly kind: 'insert' | 'edit' | 'move' | 'delete' | 'undo'
  readonly title: string
  readonly letter: string
  readonly saw: ReadonlySet<Change>
  readonly undoes?: Change | undefined
  /** True if the author could see the row. */
  readonly isShown: boolean
  /** The titles that the author saw afterwards. */
  readonly order: readonly string[]
}

function standing(known: ReadonlySet<Change>, title: string): Change[] {
  const all = [...known].filter(one => one.title === title)
  return all.filter(one => !all.some(other => other.undoes === one))
}

/** Returns the letters of a row; undefined if it does not show. */
function model(
  known: ReadonlySet<Change>,
  title: string,
  rule: RowOptions['onConflict'],
  isTree = false,
): string | undefined {
  const all = [...known].filter(one => one.title === title)
  const left = standing(known, title)
  // An undone insertion is a deletion, and an undone edit still counts against deletions.
  const deletes = (one: Change) => one.kind === 'delete' || one.undoes?.kind === 'insert'
  // Exception: in a tree, an undone deletion has still removed the marks and the deletions that it saw.
  const isForgotten = (one: Change) => isTree && all.some(other => deletes(other) && other.saw.has(one))
  const deletions = left.filter(one => deletes(one) && !isForgotten(one))
  const edits = all.filter(one => /edit|move/.test((one.undoes ?? one).kind) && one.isShown && !isForgotten(one))
  const isKept = rule === 'keep' && edits.some(edit => !deletions.some(({ saw }) => saw.has(edit)))
  if (deletions.length > 0 && !isKept) return undefined
  return sorted([title, ...left.flatMap(one => (one.kind === 'edit' ? one.letter : []))])
}

const sorted = (letters: Iterable<string>): string => [...letters].sort().join('')

const steps = fc.array(
  fc.record({
    kind: fc.constantFrom(
      ...([
        'insert',
        'insert',
        'edit',
        'edit',
        'move',
        'delete',
        'delete',
        'undo',
        'undo',
        'undo',
        'merge',
        'merge',
        'meet',
      ] as const),
    ),
    by: fc.nat(2),
    at: fc.nat(11),
    to: fc.nat(11),
  }),
  { minLength: 10, maxLength: 40, size: 'max' },
)

/** The cases that a history avoids. docs/undo.md lists each as an exception. */
export interface Exceptions {
  /**
   * Deletions clear the row. All users sync before and after them and their undo, and restored content has a new
   * author.
   */
  readonly clears?: boolean
  /** Stamps decide between a move and a deletion or undo, so all users sync before and after moves. */
  readonly stamps?: boolean
}

/** Every replica shows the model's complete rows, ordered by the insertions and moves that were not undone. */
export function rowLaw(of: Rows, rule: RowOptions['onConflict'], { clears, stamps }: Exceptions = {}) {
  const { type } = of
  return fc.property(steps, all => {
    const users = ['b', 'a', 'c'].map(id => ({
      now: replica(type, id),
      known: new Set<Change>(),
      own: [] as { made: Change; before: Replica<AnyCrdt>; after: Replica<AnyCrdt> }[],
    }))
    type User = (typeof users)[number]
    const titles = (user: User) => of.rows(user.now).map(row => row.title)
    function receive(user: User, from: User): void {
      user.now = merge(type, user.now, from.now)
      user.known = new Set([...user.known, ...from.known])
    }
    function meet(): void {
      for (const user of users) for (const from of users) receive(user, from)
    }
    function log(user: User, part: Omit<Change, 'saw' | 'order'>): Change {
      const made = { ...part, saw: user.known, order: titles(user) }
      user.known = new Set([...user.known, made])
      return made
    }
    function edit(user: User, kind: Change['kind'], at: number, to: number, letter: string): void {
      const { length } = titles(user)
      const index = at % (kind === 'insert' ? length + 1 : length)
      const title = kind === 'insert' ? letter : titles(user)[index]
      if (title === undefined) return
      const before = user.now
      ;[user.now] = change(type, before, edit => {
        if (kind === 'insert') of.insert(edit as never, index, title).title.set(title)
        if (kind === 'delete') of.delete(edit as never, index, title)
        else if (kind === 'move') of.move?.(edit as never, index, to % length)
        else write(of.at(edit as never, index, title), letter)
      })
      if (user.now !== before)
        user.own.push({ made: log(user, { kind, title, letter, isShown: true }), before, after: user.now })
    }
    function takeBack(user: User, letter: string): void {
      const last = user.own.pop()
      if (last === undefined) return
      const { made, before, after } = last
      const { kind, title } = made
      const since = [...user.known].filter(one => one.title === title && one !== made && !made.saw.has(one))
      const isShown = titles(user).includes(title)
      const has = (...kinds: string[]) => since.some(one => kinds.includes(one.kind))
      // Exceptions: later moves and the writes of other undos are kept. A deleted row is not changed.
      if (kind === 'move' && (has('move') || !isShown)) return
      if (kind === 'insert' && (has('undo') || !isShown)) return
      if (clears && has('delete', 'undo')) return
      user.now = undoReloaded(type, user.now, before, after, `${letter}r`)
      if (kind !== 'insert' || !has('edit', 'move')) log(user, { kind: 'undo', title, letter, isShown, undoes: made })
    }
    all.forEach(({ kind, by, at, to }, i) => {
      const user = users[by]!
      const letter = String.fromCharCode(i < 26 ? 97 + i : 39 + i)
      const about = kind === 'undo' ? user.own.at(-1)?.made.kind : kind
      const isAlone = (clears && (kind === 'delete' || kind === 'undo')) || (stamps && about === 'move')
      if (isAlone || kind === 'meet') meet()
      if (kind === 'merge') receive(user, users[at % 3]!)
      else if (kind === 'undo') takeBack(user, letter)
      else if (kind !== 'meet') edit(user, kind, at, to, letter)
      if (isAlone || i === all.length - 1) meet()
      checkRows(of.rows(user.now), user.known, rule, stamps)
      if (of.move) checkOrder(titles(user), user.known)
    })
  })
}

function checkRows(
  rows: readonly RowValue[],
  known: ReadonlySet<Change>,
  rule: RowOptions['onConflict'],
  isTree = false,
): void {
  const got = rows.map(row => `${row.title} ${sorted(row.tags)} ${sorted(row.note)} ${row.likes};`)
  const expected = [...known].flatMap(({ kind, title }) => {
    const letters = kind === 'insert' && model(known, title, rule, isTree)
    return letters
      ? `${title} ${letters} ${letters} ${[...letters].reduce((sum, one) => sum + one.charCodeAt(0), 0)};`
      : []
  })
  if (sorted(got) !== sorted(expected)) throw new Error(`got ${sorted(got)} expected ${sorted(expected)}`)
}

/** Two rows keep the order that any user saw, as long as the same moves are in effect. */
function checkOrder(titles: readonly string[], known: ReadonlySet<Change>): void {
  const moves = (among: ReadonlySet<Change>, title: string) =>
    sorted(standing(among, title).flatMap(one => (one.kind === 'move' ? one.letter : [])))
  for (const one of known) {
    const then = new Set([...one.saw, one])
    // Exception: an undo gives a fresh position, which is concurrent with what it has not seen.
    const isLate = (title: string) =>
      [...known].some(
        other => other.title === title && other.undoes?.kind === 'move' && !then.has(other) && !other.saw.has(one),
      )
    const same = one.order.filter(
      title => titles.includes(title) && moves(then, title) === moves(known, title) && !isLate(title),
    )
    const now = titles.filter(title => same.includes(title))
    if (now.join() !== same.join()) throw new Error(`got the order ${now}, but change ${one.letter} saw ${same}`)
  }
}
