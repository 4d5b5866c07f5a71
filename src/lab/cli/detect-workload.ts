/** Detects the keys and the model of a history. A guess could blame a correct system, so it asks for an option. */

import { isObject, isPair, unique } from '../check/collections'
import { type History, isOk, isRead, type Operation, operationText } from '../check/history'
import { sameValue, valueText } from '../check/model'
import { isReadName, isWriteName } from '../check/validation'
import { type ModelName, modelNames, models } from './checkers'
import { usageError } from './shell'

/** True if the values are `[key, value]` pairs. A written pair proves nothing, because a register can hold one. */
export function hasIndependentKeys(history: History): boolean {
  if (history.some(({ key, name }) => key !== '' || name === 'txn')) return false
  const keyed = history.find(operation => isKeyedCall(operation) || isKeyedCas(operation))
  if (keyed !== undefined && history.every(mayHaveKey)) return true
  const updatesFit = history.every(operation => isReadName(operation.name) || mayHaveKey(operation))
  const unclear = updatesFit ? (keyed ?? unclearRead(history)) : history.find(isKeyedCall)
  if (unclear === undefined) return false
  usageError(
    `cannot detect if the pair in "${shortText(unclear)}" is a key with a value, or one value. ` +
      'Pass --independent yes for [key value], or --independent no.',
  )
}

const mayHaveKey = ({ name, input }: Operation): boolean => isPair(input) && (name !== 'cas' || isPair(input[1]))

/** Finds a read that may have a key, in a history whose updates are all pairs. */
function unclearRead(history: History): Operation | undefined {
  // A collection of pairs cannot start with a plain key.
  if (history.some(({ name }) => name === 'add' || name === 'append')) {
    return readsOf(history).find(({ output }) => isPair(output) && !isPair(output[0]))
  }
  // Knossos copies the result of a read into its call. With one key, both readings agree.
  const keys = new Set(history.flatMap(({ input }) => (isPair(input) ? [valueText(input[0])] : [])))
  return keys.size > 1 ? history.find(({ name, input }) => isReadName(name) && isPair(input)) : undefined
}

/** Jepsen calls an operation without an argument as `[key nil]`. */
function isKeyedCall({ name, input }: Operation): boolean {
  return name !== 'cas' && !isWriteName(name) && isPair(input) && input[1] === null
}

/** In a register of pairs, a `cas` would expect a pair or nil. */
function isKeyedCas({ name, input }: Operation): boolean {
  return name === 'cas' && isPair(input) && typeof input[0] !== 'object' && isPair(input[1])
}

/** The other models must be named. */
const detectable: readonly ModelName[] = ['register', 'cas', 'set', 'queue', 'kv', 'list-append']

/** Returns the first model that supports all operations, if their values fit it too. */
export function fittingModel(history: History, initial: unknown): ModelName {
  const names = unique(history.map(({ name }) => name))
  if (names.includes('txn')) {
    usageError(
      'transactions are checked with --guarantee strict-serializable, ' +
        'serializable, snapshot-isolation or read-committed.',
    )
  }
  const [model] = candidates(history)
  if (model === undefined) {
    usageError(
      `no model has the operations ${names.join(', ')} together. Rename them to match one --model ` +
        '(`npx meldkit help check` lists them), or check the history in code with your own model.',
    )
  }
  if (!detectable.includes(model)) askForModel(history, `the names ${names.join(', ')} can have several meanings`)
  const doubt = model === 'register' || model === 'cas' ? registerDoubt(history, initial) : listDoubt(history, model)
  return doubt === undefined ? model : askForModel(history, doubt)
}

function candidates(history: History): readonly ModelName[] {
  return modelNames.filter(model => history.every(({ name }) => models[model][1].includes(name)))
}

export function askForModel(history: History, doubt: string): never {
  const options = candidates(history).map(model => `--model ${model}`)
  usageError(
    `cannot detect the model, because ${doubt}. Pass ${options.join(' or ')} ` +
      '(`npx meldkit help check` defines them), or check the history in code with your own model.',
  )
}

/** Returns the reads with a result other than null, which fits every model. */
function readsOf(history: History): History {
  return history.filter(operation => isRead(operation) && isOk(operation) && (operation.output ?? null) !== null)
}

function registerDoubt(history: History, initial: unknown): string | undefined {
  const cas = history.find(one => one.name === 'cas' && isOk(one) && !isAnswer(one.output))
  if (cas !== undefined) return `"${shortText(cas)}" returns neither true nor false`
  const values = history.flatMap(({ name, input }) => (name === 'read' ? [] : name === 'cas' ? input : [input]))
  // The checker has a better message for a missing input.
  if (values.includes(undefined)) return undefined
  const shapes = new Set((initial === undefined ? values : [initial, ...values]).map(shapeOf))
  const reads = readsOf(history)
  const [read] = reads
  if (read === undefined || reads.some(({ output }) => shapes.has(shapeOf(output)))) return undefined
  return `neither a write nor --initial has a value like that of "${shortText(read)}"`
}

const isAnswer = (output: unknown): boolean => output === undefined || typeof output === 'boolean'
const shapeOf = (value: unknown): string => (Array.isArray(value) ? 'list' : isObject(value) ? 'map' : 'atom')

function listDoubt(history: History, model: ModelName): string | undefined {
  const reads = readsOf(history)
  const odd = reads.find(({ output }) => !Array.isArray(output))
  if (odd !== undefined) return `"${shortText(odd)}" does not return a list`
  if (model !== 'set') return undefined
  const adds = history.filter(({ name, outcome }) => name === 'add' && outcome !== 'failed')
  if (!hasDuplicates(adds.map(({ key, input }) => [key, input]))) return undefined
  const bag = reads.find(({ output }) => hasDuplicates(output as unknown[]))
  return bag && `elements are added twice, and "${shortText(bag)}" returns duplicates`
}

const hasDuplicates = (values: readonly unknown[]): boolean => new Set(values.map(valueText)).size < values.length

/** Throws if a read has an argument that may select a part of the object, which would explain a violation. */
export function requirePlainReads(history: History): void {
  const read = history.find(
    one => isReadName(one.name) && isOk(one) && isObject(one.input) && !sameValue(one.input, one.output),
  )
  if (read !== undefined) askForModel(history, `"${shortText(read)}" has an argument that the models ignore`)
}

function shortText(operation: Operation): string {
  const text = operationText(operation)
  return text.length > 120 ? `${text.slice(0, 80)}…${text.slice(-39)}` : text
}
