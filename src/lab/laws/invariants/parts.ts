/**
 * Generates values of a fast-check arbitrary whose parts the search can choose.
 *
 * A *part* is an inner arbitrary of strings, numbers or other primitives, such as one field of `fc.record`. A part
 * takes only values that it can generate, and every `map`, `filter` and `chain` around it still runs. So a mixed input
 * is always a valid one.
 */

import * as fc from 'fast-check'
import { isPlainObject } from '../../../codec/value'
import { once } from '../../../core/base/memo'
import { getOrAdd } from '../../../core/base/objects'
import { isObject, times } from '../../check/collections'
import { randomBits, saltOf } from '../../simulate/keyed-random'
import { randomSources } from '../random-sources'

type Arbitrary = fc.Arbitrary<unknown>

/** Equal arbitraries generate equal values from one seed. This links ids that their arbitrary cannot recognize. */
export interface Seed {
  readonly random: fc.Random
  /** The bias factor of fast-check, which favors small and extreme values. */
  readonly bias?: number | undefined
  /** The values generated so far, if the seed is used often. */
  readonly cache?: WeakMap<Part, Choice>
}

export interface Seeds {
  readonly common: readonly Seed[]
  /** Returns a seed that was never used. */
  readonly next: () => Seed
}

/** A value that a part should take, or else the seed from which it should generate one. */
export interface Proposal {
  readonly value?: unknown
  readonly seed?: Seed | undefined
  readonly part?: Part
}

/** The value of a part in one input. */
export interface Choice extends Proposal {
  readonly value: unknown
  readonly part: Part
}

export interface Part {
  readonly arbitrary: Arbitrary
  /** Returns true if the arbitrary recognizes the value as one of its own. */
  readonly recognizes: (value: unknown) => boolean
  /** `kind` is equal for equal arbitraries. `variety` is the number of values, or Infinity if there are many. */
  readonly traits: () => { readonly kind: string; readonly variety: number }
}

/** An input with the choices that generate it again. `seed` decides everything else, such as the length of an array. */
export interface Draw {
  readonly input: unknown
  readonly seed: Seed
  readonly choices: readonly Choice[]
}

export type Propose = (part: Part, position: number) => Proposal | undefined
export type Generate = (seed: Seed, propose: Propose) => Draw

/** Later parts of an input are random. This also ends the loop of a `filter` that rejects every proposal. */
const partsMax = 16
const varietyMax = 24

export function seedsOf(seed: number): Seeds {
  let batch: fc.Random[] = []
  let batches = 0
  const next = (): Seed => {
    if (batch.length === 0) {
      const sources = randomSources(randomBits(saltOf(seed), 0, batches++))
      batch = times(256, () => sources.next().value)
    }
    return { random: batch.pop() as fc.Random }
  }
  const common = times(512, at => ({ ...next(), bias: at % 2 === 0 ? undefined : 2, cache: new WeakMap() }))
  return { common, next }
}

/** Returns true if an arbitrary of primitives counts as one part, although it has inner arbitraries. */
type IsWhole = (arbitrary: Arbitrary, probes: readonly Seed[]) => boolean

/** Stops at the innermost arbitraries that recognize their strings, such as the one in `fc.string().map(f)`. */
export const isWholeText: IsWhole = (arbitrary, probes) =>
  probes.every(seed => arbitrary.canShrinkWithoutContext(valueFrom(arbitrary, seed))) &&
  !innerArbitraries(arbitrary).some(inner => probes.some(seed => typeof valueFrom(inner, seed) === 'string'))

export function generatorOf(root: Arbitrary | undefined, seeds: Seeds, isWhole: IsWhole = () => true): Generate {
  if (root === undefined) return seed => ({ input: undefined, seed, choices: [] })
  let choices: Choice[] = []
  let propose: Propose
  const steered = withParts(root, seeds, isWhole, (part, random, bias) => {
    if (choices.length === partsMax) return part.arbitrary.generate(random, bias).value
    const fallback = seeds.common[random.nextInt(0, seeds.common.length - 1)] as Seed
    const choice = accepted(part, propose(part, choices.length) ?? {}) ?? sampleOf(part, fallback)
    choices.push(choice)
    return choice.value
  })
  return (seed, given) => {
    choices = []
    propose = given
    return { input: valueFrom(steered, seed), seed, choices }
  }
}

export function sampleOf(part: Part, seed: Seed): Choice {
  const sample = (): Choice => ({ part, seed, value: valueFrom(part.arbitrary, seed) })
  return seed.cache === undefined ? sample() : getOrAdd(seed.cache, part, sample)
}

/** True for a part with few values, such as a status or a role. */
export function isEnum(part: Part): boolean {
  return part.traits().variety <= varietyMax
}

/** True if the part can generate a short string. fast-check takes too long to recognize a long one. */
export function canSpell(part: Part, text: string): boolean {
  return text.length <= 128 && part.recognizes(text) && isExact(part.arbitrary, text)
}

/**
 * Checks a recognized value again, because the inverse of a `map` may be lenient, as `Number` accepts " 1".
 *
 * @param outer the arbitraries that wait for this answer about the same value. A recursive one contains itself.
 */
function isExact(arbitrary: Arbitrary, value: unknown, outer: readonly Arbitrary[] = []): boolean {
  if (outer.includes(arbitrary)) return false
  const inner = innerArbitraries(arbitrary)
  const isInner = (item: unknown): boolean =>
    inner.some(
      each => each.canShrinkWithoutContext(item) && isExact(each, item, item === value ? [...outer, arbitrary] : []),
    )
  const { mapper, unmapper } = arbitrary as { mapper?: unknown; unmapper?: unknown }
  if (typeof mapper !== 'function' || typeof unmapper !== 'function')
    return inner.length === 0 || (Array.isArray(value) && value.every(isInner)) || isInner(value)
  const source: unknown = unmapper(value)
  return (isObject(value) || mapper(source) === value) && isInner(source)
}

export function isSameDraw(a: Draw, b: Draw): boolean {
  return a.choices.length === b.choices.length && a.choices.every(({ value }, at) => value === b.choices[at]?.value)
}

function accepted(part: Part, proposal: Proposal): Choice | undefined {
  const { value, seed } = proposal
  const isValid = proposal.part === part || (value !== undefined && part.recognizes(value))
  return isValid ? { part, seed, value } : seed && sampleOf(part, seed)
}

function valueFrom(arbitrary: Arbitrary, { random, bias }: Seed): unknown {
  return arbitrary.generate(random.clone(), bias).value
}

/**
 * Returns a copy of `root` in which `choose` generates the parts.
 *
 * fast-check cannot list inner arbitraries, so they are looked up among the properties. An arbitrary that hides them
 * counts as one part, and its values repeat as a whole.
 */
function withParts(
  root: Arbitrary,
  seeds: Seeds,
  isWhole: IsWhole,
  choose: (part: Part, random: fc.Random, bias: number | undefined) => unknown,
): Arbitrary {
  const copies = new WeakMap<Arbitrary, Arbitrary>()
  const probes = seeds.common.slice(0, 8)

  // The copy is lazy, because recursive arbitraries contain themselves.
  const copyOf = (arbitrary: Arbitrary): Arbitrary =>
    getOrAdd(copies, arbitrary, () => {
      const copy = once(() => asComposite(arbitrary) ?? asPart(arbitrary))
      return withGenerate(arbitrary, (random, bias) => copy().generate(random, bias))
    })

  function asPart(arbitrary: Arbitrary): Arbitrary {
    const part = partOf(arbitrary, seeds)
    return withGenerate(arbitrary, (random, bias) => new fc.Value(choose(part, random, bias), undefined))
  }

  function asComposite(arbitrary: Arbitrary): Arbitrary | undefined {
    const properties = Object.entries(arbitrary)
    if (!properties.some(([, value]) => holdsArbitrary(value))) return undefined
    const isPrimitive = !probes.some(seed => isObject(valueFrom(arbitrary, seed)))
    if ((isPrimitive && isWhole(arbitrary, probes)) || !canCopy(arbitrary, probes)) return undefined
    const entries = properties.map(([name, value]) => [name, { value: replaced(value), writable: true }])
    return Object.create(arbitrary, Object.fromEntries(entries))
  }

  function replaced(value: unknown): unknown {
    if (isArbitrary(value)) return copyOf(value)
    // The callback of `chain` returns an arbitrary.
    if (typeof value === 'function')
      return new Proxy(value, {
        apply(callback, self, given) {
          const result: unknown = Reflect.apply(callback, self, given)
          return isArbitrary(result) ? copyOf(result) : result
        },
      })
    if (!holdsArbitrary(value)) return value
    if (Array.isArray(value)) return value.map(replaced)
    return Object.fromEntries(Object.entries(value as object).map(([name, item]) => [name, replaced(item)]))
  }

  return copyOf(root)
}

function partOf(arbitrary: Arbitrary, seeds: Seeds): Part {
  const traits = once(() => {
    const values = new Set<unknown>()
    for (const seed of seeds.common.slice(0, 4 * varietyMax))
      if (values.size <= varietyMax) values.add(valueFrom(arbitrary, seed))
    return { kind: fc.stringify([...values].slice(0, 3)), variety: values.size > varietyMax ? Infinity : values.size }
  })
  // Some arbitraries throw and catch an error for each foreign value, which is slow.
  const answers = new Map<unknown, boolean>()
  const recognizes = (value: unknown): boolean =>
    getOrAdd(answers, value, () => arbitrary.canShrinkWithoutContext(value))
  return { arbitrary, recognizes, traits }
}

/** Returns false for a class with private fields, whose methods fail on a copy. */
function canCopy(arbitrary: Arbitrary, probes: readonly Seed[]): boolean {
  try {
    for (const seed of probes) valueFrom(Object.create(arbitrary), seed)
    return true
  } catch {
    return false
  }
}

function innerArbitraries(arbitrary: Arbitrary): readonly Arbitrary[] {
  return Object.values(arbitrary).flatMap(value => arbitrariesIn(value))
}

function holdsArbitrary(value: unknown): boolean {
  return arbitrariesIn(value).length > 0
}

/** Looks two levels deep, because `fc.oneof` keeps a list of records with weights. */
function arbitrariesIn(value: unknown, depth = 2): readonly Arbitrary[] {
  if (isArbitrary(value)) return [value]
  if (depth === 0 || !(Array.isArray(value) || isPlainObject(value))) return []
  return Object.values(value as object).flatMap(item => arbitrariesIn(item, depth - 1))
}

function isArbitrary(value: unknown): value is Arbitrary {
  return isObject(value) && typeof value.generate === 'function' && typeof value.shrink === 'function'
}

function withGenerate(arbitrary: Arbitrary, generate: Arbitrary['generate']): Arbitrary {
  return Object.create(arbitrary, { generate: { value: generate } })
}
