/** Jobs that bring a replica up to date with one that it shares its history with. */
import type { MapShape } from '../peers/peer'
import { atMost, ratio } from './goal'
import { expectEqual, filled, type Job, type Measured, once, type Plan, scaled, timedStages } from './job'

const n = 100_000
const differences = [1, 10, 1_000]
const many = (count: number): string => `${count.toLocaleString('en')} ${count === 1 ? 'entry' : 'entries'}`

export const merge: Job = {
  name: 'merge',
  title: 'Merging map replicas',
  about:
    'Two new, synced replicas in one process hold 100,000 entries. One overwrites 1, then 10, then 1,000, one ' +
    'transaction each. The other merges it after each stage. Meldkit, json-joy, Automerge, TinyBase and the ' +
    'non-CRDTs merge values; the rest encode and apply a delta. A “decoded” replica shares no structure ' +
    'with the source.',
  shape: 'map',
  columns: differences.map(d => ({ id: `ms${d}`, title: many(d), unit: 'ms' })),
  goals: [
    ratio('ms1', 'yjs', 0.1, '1 entry: ≤0.1× Yjs'),
    ratio('ms10', 'yjs', 0.1, '10 entries: ≤0.1× Yjs'),
    ratio('ms1000', 'yjs', 0.4, '1,000 entries: ≤0.4× Yjs'),
  ],
  run({ map }, plan) {
    if (map === undefined) return
    const take = map.merge ?? viaBytes(map)
    return take && sync(map, plan, take, false)
  },
}

export const delta: Job = {
  name: 'delta',
  title: 'Sending map deltas',
  about:
    'Like `merge`, but the delta is computed, encoded, decoded and merged. ' +
    'Meldkit uses `diff`, or `changesSince` if “decoded”. Bytes are counted with new replicas for each stage. ' +
    'They include a request that grows with the document (TinyBase’s hashes).',
  shape: 'map',
  columns: [
    ...differences.map(d => ({ id: `ms${d}`, title: many(d), unit: 'ms' as const })),
    ...differences.map(d => ({ id: `bytes${d}`, title: many(d), unit: 'bytes' as const })),
  ],
  goals: [
    ratio('ms1', 'yjs', 0.5, '1 entry: time ≤0.5× Yjs'),
    ratio('ms10', 'yjs', 0.5, '10 entries: time ≤0.5× Yjs'),
    ratio('ms1000', 'yjs', 0.5, '1,000 entries: time ≤0.5× Yjs'),
    atMost('bytes1', 64, '1 entry: ≤64 bytes'),
    ratio('bytes1000', 'yjs', 1.3, '1,000 entries: bytes ≤1.3× Yjs'),
  ],
  run({ map }, plan) {
    const take = map && viaBytes(map)
    return take && sync(map, plan, take, true)
  },
}

type Take = (target: unknown, source: unknown, sent?: (bytes: number) => void) => unknown

function viaBytes({ since, apply, requestBytes }: MapShape<unknown>): Take | undefined {
  if (since === undefined || apply === undefined) return
  return (target, source, sent) => {
    const update = since(source, target)
    sent?.(update.length + (requestBytes?.(target) ?? 0))
    return apply(target, update)
  }
}

function sync(map: MapShape<unknown>, plan: Plan, take: Take, countsBytes: boolean): Measured | undefined {
  const { decode, fork } = map
  if (decode === undefined) return
  const size = scaled(plan, n)
  const stored = map.encode?.(filled(map, size)) as Uint8Array
  // A transaction on a document of this size takes Automerge so long that preparing the samples would take minutes.
  const atOnce = plan.peer === 'automerge'
  const keyOf = (number: number): string => `key${(number * 7919) % size}`
  const write = (source: unknown, numbers: readonly number[]): unknown =>
    atOnce
      ? map.setAll(source, { keys: numbers.map(keyOf), values: numbers })
      : numbers.reduce((doc: unknown, number) => map.set(doc, keyOf(number), number), source)
  let id = 1
  // Fresh for each sample, because a growing history would penalize some libraries.
  const pair = (): { source: unknown; target: unknown } => {
    const source = write(decode(stored, id++), [size])
    const target = fork?.(source, id++) ?? decode(stored, id++)
    return { source, target: take(target, source) }
  }
  const numbersOf = (wanted: number): readonly number[] =>
    Array.from({ length: Math.min(wanted, size - 1) }, (_, i) => size + wanted + i)
  const times = timedStages(() => {
    let { source, target } = pair()
    return differences.map(numbersOf).map(numbers =>
      once({
        prepare() {
          source = write(source, numbers)
        },
        work: () => take(target, source),
        check(merged) {
          target = merged
          for (const number of [numbers[0], numbers.at(-1)] as number[])
            expectEqual(map.get(merged, keyOf(number)), number, 'a new value')
        },
      }),
    )
  })
  const values: Record<string, number> = {}
  for (const [stage, wanted] of differences.entries()) {
    values[`ms${wanted}`] = times[stage] as number
    if (!countsBytes) continue
    // Some libraries send all earlier deletions again, so a stage would pay for those before it.
    const { source, target } = pair()
    take(target, write(source, numbersOf(wanted)), bytes => {
      values[`bytes${wanted}`] = bytes
    })
  }
  return { values, ...(atOnce && { note: 'overwrites in one transaction' }) }
}
