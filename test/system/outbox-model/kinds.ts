// The types of the model. Each edit writes a unique token, and each value can be read as the tokens that it shows.

import {
  type AnyCrdt,
  addWinsSet,
  boundedCounter,
  type Edit,
  enableWinsFlag,
  list,
  lwwMap,
  lwwRegister,
  movableList,
  mvRegister,
  orMap,
  pnCounter,
  register,
  removeWinsSet,
  resettableCounter,
  richText,
  struct,
  text,
  tree,
  type Value,
  withInitial,
} from 'meldkit'
import { dotFunFacets, dotFunType, liveEntries, overwrite } from 'meldkit/types'
import { cardKinds, slotKinds } from './row-kinds'
import { digitsIn, initialToken, paddingOf, type Recorder, tokenLength, tokensIn } from './tokens'
import { windowKinds } from './window-kinds'

/** The merge rules that the oracle must know. */
export interface Traits {
  /** A write replaces all earlier writes, including concurrent ones that its author has not seen. */
  readonly isLww?: boolean
  /** A write replaces everything that its author has seen. */
  readonly overwrites?: boolean
  /** It overwrites without declaring `isRegister`, so the store must guess. */
  readonly isUndeclared?: boolean
  /** An edit of an element needs the creation of that element. */
  readonly hasWholeRows?: boolean
  /** A concurrent edit or move can keep a deleted element. */
  readonly keeps?: boolean
  /** The edit `add` always shows its token, so a rule can forbid it. */
  readonly isRuled?: boolean
  /** Its elements never move, so they keep the order in which their authors saw them. */
  readonly isOrdered?: boolean
  /** An undo is partial, so the field has no undo history. */
  readonly isBounded?: boolean
  /** It has rules per row, and may load on demand. */
  readonly hasRows?: boolean
  /** Several users create and delete the same keys, so no token stands for a row. */
  readonly reusesKeys?: boolean
}

export interface Kind extends Traits {
  readonly type: (version: number) => AnyCrdt
  /** A token with a leading minus is a negative digit of a counter. */
  readonly tokens: (value: never) => readonly string[]
  readonly edits: Readonly<Record<string, (edit: never, value: never, recorder: Recorder) => unknown>>
}

const kind = <Type extends AnyCrdt>(
  type: (version: number) => Type,
  traits: Traits,
  tokens: (value: Value<Type>) => readonly string[],
  edits: Record<string, (edit: Edit<Type>, value: Value<Type>, recorder: Recorder) => unknown>,
): Kind => ({ ...traits, type, tokens, edits })

const rowV1 = { title: lwwRegister(''), votes: pnCounter(), note: text() }
const rowV2 = struct({ ...rowV1, labels: addWinsSet<string>() })
type Row = Value<typeof rowV2>
type RowEdit = Edit<typeof rowV2>
/** Version 2 adds a field to each row. */
const row = (version: number) => (version > 1 ? rowV2 : (struct(rowV1) as unknown as typeof rowV2))
const rowTokens = ({ title, votes, note, labels }: Row) => [
  ...tokensIn(title + note),
  ...digitsIn(votes),
  ...(labels ?? []),
]
const titled = <Item>(items: Iterable<Item>, rowOf: (item: Item) => Row) => [...items].filter(item => rowOf(item).title)

function editRow(edit: RowEdit, { title, labels }: Row, recorder: Recorder): void {
  recorder.inside(title)
  const choice = recorder.below(3)
  if (choice === 0) edit.votes.increment(recorder.weight('even'))
  else if (choice === 1 && labels !== undefined) edit.labels.add(recorder.token())
  else edit.note.insert(0, recorder.token())
}

const count = (edit: Edit<ReturnType<typeof pnCounter>>, _: number, recorder: Recorder): void => {
  const weight = recorder.weight('any')
  if (weight > 0) edit.increment(weight)
  else edit.decrement(-weight)
}

const set = (type: () => ReturnType<typeof addWinsSet<string>>, traits: Traits) =>
  kind(type, traits, value => [...value], {
    add: (edit, _, recorder) => edit.add(recorder.token()),
    remove: (edit, value, recorder) => recorder.some([...value], token => edit.delete(token)),
    again: (edit, value, recorder) => recorder.some([...value], token => edit.add(recorder.again(token))),
  })

/** A file is a token with its padding. A damaged one yields a token that nobody wrote. */
function tokenOfFile(file: string): string {
  const token = file.slice(0, tokenLength)
  return file === token + paddingOf(token, file.length - tokenLength) ? token : `damaged ${token}`
}

const files = kind(
  () => addWinsSet<string>(),
  { isRuled: true },
  value => [...value].map(tokenOfFile),
  {
    add: (edit, _, recorder) => edit.add(recorder.token() + recorder.padding()),
    remove: (edit, value, recorder) => recorder.some([...value], file => edit.delete(file)),
  },
)

const lww = (type: () => ReturnType<typeof lwwRegister<string>>) =>
  kind(type, { isLww: true }, tokensIn, {
    add: (edit, _, recorder) => edit.set(recorder.token()),
    again: (edit, value, recorder) => recorder.some(tokensIn(value), token => edit.set(recorder.again(token))),
  })

const characters = (type: () => ReturnType<typeof text>) =>
  kind(type, { isRuled: true, isOrdered: true }, tokensIn, {
    add: (edit, value, recorder) =>
      edit.insert(recorder.below(value.length / tokenLength + 1) * tokenLength, recorder.token()),
    remove: (edit, value, recorder) =>
      recorder.some(tokensIn(value), (_, at) => edit.delete(at * tokenLength, tokenLength)),
  })

const rows = (onConflict: 'keep' | 'delete' | undefined, isSeeded = false) =>
  kind(
    version => {
      const type = orMap(row(version), onConflict && { onConflict })
      return isSeeded ? (withInitial(type, { [initialToken]: { title: initialToken } }) as typeof type) : type
    },
    { isRuled: true, hasWholeRows: onConflict !== undefined, keeps: onConflict === 'keep' },
    value => [...value.values()].flatMap(rowTokens),
    {
      add(edit, _, recorder) {
        const token = recorder.token()
        edit.at(token).title.set(token)
      },
      edit: (edit, value, recorder) =>
        recorder.some(
          titled(value, ([, row]) => row),
          ([key, row]) => editRow(edit.at(key), row, recorder),
        ),
      remove: (edit, value, recorder) =>
        recorder.some(
          titled(value, ([, row]) => row),
          ([key, row]) => {
            recorder.touch(row.title)
            edit.delete(key)
          },
        ),
    },
  )

/** Calls `use` with one row of a list that has a title. */
const someItem = (value: readonly Row[], recorder: Recorder, use: (row: Row, at: number) => void): void =>
  recorder.some(
    titled(value.entries(), ([, row]) => row),
    ([at, row]) => {
      recorder.touch(row.title)
      use(row, at)
    },
  )

const itemEdits = {
  add: (edit: { insert(at: number): RowEdit }, value: readonly Row[], recorder: Recorder) =>
    edit.insert(recorder.below(value.length + 1)).title.set(recorder.token()),
  edit: (edit: { at(at: number): RowEdit }, value: readonly Row[], recorder: Recorder) =>
    someItem(value, recorder, (row, at) => editRow(edit.at(at), row, recorder)),
  remove: (edit: { delete(at: number): void }, value: readonly Row[], recorder: Recorder) =>
    someItem(value, recorder, (_, at) => edit.delete(at)),
}

const cards = (onConflict: 'keep' | undefined) =>
  kind(
    version => movableList(row(version), onConflict && { onConflict }),
    { isRuled: true, hasWholeRows: true, keeps: onConflict === 'keep' },
    value => value.flatMap(rowTokens),
    {
      ...itemEdits,
      move: (edit, value, recorder) =>
        someItem(value, recorder, (_, at) => edit.move(at, recorder.below(value.length))),
    },
  )

type Node = Value<ReturnType<typeof outline>>['roots'][number]
const outline = (version: number, onConflict?: 'keep') => tree(row(version), onConflict && { onConflict })
const nodesIn = (nodes: readonly Node[]): Node[] => nodes.flatMap(node => [node, ...nodesIn(node.children)])
const someNode = (nodes: readonly Node[], recorder: Recorder, use: (node: Node) => void): void =>
  recorder.some(
    titled(nodes, node => node.value),
    node => {
      recorder.touch(node.value.title)
      use(node)
    },
  )

const nodes = (onConflict: 'keep' | undefined) =>
  kind(
    version => outline(version, onConflict),
    { isRuled: true, hasWholeRows: true, keeps: true },
    value => nodesIn(value.roots).flatMap(node => rowTokens(node.value)),
    {
      add: (edit, _, recorder) => edit.at(edit.create(null)).title.set(recorder.token()),
      child: (edit, value, recorder) =>
        someNode(nodesIn(value.roots), recorder, parent => {
          recorder.inside(parent.value.title)
          edit.at(edit.create(parent.id)).title.set(recorder.token())
        }),
      edit: (edit, value, recorder) =>
        someNode(nodesIn(value.roots), recorder, node => editRow(edit.at(node.id), node.value, recorder)),
      remove: (edit, value, recorder) => someNode(nodesIn(value.roots), recorder, node => edit.delete(node.id)),
      move: (edit, value, recorder) =>
        someNode(nodesIn(value.roots), recorder, node => {
          const parents = nodesIn(value.roots).filter(other => !nodesIn([node]).includes(other))
          if (recorder.below(4) === 0) edit.move(node.id, null, 0)
          else
            someNode(parents, recorder, parent => {
              recorder.place(node.value.title, parent.value.title)
              edit.move(node.id, parent.id)
            })
        }),
    },
  )

/** A type that the library does not know by name. */
function opinions() {
  const type = dotFunType<string, readonly string[], { say(opinion: string): void }>({
    tag: 'model.opinions',
    view: state => liveEntries(state).map(({ value }) => String(value)),
    edit: scope => ({ say: opinion => overwrite(scope, opinion, 0) }),
    stamped: false,
    writeValue: (writer, opinion) => writer.value(opinion),
    readValue(reader) {
      const opinion = reader.value()
      return typeof opinion === 'string' ? opinion : reader.refuse('a string', opinion)
    },
  })
  return { ...type, facets: dotFunFacets(type, { assign: (edit, next) => edit.say(String(next)) }) }
}

export const kinds: Readonly<Record<string, Kind>> = {
  pnCounter: kind(pnCounter, {}, digitsIn, { add: count }),
  resettableCounter: kind(resettableCounter, {}, digitsIn, { add: count, remove: edit => edit.reset() }),
  boundedCounter: kind(
    () => boundedCounter(),
    { isBounded: true },
    ({ value }) => digitsIn(value, 'bounded'),
    {
      add: (edit, _, recorder) => edit.increment(recorder.weight('high')),
      spend: (edit, _, recorder) => edit.decrement(-recorder.weight('low')),
    },
  ),
  lwwRegister: lww(() => lwwRegister('')),
  register: lww(() => register('') as never),
  mvRegister: kind(
    () => mvRegister<string>(),
    { overwrites: true },
    value => value,
    { add: (edit, _, recorder) => edit.set(recorder.token()) },
  ),
  custom: kind(opinions, { overwrites: true, isUndeclared: true }, value => value, {
    add: (edit, _, recorder) => edit.say(recorder.token()),
  }),
  flags: kind(
    () => orMap(enableWinsFlag()),
    {},
    value => [...value].flatMap(([key, isOn]) => (isOn ? [key] : [])),
    {
      add: (edit, _, recorder) => edit.at(recorder.token()).enable(),
      remove: (edit, value, recorder) => recorder.some([...value], ([key, isOn]) => isOn && edit.at(key).disable()),
      again: (edit, value, recorder) => recorder.some([...value.keys()], key => edit.at(recorder.again(key)).enable()),
    },
  ),
  addWinsSet: set(() => addWinsSet<string>(), { isRuled: true }),
  removeWinsSet: set(() => removeWinsSet<string>() as never, { isRuled: true }),
  lwwMap: kind(
    () => lwwMap<string>(),
    { isLww: true },
    value => [...value.values()],
    {
      add: (edit, _, recorder) => edit.set(recorder.slot(`key ${recorder.below(3)}`), recorder.token()),
      remove: (edit, value, recorder) => recorder.some([...value.keys()], key => edit.delete(recorder.slot(key))),
    },
  ),
  orMap: rows(undefined),
  keptRows: rows('keep'),
  deletedRows: rows('delete'),
  initialRows: rows('keep', true),
  text: characters(text),
  initialText: characters(() => withInitial(text(), initialToken) as never),
  list: kind(
    () => list<string>(),
    { isRuled: true, isOrdered: true },
    value => [...value],
    {
      add: (edit, value, recorder) => edit.insert(recorder.below(value.length + 1), recorder.token()),
      remove: (edit, value, recorder) => recorder.some([...value], (_, at) => edit.delete(at)),
    },
  ),
  listOfRows: kind(
    version => list(row(version)),
    { isRuled: true, hasWholeRows: true },
    value => [...value].flatMap(rowTokens),
    itemEdits,
  ),
  movableList: kind(
    () => movableList<string>(),
    { isRuled: true, hasWholeRows: true },
    value => value,
    {
      add: (edit, value, recorder) => edit.insert(recorder.below(value.length + 1), recorder.token()),
      remove: (edit, value, recorder) =>
        recorder.some(value, (token, at) => {
          recorder.touch(token)
          edit.delete(at)
        }),
      move: (edit, value, recorder) =>
        recorder.some(value, (token, at) => {
          recorder.touch(token)
          edit.move(at, recorder.below(value.length))
        }),
    },
  ),
  movableRows: cards(undefined),
  keptMovableRows: cards('keep'),
  richText: kind(
    () => richText({ comment: { overlaps: true } }),
    { isRuled: true, isOrdered: true },
    ({ text, spans }) => [
      ...tokensIn(text),
      ...new Set(spans.flatMap(({ marks }) => Object.values((marks.comment ?? {}) as Record<string, string>))),
    ],
    {
      add: (edit, { text }, recorder) =>
        edit.insert(recorder.below(text.length / tokenLength + 1) * tokenLength, recorder.token()),
      remove: (edit, { text }, recorder) =>
        recorder.some(tokensIn(text), (_, at) => edit.delete(at * tokenLength, tokenLength)),
      mark: (edit, { text }, recorder) =>
        recorder.some(tokensIn(text), (token, at) => {
          recorder.inside(token)
          edit.mark(at * tokenLength, (at + 1) * tokenLength, 'comment', recorder.token())
        }),
    },
  ),
  tree: nodes(undefined),
  keptTree: nodes('keep'),
  files,
  ...cardKinds,
  ...slotKinds,
  ...windowKinds,
}
