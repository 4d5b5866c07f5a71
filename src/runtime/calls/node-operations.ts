/** Passes operations to a store's node, and receives its replies. */

import { failed, type OperationId, operationId, unknown } from '../../core/base/outcome'
import type { NodeRequest } from '../../protocol/kernel/node-event'
import type { StoreContext } from '../context'
import { soon } from '../platform'
import { notStarted } from '../waiters'
import type { Attempt, Reply, Started } from './round'

export interface OperationKind {
  /** True if it changes nothing, so that its outcome is never `unknown`. */
  readonly isRead: boolean
  /** True if it is submitted again after the node has restarted. */
  readonly isQueued: boolean
}

/** Receives the node's reply for one caller. */
interface Slot extends OperationKind {
  readonly operation: OperationId
  readonly request: NodeRequest
  readonly resolve: (outcome: Reply) => void
  outcome: Reply | undefined
}

export class NodeOperations {
  readonly #store: StoreContext
  /** The operations that the node has. */
  readonly #slots = new Map<OperationId, readonly Slot[]>()
  #asked = 0
  #unknowns = 0

  constructor(store: StoreContext) {
    this.#store = store
  }

  start(untimed: NodeRequest, attempt: Attempt, { isRead, isQueued }: OperationKind): Started {
    const { isRetry, deadlineAtMs, answerByMs } = attempt
    const { self, life } = this.#store.state()
    // A register remembers one result per writer. After an unknown outcome a new writer id is used, so a retry still
    // finds that result.
    const operation = attempt.operation ?? operationId(`${self}:${life + this.#unknowns}`, ++this.#asked)
    const request = deadlineAtMs === undefined ? untimed : { ...untimed, deadlineAtMs, answerByMs }
    let resolve!: Slot['resolve']
    const outcome = new Promise<Reply>(given => (resolve = given))
    const slot: Slot = { operation, request, isRead, isQueued, resolve, outcome: undefined }
    this.#slots.set(operation, [...(this.#slots.get(operation) ?? []), slot])
    let isAsked = false
    soon(() => {
      isAsked = true
      if (slot.outcome === undefined) this.#store.currentNode().shell.ask(operation, request, isRetry)
    })
    const stop = (reason: string): Reply =>
      slot.outcome ??
      this.#resolve(
        slot,
        isAsked ? this.#cancel(slot, reason) : notStarted(isRetry && !isRead ? operation : undefined, reason),
      )
    return { operation, outcome, stop }
  }

  replied(operation: OperationId, outcome: Reply): void {
    for (const slot of this.#slots.get(operation) ?? []) this.#resolve(slot, outcome)
  }

  /** The node was replaced, and answers nothing more. */
  restarted(reason: string): void {
    for (const slot of [...this.#slots.values()].flat()) {
      const { operation, request, isRead, isQueued } = slot
      if (isQueued) this.#store.currentNode().shell.ask(operation, request, true)
      else this.#resolve(slot, isRead ? failed(reason) : unknown(operation, reason))
    }
  }

  #resolve(slot: Slot, outcome: Reply): Reply {
    slot.outcome = outcome
    slot.resolve(outcome)
    if (outcome.kind === 'unknown') this.#unknowns++
    const others = this.#slots.get(slot.operation)?.filter(other => other !== slot) ?? []
    if (others.length === 0) this.#slots.delete(slot.operation)
    else this.#slots.set(slot.operation, others)
    return outcome
  }

  /** An abandoned operation would block later ones on its field, and could apply twice if it is retried elsewhere. */
  #cancel({ operation, request: { kind }, isRead }: Slot, reason: string): Reply {
    const open = isRead ? failed(reason) : unknown(operation, reason)
    if (kind === 'members' || this.#slots.get(operation)?.length !== 1) return open
    const request = { kind: 'end', of: operation } as const
    const { shell } = this.#store.currentNode()
    try {
      return shell.request(request)?.kind === 'failed' ? failed(reason) : open
    } catch {
      // The step has thrown, or the signal was aborted inside a change callback, while the node is busy.
      shell.insist(operation, request)
      return open
    }
  }
}
