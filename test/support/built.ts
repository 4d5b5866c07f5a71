// Configures `npm test -- --built`, which runs tests of the public API against the bundlers' copy of dist/.

import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { distName, entries } from '../../scripts/entries.mjs'

const inRoot = (path: string) => fileURLToPath(new URL(`../../${path}`, import.meta.url))

/** The tests whose paths in test/ start with one of these run on dist/. */
const included = [
  'guarantees/',
  'protocol/outbox/repair/returned-rows',
  'protocol/partial-sync/',
  'protocol/selection/',
  'protocol/sync/',
  'runtime/',
  'schema/rows/',
  'store/',
  'system/overload-model/',
]

const excluded = [
  // Their helpers build nodes from src/, which refuse the types of dist/.
  'guarantees/planner/explain-simulated.test.ts',
  'guarantees/strong/clients/client-queue.test.ts',
  // Its stories lower thresholds, which only stores of src/ follow.
  'protocol/partial-sync/old-room.test.ts',
]

const startsWithAny = (path: string, starts: readonly string[]) => starts.some(each => path.startsWith(`test/${each}`))

/** A static or dynamic import of code from src/, except for the system's clock and the names of records. */
const internalImport = /(?:^import (?!type)[^']*|\bimport\()'[./]*\/src\/(?!runtime\/platform|core\/base\/protocol)/m

/** True if a file uses only the public API, or marks its other tests as `internal`. */
function isPublic(path: string): boolean {
  const code = readFileSync(inRoot(path), 'utf8')
  return !internalImport.test(code) || /^ *internal,$/m.test(code)
}

/**
 * A test that opened a store of src/ would pass without testing dist/. One that lowers thresholds would run with the
 * usual ones. Both fail when they load, and so in every turn.
 */
const withoutSourceStores = {
  name: 'without-source-stores',
  load(id: string) {
    if (id.endsWith('/src/store/open.ts')) throw new Error("Import `open` from 'meldkit/store', not from src/.")
    if (id.endsWith('/test/support/thresholds.ts'))
      throw new Error('Stores of dist/ keep their thresholds. Exclude this test in test/support/built.ts.')
  },
}

/** The file of each entry point in dist/. */
export const builtEntries = Object.fromEntries(Object.keys(entries).map(name => [name, `dist/${distName(name)}.js`]))

export const builtProject = (files: readonly string[]) => ({
  extends: true as const,
  plugins: [withoutSourceStores],
  test: {
    name: 'built',
    include: files.filter(path => startsWithAny(path, included) && !startsWithAny(path, excluded) && isPublic(path)),
    setupFiles: ['test/support/built-setup.ts'],
    // Node loads the files as they are published.
    server: { deps: { external: [/\/dist\//] } },
  },
})
