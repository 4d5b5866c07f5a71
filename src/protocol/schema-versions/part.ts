/**
 * The part that tracks schema versions. It records this node's version in the storage, and exchanges it with each peer.
 *
 * It runs before all other parts, so a description precedes the data that it describes, on disk and on each connection.
 */

import { once } from '../../core/base/memo'
import { champDelete, champGet, champSet, emptyChamp } from '../../core/collections/champ'
import { schemasWith, type Translator } from '../../types/versions/version-reader'
import { persist, send } from '../kernel/effects'
import type { Part, StepContext } from '../kernel/part'
import {
  type Description,
  descriptionMax,
  type KnownVersion,
  layoutOfAll,
  type PeerVersion,
  parseDescription,
  type SchemaState,
  withoutNames,
} from '../state/schema-state'
import { numbersOf } from '../storage/load'
import { checked, opened, readFlag, tryDecode } from '../wire/blobs'
import type { MessageCodec } from '../wire/node-message'

interface SchemaMessage {
  readonly to: 'schema'
  readonly text: string
  /** True if the sender does not know the receiver's version. */
  readonly isAsking: boolean
}

export const schemaCodec: MessageCodec<SchemaMessage> = {
  write({ head }, { text, isAsking }) {
    head.uint(Number(isAsking))
    head.value(text)
  },
  read(from) {
    const { head } = from
    const isAsking = readFlag(from)
    const text = head.value()
    return typeof text === 'string' && text.length <= descriptionMax
      ? { to: 'schema', text, isAsking }
      : head.refuse('the description of a schema', text)
  },
}

const recordMark = 0x73636865
/** Peers with one of the latest versions share its parsed form. */
const sharedMax = 16

/** Returns the record of the nth version that has opened a storage, from 1. */
export function schemaRecord(number: number, text: string): { readonly key: string; readonly value: Uint8Array } {
  return { key: `schema/${number}`, value: checked(recordMark, to => to.head.value(text)) }
}

/** Returns undefined for a damaged record. */
function storedText(bytes: Uint8Array | undefined): string | undefined {
  return bytes && tryDecode(() => opened(bytes, recordMark, from => String(from.head.value())))
}

export function schemaPart(
  description: Description,
  translator: () => Translator,
  isVolatile: boolean,
): Part<unknown, SchemaMessage> {
  const known = (text: string, of: Description): KnownVersion => {
    return { text, description: of, schemas: schemasWith([layoutOfAll(of)], translator, false) }
  }
  const own = known(JSON.stringify(description), description)
  const ofDisk = schemasWith([], translator)
  const ofSilent = schemasWith([], translator, false)
  const fresh: SchemaState = { own, stored: [], ofDisk, ofSilent, peers: emptyChamp(), translator }
  const firstRecord = once(() => schemaRecord(1, own.text))
  const shared = new Map<string, KnownVersion>()

  function versionOf(text: string): KnownVersion | undefined {
    if (text === own.text) return own
    const parsed = shared.has(text) ? undefined : parseDescription(text)
    if (parsed !== undefined) {
      if (shared.size >= sharedMax) shared.clear()
      shared.set(text, known(text, parsed))
    }
    return shared.get(text)
  }

  function setPeer(context: StepContext, name: string, peer: PeerVersion | undefined): void {
    const { schema = fresh } = context
    context.schema = { ...schema, peers: peer ? champSet(schema.peers, name, peer) : champDelete(schema.peers, name) }
  }
  const peerIn = ({ schema = fresh }: StepContext, name: string): PeerVersion | undefined =>
    champGet(schema.peers, name)

  function announce(context: StepContext, to: string, { hidden, version }: PeerVersion): void {
    // A client announces its whole schema, because its pending changes may touch fields that it can no longer read.
    const text =
      hidden.length === 0 || context.outbox.role === 'follower'
        ? own.text
        : JSON.stringify(withoutNames(description, hidden))
    send<SchemaMessage>(context, to, { to: 'schema', text, isAsking: version === undefined })
  }

  return {
    name: 'schema',
    codec: schemaCodec,
    start(context, { records, damaged, previous }) {
      const numbers = numbersOf('schema/', [...records.keys(), ...damaged])
      const found = numbers
        .flatMap(number => storedText(records.get(`schema/${number}`)) ?? [])
        .map(text => (text === own.text ? own.text : text))
      // The previous node may have loaded another database, whose pending changes are now saved here.
      const inherited = previous?.schema?.stored.filter(text => !found.includes(text)) ?? []
      const stored = found.concat(inherited)
      const reader = once(() =>
        schemasWith(stored.flatMap(text => parseDescription(text) ?? []).map(layoutOfAll), translator)(),
      )
      context.schema = stored.length === 0 ? fresh : { ...fresh, stored, ofDisk: reader }
      if (isVolatile) return
      let number = numbers.at(-1) ?? 0
      for (const text of stored.includes(own.text) ? inherited : [...inherited, own.text]) {
        const { key, value } = ++number === 1 && text === own.text ? firstRecord() : schemaRecord(number, text)
        persist(context, key, value)
      }
    },
    connected(context, { peer, hidden = fresh.stored }) {
      const met = { hidden, version: peerIn(context, peer)?.version }
      setPeer(context, peer, met)
      announce(context, peer, met)
    },
    disconnected(context, peer, isRenewed) {
      if (!isRenewed) setPeer(context, peer, undefined)
    },
    message(context, from, { text, isAsking }) {
      const peer = peerIn(context, from)
      const version = versionOf(text)
      if (version === undefined)
        context.effects.push({ kind: 'disconnect', peer: from, reason: 'The description of its schema is malformed.' })
      else if (peer !== undefined) setPeer(context, from, { hidden: peer.hidden, version })
      // The peer has seen a new connection where this node has not.
      if (isAsking && peer?.version !== undefined) announce(context, from, peer)
    },
  }
}
