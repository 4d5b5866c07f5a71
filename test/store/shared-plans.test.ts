// A server opens a store for each document: what their schema means must be there once.
import { causal, eventual, lwwMap, lwwRegister, text } from 'meldkit'
import { expect, test } from 'vitest'
import { planOf } from '../../src/store/make-plan'

test('equal schemas have one plan, and others have their own', () => {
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
