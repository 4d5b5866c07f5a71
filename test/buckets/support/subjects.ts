// The data types of the simulation. Each can add a numbered item, and list the items of a value.

import fc from 'fast-check'
import * as m from 'meldkit'
import { type AnyCausalCrdt, latticeRegister, unionLattice } from 'meldkit/types'
import type { Fixture } from '../../support/arbitraries/model'
import type { Run } from './history'

export interface Subject<T extends m.AnyCrdt = m.AnyCrdt> {
  readonly name: string
  readonly type: T
  /** The type of an older version of the program, which runs beside the new one. */
  readonly oldType?: m.AnyCrdt
  add(edit: m.Edit<T>, item: number, value: m.Value<T> | undefined): void
  /** Lists an item twice if the value has it twice. */
  items(value: m.Value<T>): Iterable<number>
  /** Returns false if the rest of the value contradicts its items. */
  fits?(value: m.Value<T>, items: readonly number[], runs: readonly Run[]): boolean
  /** For types in which a row's deletion wins over its concurrent edits: returns the row of an item. */
  rowOf?(item: number): number
}

function subject<T extends m.AnyCrdt>(name: string, type: T, parts: Omit<Subject<T>, 'name' | 'type'>): Subject {
  return { name, type, ...parts } as Subject
}

const same = (a: Iterable<number>, b: Iterable<number>): boolean => String([...a].sort()) === String([...b].sort())
const numbersIn = (text: string): number[] => (text.match(/[^;]*;|.+/g) ?? []).map(word => Number(word.slice(0, -1)))

/** Returns the items that no other one has seen. Only they count in a register. */
const latest = (items: readonly number[], runs: readonly Run[]): number[] =>
  items.filter(item => !items.some(other => runs[other]!.saw.includes(item)))

/** A type that cannot show all its items gets a set of them beside it. */
function witnessed<T extends m.AnyCrdt>(
  name: string,
  type: T,
  edit: (edit: m.Edit<T>, item: number) => void,
  fits: (value: m.Value<T>, items: readonly number[], runs: readonly Run[]) => boolean,
): Subject {
  return subject(name, m.struct({ items: m.addWinsSet<number>(), part: type as m.AnyCrdt }), {
    add(both, item) {
      both.items.add(item)
      edit(both.part as m.Edit<T>, item)
    },
    items: value => value.items,
    fits: (value, items, runs) => fits(value.part as m.Value<T>, items, runs),
  })
}

const sum = (items: readonly number[]): number => items.reduce((total, item) => total + item + 1, 0)
const counter = (name: string, type: m.GCounter | m.PnCounter | m.ResettableCounter): Subject =>
  witnessed(
    name,
    type,
    (edit, item) => edit.increment(item + 1),
    (value, items) => value === sum(items),
  )

type Toggled = m.EnableWinsFlag | m.DisableWinsFlag
const flag = (name: string, type: Toggled, winner: boolean): Subject =>
  witnessed(
    name,
    type,
    (edit, item) => (item % 2 === 0 ? edit.enable() : edit.disable()),
    (value, items, runs) => (value === winner) === latest(items, runs).some(item => (item % 2 === 0) === winner),
  )

const oneRegister = (name: string, type: m.LwwRegister<number> | m.Register<number>): Subject =>
  witnessed(
    name,
    type,
    (edit, item) => edit.set(item),
    (value, items, runs) => latest(items, runs).includes(value),
  )

type AnySet = m.AddWinsSet<number> | m.RemoveWinsSet<number> | m.GrowOnlySet<number> | m.CausalLengthSet<number>
const set = (name: string, type: AnySet): Subject =>
  subject(name, type, { add: (edit, item) => edit.add(item), items: value => value })

const sequence = (name: string, type: m.List<number> | m.MovableList<number>): Subject =>
  subject(name, type, {
    add: (edit, item, value) => edit.insert(item % ((value?.length ?? 0) + 1), item),
    items: value => value,
  })

const Row = m.struct({ items: m.addWinsSet<number>() })
/** All changes edit one of two rows, so deletes of the key conflict with edits of a row. */
const rows = (name: string, options?: { onConflict: 'keep' | 'delete' }): Subject =>
  subject(name, m.orMap(Row, options), {
    ...(options && { rowOf: item => item % 2 }),
    add: (edit, item) => edit.at(`row ${item % 2}`).items.add(item),
    items: value => [...value.values()].flatMap(row => [...row.items]),
  })

const oldFields = { items: m.addWinsSet<number>(), count: m.pnCounter() }
/** The older program lacks the field `extra`, but must neither lose it nor leave it behind in a delete. */
const versions = (name: string, make: typeof m.struct): Subject =>
  subject(name, make({ ...oldFields, extra: m.addWinsSet<number>() }), {
    oldType: make(oldFields),
    add(edit, item) {
      edit.items.add(item)
      edit.count.increment(item + 1)
      edit.extra?.add(item)
    },
    items: value => value.items,
    fits(value, items, runs) {
      const extra = items.filter(item => !runs[item]!.isOld)
      return value.count === sum(items) && same(value.extra ?? extra, extra)
    },
  })

export const cart = counter('pnCounter', m.pnCounter())
export const twoVersions = versions('struct', m.struct)

/** Each name starts with the function that it covers. */
export const subjects: readonly Subject[] = [
  cart,
  counter('gCounter', m.gCounter()),
  counter('resettableCounter', m.resettableCounter()),
  flag('enableWinsFlag', m.enableWinsFlag(), true),
  flag('disableWinsFlag', m.disableWinsFlag(), false),
  oneRegister('lwwRegister', m.lwwRegister(-1)),
  witnessed(
    'mvRegister',
    m.mvRegister<number>(),
    (edit, item) => edit.set(item),
    (value, items, runs) => same(value, latest(items, runs)),
  ),
  witnessed(
    'maxRegister',
    m.maxRegister(),
    (edit, item) => edit.raise(item),
    (value, items) => value === Math.max(...items),
  ),
  witnessed(
    'minRegister',
    m.minRegister(),
    (edit, item) => edit.lower(-1 - item),
    (value, items) => value === -1 - Math.max(...items),
  ),
  set('addWinsSet', m.addWinsSet()),
  set('removeWinsSet', m.removeWinsSet()),
  subject('lwwMap', m.lwwMap<number>(), {
    add: (edit, item) => edit.set(`${item}`, item),
    items: value => value.values(),
  }),
  subject('mvMap', m.mvMap<number>(), {
    add: (edit, item) => edit.set(`${item}`, item),
    items: value => [...value.values()].flat(),
  }),
  rows('orMap'),
  rows('orMap that keeps rows', { onConflict: 'keep' }),
  rows('orMap that deletes rows', { onConflict: 'delete' }),
  twoVersions,
  versions('openStruct', m.openStruct as unknown as typeof m.struct),
  sequence('list', m.list<number>()),
  sequence('movableList', m.movableList<number>()),
  subject('list of rows', m.list(Row), {
    add: (edit, item, value) => (value === undefined ? edit.insert(0) : edit.at(0)).items.add(item),
    items: value => value.flatMap(row => [...row.items]),
    rowOf: () => 0,
  }),
  subject('text', m.text(), { add: (edit, item) => edit.insert(0, `${item};`), items: numbersIn }),
  subject('richText', m.richText(), {
    add: (edit, item) => edit.insert(0, `${item};`, { bold: item % 2 === 0 || null }),
    items: value => numbersIn(value.spans.map(span => span.text).join('')),
  }),
  subject('richDocument', m.richDocument(), {
    add: (edit, item) => edit.insert(0, `${item};`),
    items: value => numbersIn(value.spans.map(span => span.text).join('')),
  }),
  subject('tree', m.tree(m.lwwRegister(-1)), {
    add: (edit, item) => edit.at(edit.create(null)).set(item),
    items: value => value.roots.map(node => node.value),
  }),
  subject(
    'upcast',
    m.upcast(m.addWinsSet<number>(), items => [...items]),
    { add: (edit, item) => edit.add(item), items: value => value },
  ),

  oneRegister('register', m.register(-1)),
  set('growOnlySet', m.growOnlySet()),
  set('causalLengthSet', m.causalLengthSet()),
  subject('latticeRegister', latticeRegister(unionLattice<number>()), {
    add: (edit, item) => edit.join([item]),
    items: value => value,
  }),
  // The decrement comes first, so it needs the quota of an earlier change.
  witnessed(
    'boundedCounter',
    m.boundedCounter(),
    edit => {
      edit.decrement(1)
      edit.increment(2)
    },
    ({ value }, items) => value === items.length + 1,
  ),
  subject('withInitial', m.withInitial(m.text(), 'start'), {
    add: (edit, item) => edit.insert(0, `${item};`),
    items: value => numbersIn(value.slice(0, -'start'.length)),
    fits: value => value.endsWith('start'),
  }),
]

/** Returns true if only strong buckets accept the type. */
export const needsStrong = ({ name, type }: Pick<Subject, 'name' | 'type'>): boolean =>
  type.kind !== 'causal' || name === 'withInitial'

/** Makes a fixture's random edits beside the items. Servers must be able to merge them, and then agree. */
export function withRandomEdits(fixture: Fixture<AnyCausalCrdt, unknown>, seed: number): Subject {
  const edits = fc.sample(fixture.edits, { seed, numRuns: 64 })
  return witnessed(
    fixture.name,
    fixture.type,
    (edit, item) => fixture.apply(edit, edits[item % edits.length]),
    () => true,
  )
}
