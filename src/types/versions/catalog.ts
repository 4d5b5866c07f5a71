/**
 * Rebuilds built-in types from their *outlines*: type names without record fields, such as `list1(text1)`.
 *
 * It imports none of the types, so a page downloads them only when it meets an undeclared one.
 */

import { type Json, valuesEqual } from '../../codec/value'
import { type AnyCrdt, emitClear } from '../contract'
import type * as lattices from '../lattice'
import type { Lattice } from '../lattice'
import { isFieldName, recordOutline, shapeOf } from '../shape'
import { openStruct } from '../struct'

/** The types that can be made without an argument. */
const plainTags = [
  ...(['addWinsSet', 'removeWinsSet', 'growOnlySet', 'causalLengthSet', 'enableWinsFlag', 'disableWinsFlag'] as const),
  ...(['pnCounter', 'gCounter', 'resettableCounter', 'boundedCounter', 'lwwMap', 'mvMap', 'presence'] as const),
  ...(['mvRegister', 'maxRegister', 'minRegister', 'text', 'richDocument', 'list', 'movableList', 'tree'] as const),
] as const

/** The types that need a default value. */
const registerTags = ['lwwRegister', 'register'] as const

/** The types that hold elements of another type. */
export const containerTags = ['orMap', 'list', 'movableList', 'tree'] as const

/** The types whose module only has to export a function with the name of the tag. */
type MakerTag = (typeof plainTags | typeof registerTags | typeof containerTags)[number] | 'richText'

/** The exports that the catalog uses of each type's module, by the type's tag. */
export type TypeModules = { readonly [Tag in MakerTag]: { readonly [Name in Tag]: unknown } } & {
  readonly latticeRegister: Lattices
}

type Lattices = Pick<
  typeof lattices,
  'latticeRegister' | `${'max' | 'min' | 'union' | 'record' | 'product' | 'lexicographic'}Lattice`
>

/** Returns the module of a built-in type. It may throw while that code is not loaded. */
export type TypeCode = <Tag extends keyof TypeModules>(tag: Tag) => TypeModules[Tag]

/** The innermost types of outlines, except those with application-defined arguments. */
export const commonShapes: readonly string[] = [
  ...[...plainTags, ...registerTags].map(tag => `${tag}1`),
  ...['max', 'min', 'union'].map(lattice => `latticeRegister:${lattice}1`),
  'richText[bold,code,italic,link,strike,underline]1',
  recordOutline,
]

/** Makes the type of one of `commonShapes`. Returns undefined for other shapes. */
export function commonLeaf(code: TypeCode, shape: string): AnyCrdt | undefined {
  if (!commonShapes.includes(shape)) return undefined
  const plain = tagOf(plainTags, shape)
  const register = tagOf(registerTags, shape)
  if (plain !== undefined) return make(code, plain)
  if (register !== undefined) return withoutDefault(make(code, register, null))
  if (shape.startsWith('richText')) return make(code, 'richText')
  return withArguments(code, shape) ?? openStruct({})
}

function tagOf<Tag extends string>(tags: readonly Tag[], name: string): Tag | undefined {
  return tags.find(tag => `${tag}1` === name)
}

function make(code: TypeCode, tag: MakerTag, ...given: readonly unknown[]): AnyCrdt {
  return (Reflect.get(code(tag), tag) as (...given: readonly unknown[]) => AnyCrdt)(...given)
}

const unset: unique symbol = /* @__PURE__ */ Symbol('unset')

/** An outline does not include a register's default, so undo and reconcile must never write one. */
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
  code: TypeCode,
  outline: string,
  leafOf: (shape: string) => AnyCrdt | undefined,
  depth = 0,
): AnyCrdt | undefined {
  if (outline.length > outlineMax || depth > nestingMax) return undefined
  const [, name = '', inner = ''] = /^(\w+)\((.*)\)$/s.exec(outline) ?? []
  const container = tagOf(containerTags, name)
  if (container === undefined) return leafOf(outline) ?? withArguments(code, outline)
  const child = rebuild(code, inner, leafOf, depth + 1)
  const fits = child !== undefined && (child.kind === 'causal' || container === 'list')
  return fits ? make(code, container, child) : undefined
}

function withArguments(code: TypeCode, shape: string): AnyCrdt | undefined {
  const [, marks, lattice] = /^(?:richText\[(.*)\]|latticeRegister:(.*))1$/s.exec(shape) ?? []
  const of = lattice === undefined ? undefined : latticeOf(code('latticeRegister'), lattice.match(/\w+/g) ?? [])
  const type = marks === undefined ? of && code('latticeRegister').latticeRegister(of) : richTextOf(code, marks)
  return type !== undefined && shapeOf(type) === shape ? type : undefined
}

function richTextOf(code: TypeCode, marks: string): AnyCrdt | undefined {
  const names = marks === '' ? [] : marks.split(',')
  const rules = names.map(name => [name.replace(/\*$/, ''), { overlaps: name.endsWith('*') }] as const)
  return rules.every(([name]) => isFieldName(name)) ? make(code, 'richText', Object.fromEntries(rules)) : undefined
}

/** Takes the words of one lattice, in prefix order, from the start of the list. */
function latticeOf(code: Lattices, words: string[]): Lattice<Json> | undefined {
  const word = words.shift()
  if (word === 'max' || word === 'min') return word === 'max' ? code.maxLattice : code.minLattice
  if (word === 'union') return code.unionLattice()
  if (word !== 'record' && word !== 'product' && word !== 'lexicographic') return undefined
  const first = latticeOf(code, words)
  if (word === 'record') return first && code.recordLattice(first)
  const second = latticeOf(code, words)
  return first && second && (word === 'product' ? code.productLattice : code.lexicographicLattice)(first, second)
}
