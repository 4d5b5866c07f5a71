/** Encodes the id of a request to a member, for both strong and quorum data. */
import { parseOperationId } from '../../core/base/operation-id'
import type { AskName } from '../node-message'
import type { BlobReader, BlobWriter } from './blobs'
import { readText, writeText } from './blobs'

export function isSameAsk(a: AskName, b: AskName): boolean {
  return a.operation === b.operation && a.attempt === b.attempt && a.call === b.call
}

export function writeName(to: BlobWriter, { operation, attempt, call }: AskName): void {
  writeText(to, operation)
  to.head.uint(attempt)
  to.head.uint(call)
}

export function readName(from: BlobReader): AskName {
  const text = readText(from)
  let operation: AskName['operation']
  try {
    operation = parseOperationId(text)
  } catch {
    return from.head.refuse('an operation id', text)
  }
  return { operation, attempt: from.head.uint(), call: from.head.uint() }
}
