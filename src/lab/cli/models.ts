/** The models that `--model` names, and which one fits the operations of a history. */

import { listAppendModel, queueModel, setModel } from '../check/collection-models'
import { type History, operationText } from '../check/history'
import type { Model } from '../check/model'
import { casRegisterModel, keyValueModel, registerModel } from '../check/register-models'
import { usageError } from './usage-error'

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
} satisfies Readonly<Record<string, readonly [help: string, operations: readonly string[], create: () => unknown]>>

export type ModelName = keyof typeof models

export const modelNames = Object.keys(models) as readonly ModelName[]

/** Returns the first model that supports all operations. Smaller models are listed first. */
export function fittingModel(history: History): ModelName {
  const names = [...new Set(history.map(({ name }) => name))]
  const fitting = modelNames.find(model => names.every(name => models[model][1].includes(name)))
  if (fitting !== undefined) return fitting
  if (names.includes('txn')) {
    usageError(
      'transactions are checked with --guarantee strict-serializable, serializable, snapshot-isolation or read-committed.',
    )
  }
  usageError(
    `no model has the operations ${names.join(', ')} together. Rename them to match one model (\`npx meldkit help check\` lists them), or check the history in code with your own model.`,
  )
}

export function modelOf(name: ModelName, history: History, initial?: unknown): Model<unknown> {
  const [, operations, create] = models[name]
  if (initial !== undefined && !operations.includes('write')) {
    usageError(`--initial is for registers; the model ${name} starts empty. Remove --initial.`)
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
