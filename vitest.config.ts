import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { entries } from './scripts/entries.mjs'
import { firefox } from './scripts/firefox.mjs'
import { shareOf } from './scripts/turns.mjs'
import { builtEntries, builtProject } from './test/support/built.ts'
import { claims } from './test/support/claims.ts'
import { depth, isDeep, isLong } from './test/support/depth.ts'
import { plainExports } from './test/support/plain-exports.ts'
import { sampledMutants } from './test/support/sampled-mutants.ts'

const here = (path: string) => fileURLToPath(new URL(path, import.meta.url))

/** These folders of test/system/ need servers, processes or a browser. Each has a run: `npm test -- --servers`. */
const suites = ['servers', 'processes', 'browser', 'editors', 'starter', 'webrtc']
const suite = process.env.MELDKIT_TESTS

const cache = process.env.MELDKIT_CACHE

/** These files start first. If one started last, it would keep one core busy while the rest are idle. */
const longest = ['test/system/outbox-model/model.test.ts', 'test/lab/laws/invariants/answers.test.ts']

/** Files of one kind follow each other, since each change of the project or of the environment costs a new process. */
class Grouped extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const groupOf = ({ project, moduleId }: TestSpecification) => {
      // `npm run mutate` and `npm run sweep` name the most promising files first.
      if (process.env.MELDKIT_MUTANT || process.env.MELDKIT_SWEEP) return process.argv.indexOf(moduleId)
      if (project.name !== 'usual') return 0
      if (longest.some(path => moduleId.endsWith(path))) return 1
      return readFileSync(moduleId, 'utf8').startsWith('// @vitest-environment') ? 3 : 2
    }
    const sorted = (await super.sort(files)).map(file => ({ file, group: groupOf(file) }))
    return sorted.sort((a, b) => a.group - b.group).map(({ file }) => file)
  }
}

/** Entry points resolve to src/ or dist/. Longer names come first, since an alias also matches its subpaths. */
export const alias = Object.fromEntries(
  Object.entries(suite === 'built' ? builtEntries : entries)
    .sort(([a], [b]) => b.length - a.length)
    .map(([name, source]) => [name, here(source)]),
)

/** The node_modules of another React, for `npm test -- --react18`. */
const modules = process.env.MELDKIT_REACT
const react = modules === undefined ? {} : { react: `${modules}/react`, 'react-dom': `${modules}/react-dom` }

/** Packages of examples/expo/ that need a device. */
const native = Object.fromEntries(
  ['expo-crypto', 'expo-sqlite', 'react-native'].map(name => [name, here('./test/system/expo/native.ts')]),
)

/** False if the tag filter would skip all tests of a file. Vitest would still compile and load it. */
function hasTestsToRun(path: string): boolean {
  const code = readFileSync(here(path), 'utf8')
  const tag = /@module-tag (slow|deep)\b/.exec(code)?.[1]
  if (/\bisDeep\b/.test(code) && tag === undefined)
    throw new Error(`${path} reads isDeep, so it needs the line "// @module-tag deep". Otherwise CI skips that part.`)
  if (depth === 'quick') return tag !== 'slow'
  return depth !== 'slow' || tag !== undefined || /\bslow\b/.test(code)
}

const isInSuite = (path: string) => suites.some(name => path.startsWith(`test/system/${name}/`))
const allFiles = readdirSync(here('./test'), { recursive: true, encoding: 'utf8' })
  .map(name => `test/${name.replaceAll('\\', '/')}`)
  .filter(path => /\.test\.tsx?$/.test(path) && !isInSuite(path) && hasTestsToRun(path))
const isCost = (path: string) => path.endsWith('.cost.test.ts')

/** Leaves out the long files that wait for their turn. Their quick tests always run. */
function inTurn(paths: readonly string[]): readonly string[] {
  const long = paths.filter(path => isCost(path) || readFileSync(here(path), 'utf8').includes('@module-tag long'))
  const share = shareOf('long files', long.sort())
  return paths.filter(path => !long.includes(path) || share.includes(path))
}

const files = depth === 'slow' ? inTurn(allFiles) : allFiles

/** Not for the cost tests, whose counts include the getters that `plainExports` removes. */
const plugins = [sampledMutants(), plainExports(here('./src/'))]

const projectOf = (name: string, options = {}) => ({
  extends: true as const,
  plugins,
  test: { name, include: [`test/system/${name}/**/*.test.ts`], ...options },
})

/** Each file of test/system/editors runs in both browsers, except those named `headless`. */
function editors() {
  const inChromium = projectOf('editors', { name: 'chromium' })
  if (!firefox) return [inChromium]
  const names = readdirSync(here('./test/system/editors')).filter(name => /(?<!headless.*)\.test\.ts$/.test(name))
  const include = shareOf('files in Firefox', names.sort()).map(name => `test/system/editors/${name}`)
  return [inChromium, projectOf('editors', { name: 'firefox', env: { MELDKIT_BROWSER: 'firefox' }, include })]
}

const usual = projectOf('usual', {
  include: files.filter(path => !isCost(path)),
  // Only errors in the type tests count here. `npm run check:types` reports those of all other files.
  typecheck: {
    enabled: depth !== 'slow' && process.env.MELDKIT_MUTANTS === undefined,
    include: ['test/**/*.test-d.ts'],
    tsconfig: 'test/system/types/tsconfig.json',
    ignoreSourceErrors: true,
    // Windows cannot start the native compiler's script as a program.
    checker: process.platform === 'win32' ? 'tsc' : here('./node_modules/typescript-native/bin/tsc'),
  },
})

/** Tests that count steps or bytes need a process that counts from its start: see test/support/steps.ts. */
const costs = {
  extends: true as const,
  test: { name: 'costs', include: files.filter(isCost), setupFiles: ['test/support/steps.ts'] },
}

function projects() {
  if (suite === undefined) return [usual, costs]
  if (suite === 'built') return [builtProject(usual.test.include)]
  return suite === 'editors' ? editors() : [projectOf(suite)]
}

export default defineConfig({
  plugins: [claims({ folders: [here('./examples/'), here('./.generated/')] })],
  resolve: {
    alias: { ...alias, ...react, ...native, 'vitest-environment-dom': here('./test/support/dom-environment.ts') },
  },
  test: {
    tags: [
      { name: 'slow', description: 'Skipped by `npm test`, and run by `npm test -- --slow`.' },
      { name: 'deep', description: 'Run by both, with larger inputs the second time.' },
      { name: 'search', description: 'A long search. Those of one file take turns in CI.' },
      { name: 'long', description: 'A file of long simulations or measurements. Its slow tests share a turn in CI.' },
      { name: 'internal', description: 'Reaches into src/, so `npm test -- --built` skips it.' },
    ],
    // The default leaves one of two cores idle. More workers than cores cost time, since each loads src/.
    // The tests of WebRTC share one packet filter.
    maxWorkers: suite === 'editors' || suite === 'webrtc' ? 1 : '100%',
    // Loading src/ again for each file would take a third of the time.
    isolate: false,
    sequence: { sequencer: Grouped },
    // Immutable data makes many short-lived objects, so a larger semi-space saves a tenth of the time. Each core has a
    // worker, so helper threads of the garbage collector would only wait for each other.
    execArgv: ['--max-semi-space-size=64', '--single-threaded-gc', '--require', here('./scripts/optimize-later.cjs')],
    // The runs of .ci/run share their compiled modules.
    experimental: cache === undefined ? {} : { fsModuleCache: true, fsModuleCachePath: cache },
    setupFiles: ['test/setup.ts'],
    ...(process.env.MELDKIT_SWEEP === undefined ? {} : { runner: 'test/support/sweep-runner.ts' }),
    // The timeouts only end tests that hang. CI runs two suites at once, and each shares the cores with its servers or
    // browsers. Their tests then take three times as long as alone.
    testTimeout: isLong ? 3_600_000 : isDeep ? 600_000 : suite === undefined ? 60_000 : 300_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 30_000 } },
    // Seeds are fixed, so a wrong result fails twice. In CI, a test that fails once on real timers or sockets passes.
    retry: process.env.CI === undefined ? 0 : 1,
    coverage: { provider: 'v8', include: ['src/**'], reportsDirectory: 'coverage' },
    projects: projects(),
  },
})
