// Random numbers and orders that are the same in every run.

/** Returns a function that draws whole numbers below a limit. */
export function seeded(seed: number): (limit: number) => number {
  let state = seed
  return limit => {
    state = (state * 48271) % 2147483647
    return Math.floor((state / 2147483647) * limit)
  }
}

/** Returns the items in a random order. */
export function shuffled<Item>(items: readonly Item[], seed = 7): Item[] {
  const random = seeded(seed)
  return items
    .map(item => ({ item, key: random(1e9) }))
    .sort((a, b) => a.key - b.key)
    .map(({ item }) => item)
}
