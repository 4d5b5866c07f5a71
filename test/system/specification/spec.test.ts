import { expect, onTestFinished, test } from 'vitest'
import { explore } from './explore'
import { rules } from './spec'

const small = { clients: 1, changes: 2, faults: 1, messages: 1 }

test.each([small, { clients: 2, changes: 1, faults: 1, messages: 1 }])(
  'the invariants hold in all states of %j',
  bounds => {
    expect(explore(bounds)).toEqual({ states: expect.any(Number) })
  },
)

test.each(Object.keys(rules))('an invariant breaks without the rule %s', rule => {
  Object.assign(rules, { [rule]: false })
  onTestFinished(() => void Object.assign(rules, { [rule]: true }))
  const { failure, path } = explore(small)
  expect(failure).toBeDefined()
  expect({ failure, path }).toMatchSnapshot()
})
