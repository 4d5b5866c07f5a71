/** Finds the messages of clients that write, and the encoded data in them. */

import { isBytes } from '../codec/byte-values'
import { DecodeError, type FreeHeap } from '../codec/format'
import { InvariantError } from '../core/base/error'
import type { ActionsMessage } from '../guarantees/actions/messages'
import type { QuorumMessage } from '../guarantees/quorum/codec'
import { copiesOf } from '../guarantees/quorum/copy'
import { readKeys } from '../guarantees/row-log/patch'
import { LogTail, ownTail, RowLog } from '../guarantees/row-log/row-log'
import { isPlainType } from '../guarantees/strong/register/register-value'
import { rowOf, type StrongMessage, stateIn } from '../guarantees/strong/wire/messages'
import type { WeakMessage } from '../guarantees/weak/codec'
import { schemasOf } from '../protocol/state/schema-state'
import { anyRoom, limitsOf } from '../protocol/sync/core/item-size'
import { readBlobs } from '../protocol/wire/blobs'
import type { ClassMessage, NodeMessage } from '../protocol/wire/node-message'
import type { OutboxMessage } from '../protocol/wire/outbox-messages'
import type { StoreContext } from '../runtime/context'

type Message = ClassMessage | OutboxMessage | StrongMessage | QuorumMessage | WeakMessage | ActionsMessage

/** Returns true if a message can add data to a room. */
export function isWrite(given: NodeMessage): boolean {
  const message = given as Message
  switch (message.to) {
    case 'eventual':
    case 'causal':
      return ['changes', 'fragment', 'part', 'answer'].includes(message.sync.kind)
    case 'outbox':
      return 'bytes' in message.body
    case 'strong':
      // A read also proposes a state, but records no operation in it.
      return (message.kind === 'rows ask' ? message.write : rowOf(stateIn(message), message.name)) !== undefined
    case 'quorum':
      return message.kind === 'write' || message.kind === 'repair'
    case 'weak':
      return message.news.some(({ slots }) => slots.some(({ content }) => content !== undefined))
    case 'actions':
      return message.ask !== undefined && message.ask.mode !== 'look'
    default:
      return false
  }
}

/** Data of a strong or quorum field that a message carries as bytes. */
export interface Encoded {
  readonly name: string
  readonly form: 'copy' | 'entry' | 'patch'
  readonly bytes: Uint8Array
}

export function encodedIn(given: NodeMessage): readonly Encoded[] {
  const message = given as Message
  if (message.to === 'quorum' && (message.kind === 'write' || message.kind === 'repair'))
    return ('copy' in message ? [message.copy] : message.copies).map(bytes => ({
      name: message.key,
      form: 'copy',
      bytes,
    }))
  if (message.to !== 'strong' || !isWrite(given)) return []
  const entries = message.kind === 'rows ask' ? message.write?.entries : stateIn(message)?.value
  return Object.entries(entries ?? {}).flatMap(([name, entry]): Encoded[] => {
    const patchesOf = ({ patches }: LogTail): Encoded[] => patches.map(bytes => ({ name, form: 'patch', bytes }))
    if (entry instanceof RowLog) return [{ name, form: 'entry', bytes: entry.snapshot }, ...patchesOf(ownTail(entry))]
    if (entry instanceof LogTail) return patchesOf(entry)
    return isBytes(entry) ? [{ name, form: 'entry', bytes: entry }] : []
  })
}

/**
 * Decodes data within the free heap, and discards it. Returns the number of bytes that it could not read, such as
 * those of another type. Throws `DecodeError` if the data does not fit.
 */
export function decodeOnTrial(
  context: StoreContext,
  from: string,
  encoded: readonly Encoded[],
  heap: FreeHeap,
): number {
  const limits = limitsOf({ limits: { ...context.options.limits, heap }, room: anyRoom })
  const schemas = schemasOf(context.state(), from)
  let unreadBytes = 0
  for (const { name, form, bytes } of encoded) {
    const type = context.plan.agreed.find(field => field.name === name)?.type
    // A server never decodes the bytes in a strong register, or a strong field that it does not declare.
    if (form !== 'copy' && (type === undefined || isPlainType(type))) continue
    limits.memory?.field(name)
    try {
      const replica = form === 'patch' ? readBlobs(bytes, limits, patch => readKeys(patch) && patch.blob()) : bytes
      if (type === undefined) unreadBytes += bytes.length
      else copiesOf(type).decode(replica, limits, schemas)
    } catch (error) {
      const isUnreadable = error instanceof DecodeError ? error.code !== 'limit' : error instanceof InvariantError
      if (!isUnreadable) throw error
      unreadBytes += bytes.length
    }
  }
  return unreadBytes
}
