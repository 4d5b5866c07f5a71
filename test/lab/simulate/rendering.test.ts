// Pins the pages and texts of sample runs by their hashes, because other tests do not check coordinates and labels.
// After an intended change, look at a page in a browser and update the hashes with `vitest -u`.

import { createHash } from 'node:crypto'
import { checkLinearizable, historyHtml, registerModel } from 'meldkit/check'
import { type FaultKind, faultKinds, runSchedule, runText, scheduleOf, timelineHtml } from 'meldkit/simulate'
import { expect, test } from 'vitest'
import { abdScenario } from './fixtures/abd'
import { longRun, lostUpdate } from './support/runs'

const hashOf = (texts: readonly string[]) => createHash('sha256').update(texts.join()).digest('hex').slice(0, 12)

const oneRunPerFault = (Object.keys(faultKinds) as FaultKind[]).map((kind, seed) => {
  const scenario = { ...abdScenario(), faults: [kind, 'retry', 'abandon'] as const, durationMs: 100, settleSteps: 300 }
  return runSchedule(scenario, scheduleOf(scenario, seed), { trace: true })
})
const runs = [
  lostUpdate,
  { ...lostUpdate, trace: lostUpdate.trace.slice(20) },
  { ...lostUpdate, trace: [] },
  longRun(300),
  ...oneRunPerFault,
]

test('the HTML timelines are unchanged', () => {
  expect(hashOf(runs.map(timelineHtml))).toMatchInlineSnapshot(`"df31280720bf"`)
})

test('the text timelines are unchanged', () => {
  expect(hashOf(runs.map(runText))).toMatchInlineSnapshot(`"10abc4e61b79"`)
})

test('the pages of histories are unchanged', () => {
  const pages = [lostUpdate, ...oneRunPerFault].map(({ history }) =>
    historyHtml(history, checkLinearizable(registerModel(), history)),
  )
  expect(hashOf(pages)).toMatchInlineSnapshot(`"1844f3d9543e"`)
})
