/** Two replicas edit a text concurrently, and receive each other's edits in the recorded order. */
import type { TextShape } from '../peers/peer'
import { affordableShare } from './affordable'
import { expectEqual, type Job, timed } from './job'
import { expectText, noteOf, textJob } from './text'
import { type LiveTrace, liveTrace } from './traces'

interface Session {
  readonly docs: unknown[]
  readonly updates: Uint8Array[]
}

export const textLive: Job = {
  ...textJob,
  name: 'text-live',
  title: 'Recorded collaboration',
  about:
    'Replays friendsforever: two writers, 26,078 edits, 2,258 merges. Each replica applies the updates that its ' +
    'writer had seen, edits, and encodes the update. Finally both catch up. ' +
    'Then a new replica applies all updates one by one.',
  columns: [
    { id: 'live', title: 'live', unit: 'ms' },
    { id: 'fresh', title: 'new replica', unit: 'ms' },
    { id: 'updates', title: 'all updates', unit: 'bytes' },
    { id: 'bytes', title: 'stored', unit: 'bytes' },
  ],
  goals: [],
  run({ text }, plan) {
    const { edit, apply } = text ?? {}
    // The recording has only the final text, so a partial replay could not be checked.
    const all = plan.scale === 1 ? liveTrace('friendsforever') : undefined
    if (text === undefined || edit === undefined || apply === undefined || all === undefined) return
    const { ms: live, docs, updates, end } = asRecorded(text, all)
    const countOf = (share: number): number => Math.ceil(updates.length * share)
    const count = countOf(affordableShare(share => updates.slice(0, countOf(share)).reduce(apply, text.create(9))))
    const some = updates.slice(0, count)
    const isAll = count === updates.length
    const fresh = timed({
      prepare: () => text.create(9),
      work: doc => some.reduce(apply, doc),
      check: doc =>
        isAll ? expectText(text, doc, end) : expectEqual(text.view(doc).length, lengthAfter(all, count), 'the length'),
    })
    const counts = [count, updates.length].map(count => count.toLocaleString('en'))
    return {
      values: {
        live,
        fresh: (fresh * updates.length) / count,
        updates: updates.reduce((sum, { length }) => sum + length, 0),
        bytes: (text.encodeDense ?? text.encode)?.(docs[0]).length ?? Number.NaN,
      },
      ...noteOf([
        text.note,
        end === all.end ? undefined : 'the final order differs',
        isAll ? undefined : `new replica: ${counts.join(' of ')} updates, scaled`,
      ]),
    }
  },
}

/** No character of the recording is deleted twice. */
const lengthAfter = ({ edits }: LiveTrace, count: number): number =>
  edits
    .slice(0, count)
    .flatMap(({ patches }) => patches)
    .reduce((length, [, deleted, inserted]) => length - deleted + inserted.length, 0)

/**
 * At one position both writers inserted at the same time, and their ids decide which insert comes first. This measures
 * with the ids that give the recorded text, if any do. It tries the likelier ones first, since one replay can take
 * minutes.
 */
function asRecorded(text: TextShape<unknown>, all: LiveTrace): MeasuredSession {
  const ids = isFirstIdFirst(text) ? [1, 2] : [2, 1]
  const first = measured(text, all, ids)
  if (first.end === all.end) return first
  const second = measured(text, all, ids.toReversed())
  return second.end === all.end ? second : first
}

function isFirstIdFirst(text: TextShape<unknown>): boolean {
  const tie: LiveTrace = {
    writers: 2,
    edits: [
      { writer: 0, receives: [], patches: [[0, 0, '()']] },
      { writer: 0, receives: [], patches: [[1, 0, 'a']] },
      { writer: 1, receives: [0], patches: [[1, 0, 'b']] },
    ],
    rest: [[2], [1]],
    end: '(ab)',
  }
  return text.view(replayLive(text, tie, [1, 2]).docs[0]) === tie.end
}

type MeasuredSession = Session & { readonly ms: number; readonly end: string }

function measured(text: TextShape<unknown>, all: LiveTrace, ids: readonly number[]): MeasuredSession {
  let last: Session | undefined
  let end: string | undefined
  const ms = timed({
    prepare: () => undefined,
    work: () => replayLive(text, all, ids),
    check(session) {
      end ??= text.view(session.docs[0])
      expectEqual(end.length, all.end.length, 'the length of the text')
      for (const doc of session.docs) expectText(text, doc, end)
      last = session
    },
  })
  return { ...(last as Session), ms, end: end as string }
}

function replayLive(text: TextShape<unknown>, { edits, rest }: LiveTrace, ids: readonly number[]): Session {
  const apply = text.apply as NonNullable<typeof text.apply>
  const docs = ids.map(id => text.create(id))
  const updates: Uint8Array[] = []
  for (const { writer, receives, patches } of edits) {
    let doc = docs[writer]
    for (const number of receives) doc = apply(doc, updates[number] as Uint8Array)
    const [only] = patches
    doc = patches.length === 1 && only !== undefined ? text.splice(doc, ...only) : text.spliceAll(doc, patches)
    docs[writer] = doc
    updates.push(text.edit?.(doc) as Uint8Array)
  }
  const ends = docs.map((doc, i) => (rest[i] ?? []).map(n => updates[n] as Uint8Array).reduce(apply, doc))
  return { docs: ends, updates }
}
