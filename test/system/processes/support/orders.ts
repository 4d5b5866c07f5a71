// The messages between the parent and its child processes, and their schema.

import { addWinsSet, causal, eventual, lwwMap, pnCounter, register, strong, text } from 'meldkit'

/** Registers for compare-and-set; each round takes another, so that its history stays short. */
export const registers = ['r0', 'r1', 'r2', 'r3', 'r4', 'r5'] as const

export const schema = {
  hits: eventual(pnCounter()),
  items: eventual(addWinsSet<number>()),
  twins: eventual(addWinsSet<number>()),
  marks: eventual(lwwMap<number>()),
  log: causal(addWinsSet<string>()),
  notes: causal(text()),
  r0: strong(register(0)),
  r1: strong(register(0)),
  r2: strong(register(0)),
  r3: strong(register(0)),
  r4: strong(register(0)),
  r5: strong(register(0)),
  count: strong(pnCounter()),
  left: strong(register(0), { group: 'bank' }),
  right: strong(register(0), { group: 'bank' }),
}

export interface WorkerConfig {
  readonly name: string
  readonly members: readonly string[]
  readonly folder: string
  /** The proxy addresses of the peers. */
  readonly ways: readonly string[]
  /** True for a storage that acknowledges writes too early. */
  readonly isLying: boolean
}

/** A change of eventual or causal data. `number` is unique in the run. */
export type LocalOrder =
  | { readonly do: 'add'; readonly number: number }
  | { readonly do: 'note'; readonly number: number; readonly at: number }

export type StrongOrder =
  | { readonly do: 'read' | 'increment'; readonly key: string }
  | { readonly do: 'write'; readonly key: string; readonly value: number }
  | { readonly do: 'cas'; readonly key: string; readonly from: number; readonly to: number }
  | {
      readonly do: 'members'
      readonly key: 'members'
      readonly add: readonly string[]
      readonly remove: readonly string[]
    }

export type Order = (LocalOrder | StrongOrder | { readonly do: 'show' }) & { readonly id: number }

/** The number of log entries seen, by writer instance. */
export type Seen = Readonly<Record<string, number>>

export interface Shown {
  /** The hash of the canonical encoding of all local data. */
  readonly hash: string
  readonly items: readonly number[]
  readonly notes: readonly number[]
  readonly hits: number
  readonly status: string
}

export type Report =
  | { readonly kind: 'open'; readonly port: number; readonly session: string }
  | { readonly kind: 'made'; readonly id: number; readonly dot?: readonly [string, number]; readonly seen?: Seen }
  /** A change that was made is on this disk, or on those of a majority. */
  | { readonly kind: 'safe'; readonly number: number; readonly level: 'saved' | 'majority' }
  | {
      readonly kind: 'answered'
      readonly id: number
      readonly outcome: 'ok' | 'failed' | 'unknown'
      readonly value?: unknown
      readonly reason?: string
    }
  | { readonly kind: 'shown'; readonly id: number; readonly shown: Shown }
  /** A violated invariant. */
  | { readonly kind: 'wrong'; readonly text: string }
