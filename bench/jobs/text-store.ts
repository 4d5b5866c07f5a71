/** Jobs on the final text of a recorded session: its size, loading time and memory. */
import type { TextShape } from '../peers/peer'
import { atMost, only, ratio } from './goal'
import { expectEqual, type Job, median, needs, timed } from './job'
import { alone, expectText, noteOf, paperTrace, replay, textJob } from './text'
import type { Trace } from './traces'

export const textOpen: Job = {
  ...textJob,
  name: 'text-open',
  title: 'Storing and opening text',
  about:
    'Stores automerge-paper in each library’s densest format. A new replica decodes and reads it, then edits ' +
    'once. Only the histories of diamond-types, Loro and Automerge include deleted text. ' +
    'Meldkit opens the form without history, comparable to json-joy and Yjs.',
  columns: [
    { id: 'bytes', title: 'with history', unit: 'bytes' },
    { id: 'short', title: 'without', unit: 'bytes' },
    { id: 'read', title: 'open', unit: 'ms' },
    { id: 'ms', title: 'open and edit', unit: 'ms' },
  ],
  goals: [
    only('meldkit-text', atMost('short', 75_000, 'without history ≤75,000 bytes')),
    only('meldkit-text', atMost('bytes', 92_000, 'with history ≤92,000 bytes')),
    only('meldkit-text', ratio('ms', 'yjs', 0.05, 'open and edit ≤0.05× Yjs')),
    only('meldkit-text', ratio('ms', 'diamond-types', 1, 'open and edit faster than diamond-types')),
  ],
  run({ text }, plan) {
    const encode = text?.encode
    if (text === undefined || encode === undefined) return
    const all = paperTrace(plan)
    const { stored, sizes } = saved(text, all, encode)
    const values = {
      ...sizes,
      ...(text.decode &&
        needs(plan, 'ms') && { read: opening(text, stored, all, 0), ms: opening(text, stored, all, 1) }),
    }
    return { values, ...noteOf([text.note, all.note]) }
  },
}

/** A function of its own, so that the replica is not in memory when its bytes are opened. */
function saved(text: TextShape<unknown>, { patches }: Trace, encode: (doc: unknown) => Uint8Array) {
  const doc = replay(text, alone(text), patches)
  const short = text.encodeShort?.(doc)
  return {
    stored: new Uint8Array(short ?? encode(doc)),
    sizes: { bytes: (text.encodeDense ?? encode)(doc).length, ...(short && { short: short.length }) },
  }
}

/** Opens the text from its bytes, reads it, and edits it so many times. */
function opening(text: TextShape<unknown>, stored: Uint8Array, all: Trace, edits: 0 | 1): number {
  const decode = text.decode as NonNullable<typeof text.decode>
  let id = 2
  return timed({
    prepare: () => id++,
    work(id) {
      const doc = decode(stored, id)
      const read = text.view(doc)
      return { read, doc: edits > 0 ? text.splice(doc, read.length >> 1, 0, 'x') : doc }
    },
    check({ read, doc }) {
      expectEqual(read.length, all.end.length, 'the length of the text')
      const middle = read.length >> 1
      expectText(text, doc, edits > 0 ? `${all.end.slice(0, middle)}x${all.end.slice(middle)}` : all.end)
    },
  })
}

const every = 100
const samples = 3
/** A replay that takes more milliseconds than this is not repeated. */
const tooSlow = 2_500

export const textHeap: Job = {
  ...textJob,
  name: 'text-heap',
  title: 'Text memory',
  about:
    'Growth of the JavaScript heap and WASM memory after replaying automerge-paper. ' +
    `For “per version”, every ${every}th version is kept.`,
  columns: [
    { id: 'mb', title: 'text', unit: 'MB' },
    { id: 'kb', title: 'per version', unit: 'KB' },
  ],
  goals: [only('meldkit-text', atMost('mb', 4, '≤4 MB')), only('meldkit-text', atMost('kb', 4, 'per version ≤4 KB'))],
  run({ text }, plan) {
    if (text === undefined) return
    const all = paperTrace(plan)
    const plain = held(text, all, Number.POSITIVE_INFINITY)
    const values = { mb: plain.bytes / 2 ** 20 }
    const notes = [text.note, plain.note, all.note]
    if (!text.persistent || !needs(plan, 'kb')) return { values, ...noteOf(notes) }
    const { bytes, versions } = held(text, all, every)
    return { values: { ...values, kb: (bytes - plain.bytes) / versions / 2 ** 10 }, ...noteOf(notes) }
  },
}

/** The median growth of the memory, with every `nth` version kept beside the last. */
function held(text: TextShape<unknown>, trace: Trace, nth: number) {
  // The first replay also allocates compiled code, so it counts only for libraries too slow to repeat.
  const first = grown(text, trace, nth)
  if (first.ms > tooSlow) return { ...first, note: '1 sample' }
  const growths = Array.from({ length: samples }, () => grown(text, trace, nth).bytes)
  return { ...first, bytes: median(growths), note: undefined }
}

/** A separate function, so that one replay's objects are unreachable in the next. */
function grown(text: TextShape<unknown>, { patches, end }: Trace, nth: number) {
  const kept: unknown[] = []
  const before = memory()
  const start = performance.now()
  let doc = alone(text)
  for (const [number, [index, count, inserted]] of patches.entries()) {
    doc = text.splice(doc, index, count, inserted)
    if (number % nth === nth - 1) kept.push(doc)
  }
  const ms = performance.now() - start
  const bytes = memory() - before
  expectText(text, doc, end)
  return { bytes, ms, versions: kept.length }
}

function memory(): number {
  globalThis.gc?.()
  globalThis.gc?.()
  const { heapUsed, external } = process.memoryUsage()
  return heapUsed + external
}
