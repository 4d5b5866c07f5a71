/**
 * Implements `why` for the built-in types. A type's "reasons" are its `why` and `part` functions.
 *
 * Every store has these, because `handle.why()` is synchronous. So this file imports no code of a particular type, and
 * is separate from reconcile and undo (`facets.ts`), which a store loads on first use.
 */
import { InvariantError } from '../core/base/error'
import { memoByIdentity } from '../core/base/memo'
import { type Champ, champEntries, champGet } from '../core/collections/champ'
import type { Scalar } from '../core/collections/key'
import type { AnyCrdt, Contribution, Explanation, Facets, FacetsOf } from './contract'
import type { CounterRow, CounterState } from './counter-rows'
import { contribution, type DotEntry, type DotFun, latestEntry, liveEntries } from './dot-fun'
import type { ProductState } from './product'
import { type StandardSchema, shown, type ValueRule, valueRule } from './schema'

/** The optional functions of a type (its facets) that only read a state. */
export type Reasons<State = unknown> = Omit<Facets<State>, 'reconcile' | 'inverse'>

/**
 * Returns the reasons of a type.
 *
 * @throws InvariantError `argument` when a custom type has no facets.
 */
export function reasonsOf(type: AnyCrdt): Reasons {
  return type.facets ?? derivedReasons(type)
}

const derivedReasons = /* @__PURE__ */ memoByIdentity(
  // The reasons of a composite type use nothing but the reasons of its children.
  (type: AnyCrdt): Reasons => type.facetsFrom?.(reasonsOf as FacetsOf) ?? builtInReasons(type),
)

function builtInReasons(type: AnyCrdt & { readonly schema?: StandardSchema; readonly cell?: AnyCrdt }): Reasons {
  const rule = valueRule(type.schema)
  switch (type.tag) {
    case 'enableWinsFlag':
    case 'disableWinsFlag':
    case 'mvRegister':
    case 'register':
      return dotFunReasons(live => shown(live, rule), rule)
    case 'lwwRegister':
    case 'lwwMapCell':
      return dotFunReasons(live => {
        const winner = latestEntry(shown(live, rule))
        return winner === undefined ? [] : [winner]
      }, rule)
    case 'removeWinsSetCell':
      return dotFunReasons(removesFirst)
    case 'maxRegister':
    case 'minRegister':
      return dotFunReasons(live => live.filter(entry => entry.value === type.view(live)))
    case 'presence':
      return presenceReasons
    case 'addWinsSet':
    case 'removeWinsSet':
    case 'lwwMap':
    case 'mvMap':
      return keyedReasons(type.cell as AnyCrdt)
    case 'orMap':
      return orMapReasons(type, reasonsOf)
    case 'struct':
    case 'openStruct':
      return structReasons(type)
    case 'gCounter':
    case 'pnCounter':
    case 'resettableCounter':
      return counterReasons(type)
    case 'boundedCounter':
    case 'causalLengthSet':
    case 'growOnlySet':
      // Their states do not record which write made the value.
      return { why: () => ({ winners: [], losers: [] }) }
  }
  throw noFacets(type)
}

/** The error for a custom type without facets. */
export function noFacets(type: AnyCrdt): InvariantError {
  return new InvariantError('argument', `The type ${type.tag} has no facets. Add "facets" for undo, reconcile and why.`)
}

/**
 * The reasons of a dot store (a list of writes). `winners` picks the live entries that make the view; the default is
 * all of them.
 */
export function dotFunReasons<Payload>(
  winners: (live: DotFun<Payload>) => DotFun<Payload> = live => live,
  rule?: ValueRule<unknown>,
): Reasons<DotFun<Payload>> {
  const explain = (entry: DotEntry<Payload>) => contribution(rule ? { ...entry, value: rule.read(entry) } : entry)
  return {
    why(state) {
      const live = liveEntries(state)
      const won = winners(live)
      return { winners: won.map(explain), losers: live.filter(entry => !won.includes(entry)).map(explain) }
    },
  }
}

/** The reasons of a dot map. `find` returns what a path reaches under a key, or undefined if nothing shows there. */
function dotMapReasons<Key extends Scalar, Part>(
  reasons: Reasons<Part>,
  find: (part: Part) => readonly [type: AnyCrdt, state: unknown] | undefined,
): Reasons<Champ<Key, Part>> {
  return {
    why(state) {
      const winners: Contribution[] = []
      const losers: Contribution[] = []
      for (const [key, part] of champEntries(state)) {
        const inside = reasons.why(part)
        for (const winner of inside.winners) winners.push({ ...winner, key: winner.key ?? key })
        for (const loser of inside.losers) losers.push({ ...loser, key: loser.key ?? key })
      }
      return { winners, losers }
    },
    part(state, step) {
      const part = champGet(state, step as Key)
      return part === undefined ? undefined : find(part)
    },
  }
}

/** The reasons of a product, from those of its children. */
export function productReasons(children: readonly Reasons[]): Reasons<ProductState> {
  return {
    why(state) {
      const parts = children.map((child, i) => child.why(state[i]))
      return { winners: parts.flatMap(part => part.winners), losers: parts.flatMap(part => part.losers) }
    },
  }
}

/** The reasons of a set or map that has one `cell` under each key. */
export function keyedReasons(cell: AnyCrdt, reasons: Reasons = reasonsOf(cell)): Reasons {
  return dotMapReasons(reasons, state => (cell.alive(state) ? [cell, state] : undefined))
}

/** The reasons of an `orMap`. In a row that is hidden, the deletions win and all else loses. */
export function orMapReasons(
  { children, cell }: AnyCrdt & { readonly cell?: AnyCrdt },
  find: (child: AnyCrdt) => Reasons,
): Reasons {
  const child = children[0]?.[1] as AnyCrdt
  const content = find(child)
  function why(row: ProductState): Explanation {
    const live = liveEntries(row[0] as DotFun<unknown>)
    const marks = (kind?: string) => live.filter(mark => mark.value === kind).map(contribution)
    const { winners, losers } = content.why(row[1])
    const [writes, deletions] = [[...marks(), ...winners], marks('deleted')]
    const isHidden = live.length > 0 && !cell?.alive(row)
    return { winners: isHidden ? deletions : writes, losers: [...(isHidden ? writes : deletions), ...losers] }
  }
  return dotMapReasons({ why }, row => (cell?.alive(row) ? [child, row[1]] : undefined))
}

function structReasons({ children }: AnyCrdt): Reasons<ProductState> {
  return {
    ...productReasons(children.map(([, child]) => reasonsOf(child))),
    part(state, step) {
      const i = children.findIndex(([name]) => name === step)
      return i < 0 ? undefined : [children[i]?.[1] as AnyCrdt, state[i]]
    },
  }
}

/** Each writer contributes what its row alone would show. */
function counterReasons(type: AnyCrdt): Reasons<CounterState> {
  return {
    why({ ids, values }) {
      const winners = ids.flatMap((id, i) => {
        const row = values[i] as CounterRow
        const alone = { ids: [id], values: [row] }
        return type.alive(alone) ? [{ dot: `${row.at}@${id}`, value: type.view(alone) }] : []
      })
      return { winners, losers: [] }
    },
  }
}

/** One remove is enough to hide an element of a remove-wins set. */
function removesFirst(live: DotFun<boolean>): DotFun<boolean> {
  const removes = live.filter(entry => entry.value === false)
  return removes.length > 0 ? removes : live
}

const presenceReasons: Reasons<DotFun<unknown>> = {
  why(state) {
    const live = liveEntries(state)
    const of = (isNewest: boolean) =>
      live
        .filter((entry, i) => (live[i + 1]?.id !== entry.id) === isNewest)
        .map(entry => ({ ...contribution(entry), key: entry.id }))
    return { winners: of(true), losers: of(false) }
  },
}
