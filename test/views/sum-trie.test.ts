import { expect, test, vi } from 'vitest'
import { champFrom } from '../../src/core/collections/champ-build'
import { emptySums, type SumNode, sumsOf, totalOf, withAmount } from '../../src/views/sum-trie'

const keys = Array.from({ length: 120 }, (_, i) => `row ${i}`)
/** The amounts are texts, so a total shows the order of its additions. */
const textOf = (node: SumNode<string>) => totalOf(node, '', (a, b) => a + b)
const shapeOf = ({ size, slots }: SumNode<string>): unknown => [
  size,
  slots.map(slot => (slot instanceof Object ? shapeOf(slot) : slot)),
]
const built = (amounts: ReadonlyMap<string, string>) =>
  sumsOf(champFrom(keys, keys) as never, (_, key) => amounts.get(key as string), {})

test('the order of additions depends only on the content, and earlier versions stay as they were', () => {
  const amounts = new Map<string, string>()
  let node = emptySums<string>()
  for (const [round, step] of [1, 2, 3, 7, 2, 1000].entries()) {
    const [before, text, owner] = [node, textOf(node), {}]
    for (const [i, key] of keys.entries()) {
      const amount = (i + round + 1) % step === 0 ? `${i}.${round} ` : undefined
      node = withAmount(node, key, amount, owner)
      if (amount === undefined) amounts.delete(key)
      else amounts.set(key, amount)
    }
    expect(textOf(node).match(/\S+ /g)?.sort() ?? []).toEqual([...amounts.values()].sort())
    const fresh = built(amounts)
    expect([textOf(node), textOf(before)]).toEqual([textOf(fresh), text])
    expect(shapeOf(node)).toEqual(shapeOf(fresh))
  }
})

test('an equal amount keeps the trie, and a total is added up once', () => {
  const node = built(new Map(keys.map(key => [key, key])))
  textOf(node)
  expect(keys.filter(key => withAmount(node, key, key, {}) !== node)).toEqual([])
  expect(withAmount(node, 'absent', undefined, {})).toBe(node)
  const plus = vi.fn((a: string, b: string) => a + b)
  expect([totalOf(node, '', plus), plus.mock.calls]).toEqual([textOf(node), []])
})
