// The writes of a replica: batches for the board and the log, and gate bookings.

import { failed, type Outcome } from 'meldkit'
import type { AskOptions, Receipt } from 'meldkit/store'
import type { Batch, GateTask } from './messages'
import { logLine, note, perform, rules } from './operations'
import type { RegionOf } from './regions'
import type { Flights } from './schema'

/**
 * Writes what is missing of a batch: the board in one transaction, the log in another, each with the batch's number.
 */
export async function writeBatch(
  store: Flights,
  { number, tasks }: Batch,
  regionOf: RegionOf,
  lateMinutes = rules.lateMinutes,
): Promise<readonly string[]> {
  const receipts: Receipt[] = []
  if (!store.onBoard.value.has(number)) {
    receipts.push(
      store.transaction('eventual', edit => {
        for (const task of tasks) perform(task, edit, () => store.value, regionOf)
        edit.onBoard.add(number)
      }),
    )
  }
  const lines = tasks.flatMap(task => logLine(task, lateMinutes) ?? [])
  if (lines.length > 0 && !store.inLog.value.has(number)) {
    receipts.push(
      store.transaction('causal', edit => {
        for (const line of lines) note(edit.log, line)
        edit.inLog.add(number)
      }),
    )
  }
  await Promise.all(receipts.map(receipt => receipt.reached('saved')))
  return receipts.flatMap(receipt => receipt.operation ?? [])
}

/** Assigns a gate that is free, or releases the one that the flight holds. Repeating it changes nothing more. */
export async function changeGate(
  store: Flights,
  { gate, flight, isLeaving }: GateTask,
  options?: AskOptions,
): Promise<Outcome<number>> {
  const register = store[`gate ${gate}`]
  if (register === undefined) return failed(`There is no gate ${gate}.`)
  return register.update(holder => {
    if (isLeaving) return holder === flight ? -flight : holder
    return holder <= 0 ? flight : holder
  }, options)
}
