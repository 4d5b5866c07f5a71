/**
 * Infers the order of appends from the longest read of each list, of which every other read must be a prefix. A read
 * that fits no order is an anomaly at every isolation level.
 */

import { show } from '../../core/base/error'
import { isOk } from './history'
import { valueKey } from './register-history'
import {
  type Append,
  anomalyOf,
  itemText,
  type ListPart,
  type ListRead,
  named,
  type Transaction,
  type Transactions,
} from './transactions-history'
import type { Anomaly } from './verdict'

export interface ListOrder {
  readonly part: ListPart
  /** The values that were read, in order. */
  readonly versions: readonly Append[]
  /** Undefined if no read returned a value. */
  readonly longest: ListRead | undefined
  /** Committed values that were never read. They follow `versions`, in unknown order. */
  readonly unseen: readonly Append[]
}

export interface ListOrders {
  readonly orders: readonly ListOrder[]
  /** By transaction: true if it committed. An unknown one did if any of its appends was read. */
  readonly happened: readonly boolean[]
  readonly anomalies: readonly Anomaly[]
}

/** O(v) for v values in all reads. */
export function listOrders({ all, lists }: Transactions): ListOrders {
  const happened = all.map(({ operation }) => isOk(operation))
  const anomalies: Anomaly[] = []
  const read: Omit<ListOrder, 'unseen'>[] = []
  for (const part of lists) {
    const longest = longestOf(part.reads)
    const impossible = longest && impossibleList(part, longest)
    if (impossible !== undefined) {
      anomalies.push(impossible)
      continue
    }
    const versions = (longest?.list ?? []).map(value => part.appends.get(valueKey(value)) as Append)
    for (const [index, append] of versions.entries()) {
      append.index = index
      happened[append.by.at] = true
    }
    const odd = oddRead(part, versions, longest)
    if (odd !== undefined) anomalies.push(odd)
    read.push({ part, versions, longest })
  }
  const isUnseen = ({ index, by }: Append) => index === Infinity && happened[by.at] === true
  const orders = read.map(order => ({ ...order, unseen: [...order.part.appends.values()].filter(isUnseen) }))
  return { orders, happened, anomalies }
}

function longestOf(reads: readonly ListRead[]): ListRead | undefined {
  let longest: ListRead | undefined
  for (const read of reads) if (read.list.length > (longest?.list.length ?? 0)) longest = read
  return longest
}

/** Checks one read for values that were never appended, are duplicated, or break their transaction's order. */
function impossibleList(part: ListPart, read: ListRead): Anomaly | undefined {
  const seen = new Set<Append>()
  const counts = new Map<Transaction, number>()
  const reader = read.by
  for (const [index, value] of read.list.entries()) {
    const append = part.appends.get(valueKey(value))
    const what = `${itemText(part.key, value)}, which ${named(reader)} read`
    if (append === undefined) return unwritten(part, read, index)
    const writer = append.by
    if (seen.has(append)) return anomalyOf('duplicate', [writer, reader], `${what}, occurs twice.`)
    const count = counts.get(append.by) ?? 0
    if (append.nth !== count) {
      const why = `${what}, occurs without, or before, an earlier append by ${named(writer)}.`
      return anomalyOf('incompatible order', [writer, reader], why)
    }
    seen.add(append)
    counts.set(append.by, count + 1)
  }
  return
}

function unwritten({ key, appends, failed }: ListPart, { by, list }: ListRead, index: number): Anomaly {
  const reader = by
  const what = itemText(key, list[index])
  const loser = failed.get(valueKey(list[index]))
  if (loser === undefined) {
    return anomalyOf('value out of thin air', [reader], `${named(reader)} read ${what}, which was never appended.`)
  }
  const later = list.slice(index + 1).find(value => appends.has(valueKey(value)))
  const aborted = `${what}, appended by ${named(loser)}, which failed`
  if (later === undefined) return anomalyOf('G1a', [loser, reader], `${named(reader)} read ${aborted}.`)
  const next = (appends.get(valueKey(later)) as Append).by
  const why = `${named(next)} appended ${show(later)} after ${aborted}, as ${named(reader)} read.`
  return anomalyOf('dirty update', [loser, next, reader], why)
}

/** The first read that does not fit the order, or shows part of a transaction. */
function oddRead(part: ListPart, versions: readonly Append[], longest: ListRead | undefined): Anomaly | undefined {
  const values = (longest?.list ?? []).map(valueKey)
  for (const read of part.reads) {
    const differs = read.list.findIndex((value, index) => valueKey(value) !== values[index])
    if (differs >= 0) return impossibleList(part, read) ?? incompatible(part, read, longest as ListRead, differs)
    const odd = ownMissing(part, read) ?? intermediate(part, read, versions[read.list.length - 1])
    if (odd !== undefined) return odd
  }
  return
}

function incompatible({ key, appends }: ListPart, read: ListRead, longest: ListRead, index: number): Anomaly {
  const readers = [read, longest].map(({ by }) => by)
  const values = [read.list[index], longest.list[index]]
  const writers = values.map(value => (appends.get(valueKey(value)) as Append).by)
  const [a, b] = readers.map(named)
  const [ofA, ofB] = values.map(show)
  const why = `${a} read ${ofA} as value ${index + 1} of ${show(key)}, and ${b} read ${ofB} there.`
  return anomalyOf('incompatible order', [...readers, ...writers], why)
}

/** A transaction sees what it has appended, and not what it will append. */
function ownMissing({ key }: ListPart, { by, list, own, ownBefore }: ListRead): Anomaly | undefined {
  const wrong = own.find(({ nth, index }) => nth < ownBefore !== index < list.length)
  if (wrong === undefined) return
  const isMissing = wrong.nth < ownBefore
  const what = `${itemText(key, wrong.value)}, which it had ${isMissing ? 'appended before' : 'not appended yet'}`
  const why = `${named(by)} ${isMissing ? 'did not read' : 'read'} ${what}.`
  return anomalyOf('internal inconsistency', [by], why)
}

/** The last value that was read must be the last one that its transaction appended. */
function intermediate({ key }: ListPart, { by }: ListRead, last: Append | undefined): Anomaly | undefined {
  if (last === undefined || last.isLast || last.by === by) return
  const [writer, reader] = [named(last.by), named(by)]
  const why = `${reader} read ${itemText(key, last.value)} as the last value, but ${writer} appended more in the same transaction.`
  return anomalyOf('G1b', [last.by, by], why)
}
