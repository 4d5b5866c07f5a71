/** Validates the arguments of checkInvariant, and groups fields into lanes. Edits within a lane sync atomically. */

import type { Arbitrary } from 'fast-check'
import { show } from '../../../core/base/error'
import { isPlainType } from '../../../guarantees/strong/register/register-value'
import type { Said, WeakEdit, WeakValue } from '../../../guarantees/weak/handle'
import { containsType } from '../../../runtime/plan'
import { type Guaranteed, guarantees } from '../../../schema/catalog'
import type { Weak } from '../../../schema/fields/weak'
import { classOf, type Schema } from '../../../schema/schema'
import { type AnyCrdt, type Edit, shownType, type Value } from '../../../types/contract'
import { isCount, isRecord } from '../../check/collections'
import { refuse } from '../../check/history'

/** The mutators of all fields of a schema, by name. */
export type InvariantEdits<S extends Schema> = {
  readonly [Name in keyof S]: S[Name] extends Weak<infer T> ? WeakEdit<Said<T>> : Edit<S[Name]['type']>
}

/** The values that one replica shows, by field name. */
export type InvariantValues<S extends Schema> = {
  readonly [Name in keyof S]: S[Name] extends Weak<infer T> ? WeakValue<T> : Value<S[Name]['type']>
}

/** The last argument of an operation's `run`. */
export interface InvariantContext {
  /** The id of the replica that runs the operation. */
  readonly replica: string
  /** The ids of all replicas, for example to transfer the rights of a `boundedCounter`. */
  readonly replicas: readonly string[]
  /** Returns an id that no other operation gets. Use it instead of `crypto.randomUUID()`. */
  readonly newId: () => string
}

/** An action of your application, for {@link checkInvariant}. */
export interface InvariantOperation<S extends Schema, Input = unknown> {
  /**
   * The fast-check arbitrary for the input. Different runs may get equal inputs. Default: no input.
   *
   * Inputs also mix the fields of earlier inputs, and reuse strings and numbers from the data. Your `map`, `filter` and
   * `chain` still run, so every input is valid.
   */
  readonly input?: Arbitrary<Input>
  /** Edits the fields synchronously. `values` is what the replica showed before. Throw an `Error` to refuse. */
  run(edits: InvariantEdits<S>, input: Input, values: InvariantValues<S>, context: InvariantContext): unknown
}

/**
 * Options of {@link checkInvariant} and {@link assertInvariant}.
 *
 * @remarks
 * The search delivers changes by the guarantee of their field. Edits of two kinds in the list below never arrive
 * together. Initial content is on every replica from the start.
 *
 * - `weak`: Each field travels alone. Values may be lost, arrive late or expire.
 * - `eventual`, and `bounded` by default: An operation's edits arrive together. Operations arrive in any order.
 * - `causal`, `session`, and `bounded` over causal: An operation's edits arrive together, after all causal edits that
 *   its replica had seen.
 * - `quorum`: A read includes all acknowledged writes, and perhaps some in flight. Concurrent writes all succeed.
 * - `strong`: Every replica reads the latest value. Changes of one field, or of the registers of one group, run one at
 *   a time.
 */
export interface InvariantOptions<S extends Schema, Inputs = { readonly [name: string]: unknown }> {
  /** The actions of your application, by name. */
  readonly operations: { readonly [Name in keyof Inputs]: InvariantOperation<S, Inputs[Name]> }
  /** Returns true if the values of a replica keep the rule. */
  readonly invariant: (values: InvariantValues<S>) => boolean
  /** The seed of the search, an integer of at least 0. Default: 1. */
  readonly seed?: number
  /**
   * The effort of the search, in histories per choice of guarantees. Default: 250 per operation, at least 1,000.
   *
   * About as many races follow these random histories.
   */
  readonly histories?: number
  /**
   * The maximum number of replicas in a history, from 1 to 26. Default: 5.
   *
   * Races at a limit or at a step of a workflow use at most three.
   */
  readonly replicasMax?: number
  /** The maximum number of operations before the concurrent ones. By default, each repeats up to 12,000 times. */
  readonly prefixMax?: number
}

/** Edits or values by field name. */
export interface ByField {
  readonly [name: string]: unknown
}

/** An operation with its name. */
export interface Operation {
  readonly name: string
  readonly input: Arbitrary<unknown> | undefined
  readonly run: (edits: ByField, input: unknown, values: ByField, context: InvariantContext) => unknown
}

/** The checked arguments, with defaults. */
export interface Rule {
  readonly schema: Schema
  readonly operations: readonly Operation[]
  readonly invariant: (values: ByField) => unknown
  readonly seed: number
  readonly histories: number
  readonly replicasMax: number
  readonly prefixMax: number
  /** How often an operation is repeated to reach its limit. */
  readonly repeatsMax: number
}

/** Checks the arguments of `checkInvariant`. */
export function ruleOf(schema: Schema, options: InvariantOptions<Schema>): Rule {
  if (!hasEntries(schema) || typeof schema.guarantee === 'string' || typeof schema.view === 'function')
    reject(`expected fields by name, such as { guests: eventual(addWinsSet()) }, got ${show(schema)}.`)
  for (const [name, field] of Object.entries(schema)) checkField(name, field)
  if (!hasEntries(options?.operations))
    reject(`expected operations by name, such as { book: { input, run } }, got ${show(options?.operations)}.`)
  if (typeof options.invariant !== 'function')
    reject(`expected invariant to be a function of the values, got ${show(options.invariant)}.`)
  const operations = Object.entries(options.operations).map(([name, operation]) => operationOf(name, operation))
  const { seed = 1, histories = 250 * Math.max(4, operations.length), replicasMax = 5, prefixMax } = options
  return {
    schema,
    operations,
    invariant: options.invariant,
    seed: checkedInteger('seed', seed, 0),
    histories: checkedInteger('histories', histories, 1),
    replicasMax: checkedInteger('replicasMax', replicasMax, 1, 26),
    prefixMax: prefixMax === undefined ? Infinity : checkedInteger('prefixMax', prefixMax, 0),
    repeatsMax: prefixMax ?? 12_000,
  }
}

// Unlike `open`, this allows field names such as `members`, because no store has to hold them.
function checkField(name: string, field: Guaranteed & { readonly slot?: { readonly sources?: unknown } }): void {
  if (!Object.hasOwn(guarantees, field?.guarantee ?? '') || typeof field.type?.view !== 'function')
    reject(`the field ${show(name)} needs a guarantee and a data type, such as eventual(addWinsSet()).`)
  if (field.guarantee === 'strong' && containsType(field.type, 'presence'))
    reject(`the strong field ${show(name)} cannot contain presence(). Use strong(lwwMap()) with a key per store.`)
  if (field.guarantee === 'quorum' && containsType(field.type, 'boundedCounter'))
    reject(`the quorum field ${show(name)} cannot contain a boundedCounter(). Use strong(register(0)).`)
  if (field.slot?.sources !== undefined)
    reject(`the field ${show(name)} has a derived default, which the search cannot compute. Declare it without evolve.`)
}

function operationOf(name: string, operation: InvariantOperation<Schema>): Operation {
  if (typeof operation?.run !== 'function')
    reject(`the operation ${show(name)} needs a function run: write { run: (edits, input, values) => … }.`)
  const { input } = operation
  if (input !== undefined && typeof input?.generate !== 'function') {
    const got = typeof input === 'function' ? 'a function' : show(input)
    reject(`the input of ${show(name)} must be a fast-check arbitrary, such as fc.string(), got ${got}.`)
  }
  return { name, input, run: (...given) => operation.run(...given) }
}

function checkedInteger(name: string, value: number, min: number, max = Infinity): number {
  if (isCount(value) && value >= min && value <= max) return value
  const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`
  return reject(`${name} must be an integer ${range}, got ${show(value)}.`)
}

function hasEntries(value: unknown): boolean {
  return isRecord(value) && Object.keys(value).length > 0
}

export function reject(message: string): never {
  refuse(`checkInvariant: ${message}`)
}

/** The kinds of delivery, from weakest to strongest. Session and bounded fields sync as causal or eventual ones. */
const levels = ['weak', 'eventual', 'causal', 'quorum', 'strong'] as const
export type Level = (typeof levels)[number]

/** A field with the delivery that the search assumes for it. */
export interface Field {
  readonly name: string
  readonly type: AnyCrdt
  readonly declared: Guaranteed
  readonly level: Level
  readonly lane: string
}

/** A rule under one choice of guarantees. */
export interface Model {
  readonly rule: Rule
  readonly fields: readonly Field[]
}

/** Returns the model of the schema as it is declared. */
export function modelOf(rule: Rule): Model {
  const declarations = Object.entries(rule.schema)
  // After a migration, a causal field may still sync in the lane of the eventual fields. That whole lane is then
  // delivered in causal order.
  const isOrdered = declarations.some(([, field]) => field.guarantee === 'causal' && classOf(field) === 'eventual')
  const fields = declarations.map(([name, declared]): Field => {
    const field = { name, type: declared.type, declared }
    const lane = classOf(declared)
    if (lane !== undefined) return { ...field, level: isOrdered ? 'causal' : lane, lane }
    // `store.update` changes only registers together. Other types change one at a time, even in a group.
    const group = declared.guarantee === 'strong' && isRegister(field.type) ? declared.group : undefined
    const level = declared.guarantee as Level
    return { ...field, level, lane: group === undefined ? `field/${name}` : `group/${group}` }
  })
  return { rule, fields }
}

/** True for the type that `store.update` can change. */
export function isRegister(type: AnyCrdt): boolean {
  return isPlainType(shownType(type))
}

/** Returns the model with some fields at another level. By default they share one lane. */
export function withLevel(model: Model, isMoved: (field: Field) => boolean, level: Level, lane: string = level): Model {
  return { ...model, fields: model.fields.map(field => (isMoved(field) ? { ...field, level, lane } : field)) }
}

/** Returns the model with all weaker fields raised to `level`. */
export function atLeast(model: Model, level: Level): Model {
  return withLevel(model, field => isBelow(field, level), level)
}

/** True if `field` has a weaker delivery than `level`. */
export function isBelow(field: Field, level: Level): boolean {
  return levels.indexOf(field.level) < levels.indexOf(level)
}

/** True if a write to `field` must wait for a quorum, instead of applying locally. */
export function isAwaited(field: Field): boolean {
  return !isBelow(field, 'quorum')
}

/** Returns a text that is equal for models with the same delivery. */
export function keyOf({ fields }: Model): string {
  return fields.map(({ level, lane }) => `${level} ${fields.findIndex(other => other.lane === lane)}`).join()
}
