// The ledger: a flight's region pays the region where it lands for the gate. A payment changes two accounts at once, so
// it is kept in PostgreSQL, by a clerk for each region.

import { type OperationId, register, strong } from 'meldkit'
import { open, type Store, type StrongEngine } from 'meldkit/store'
import { type Region, regions } from '../regions'

/** Dollars for a gate. */
export const gateFee = 40

/** Balances in dollars. */
export type Balances = Readonly<Record<Region, number>>

/** The results of a run. */
export interface LedgerRun {
  /** The balances that follow from all fees. */
  readonly expected: Balances
  /** The actual balances at the end. */
  readonly found: Balances
  readonly payments: number
  /** The number of transactions whose outcome was unknown at first. */
  readonly resumed: number
  /** The number of atomic reads of all accounts, and the results that did not sum to zero. */
  readonly audits: number
  readonly unbalanced: readonly Balances[]
}

/** The clerks. */
export interface Ledger {
  /** To be called once for each flight that has a gate. */
  readonly charge: (from: Region, to: Region) => void
  /** Pays the outstanding fees, and reads the accounts. */
  readonly close: () => Promise<LedgerRun>
}

const accounts = { west: strong(register(0)), central: strong(register(0)), east: strong(register(0)) }

/** Opens the accounts, in an engine that can change several at once. */
export async function openLedger(engineFor: () => StrongEngine): Promise<Ledger> {
  const clerkOf = async (region: Region): Promise<Clerk> =>
    clerk(region, await open(accounts, { replica: region, store: 'ledger', engine: { strong: engineFor() } }))
  const clerks = await Promise.all(regions.map(clerkOf))
  const expected: Record<Region, number> = { west: 0, central: 0, east: 0 }
  let payments = 0
  const sum = (of: 'resumed' | 'audits') => clerks.reduce((total, each) => total + each.counts[of], 0)
  return {
    charge(from, to) {
      if (from === to) return
      payments++
      expected[from] -= gateFee
      expected[to] += gateFee
      clerks[regions.indexOf(from)]?.charge(to)
    },
    async close() {
      await Promise.all(clerks.map(each => each.done()))
      const found = await (clerks[0] as Clerk).balances()
      const unbalanced = clerks.flatMap(each => each.unbalanced)
      await Promise.all(clerks.map(each => each.close()))
      return { expected, found, payments, resumed: sum('resumed'), audits: sum('audits'), unbalanced }
    },
  }
}

interface Clerk {
  readonly charge: (to: Region) => void
  readonly done: () => Promise<void>
  readonly balances: () => Promise<Balances>
  readonly counts: { resumed: number; audits: number }
  readonly unbalanced: readonly Balances[]
  readonly close: () => Promise<void>
}

function clerk(from: Region, store: Store<typeof accounts>): Clerk {
  const counts = { resumed: 0, audits: 0 }
  const unbalanced: Balances[] = []
  let unpaid: readonly Region[] = []
  let working: Promise<void> | undefined

  /** Changes all accounts or none, and only once: an unknown outcome is resumed under the same operation id. */
  async function transact(change: (now: Balances) => Balances): Promise<Balances> {
    let operation: OperationId | undefined
    for (;;) {
      const outcome = await store.update(regions, change, { deadline: '2s', ...(operation && { operation }) })
      if (outcome.kind === 'ok') return outcome.value
      if (outcome.kind === 'unknown') {
        if (operation === undefined) counts.resumed++
        operation = outcome.operation
      }
      await pause(200)
    }
  }

  async function work(): Promise<void> {
    while (unpaid.length > 0) {
      const bill = unpaid
      unpaid = []
      const after = await transact(now => bill.reduce((held, to) => paid(held, from, to), now))
      counts.audits++
      if (after.west + after.central + after.east !== 0) unbalanced.push(after)
      // Fees that arrive meanwhile are batched into one payment.
      await pause(50)
    }
    working = undefined
  }
  return {
    counts,
    unbalanced,
    charge(to) {
      unpaid = [...unpaid, to]
      working ??= work()
    },
    done: async () => working,
    balances: () => transact(now => now),
    close: store.close,
  }
}

function paid(held: Balances, from: Region, to: Region): Balances {
  const after: Record<Region, number> = { ...held }
  after[from] -= gateFee
  after[to] += gateFee
  return after
}

const pause = (ms: number) => new Promise<void>(resolve => setTimeout(resolve, ms))
