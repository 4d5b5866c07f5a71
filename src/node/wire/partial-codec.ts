/**
 * What nodes say of fields that they lack as bytes: in messages, and as the record of a node.
 */

import type { ByteReader } from '../../core/codec/byte-reader'
import { byteReader } from '../../core/codec/byte-reader'
import type { ByteWriter } from '../../core/codec/byte-writer'
import { byteWriter } from '../../core/codec/byte-writer'
import type { PartialMessage } from '../node-message'
import type { PartialState } from '../replicated/partial-state'
import { readText } from './blobs'

/** The key of the record. Storages of nodes that get everything have none. */
export const partialRecord = 'partial'

/** How many fields or writers a message may name. */
const namesMax = 4096

type Lacking = Pick<PartialMessage, 'lacks' | 'writers'>

export function writePartial(head: ByteWriter, { isAnswer, lacks, writers }: PartialMessage): void {
  head.uint(isAnswer ? 1 : 0)
  writeLacking(head, { lacks, writers })
}

export function readPartial(head: ByteReader): PartialMessage {
  const flag = head.uint()
  if (flag > 1) head.refuse('0 or 1', flag)
  return { to: 'partial', isAnswer: flag === 1, ...readLacking(head) }
}

function writeLacking(head: ByteWriter, { lacks, writers }: Lacking): void {
  head.list(lacks, name => head.value(name))
  head.list(writers, ({ writer, without }) => {
    head.value(writer)
    head.list(without, name => head.value(name))
  })
}

function readLacking(head: ByteReader): Lacking {
  const names = (): readonly string[] =>
    bounded(
      head,
      head.list(() => readText({ head })),
    )
  return {
    lacks: names(),
    writers: bounded(
      head,
      head.list(() => ({ writer: readText({ head }), without: names() })),
    ),
  }
}

function bounded<Item>(head: ByteReader, list: readonly Item[]): readonly Item[] {
  return list.length > namesMax ? head.refuse(`at most ${namesMax} names`, list.length, 'limit') : list
}

/** The record of what a node lacks. */
export function encodePartial({ lacks, writers }: Pick<PartialState, 'lacks' | 'writers'>): Uint8Array {
  const head = byteWriter()
  writeLacking(head, { lacks, writers: Array.from(writers, ([writer, without]) => ({ writer, without })) })
  return head.done()
}

/** What the record says; nothing if there is none. */
export function readRecord(bytes: Uint8Array | undefined): Partial<Pick<PartialState, 'lacks' | 'writers'>> {
  if (bytes === undefined) return {}
  const head = byteReader(bytes, 0, bytes.length)
  const { lacks, writers } = readLacking(head)
  return { lacks, writers: new Map(writers.map(({ writer, without }) => [writer, without])) }
}
