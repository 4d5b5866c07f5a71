// For each guarantee with local reads: how a simulated client writes and reads, and when it must wait.

import {
  encode,
  type Json,
  lwwRegister,
  type OperationId,
  operationIdParts,
  type SessionToken,
  struct,
  versionOf,
} from 'meldkit'
import { ageIn } from '../../../../src/guarantees/bounded/age'
import { missingIn, tokenIn } from '../../../../src/guarantees/session/frontier'
import type { FieldState } from '../../../../src/guarantees/weak/state'
import { shownOf } from '../../../../src/guarantees/weak/state'
import type { DataClass } from '../../../../src/protocol/base/data-class'
import { receiptIn } from '../../../../src/protocol/status'
import type { NodeOptions, NodeRequest, NodeState } from '../../../protocol/support/full-node'

/** All guarantees share one type, so that they differ only in their promise. */
export const Last = struct({ last: lwwRegister<number | null>(null) })

export type Policy = 'weak' | 'eventual' | 'causal' | 'session' | 'bounded'

export interface Now {
  readonly wallMs: number
  readonly monotonicMs: number
}

/** A node's version vector. */
export type Seen = Readonly<Record<string, number>>

/** Data of one guarantee. */
export interface ClientData {
  readonly options: Pick<NodeOptions<typeof Last, typeof Last>, 'weak' | 'bounds'>
  write(value: number): NodeRequest<typeof Last, typeof Last>
  seen(state: NodeState, now: Now): Seen
  /** Returns a node's data in canonical form. */
  bytes(state: NodeState, now: Now): string | Uint8Array
  /** The dot of what this node has just written. */
  dot(state: NodeState, written: OperationId | undefined): readonly [string, number]
  isSaved(state: NodeState, written: OperationId | undefined): boolean
  /** Each returns false if the client must wait. */
  mayRead(state: NodeState, token: SessionToken | undefined, now: Now): boolean
  mayWrite(state: NodeState, token: SessionToken | undefined): boolean
  /** Returns the client's next session token. */
  token?(state: NodeState, given: SessionToken | undefined, isWrite: boolean): SessionToken
}

/** The bound of bounded data. */
export const boundMs = 100

function classData(of: DataClass): ClientData {
  return {
    options: {},
    write: value => ({ kind: 'change', of, recipe: edit => edit.last.set(value) }),
    seen(state) {
      const { ids, values } = versionOf(state[of].sync.replica.seen)
      return Object.fromEntries(ids.map((id, i) => [id, values[i] as number]))
    },
    bytes: state => encode(Last, state[of].sync.replica as never),
    dot(_, written) {
      const { replica, number } = operationIdParts(written as OperationId)
      return [replica, number]
    },
    isSaved: (state, written) => receiptIn(state, written as OperationId).isSaved,
    mayRead: () => true,
    mayWrite: () => true,
  }
}

/** Each writer has one value, which replaces its earlier ones. Its timestamp serves as the counter. */
const weakData: ClientData = {
  ...classData('eventual'),
  options: { weak: [{ name: 'here', expireMs: 400, gatherMs: 5, isRepeated: true, writersMax: 100 }] },
  write: value => ({ kind: 'say', datum: 'here', content: value as Json }),
  seen: (state, now) => Object.fromEntries(shown(state, now).map(({ writer, stamp }) => [writer, stamp])),
  bytes: (state, now) => JSON.stringify(shown(state, now)),
  dot(state) {
    const own = shown(state, { wallMs: 0, monotonicMs: 0 }).find(({ writer }) => writer === state.self)
    return [state.self, own?.stamp as number]
  },
  isSaved: () => true,
}

const shown = ({ weak }: NodeState, { monotonicMs }: Now) => shownOf(weak.data[0] as FieldState, monotonicMs).slots

export const clientData: { readonly [P in Policy]: ClientData } = {
  weak: weakData,
  eventual: classData('eventual'),
  causal: classData('causal'),
  session: {
    ...classData('causal'),
    mayRead: (state, token) => token === undefined || missingIn(state, token) === 0,
    mayWrite: (state, token) => token === undefined || missingIn(state, token) === 0,
    token: tokenIn,
  },
  bounded: {
    ...classData('causal'),
    options: { bounds: { causal: boundMs } },
    mayRead: (state, _, now) => (ageIn(state, 'causal', now) ?? Number.POSITIVE_INFINITY) <= boundMs,
  },
}
