// A server opens a store per document, so stores with equal schemas must share the derived data (the plan).
import { causal, eventual, lwwMap, lwwRegister, text } from 'meldkit'
import { expect, test } from 'vitest'
import { planOf } from '../../src/store/make-plan'

test('equal schemas share a plan, and different ones do not', () => {
  const schema = () => ({ notes: eventual(text()), rows: eventual(lwwMap<number>()) })
  const plan = planOf(schema())
  expect(planOf(schema())).toBe(plan)
  const others = [
    { ...schema(), notes: causal(text()) },
    { ...schema(), more: eventual(text()) },
    { notes: eventual(text()), lines: eventual(lwwMap<number>()) },
    { notes: eventual(text()), rows: eventual(lwwRegister(0)) },
  ]
  for (const other of others) expect(planOf(other)).not.toBe(plan)
  const changed: Record<string, ReturnType<typeof schema>['notes']> = { notes: eventual(text()) }
  planOf(changed)
  changed.title = eventual(text())
  expect(planOf(changed).local.map(({ name }) => name)).toEqual(['notes', 'title'])
})
