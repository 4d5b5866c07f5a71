/** The models of Jepsen's workloads that only `--model` selects, because their operation names do not identify them. */

import { isRecord } from '../check/collections'
import { isOk, isRead } from '../check/history'
import { answerOf, illegal, type Model, sameValue, unsupported, valueText } from '../check/model'
import { inputOf, resultOf } from '../check/validation'
import { usageError } from './shell'

export function counterModel(initial: unknown = 0): Model<number> {
  if (!isWhole(initial)) usageError('the model counter needs a whole number as --initial.')
  return {
    name: 'counter',
    initial,
    step(sum, operation) {
      const { name, input } = operation
      if (isRead(operation)) return !isOk(operation) || (resultOf(operation) ?? 0) === sum ? sum : illegal
      if (name === 'add' && isWhole(input)) return sum + input
      return unsupported('counter', 'read, and add of a whole number', operation)
    },
    isRead,
  }
}

/** Sums of other numbers would depend on their order. */
const isWhole = (value: unknown): value is number => Number.isSafeInteger(value)

/** The state is true while the lock is held. An operation that returned false had no effect. */
export function mutexModel(): Model<boolean> {
  return {
    name: 'mutex',
    initial: false,
    step(isHeld, operation) {
      const acquires = operation.name === 'acquire'
      if (!acquires && operation.name !== 'release') return unsupported('mutex', 'acquire and release', operation)
      if (answerOf(operation) === false) return isHeld
      return isOk(operation) && acquires === isHeld ? illegal : acquires
    },
    isRead: operation => answerOf(operation) === false,
  }
}

interface Bag {
  /** As sorted JSON. */
  readonly values: readonly string[]
  /** How many of the values were taken by dequeues with an unknown result. */
  readonly taken: number
}

export function unorderedQueueModel(): Model<Bag> {
  const initial: Bag = { values: [], taken: 0 }
  return {
    name: 'unordered queue',
    initial,
    step({ values, taken }, operation) {
      if (operation.name === 'enqueue') return { values: [...values, valueText(inputOf(operation))].sort(), taken }
      if (operation.name !== 'dequeue') return unsupported('unordered queue', 'enqueue and dequeue', operation)
      const answer = resultOf(operation)
      if (taken === values.length) return (answer ?? null) === null ? initial : illegal
      if (answer === undefined) return { values, taken: taken + 1 }
      const at = values.indexOf(valueText(answer))
      return at < 0 ? illegal : { values: values.filter((_, other) => other !== at), taken }
    },
    isRead: () => false,
  }
}

type Balances = Readonly<Record<string, number>>

/** Balances may become negative. A transfer that returned false had no effect. */
export function bankModel(initial?: unknown): Model<Balances> {
  const start = fieldsOf(initial)
  if (Object.keys(start).length === 0 || !Object.values(start).every(isWhole)) {
    usageError(`the model bank needs the first balance of each account, such as --initial '{"0":100,"1":0}'.`)
  }
  return {
    name: 'bank',
    initial: start as Balances,
    step(balances, operation) {
      if (isRead(operation)) {
        return !isOk(operation) || sameValue(fieldsOf(resultOf(operation)), balances) ? balances : illegal
      }
      const { from, to, amount } = fieldsOf(operation.input)
      if (operation.name !== 'transfer' || !isWhole(amount) || from === undefined || to === undefined) {
        return unsupported('bank', 'read, and transfer with from, to and a whole amount', operation)
      }
      return answerOf(operation) === false ? balances : credited(credited(balances, from, -amount), to, amount)
    },
    isRead,
  }
}

function credited(balances: Balances, account: unknown, amount: number): Balances {
  const name = nameOf(account)
  if (!Object.hasOwn(balances, name)) usageError(`the account ${name} has no first balance. Add it to --initial.`)
  return { ...balances, [name]: (balances[name] as number) + amount }
}

const nameOf = (key: unknown): string => (typeof key === 'string' ? key.replace(/^:/, '') : valueText(key))

/** Strips the colons of keywords, and numbers the items of a list. */
function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  const entries = isRecord(value) || Array.isArray(value) ? Object.entries(value) : []
  return Object.fromEntries(entries.map(([key, field]) => [nameOf(key), field]))
}
