/**
 * Remembers which lost changes each returned row includes. A row does not show the writes that were made and removed
 * within them. So an older copy of it, or the author of such a write, would bring that write back.
 *
 * The record `returned/<class>` has this list. It is written with the ledger, and never sent.
 */

import { type CausalContext, contextsDisjoint, joinContexts } from '../../../clocks/causal-context'
import { memoByIdentity } from '../../../core/base/memo'
import { type Champ, champEach } from '../../../core/collections/champ'
import type { Delta } from '../../../replica/replica'
import { cellOf } from '../../../replica/settle'
import type { AnyCrdt } from '../../../types/contract'
import { heldDots, joinAll } from '../../base/held-dots'
import { commonDots } from '../../base/ledger'
import { ledgerIn, markDirty, serversOf, setDisk, setServers } from '../../kernel/outbox-context'
import { fieldsAcross } from '../../sync/core/leaf-fields'
import { checked, noLimits, opened, tryDecode } from '../../wire/blobs'
import { type Format, listOf, recordOf } from '../../wire/formats'
import { dots } from '../../wire/sync-codec'
import type { Confirmed } from '../common/field-join'
import { lostAnywhere, lostIn, withReturned } from '../common/returned-dots'
import type { Inbound } from '../common/settings'

/** These rows of a map include the changes with these dots. */
export interface RowVersion {
  readonly field: string
  readonly keys: readonly string[]
  readonly dots: CausalContext
}

/** The checksum seed of the record: `ret1` in ASCII. */
const mark = 0x72657431
/** The record keeps the latest rows, up to about this size. */
const bytesMax = 1024 * 1024

const text: Format<string> = { write: ({ head }, value) => head.value(value), read: ({ head }) => String(head.value()) }
const format = /* @__PURE__ */ listOf(/* @__PURE__ */ recordOf<RowVersion>({ field: text, keys: listOf(text), dots }))

const versionsIn = (record: Uint8Array | undefined): readonly RowVersion[] =>
  (record && tryDecode(() => opened(record, mark, format.read, noLimits))) ?? []

const rowName = (field: string, key: string): string => JSON.stringify([field, key])

const dotsByRow = /* @__PURE__ */ memoByIdentity((record: Uint8Array): ReadonlyMap<string, CausalContext> => {
  const rows = new Map<string, CausalContext>()
  for (const { field, keys, dots } of versionsIn(record)) {
    const withDots = memoByIdentity((earlier: CausalContext) => joinContexts(earlier, dots))
    for (const key of keys) rows.set(rowName(field, key), withDots(rows.get(rowName(field, key)) ?? dots))
  }
  return rows
})

/** Returns the lost changes that a row includes. */
export function versionOfRow({ context, of }: Inbound, field: string, key: string): CausalContext | undefined {
  const { rowVersions } = serversOf(context, of)
  return rowVersions && dotsByRow(rowVersions).get(rowName(field, key))
}

/** Marks the dots of a delta as returned, as far as its rows include them here already. */
export function withIncludedDots(inbound: Inbound, held: Confirmed, delta: Delta<AnyCrdt>): Confirmed {
  const { context, settings, of } = inbound
  if (serversOf(context, of).rowVersions === undefined) return held
  const included: CausalContext[] = []
  for (const { name, type, states } of fieldsAcross(settings[of].type, delta.state)) {
    const cellType = cellOf(type)
    if (cellType === undefined) continue
    champEach(states[0] as Champ<string, unknown>, (cell, key) => {
      const version = versionOfRow(inbound, name, key)
      if (version) included.push(commonDots(heldDots(cellType, cell), version))
    })
  }
  return { ...held, ledger: withReturned(held.ledger, commonDots(joinAll(included), lostAnywhere(held.ledger))) }
}

/** Adds versions to the record. The same step must install their rows, so that one write has both. */
export function keepRowVersions({ context, settings, of }: Inbound, added: readonly RowVersion[]): void {
  if (added.length === 0) return
  const earlier = versionsIn(serversOf(context, of).rowVersions).filter(
    ({ field, dots }) => !contextsDisjoint(dots, lostIn(ledgerIn(context, of), field)),
  )
  let bytes = 0
  const kept = [...added, ...earlier].flatMap(version => {
    bytes += version.dots.ids.join().length + 2 * version.dots.values.flat().length
    const keys = version.keys.filter(key => {
      bytes += key.length + 2
      return bytes <= bytesMax
    })
    return keys.length > 0 ? { ...version, keys } : []
  })
  const rowVersions = checked(mark, to => format.write(to, kept))
  setServers(context, of, { rowVersions })
  setDisk(context, of, { unsavedRowVersions: rowVersions })
  markDirty(context, settings[of], true)
}
