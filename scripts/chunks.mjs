// Decides which top-level statements share a file in dist/. A bundler drops unused statements, but puts what remains of a file into one
// chunk. So code that `open` loads later must not share a file with code that a page needs at once. Otherwise files are large, since
// Node takes time for each.

/**
 * Groups the statements that are used, in their order. Takes the exported statements of each of the `entries` and of each `lazy` module,
 * those that applications commonly import, and that of `open`. Statements are grouped only by what needs them and by what they need, so
 * the groups form no cycles.
 */
export function chunksOf(statements, { entries, lazy, common, open }) {
  const kernel = reach([open])
  const withoutStore = reach(entries.filter(exported => !reach(exported).has(open)).flat())
  const entriesOf = usersIn(entries)
  const lazyOf = usersIn(lazy)
  const commonOf = usersIn(common.map(statement => [statement]))
  const isLazy = statement => lazyOf(statement) !== '' && !kernel.has(statement)
  const keyOf = statement => {
    // Every store loads all of this, and programs without a store only a part.
    if (kernel.has(statement)) return `kernel ${withoutStore.has(statement)}`
    // Importing a name moves to the first load only the lazy code that this name needs.
    if (isLazy(statement)) return `lazy ${lazyOf(statement)} ${commonOf(statement)}`
    // esbuild also loads the lazy code that the unused statements of a file need.
    const needed = commonOf(statement) === '' ? [] : [...reach([statement])].filter(isLazy).map(keyOf)
    return `other ${entriesOf(statement)} ${commonOf(statement) === ''} ${[...new Set(needed)].sort()}`
  }
  const chunks = new Map()
  for (const statement of statements.filter(statement => entriesOf(statement) !== '' || isLazy(statement))) {
    const key = keyOf(statement)
    if (!chunks.has(key)) chunks.set(key, { isLazy: isLazy(statement), statements: [] })
    chunks.get(key).statements.push(statement)
  }
  return [...chunks.values()]
}

/** Returns the statements with all that they need. */
function reach(statements) {
  const reached = new Set(statements)
  for (const { needs } of reached) for (const needed of needs) reached.add(needed)
  return reached
}

/** Returns a function that lists, as text, the numbers of the groups that need a statement. */
function usersIn(groups) {
  const users = new Map()
  groups.forEach((group, i) => {
    for (const statement of reach(group)) users.set(statement, `${users.get(statement) ?? ''}${i},`)
  })
  return statement => users.get(statement) ?? ''
}
