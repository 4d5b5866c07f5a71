// A thousand runs whose traces must be identical on every JavaScript engine and across refactorings.
// Regenerate them with `node scripts/check/golden-seeds.mjs --update`.

import { addWinsSet, lwwMap, text } from 'meldkit'
import { type AnyScenario, gossipScenario, runSchedule, scheduleOf } from 'meldkit/simulate'
import { abdScenario } from './fixtures/abd'

const short = { durationMs: 500 }

/** The scenarios, each with its seeds from 0 on. */
const rows: readonly (readonly [count: number, scenario: AnyScenario])[] = [
  [500, abdScenario()],
  [100, abdScenario(undefined, 5)],
  [100, abdScenario('a quorum of one too few')],
  [
    100,
    gossipScenario(
      {
        name: 'tags',
        type: addWinsSet<string>(),
        edits: ['a', 'b', 'c'],
        apply: (edit, tag) => (tag === 'c' ? edit.remove('a') : edit.add(tag)),
      },
      short,
    ),
  ],
  [
    100,
    gossipScenario(
      {
        name: 'settings',
        type: lwwMap<number>(),
        edits: [1, 2, 3],
        apply: (edit, value) => (value === 3 ? edit.delete('x') : edit.set(value === 1 ? 'x' : 'y', value)),
      },
      { ...short, incarnation: 'kept', faults: ['rollback', 'amnesia-same-id', 'loss', 'crash'] },
    ),
  ],
  [
    100,
    gossipScenario(
      {
        name: 'notes',
        type: text(),
        edits: ['ab', 'cd', 'ef'],
        apply: (edit, typed) => edit.insert(0, typed),
      },
      short,
    ),
  ],
]

/** The hash of the trace of each seed, as text. */
export function goldenHashes(every = 1): readonly (string | undefined)[] {
  let at = 0
  return rows.flatMap(([count, scenario]) =>
    Array.from({ length: count }, (_, seed) =>
      at++ % every === 0
        ? runSchedule(scenario, scheduleOf(scenario, seed), { trace: true }).hash.toString(36)
        : undefined,
    ),
  )
}
