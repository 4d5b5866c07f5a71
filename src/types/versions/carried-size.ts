/** Measures the carried fields inside a state. */
import { hasClass, heapPart, heapSize, isLink } from '../../core/base/heap-size'
import { memoByIdentity } from '../../core/base/memo'
import { isCarriedField } from '../carried'

/**
 * Estimates the memory of the carried fields in a state. It is cached by node, so a change costs only its new nodes.
 */
export function carriedSize(of: unknown): number {
  if (typeof of !== 'object' || of === null || ArrayBuffer.isView(of)) return 0
  if (isCarriedField(of)) return heapSize(of)
  return hasClass(of) && !Array.isArray(of) ? sizeOfNode(of) : sizeOfParts(of)
}

const sizeOfNode = /* @__PURE__ */ memoByIdentity((of: object): number =>
  heapPart in of ? carriedSize(of[heapPart]) : sizeOfParts(of),
)

function sizeOfParts(of: object): number {
  let bytes = 0
  if (Array.isArray(of)) for (const part of of) bytes += carriedSize(part)
  else for (const [name, part] of Object.entries(of)) if (!isLink(name)) bytes += carriedSize(part)
  return bytes
}
