/**
 * Generates the data of many page views in seconds, without stores.
 *
 * Visitors within a group are sequential. The groups are concurrent, and are merged at the end.
 */
import { change, encode, lwwMap, merge, openStruct, pnCounter, type Replica, replica, replicaId, text } from 'meldkit'

const type = openStruct({ visits: pnCounter(), notes: text(), rows: lwwMap<number>() })
const causal = openStruct({})
type Data = Replica<typeof type>

/** A change copies the list of known writers, so one long sequence of visitors would take quadratic time. */
const groupSize = 500

/**
 * Returns the export of a store after some page views. With `isTyping`, each visitor also appended a character to the
 * text.
 */
export function visits(times: number, isTyping: boolean): Uint8Array {
  let groups: Data[] = []
  for (let made = 0; made < times; made += groupSize) groups.push(group(Math.min(groupSize, times - made), isTyping))
  while (groups.length > 1)
    groups = groups.flatMap((group, i) => {
      const next = groups[i + 1]
      if (i % 2 === 1) return []
      return [next === undefined ? group : merge(type, group, next)]
    })
  return exportOf(encode(type, groups[0] as Data))
}

function group(size: number, isTyping: boolean): Data {
  let data = replica(type, 'nobody')
  for (let i = 0; i < size; i++) {
    const now = Date.now()
    const incarnation = 2 * (1 + Math.floor(Math.random() * 2 ** 31))
    data = replica(type, replicaId(`browser-${crypto.randomUUID()}`, incarnation), data)
    ;[data] = change(type, data, ({ visits }) => visits.increment(), { now })
    if (isTyping) [data] = change(type, data, ({ notes }) => notes.insert(notes.length, 'x'), { now })
  }
  return data
}

/** The format of `store.export`: a header, the length of the eventual data, that data, and empty causal data. */
export function exportOf(eventual: Uint8Array): Uint8Array {
  const length = new Uint8Array(4)
  new DataView(length.buffer).setUint32(0, eventual.length)
  return Buffer.concat([Uint8Array.of(0x4d, 0x58, 1), length, eventual, encode(causal, replica(causal, 'nobody'))])
}
