/** The values of `--guarantee` and `--model`, with their checkers and models. */

import {
  casRegisterModel,
  keyValueModel,
  listAppendModel,
  queueModel,
  registerModel,
  setModel,
} from '../check/built-in-models'
import { type CausalLevel, checkCausal } from '../check/causal'
import { checkCausalDots } from '../check/causal-dots'
import { type History, operationText } from '../check/history'
import { checkLinearizable } from '../check/linearizable'
import type { Model } from '../check/model'
import { checkRegister, checkRegular, checkWeak } from '../check/registers'
import { checkSequential } from '../check/sequential'
import { checkSessionVersions } from '../check/session-versions'
import { checkSessions, type SessionGuarantee } from '../check/sessions'
import { checkTransactions, type IsolationLevel } from '../check/transactions'
import type { Verdict } from '../check/verdict'
import { bankModel, counterModel, mutexModel, unorderedQueueModel } from './jepsen-models'
import { usageError } from './shell'

export const models = {
  register: ['read and write', ['read', 'write'], registerModel],
  cas: ['read, write and cas with [from, to], which returns true or false', ['read', 'write', 'cas'], casRegisterModel],
  set: ['add, remove, and read of all elements', ['add', 'remove', 'read'], setModel],
  queue: ['enqueue, and dequeue of the oldest value', ['enqueue', 'dequeue'], queueModel],
  kv: [
    'get, put and append of strings; a missing key reads as the empty string',
    ['get', 'put', 'append'],
    keyValueModel,
  ],
  'list-append': ['append of a value, and read of the whole list', ['append', 'read'], listAppendModel],
  counter: ['add of a whole number, and read of the sum', ['add', 'read'], counterModel],
  bank: ['transfer with from, to and amount, and read of all balances', ['transfer', 'read'], bankModel],
  mutex: ['acquire and release, by any process', ['acquire', 'release'], mutexModel],
  'unordered-queue': ['enqueue, and dequeue of any value', ['enqueue', 'dequeue'], unorderedQueueModel],
} satisfies Readonly<Record<string, readonly [help: string, operations: readonly string[], create: () => unknown]>>

export type ModelName = keyof typeof models

export const modelNames = Object.keys(models) as readonly ModelName[]

export function modelOf(name: ModelName, history: History, initial?: unknown): Model<unknown> {
  const [, , create] = models[name]
  if (initial !== undefined && !['register', 'cas', 'counter', 'bank'].includes(name)) {
    usageError(`--initial is for registers, counters and banks; the model ${name} starts empty. Remove --initial.`)
  }
  const odd =
    name === 'kv' ? history.find(({ input = '', output = '' }) => !isText(input) || !isText(output)) : undefined
  if (odd !== undefined) {
    usageError(
      `the model kv holds strings, got "${operationText(odd)}". Rename put and get to write and read for other values.`,
    )
  }
  return create(initial) as Model<unknown>
}

const isText = (value: unknown): boolean => typeof value === 'string'

export interface CheckerOptions {
  /** The initial value of registers. */
  readonly initial: unknown
  readonly model: () => Model<unknown>
  readonly stepsMax: number
}

type Checker = readonly [help: string, check: (history: History, options: CheckerOptions) => Verdict]

const causal =
  (level: CausalLevel): Checker[1] =>
  (history, options) =>
    checkCausal(history, level, options)
const isolation =
  (level: IsolationLevel): Checker[1] =>
  history =>
    checkTransactions(history, level)
const sessions =
  (only?: SessionGuarantee): Checker[1] =>
  history => {
    const hasVersions = withMetadata(history, ['dot', 'seen', 'version']).some(({ version }) => version !== undefined)
    return (hasVersions ? checkSessionVersions : checkSessions)(history, only && [only])
  }

export const checkers = {
  linearizable: [
    'each operation takes effect at one instant between call and return',
    (history, options) => checkLinearizable(options.model(), history, options),
  ],
  sequential: [
    'one order of all operations that preserves the order of each process',
    (history, options) => checkSequential(options.model(), history, options),
  ],
  register: ['linearizable, for registers where no value is written twice; fast at any length', checkRegister],
  regular: [
    'a read sees the last write before it or a concurrent one',
    (history, options) => checkRegular(history, 'weak', options),
  ],
  weak: ['a read sees some value that had been written', checkWeak],
  causal: ['no process sees an effect without its causes; for registers where no value is written twice', causal('CC')],
  'causal-memory': ['causal, and one order of writes explains all reads of a process', causal('CM')],
  'causal-convergence': ['causal, and all processes agree on the order of concurrent writes', causal('CCv')],
  'causal-dots': [
    'causal, for objects of any kind whose operations have `dot` and `seen`',
    history => checkCausalDots(withMetadata(history, ['dot', 'seen'])),
  ],
  sessions: ['all of the four below; operations must have `version`, or `dot` and `seen`', sessions()],
  'read-your-writes': ['a process sees its own writes', sessions('read your writes')],
  'monotonic-reads': ['a process never sees older data than before', sessions('monotonic reads')],
  'monotonic-writes': ['the writes of a process are seen in order', sessions('monotonic writes')],
  'writes-follow-reads': [
    'a write is visible only with the writes that its author had read',
    sessions('writes follow reads'),
  ],
  'read-committed': ['transactions read only committed data', isolation('read committed')],
  'snapshot-isolation': [
    'each transaction reads from one snapshot, and no update is lost',
    isolation('snapshot isolation'),
  ],
  serializable: ['transactions appear to run one at a time', isolation('serializable')],
  'strict-serializable': ['serializable, in an order that respects real time', isolation('strict serializable')],
} satisfies Readonly<Record<string, Checker>>

/** True if the checker needs a model and can run out of steps. */
export const searches = (name: GuaranteeName): boolean => name === 'linearizable' || name === 'sequential'

/** True if the check starts from a default value that `--initial` replaces. */
export function assumesInitial(name: GuaranteeName, model: ModelName | undefined): boolean {
  if (searches(name)) return model === 'register' || model === 'cas' || model === 'counter'
  return ['register', 'regular', 'weak', 'causal', 'causal-memory', 'causal-convergence'].includes(name)
}

/** True if the checker uses neither times nor the order of a process. */
export const ignoresOrder = (name: GuaranteeName | undefined): boolean =>
  name === 'serializable' || name === 'snapshot-isolation' || name === 'read-committed'

/** Throws if no operation has the metadata that the checker needs, because everything would pass. */
function withMetadata(history: History, fields: readonly ('dot' | 'seen' | 'version')[]): History {
  if (history.length === 0 || history.some(operation => fields.some(field => operation[field] !== undefined))) {
    return history
  }
  usageError(
    `this guarantee needs operations with ${fields.join(' or ')}, but this history has none. ` +
      'Record these fields, or choose another --guarantee.',
  )
}

export type GuaranteeName = keyof typeof checkers

export const guaranteeNames = Object.keys(checkers) as readonly GuaranteeName[]

/** The default is the strongest guarantee that applies. */
export function usualGuarantee(history: History): GuaranteeName {
  return history.length > 0 && history.every(({ name }) => name === 'txn') ? 'strict-serializable' : 'linearizable'
}
