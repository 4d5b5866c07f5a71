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
import type { AnyCrdt, Facets, FacetsOf } from './contract'
import { contribution, type DotEntry, type DotFun, latestEntry, liveEntries } from './dot-fun'
import type { Contribution, Explanation } from './explanation'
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
    case 'addWinsSet':
    case 'removeWinsSet':
    case 'lwwMap':
    case 'mvMap':
      return rowReasons(type, type.cell as AnyCrdt, reasonsOf(type.cell as AnyCrdt).why, (cell, state, key) =>
        type.view(state).has(key) ? [type.cell as AnyCrdt, cell] : undefined,
      )
    case 'orMap':
      return orMapReasons(type, reasonsOf)
    case 'struct':
    case 'openStruct':
      return structReasons(type)
    case 'gCounter':
    case 'pnCounter':
    case 'resettableCounter':
    case 'presence':
      if (type.reasons) return type.reasons(type)
      break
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

/** Returns what a path reaches under a key, or undefined if nothing shows there. */
type Find<Part> = (part: Part, state: unknown, key: Scalar) => readonly [type: AnyCrdt, state: unknown] | undefined

/** The reasons of a dot map. */
function dotMapReasons<Key extends Scalar, Part>(reasons: Reasons<Part>, find: Find<Part>): Reasons<Champ<Key, Part>> {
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
      return part === undefined ? undefined : find(part, state, step)
    },
  }
}

/** The reasons of a built-in map or set. In an absent row, `why` must let only deletions win. */
function rowReasons<Cell>(
  type: AnyCrdt & { readonly cell?: AnyCrdt },
  child: AnyCrdt,
  why: (cell: Cell, isAbsent?: true) => Explanation,
  find: Find<Cell>,
): Reasons<Champ<Scalar, Cell>> {
  return {
    ...dotMapReasons({ why }, find),
    explainRow(state, key) {
      // A map has only strings as keys.
      if (typeof key !== 'string' && type.view(state).get) return undefined
      const found = why(champGet(state, key) ?? type.cell?.bottom, true)
      return [child, child.bottom, { ...found, absent: found.winners.length > 0 ? 'deleted' : 'unknown' }]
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

/** The reasons of a custom set or map that has one `cell` under each key. */
export function keyedReasons(cell: AnyCrdt, reasons: Reasons): Reasons {
  return dotMapReasons(reasons, state => (cell.alive(state) ? [cell, state] : undefined))
}

/** The reasons of an `orMap`. In a row that is hidden, the deletions win and all else loses. */
export function orMapReasons(type: AnyCrdt & { readonly cell?: AnyCrdt }, find: (child: AnyCrdt) => Reasons): Reasons {
  const child = type.children[0]?.[1] as AnyCrdt
  const content = find(child)
  function why(row: ProductState, isAbsent?: true): Explanation {
    const live = liveEntries(row[0] as DotFun<unknown>)
    const marks = (kind?: string) => live.filter(mark => mark.value === kind).map(contribution)
    const { winners, losers } = content.why(row[1])
    const writes = [...marks(), ...winners]
    const deletions = marks('deleted')
    const isHidden = isAbsent ?? (live.length > 0 && !type.cell?.alive(row))
    return { winners: isHidden ? deletions : writes, losers: [...(isHidden ? writes : deletions), ...losers] }
  }
  return rowReasons(type, child, why, row => (type.cell?.alive(row) ? [child, row[1]] : undefined))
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

/** One remove is enough to hide an element of a remove-wins set. */
function removesFirst(live: DotFun<boolean>): DotFun<boolean> {
  const removes = live.filter(entry => entry.value === false)
  return removes.length > 0 ? removes : live
}
