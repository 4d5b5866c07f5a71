/** Jobs that replay recorded text edits, locally and on a receiving replica. */
import type { Patch, TextShape } from '../peers/peer'
import { affordableShare } from './affordable'
import { only, ratio } from './goal'
import { type Column, expectEqual, type Job, type Measured, needs, type Plan, steps, type Timed, timed } from './job'
import { part, type Sequential, sequential, type Trace, trace } from './traces'

/** The properties that all text jobs share. */
export const textJob = {
  shape: 'text',
  group: 'text',
} as const

const paper: readonly Column[] = [{ id: 'ms', title: '', unit: 'ms' }]
const sizes = { 'automerge-paper': '259,778', rustcode: '40,173', 'seph-blog1': '137,993' }

export const textEdits: Job = {
  ...textJob,
  name: 'text-edits',
  title: 'Text edits',
  about:
    `One transaction per edit: ${sizes['automerge-paper']} single characters in automerge-paper, ${sizes.rustcode} ` +
    `edits in rustcode and ${sizes['seph-blog1']} in seph-blog1 (both with cut and paste). ` +
    'Only Meldkit and articulated produce an immutable version each time. ' +
    `“Sequence” is the internal layer below \`text\`. Collabs stops before the large pastes of rustcode, which ` +
    'take it minutes.',
  columns: sequential.map(name => ({ id: name, title: name, unit: 'ms' })),
  goals: [
    only('meldkit-text', ratio('automerge-paper', 'json-joy', 1.2, 'automerge-paper ≤1.2× json-joy')),
    only('meldkit-text', ratio('automerge-paper', 'yjs', 0.1, 'automerge-paper ≤0.1× Yjs')),
    only('meldkit-sequence', ratio('automerge-paper', 'json-joy', 0.8, 'sequence on automerge-paper ≤0.8× json-joy')),
  ],
  run: ({ text }, plan) =>
    text &&
    overTraces(
      plan,
      text,
      sequential.filter(name => needs(plan, name)),
      all => ({
        prepare: () => alone(text),
        work: doc => replay(text, doc, all.patches),
        check: doc => expectText(text, doc, all.end),
      }),
    ),
}

export const textOneChange: Job = {
  ...textJob,
  name: 'text-one-change',
  title: 'Text edits in one transaction',
  about: 'Replays automerge-paper. diamond-types has no transactions.',
  columns: paper,
  goals: [only('meldkit-text', ratio('ms', 'json-joy', 0.35, '≤0.35× json-joy'))],
  run: ({ text }, plan) =>
    text &&
    overPaper(plan, text, all => ({
      prepare: () => alone(text),
      work: doc => text.spliceAll(doc, all.patches),
      check: doc => expectText(text, doc, all.end),
    })),
}

export const textUpdates: Job = {
  ...textJob,
  name: 'text-updates',
  title: 'Encoding text updates',
  about: 'Replays automerge-paper and encodes an update per edit. Replica ids have 64 bits (Yjs 32, json-joy 53).',
  columns: [...paper, { id: 'bytes', title: 'all updates', unit: 'bytes' }],
  goals: [
    only('meldkit-text', ratio('ms', 'json-joy', 1, 'time ≤1× json-joy')),
    only('meldkit-text', ratio('bytes', 'yjs', 0.85, 'bytes ≤0.85× Yjs')),
  ],
  run({ text }, plan) {
    if (text?.edit === undefined) return
    let bytes = 0
    const measured = overPaper(plan, text, all => ({
      prepare: () => text.create(1),
      work(doc) {
        bytes = 0
        return replay(text, doc, all.patches, update => {
          bytes += update.length / (all.share ?? 1)
        })
      },
      check: doc => expectText(text, doc, all.end),
    }))
    return { ...measured, values: { ...measured.values, bytes: Math.round(bytes) } }
  },
}

export const textReceive: Job = {
  ...textJob,
  name: 'text-receive',
  title: 'Receiving text updates',
  about: 'An empty replica applies those updates one by one, or the whole document as one update.',
  columns: [
    { id: 'single', title: 'one by one', unit: 'ms' },
    { id: 'big', title: 'one update', unit: 'ms' },
  ],
  goals: [
    only('meldkit-text', ratio('single', 'json-joy', 1, 'one by one ≤1× json-joy')),
    only('meldkit-text', ratio('big', 'yjs', 0.3, 'one update ≤0.3× Yjs')),
  ],
  run({ text }, plan) {
    const { apply, since, applySince = apply } = text ?? {}
    if (text === undefined || apply === undefined || since === undefined || applySince === undefined) return
    // Each update takes Automerge longer than the one before, so that the figure flatters it.
    const { steps: count, note } = steps(plan, 259_778, plan.peer === 'automerge' ? 5_000 : undefined)
    const all = paperTrace(plan)
    const some = plan.peer === 'automerge' ? part(all, count) : all
    const { updates, update } = sent(text, since, all, some.patches.length)
    const single = timed({
      prepare: () => text.create(2),
      work: doc => updates.reduce(apply, doc),
      check: doc => expectText(text, doc, some.end),
    })
    const big =
      needs(plan, 'big') &&
      timed({
        prepare: () => text.create(2),
        work: doc => applySince(doc, update),
        check: doc => expectText(text, doc, all.end),
      })
    const notes = [note && `one by one: ${note}`, all.note]
    return {
      values: { single: (single * all.patches.length) / some.patches.length, ...(big && { big }) },
      ...noteOf(notes),
    }
  },
}

/**
 * Returns the updates of the first edits, and one update with all edits. A separate function, so that the source
 * replica is not in memory when they are applied.
 */
function sent(
  text: TextShape<unknown>,
  since: NonNullable<TextShape<unknown>['since']>,
  { patches }: Trace,
  count: number,
) {
  const updates: Uint8Array[] = []
  const doc = replay(text, text.create(1), patches.slice(0, count), update => updates.push(update))
  // The remaining edits are needed only for the combined update, so one transaction is enough.
  const whole = count < patches.length ? text.spliceAll(doc, patches.slice(count)) : doc
  return { updates, update: since(whole, text.create(2)) }
}

/** Replays patches in one transaction each, and passes each update to the optional callback. */
export function replay(
  text: TextShape<unknown>,
  empty: unknown,
  patches: readonly Patch[],
  send?: (update: Uint8Array) => void,
): unknown {
  let doc = empty
  for (const [index, count, inserted] of patches) {
    doc = text.splice(doc, index, count, inserted)
    send?.(text.edit?.(doc) as Uint8Array)
  }
  return doc
}

export const alone = (text: TextShape<unknown>): unknown => (text.createAlone ?? text.create)(1)

/** Fails the job if the text differs from the trace's final text. */
export function expectText(text: TextShape<unknown>, doc: unknown, end: string): void {
  const found = text.view(doc)
  expectEqual(found.length, end.length, 'the length of the text')
  if (!text.idsOnly && found !== end) throw new Error('The text is not that of the trace.')
}

/** The trace that most jobs replay, or its synthetic substitute. */
export const paperTrace = (plan: Plan): Trace => trace('automerge-paper', plan.scale) as Trace

export function noteOf(notes: readonly (string | undefined)[]): { readonly note?: string } {
  const note = [...new Set(notes)].filter(Boolean).join('; ')
  return note === '' ? {} : { note }
}

/** Returns a note if only a part of a trace was replayed. */
function partNote(name: Sequential, some: Trace, all: Trace): string | undefined {
  const counts = [some, all].map(({ patches }) => patches.length.toLocaleString('en'))
  return some === all ? undefined : `${counts.join(' of ')} ${name} edits, scaled`
}

type Work = (all: Trace) => Timed<unknown, unknown>

function affordable(all: Trace, taskOf: Work): Trace {
  const share = affordableShare(share => {
    // A trial is not checked, so it needs no end.
    const { prepare, work } = taskOf({ patches: all.patches.slice(0, Math.ceil(all.patches.length * share)), end: '' })
    work(prepare())
  })
  return share === 1 ? all : shareOf(all, share)
}

const shareOf = (all: Trace, share: number): Trace => ({ ...part(all, Math.ceil(all.patches.length * share)), share })

function overPaper(plan: Plan, text: TextShape<unknown>, work: Work): Measured {
  const { values, ...rest } = overTraces(plan, text, ['automerge-paper'], work)
  return { values: { ms: values['automerge-paper'] as number }, ...rest }
}

function overTraces(plan: Plan, text: TextShape<unknown>, names: readonly Sequential[], work: Work): Measured {
  const values: Record<string, number> = {}
  const notes = [text.note]
  for (const name of names) {
    const all = trace(name, plan.scale)
    if (all === undefined) continue
    // Collabs takes minutes for the large pastes in the second half of rustcode, which no trial reaches.
    const some = plan.peer === 'collabs' && name === 'rustcode' ? shareOf(all, 0.5) : affordable(all, work)
    values[name] = timed(work(some)) / (some.share ?? 1)
    notes.push(all.note, partNote(name, some, all))
  }
  return { values, ...noteOf(notes) }
}
