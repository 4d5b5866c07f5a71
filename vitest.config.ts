import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { entries } from './scripts/entries.mjs'
import { firefox } from './scripts/firefox.mjs'
import { claims } from './test/support/claims.ts'
import { isDeep, isLong, isSearch, isSlow } from './test/support/depth.ts'
import { plainExports } from './test/support/plain-exports.ts'

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url))

/** The folder of test/ that this run is for, if it is one of those with a run of their own. */
const own = process.env.MELDKIT_TESTS

const cache = process.env.MELDKIT_CACHE

/** The files that take longest, which begin first: one that begins last keeps one core busy and the others idle. */
const longest = ['test/laws/laws.test.ts', 'test/mutants.test.ts']

/** Files of one kind follow each other, since each change of the project or of the environment costs a new process. */
class Grouped extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const groupOf = ({ project, moduleId }: TestSpecification) => {
      if (project.name !== 'usual') return 0
      const place = longest.findIndex(name => moduleId.endsWith(name))
      if (place >= 0) return 1 + place
      return readFileSync(moduleId, 'utf8').startsWith('// @vitest-environment') ? 4 : 3
    }
    const sorted = (await super.sort(files)).map(file => ({ file, group: groupOf(file) }))
    return sorted.sort((a, b) => a.group - b.group).map(({ file }) => file)
  }
}

/** Public names stand for src/. The longer name first: an alias also matches what starts with it and a slash. */
export const alias = Object.fromEntries(
  Object.entries(entries)
    .sort(([a], [b]) => b.length - a.length)
    .map(([name, source]) => [name, here(source)]),
)

/** The node_modules of another React, see scripts/test-react.mjs. */
const modules = process.env.MELDKIT_REACT
const react = modules === undefined ? {} : { react: `${modules}/react`, 'react-dom': `${modules}/react-dom` }

/** Packages of examples/expo/ that need a device. */
const native = Object.fromEntries(
  ['expo-crypto', 'expo-sqlite', 'react-native'].map(name => [name, here('./test/expo/native.ts')]),
)

/**
 * Files that take seconds to start a database or a compiler, or to wait: only a deep run has them, or one that names
 * them.
 */
const slow = [
  'test/engine/postgres.test.ts',
  'test/flights/ledger.test.ts',
  'test/flights/page.test.ts',
  'test/types/hovers.test.ts',
]
const left = (isDeep ? [] : slow).filter(name => !process.argv.some(arg => name.includes(arg)))

/** Matches the files that do more in this run than in `npm test`. */
const searches = isSlow ? /\bisDeep\b/ : /\bbyDepth\b|\bisDeep\b|fast-check|\/register(s|-histories)'/

const searching = () =>
  readdirSync(here('./test'), { recursive: true, encoding: 'utf8' })
    .filter(name => /\.test\.tsx?$/.test(name) && !/^(servers|processes|browser|editors)\b|\.cost\.test/.test(name))
    .map(name => `test/${name.replaceAll('\\', '/')}`)
    .filter(name => slow.includes(name) || searches.test(readFileSync(here(name), 'utf8')))

/** Not for the cost tests, whose counts include the getters that this removes. */
const plugins = [plainExports(here('./src/'))]

/**
 * What needs servers of others, processes that are killed, or a browser is a run of its own: `npm run test:servers` and
 * so on.
 */
const apart = (name: string, options = {}) => ({
  extends: true as const,
  plugins,
  // Loading src/ anew for each file would take a sixth of the time.
  test: { name, include: [`test/${name}/**/*.test.ts`], isolate: false, ...options },
})

/** Each file of test/editors runs in both browsers, unless its name says that it needs none. */
const inFirefox = { name: 'firefox', env: { MELDKIT_BROWSER: 'firefox' }, exclude: ['**/*headless*'] }
const editors = [apart('editors', { name: 'chromium' }), ...(firefox ? [apart('editors', inFirefox)] : [])]

const usual = {
  extends: true as const,
  plugins,
  test: {
    name: 'usual',
    include: isSearch ? searching() : ['test/**/*.test.{ts,tsx}'],
    exclude: [
      'test/servers/**',
      'test/processes/**',
      'test/browser/**',
      'test/editors/**',
      'test/**/*.cost.test.ts',
      ...left,
    ],
    // Loading src/ anew for each file would take a third of the time.
    isolate: false,
    // Type tests: only their own errors count here; `npm run check:types` reports those of all other files.
    typecheck: {
      enabled: !isSearch,
      include: ['test/**/*.test-d.ts'],
      tsconfig: 'test/types/tsconfig.json',
      ignoreSourceErrors: true,
      // The fast one, where a script can be started as a program.
      checker: process.platform === 'win32' ? 'tsc' : here('./node_modules/typescript-native/bin/tsc'),
    },
  },
}

/**
 * Files that count steps or bytes: they are alone in their process, which counts from its start
 * (test/support/steps.ts).
 */
const costs = {
  extends: true as const,
  test: { name: 'costs', include: ['test/**/*.cost.test.ts'], isolate: false, setupFiles: ['test/support/steps.ts'] },
}

export default defineConfig({
  plugins: [claims({ folders: [here('./examples/'), here('./.generated/')] })],
  resolve: { alias: { ...alias, ...react, ...native } },
  test: {
    // The machine is ours: the default leaves half of two cores idle. More workers cost more: each loads src/.
    maxWorkers: own === 'editors' ? 1 : '100%',
    sequence: { sequencer: Grouped },
    // Immutable data makes many short-lived objects, so a larger young generation saves a tenth of the time. Each core
    // has a worker, so helper threads of the garbage collector would only wait for each other.
    execArgv: ['--max-semi-space-size=64', '--single-threaded-gc', '--require', here('./scripts/optimize-later.cjs')],
    // The runs of .ci/run share their compiled modules.
    experimental: cache === undefined ? {} : { fsModuleCache: true, fsModuleCachePath: cache },
    setupFiles: ['test/setup.ts'],
    // Machines are slow at times; a test that hangs is found all the same.
    testTimeout: isLong ? 3_600_000 : isDeep ? 600_000 : 60_000,
    // So are servers that a test begins with, and what it waits for.
    hookTimeout: 120_000,
    expect: { poll: { timeout: 30_000 } },
    // What is computed fails again, since seeds are fixed. What real time, sockets or processes did once is told
    // (`retry x1`), and stops no landing; at a developer's desk it fails.
    retry: process.env.CI === undefined ? 0 : 1,
    coverage: { provider: 'v8', include: ['src/**'], reportsDirectory: 'coverage' },
    projects: own === 'editors' ? editors : own !== undefined ? [apart(own)] : isSearch ? [usual] : [usual, costs],
  },
})
