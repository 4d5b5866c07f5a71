// Inspects the state and the requests of any kind of test node.

import { champGet } from 'meldkit'

/** A message of nodes that serve, or of test hosts. */
export type Body =
  | { readonly kind: 'ask'; readonly operation?: string; readonly run?: string; readonly ask: Asked }
  | { readonly kind: 'answer'; readonly operation?: string; readonly run?: string; readonly answer?: unknown }
  | { readonly kind: 'refusal'; readonly operation?: string; readonly run?: string; readonly answer?: undefined }

/** The properties of a request of any protocol. */
interface Asked {
  readonly kind?: string
  readonly epoch?: number
  readonly target?: string
  readonly stored?: { readonly version: { readonly seq: number; readonly writer: string } }
  readonly versioned?: { readonly version: readonly [number, string] }
}

export interface Running {
  readonly id: string
  /** Identifies this run. */
  readonly name: string
  readonly phase: string
  readonly conflicts: number | undefined
}

/** The observable state of a node. */
export interface Seen {
  readonly running: readonly Running[]
  readonly waiting: number
  readonly epoch: number
  readonly hints: number
  /** The version that the replica holds. */
  readonly version: readonly [number, string] | undefined
}

// biome-ignore lint/suspicious/noExplicitAny: nodes of all protocols are looked at, each has only some of this.
type Anything = any

export function seenOf(state: unknown): Seen {
  const node: Anything = (state as Anything).served ?? state
  const isServing = Array.isArray(node.running)
  const stored = replicaOf(node)
  return {
    running: runningOf(node, isServing),
    waiting: (isServing ? node.replica.answers : node.waiting).length,
    epoch: stored?.epoch ?? 0,
    hints: stored?.hints?.size ?? 0,
    version: versionOf(stored),
  }
}

function replicaOf(node: Anything): Anything {
  return Array.isArray(node.running) ? node.replica.stored : node.replica
}

function runningOf(node: Anything, isServing: boolean): readonly Running[] {
  const all: readonly (readonly [string, Anything])[] = isServing
    ? node.running.map((each: Anything) => [`${each.attempt}`, each])
    : Object.entries(node.running)
  return all.map(([name, each]) => {
    const state = each.state?.inner ?? each.state
    return { id: each.id ?? each.operation.id, name, phase: state?.phase ?? '', conflicts: state?.conflicts }
  })
}

function versionOf(stored: Anything): readonly [number, string] | undefined {
  const held = stored?.held?.version
  if (held !== undefined) return [held.seq, held.writer]
  return stored?.copies === undefined ? undefined : champGet<string, Anything>(stored.copies, 'x')?.version
}

export const phaseOf = ({ phase }: Running): string => (phase === 'query' || phase === 'prepare' ? 'first' : 'second')

/** The epoch that a node's replica has entered; 0 if it knows of none. */
export function epochOf(state: unknown): number {
  return replicaOf((state as Anything).served ?? state)?.epoch ?? 0
}

/** Classifies a store request by the state of the replica that receives it. */
export function askMet(
  { stored, versioned, target, epoch }: Asked,
  { version, epoch: own }: Seen,
  self: string,
): 'tie' | 'newer' | undefined {
  const offered = stored === undefined ? versioned?.version : ([stored.version.seq, stored.version.writer] as const)
  const isOther = target !== undefined && target !== self
  if (offered === undefined || version === undefined || isOther || (epoch ?? own) < own) return undefined
  if (offered[0] === version[0]) return offered[1] === version[1] ? undefined : 'tie'
  return offered[0] < version[0] ? 'newer' : undefined
}
