/** The bytes of a ledger, in messages, records and exports. */

import type { ByteReader } from '../../codec/byte-reader'
import type { ByteWriter } from '../../codec/byte-writer'
import { readContext, writeContext } from '../../codec/replica-map'
import { emptyLedger, hasDots, type Ledger } from '../base/ledger'
import { readText } from './blobs'

export function writeLedger(head: ByteWriter, { voids, missing, missingElsewhere }: Ledger): void {
  writeContext(head, voids)
  writeContext(head, missingElsewhere)
  head.list([...missing], ([field, dots]) => {
    head.value(field)
    writeContext(head, dots)
  })
}

export function readLedger(head: ByteReader): Ledger {
  const voids = readContext(head)
  const missingElsewhere = readContext(head)
  const missing = new Map(head.list(() => [readText({ head }), readContext(head)] as const))
  return hasDots(voids) || hasDots(missingElsewhere) || missing.size > 0
    ? { voids, missing, missingElsewhere }
    : emptyLedger
}
