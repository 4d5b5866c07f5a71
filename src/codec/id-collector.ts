/** Finds the replica ids that occur in a state. */
import type { ReplicaId } from '../clocks/replica-id'
import type { Writer } from './format'
import { sizeWriter } from './size-writer'

/** Adds the replica ids that `write` writes to `ids`. Some types use keys such as `3@alice`, so those count too. */
export function collectIds(ids: Set<ReplicaId>, write: (writer: Writer) => void): void {
  const add = (id: ReplicaId): void => void ids.add(id)
  const skip = (): void => undefined
  const collector: Writer = Object.assign(sizeWriter(), {
    id: add,
    dot: add,
    gone: add,
    text: skip,
    value: skip,
    optional: skip,
    numbers: skip,
    key(of: unknown) {
      if (typeof of === 'string' && of.includes('@')) ids.add(of.slice(of.indexOf('@') + 1) as ReplicaId)
    },
  })
  write(collector)
}
