/** Runs one action on a draft of all fields. An action that throws leaves the draft as it was. */

import { checkValue } from '../../codec/check-value'
import { isPlainObject, type Json } from '../../codec/value'
import { InvariantError, invariant, named, show } from '../../core/base/error'
import { heapSize } from '../../core/base/heap-size'
import { isError, isNativePromise, isProgramError } from '../../core/base/realms'
import { classes, type DataClass } from '../../protocol/base/data-class'
import { stampTime } from '../../protocol/base/steady-clock'
import { writerIn } from '../../protocol/replicated/class-data'
import { elsewhere, sizeProblem } from '../../protocol/replicated/memory-limits'
import type { NodeState } from '../../protocol/state/node-state'
import { bytesOf, itemProblem, messageBytesDefault } from '../../protocol/sync/core/item-size'
import { change } from '../../replica/change'
import { merge } from '../../replica/merge'
import { type Delta, emptyDeltaLog, type Replica, replicaOf } from '../../replica/replica'
import { byClass } from '../../schema/schema'
import { type AnyCrdt, fieldView } from '../../types/contract'
import type { StructState } from '../../types/struct'
import { view } from '../../views/view'
import {
  type OpenField,
  openField,
  valueIn,
  versionsKnownTo,
  withChange,
  withFieldEntry,
  withReplica,
} from '../strong/register/field-data'
import {
  bytesOfAll,
  checkSize,
  entryIn,
  isPlainType,
  memoryOf,
  type RegisterEntry,
  type RegisterValue,
} from '../strong/register/register-value'
import type { WithStrong } from '../strong/state/strong-state'
import type { Invocation, Planned } from './follow-ups'
import { bytesIn, failure, type Result, valueBytesMax } from './messages'
import type { ActionField, ActionsContext, ActionsSettings } from './state'

/** The strong fields during a batch. Each is decoded once, and all its changes become one patch or encoded replica. */
interface Registers {
  readonly node: WithStrong & Pick<NodeState, 'schema' | 'members'>
  /** The changed registers. Edits of the decoded fields in `open` are not included yet. */
  readonly values: Map<string, RegisterValue>
  readonly open: Map<ActionField, OpenField & { now: Replica<AnyCrdt> }>
  /** An upper bound of the bytes that the edits in `open` will add once they are encoded. */
  growth: number
}

/** One action's edit of a field: the new value of a `register`, or the new replica of any other type. */
interface FieldEdit {
  readonly field: ActionField
  readonly datum?: RegisterEntry
  readonly replica?: Replica<AnyCrdt>
  readonly bytes: number
  /** The memory that it adds. */
  readonly memory: number
}

const registersOf = (node: Registers['node']): Registers => ({
  node,
  values: new Map(),
  open: new Map(),
  growth: 0,
})

const dataOf = ({ node, values }: Registers, key: string): RegisterValue =>
  values.get(key) ?? node.strong.acceptors.get(key)?.value?.value ?? {}

function decodedField(registers: Registers, field: ActionField): OpenField & { now: Replica<AnyCrdt> } {
  const known = registers.open.get(field)
  if (known !== undefined) return known
  const found = openField(field, dataOf(registers, field.key), versionsKnownTo(registers.node))
  const open = { ...found, now: found.replica }
  registers.open.set(field, open)
  return open
}

function strongValue(registers: Registers, field: ActionField): unknown {
  if (isPlainType(field.type)) return valueIn(field, dataOf(registers, field.key))
  const { type, now } = decodedField(registers, field)
  return view(type, now)
}

/** Returns the memory that an edit of so many encoded bytes adds. A short one is not worth measuring. */
const addedMemory = (bytes: number, before: Delta<AnyCrdt>, after: Delta<AnyCrdt>): number =>
  bytes < 512 ? 1024 : heapSize(after.state) - heapSize(before.state)

/** Runs a recipe, and returns its edit without keeping it. */
function editStrong(registers: Registers, field: ActionField, recipe: (edit: unknown) => void): FieldEdit | undefined {
  if (isPlainType(field.type)) {
    const before = dataOf(registers, field.key)
    const after = withChange(field, before, recipe)
    if (after === before) return undefined
    const entry = entryIn(after, field.name) as RegisterEntry
    return { field, datum: entry, bytes: 0, memory: memoryOf(after) - memoryOf(before) }
  }
  const { type, now } = decodedField(registers, field)
  const [replica, delta] = change(type, now, recipe)
  if (replica === now) return undefined
  const bytes = bytesOf(type, delta.state)
  return { field, replica, bytes: 256 + 4 * bytes, memory: addedMemory(bytes, now, replica) }
}

/** Encodes the decoded fields into `values`. An entry of `edits` overrides its field's current replica. */
function withOpenFields(
  registers: Registers,
  values: Map<string, RegisterValue>,
  edits: readonly FieldEdit[],
): Map<string, RegisterValue> {
  for (const [field, open] of registers.open) {
    const before = values.get(field.key) ?? dataOf(registers, field.key)
    const replica = edits.find(each => each.field === field)?.replica ?? open.now
    const after = withReplica(field, before, open, replica, versionsKnownTo(registers.node))
    if (after !== before) values.set(field.key, after)
  }
  return values
}

/** Keeps the edits of one action. Throws, and keeps none, if a register would be too large. */
function keepStrong(registers: Registers, edits: readonly FieldEdit[]): void {
  const values = new Map<string, RegisterValue>()
  const dataNow = (key: string): RegisterValue => values.get(key) ?? dataOf(registers, key)
  for (const { field, datum } of edits)
    if (datum !== undefined) values.set(field.key, withFieldEntry(field, dataNow(field.key), datum))
  const growth = edits.reduce((sum, { bytes }) => sum + bytes, registers.growth)
  // Near the size limit the estimate is too coarse, so the fields are encoded and measured.
  if (edits.some(({ field }) => bytesOfAll(dataNow(field.key)) + growth > messageBytesDefault)) {
    for (const [key, value] of withOpenFields(registers, values, edits)) checkSize(dataOf(registers, key), value)
    registers.open.clear()
    registers.growth = 0
  } else {
    for (const { field, replica } of edits) if (replica !== undefined) decodedField(registers, field).now = replica
    registers.growth = growth
  }
  for (const [key, value] of values) registers.values.set(key, value)
}

/** Returns the registers that the batch has changed. */
export const changedRegisters = (registers: Registers): ReadonlyMap<string, RegisterValue> =>
  withOpenFields(registers, new Map(registers.values), [])

/** The data as the actions of one batch have left it. */
export interface Draft {
  readonly replicas: Record<DataClass, Replica<AnyCrdt>>
  /** The batch's eventual changes merged into one delta, and likewise its causal changes. */
  readonly deltas: { [Of in DataClass]?: Delta<AnyCrdt> }
  readonly registers: Registers
  /** True if the last action has failed because it used a field that a loss of data has stopped. */
  isBlocked?: boolean
  /** For eventual and for causal data: the memory that all other data used when the batch began. */
  readonly elsewhere: { [Of in DataClass]?: number }
}

/** Actions use separate writer ids, because the store can make other changes before a batch is saved. */
export function draftOf(context: ActionsContext): Draft {
  const copy = (of: DataClass): Replica<AnyCrdt> =>
    replicaOf(writerIn(context, of, context.life + 1), context[of].sync.replica, emptyDeltaLog())
  return {
    replicas: byClass(copy),
    deltas: {},
    registers: registersOf(context),
    elsewhere: {},
  }
}

export interface RunResult {
  readonly result: Result
  readonly planned: readonly Planned[]
  /** True if it has changed eventual or causal data. */
  readonly hasEdits: boolean
}

/** The edits of one action, before the size limits are checked. */
interface Edits {
  readonly classes: (readonly [of: DataClass, after: Replica<AnyCrdt>, delta: Delta<AnyCrdt>])[]
  readonly strong: FieldEdit[]
}

const reasonLengthMax = 1000
/** The latest time for which `later` can schedule an action, since its id includes the time: the year 9999. */
const atMsMax = 253_402_300_800_000
/** A smaller `at` is probably a duration, or a time in seconds. */
const year2001 = 1e12

/** @param isLimited false for the server's own work, which the memory budget of the process must not stop. */
export function runAction(
  context: ActionsContext,
  settings: ActionsSettings,
  draft: Draft,
  { action, args }: Invocation,
  user: Json | undefined,
  isLimited: boolean,
): RunResult {
  const planned: Planned[] = []
  let isOpen = true
  draft.isBlocked = false
  try {
    const input = argumentsFor(settings, action, args)
    const now = context.moment.wallMs
    const later = (given: unknown): void => {
      invariant(isOpen, 'edit-outside-change', () => `later was called after the action ${action} had ended.`)
      planned.push(plannedOf(settings, given, now, user))
    }
    let value: Json | undefined
    const edits = withEdits(context, settings, draft, edit => {
      const given = { user, now, room: settings.room(), edit, value: valuesOf(context, settings, draft), later }
      value = checkedResult(action, settings.definitions.get(action)?.run(given as never, input as never))
      // The action may have caught the error.
      if (draft.isBlocked) throw stoppedError(context)
    })
    const growth =
      checkEdits(context, settings, draft, edits) + planned.reduce((sum, each) => sum + heapSize(each.args), 0)
    const problem = isLimited ? settings.checkGrowth(growth) : undefined
    if (problem !== undefined) throw new Error(problem)
    return { result: { kind: 'ok', value }, planned, hasEdits: keepEdits(settings, draft, edits) }
  } catch (error) {
    if (isProgramError(error))
      context.effects.push({ kind: 'error', text: `Actions: ${action} has a bug. ${error.stack ?? error.message}` })
    return { result: failure(reasonOf(error)), planned: [], hasEdits: false }
  } finally {
    isOpen = false
  }
}

function reasonOf(error: unknown): string {
  const reason = isError(error) ? String(error.message) : typeof error === 'string' ? error : show(error)
  return reason.slice(0, reasonLengthMax).replace(/\p{Surrogate}/gu, '\ufffd')
}

/** Returns true for a promise, whose rejection it silences. */
function isPromise(given: unknown): given is Promise<unknown> {
  if (isNativePromise(given)) given.catch(() => {})
  return typeof (given as { readonly then?: unknown } | null | undefined)?.then === 'function'
}

/** Validates the arguments of an action, and returns the output of its schema. */
function argumentsFor({ definitions }: ActionsSettings, action: string, args: Json | undefined): unknown {
  const definition = definitions.get(action)
  invariant(definition !== undefined, 'argument', () => `The server has no action ${show(action)}.`)
  const result = definition.schema['~standard'].validate(args)
  if (isPromise(result)) throw new TypeError(`The schema of ${action} returned a promise. Use a synchronous schema.`)
  if (result.issues === undefined) return result.value
  const issues = result.issues.slice(0, 5).map(({ message, path = [] }) => {
    const location = path.map(step => String(typeof step === 'object' ? step.key : step)).join('.')
    return location === '' ? message : `${location}: ${message}`
  })
  throw new InvariantError('value', `The arguments of ${action} are invalid. ${issues.join('; ')}`)
}

/** Returns a copy of arguments or a result. */
function checkedValue(what: string, given: unknown): Json | undefined {
  if (given === undefined) return undefined
  const value = named(
    () => what,
    () => checkValue(given as Json),
  )
  invariant(bytesIn(value) <= valueBytesMax, 'value', () => {
    return `${what}: expected at most ${valueBytesMax} bytes, got ${bytesIn(value)}. Keep large data in a field.`
  })
  return value
}

function checkedResult(action: string, result: unknown): Json | undefined {
  if (isPromise(result))
    throw new TypeError(`The action ${action} returned a promise, so nothing was changed. Actions must be synchronous.`)
  return checkedValue(`The result of ${action}`, result)
}

function plannedOf(settings: ActionsSettings, given: unknown, nowMs: number, user: Json | undefined): Planned {
  const invocationOf = (what: string, given: unknown, keys: readonly string[]): Invocation => {
    invariant(isPlainObject(given) && Object.keys(given as object).every(key => keys.includes(key)), 'argument', () => {
      return `${what}: expected an object with ${keys.join(', ')}, got ${show(given)}.`
    })
    const { action, args: raw } = given as Invocation
    const args = checkedValue(`${what}: args`, raw)
    if (!settings.definitions.has(action)) settings.warnOfFollowUp(action)
    argumentsFor(settings, action, args)
    return { action, args }
  }
  const first = invocationOf('later', given, ['action', 'args', 'at', 'room', 'orElse'])
  const {
    at = nowMs,
    room,
    orElse,
  } = given as { readonly at?: unknown; readonly room?: string; readonly orElse?: unknown }
  invariant(typeof at === 'number' && at >= Math.min(year2001, nowMs - 1e9) && at < atMsMax, 'argument', () => {
    return `later: at must be milliseconds since 1970, such as now + 60_000, got ${show(at)}.`
  })
  if (room !== undefined) settings.checkRoom(room)
  return {
    ...first,
    atMs: Math.ceil(Math.max(at, nowMs)),
    user,
    room: room === settings.room() ? undefined : room,
    orElse: orElse === undefined ? undefined : invocationOf('later: orElse', orElse, ['action', 'args']),
  }
}

const isStrong = ({ datum }: ActionField): boolean => datum.guarantee === 'strong'

const stoppedError = ({ self, voting }: ActionsContext): Error =>
  new Error(`The action uses a field that has stopped. ${voting.lost.get(self)}`)

/** Returns an object with one property for each field, which is computed when it is read. */
function byField(
  context: ActionsContext,
  { fields }: ActionsSettings,
  draft: Draft,
  get: (field: ActionField) => unknown,
): object {
  return new Proxy(
    {},
    {
      get(_, label) {
        const field = fields.find(each => each.label === label)
        if (field === undefined) return undefined
        invariant(
          field.of !== undefined || isStrong(field),
          'argument',
          () =>
            `An action cannot use the ${field.datum.guarantee} field ${field.label}. ` +
            'Declare it strong, causal or eventual.',
        )
        if (isStrong(field) && context.strong.lost.includes(field.key))
          throw new Error(
            `The stored data of ${field.label} is damaged. Restore a backup, or call members.acceptLoss().`,
          )
        if (isStrong(field) && context.voting.stopped?.includes(field.key)) {
          draft.isBlocked = true
          throw stoppedError(context)
        }
        return get(field)
      },
    },
  )
}

/** Returns the values as they are before the next action. */
function valuesOf(context: ActionsContext, settings: ActionsSettings, draft: Draft): object {
  return byField(context, settings, draft, field =>
    field.of === undefined
      ? strongValue(draft.registers, field)
      : fieldView(settings.replicated[field.of].type, draft.replicas[field.of].state as StructState, field.at),
  )
}

/** Calls `work` inside nested changes: one for eventual data, one for causal data and one per strong field. */
function withEdits(
  context: ActionsContext,
  settings: ActionsSettings,
  draft: Draft,
  work: (edit: object) => void,
): Edits {
  const edits: Edits = { classes: [], strong: [] }
  const mutators = new Map<ActionField | DataClass, unknown>()
  const edit = byField(context, settings, draft, field =>
    field.of === undefined ? mutators.get(field) : Reflect.get(mutators.get(field.of) as object, field.label),
  )
  const options = { now: stampTime(context.clock, context.moment, context.moment.wallMs) }
  const scopes = [
    ...classes.filter(of => settings.fields.some(field => field.of === of)),
    ...settings.fields.filter(isStrong),
  ]
  function enter(depth: number): void {
    const scope = scopes[depth]
    if (scope === undefined) {
      work(edit)
      return
    }
    const recipe = (given: unknown): void => {
      mutators.set(scope, given)
      enter(depth + 1)
    }
    if (typeof scope === 'string') {
      const made = change(settings.replicated[scope].type, draft.replicas[scope], recipe, options)
      if (made[0] !== draft.replicas[scope]) edits.classes.unshift([scope, ...made])
      return
    }
    const made = editStrong(draft.registers, scope, recipe)
    if (made !== undefined) edits.strong.push(made)
  }
  enter(0)
  return edits
}

/** Throws if the edits exceed a limit. Returns about the bytes that they add. */
function checkEdits(context: ActionsContext, { replicated }: ActionsSettings, draft: Draft, edits: Edits): number {
  let growth = edits.strong.reduce((sum, { memory }) => sum + memory, 0)
  for (const [of, after, delta] of edits.classes) {
    const { type } = replicated[of]
    draft.elsewhere[of] ??= elsewhere(context, of)
    const grown = { type, before: draft.replicas[of], after, delta, elsewhere: draft.elsewhere[of] }
    const problem = itemProblem(type, delta.state, replicated.messageBytes) ?? sizeProblem(replicated.ownLimits, grown)
    if (problem !== undefined) throw new Error(problem)
    growth += addedMemory(bytesOf(type, delta.state), grown.before, after)
  }
  return growth
}

/**
 * Returns true if eventual or causal data has changed. Throws, and keeps nothing, if a strong field would be too large.
 */
function keepEdits({ replicated }: ActionsSettings, draft: Draft, edits: Edits): boolean {
  // Merging comes first, so that an exception leaves the draft unchanged.
  const merged = edits.classes.map(([of, after, delta]) => {
    const earlier = draft.deltas[of]
    return { of, after, delta: earlier === undefined ? delta : merge(replicated[of].type, earlier, delta) }
  })
  keepStrong(draft.registers, edits.strong)
  for (const { of, after, delta } of merged) {
    draft.replicas[of] = after
    draft.deltas[of] = delta
  }
  return edits.classes.length > 0
}
