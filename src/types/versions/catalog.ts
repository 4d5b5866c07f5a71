/**
 * Rebuilds built-in types from their outlines. It imports all of them, so a store loads it only when needed.
 */

import { once } from '../../core/base/memo'
import { type Json, valuesEqual } from '../../core/codec/value'
import { addWinsSet } from '../add-wins-set'
import { boundedCounter } from '../bounded-counter'
import { causalLengthSet } from '../causal-length-set'
import { type AnyCausalCrdt, type AnyCrdt, emitClear } from '../contract'
import { disableWinsFlag } from '../disable-wins-flag'
import { enableWinsFlag } from '../enable-wins-flag'
import { gCounter } from '../g-counter'
import { growOnlySet } from '../grow-only-set'
import type { Lattice } from '../lattice'
import {
  latticeRegister,
  lexicographicLattice,
  maxLattice,
  minLattice,
  productLattice,
  recordLattice,
  unionLattice,
} from '../lattice'
import { isFieldName } from '../layout'
import { lwwMap } from '../lww-map'
import { lwwRegister } from '../lww-register'
import { maxRegister } from '../max-register'
import { minRegister } from '../min-register'
import { mvMap } from '../mv-map'
import { mvRegister } from '../mv-register'
import { orMap } from '../or-map'
import { pnCounter } from '../pn-counter'
import { presence } from '../presence'
import { register } from '../register'
import { removeWinsSet } from '../remove-wins-set'
import { resettableCounter } from '../resettable-counter'
import { list } from '../sequences/list/list'
import { movableList } from '../sequences/list/movable-list'
import { richDocument } from '../sequences/rich-text/rich-document'
import { richText } from '../sequences/rich-text/rich-text'
import { text } from '../sequences/text/text'
import { tree } from '../sequences/tree/tree'
import { shapeOf } from '../shape'
import { openStruct } from '../struct'

type Container = (child: AnyCausalCrdt) => AnyCrdt

/** The types that hold elements of another type, by the start of their outline. */
export const containers: { readonly [name: string]: Container } = {
  orMap1: orMap,
  list1: list,
  movableList1: movableList,
  tree1: tree,
}

/** The types that an outline can end in, without those whose name has arguments of the application. */
export const commonLeaves: () => ReadonlyMap<string, AnyCrdt> = /* @__PURE__ */ once(() => {
  const types: readonly AnyCrdt[] = [
    ...[addWinsSet(), removeWinsSet(), growOnlySet(), causalLengthSet(), enableWinsFlag(), disableWinsFlag()],
    ...[pnCounter(), gCounter(), resettableCounter(), boundedCounter(), lwwMap(), mvMap(), presence()],
    ...[withoutDefault(lwwRegister(null)), withoutDefault(register(null)), mvRegister(), maxRegister(), minRegister()],
    ...[latticeRegister(maxLattice), latticeRegister(minLattice), latticeRegister(unionLattice())],
    ...[text(), richText(), richDocument(), list(), movableList(), tree(), openStruct({})],
  ]
  return new Map(types.map(type => [shapeOf(type), type]))
})

const unset: unique symbol = /* @__PURE__ */ Symbol('unset')

/** An outline does not tell a register's default, so undo and reconcile must never write one. */
function withoutDefault(type: AnyCrdt): AnyCrdt {
  const view = (state: unknown): unknown => (type.alive(state) ? type.view(state) : unset)
  return {
    ...type,
    view,
    facetsFrom: facetsOf => ({
      ...facetsOf(type),
      reconcile(scope, next) {
        if (next === unset) emitClear(scope, type)
        else if (!valuesEqual(view(scope.peek()), next)) type.edit(scope).set(next)
      },
      inverse(scope, before, after, restored) {
        if (type.kind === 'causal' || type.alive(before)) facetsOf(type).inverse(scope, before, after, restored)
      },
    }),
  }
}

/** Longer outlines are not rebuilt, which also bounds their nesting. */
const outlineMax = 1024
const nestingMax = 8

/** Returns the type of an outline; undefined if there is none. `leafOf` is asked first for the innermost type. */
export function rebuild(
  outline: string,
  leafOf: (shape: string) => AnyCrdt | undefined,
  depth = 0,
): AnyCrdt | undefined {
  if (outline.length > outlineMax || depth > nestingMax) return undefined
  const [, name = '', inner = ''] = /^(\w+)\((.*)\)$/s.exec(outline) ?? []
  if (!Object.hasOwn(containers, name)) return leafOf(outline) ?? withArguments(outline)
  const child = rebuild(inner, leafOf, depth + 1)
  const fits = child !== undefined && (child.kind === 'causal' || name === 'list1')
  return fits ? containers[name]?.(child as AnyCausalCrdt) : undefined
}

function withArguments(shape: string): AnyCrdt | undefined {
  const [, marks, lattice] = /^(?:richText\[(.*)\]|latticeRegister:(.*))1$/s.exec(shape) ?? []
  const of = lattice === undefined ? undefined : latticeOf(lattice.match(/\w+/g) ?? [])
  const type = marks === undefined ? of && latticeRegister(of) : richTextOf(marks)
  return type !== undefined && shapeOf(type) === shape ? type : undefined
}

function richTextOf(marks: string): AnyCrdt | undefined {
  const names = marks === '' ? [] : marks.split(',')
  const rules = names.map(name => [name.replace(/\*$/, ''), { overlaps: name.endsWith('*') }] as const)
  return rules.every(([name]) => isFieldName(name)) ? richText(Object.fromEntries(rules)) : undefined
}

/** Takes the words of one lattice, in prefix order, from the start of the list. */
function latticeOf(words: string[]): Lattice<Json> | undefined {
  const word = words.shift()
  if (word === 'max' || word === 'min') return word === 'max' ? maxLattice : minLattice
  if (word === 'union') return unionLattice()
  if (word !== 'record' && word !== 'product' && word !== 'lexicographic') return undefined
  const first = latticeOf(words)
  if (word === 'record') return first && recordLattice(first)
  const second = latticeOf(words)
  return first && second && (word === 'product' ? productLattice : lexicographicLattice)(first, second)
}
