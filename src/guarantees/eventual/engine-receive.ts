/** Filters the changes from a stream like those of peers, and merges them. */

import type { CausalContext } from '../../clocks/causal-context'
import { highestOf, subtractContexts } from '../../clocks/causal-context'
import { authoredDots } from '../../clocks/initial-writer'
import type { ReplicaId } from '../../clocks/replica-id'
import { InvariantError } from '../../core/base/error'
import { type ChangeFilter, incomingOf } from '../../node/change-filter'
import type { DataClass } from '../../node/node-message'
import { classes } from '../../node/node-message'
import { hasDots } from '../../node/outbox/ledger'
import { merge } from '../../replica/merge'
import { type Delta, deltaOf } from '../../replica/replica'
import type { StoreContext } from '../../store/context'
import type { AnyCrdt } from '../../types/contract'
import type { StreamContent } from './engine-stream'

const andLater = ', and so are all later ones until this store restarts'

/**
 * Returns a function that applies a message: first the ids of rejected changes (`voids`), then its content. Forbidden
 * content is reported, and its writer is blocked if it has only one. The function throws only if the store is closed.
 */
export function streamReceiver(
  context: StoreContext,
  label: string,
  changeFilter: ChangeFilter | undefined,
  refused: (reason: string) => void,
): (content: StreamContent, voids?: Readonly<Record<DataClass, CausalContext>>) => void {
  const { plan } = context
  const forbidden = new Set<ReplicaId>()

  function reasonAgainst(of: DataClass, delta: Delta<AnyCrdt>, news: readonly ReplicaId[]): string | undefined {
    const { replica } = context.state()[of].sync
    const { id, seen } = replica
    if (highestOf(delta.seen, id) > highestOf(seen, id))
      return `A message has changes that ${id} never made. It is forged, or two stores use the same name.`
    const known = news.find(writer => forbidden.has(writer))
    if (known !== undefined) return `Changes of ${known} are rejected${andLater}.`

    const reason = changeFilter?.(incomingOf(of, label, plan[of], replica, merge(plan[of], deltaOf(replica), delta)))
    if (reason === undefined) return undefined
    // The change stays in the stream, and the writer's later changes would depend on it.
    const hasOneWriter = news.length === 1
    if (hasOneWriter) forbidden.add(news[0] as ReplicaId)
    return `Changes of ${news.join(', ')} are rejected${hasOneWriter ? andLater : ''}. ${reason}`
  }

  function take(of: DataClass, delta: Delta<AnyCrdt> | undefined, voids: CausalContext | undefined): void {
    const news = delta ? authoredDots(subtractContexts(delta.seen, context.state()[of].sync.replica.seen)).ids : []
    const reason = delta && news.length > 0 ? reasonAgainst(of, delta, news) : undefined
    if (reason !== undefined) {
      refused(reason)
      return
    }
    try {
      if (voids && hasDots(voids))
        context.take({ kind: 'relayed', notice: { kind: 'voids', of, dots: voids, version: delta } })
      if (delta && news.length > 0) context.take({ kind: 'join', of, delta })
    } catch (error) {
      if (!(error instanceof InvariantError) || error.code === 'closed') throw error
      refused(error.message)
    }
  }

  return (content, voids) => {
    for (const of of classes) take(of, content[of], voids?.[of])
  }
}
