// Runs the tests of programs/ in Jest with jsdom, without polyfills.

import { execFileSync } from 'node:child_process'
import { entries, onlyEs } from '../entries.mjs'

/** The drivers of these entry points need Jest's `node` environment. */
const onlyNode = /\/(classic-level|etcd|nats)$/

export function checkJest({ folder, tools }) {
  const project = (displayName, files, options) => ({
    displayName,
    rootDir: folder,
    testMatch: [`<rootDir>/${files}.test.cjs`],
    testEnvironment: tools.resolve('jest-environment-jsdom'),
    transform: {},
    globals: { entries: Object.keys(entries).filter(name => !onlyEs.includes(name) && !onlyNode.test(name)) },
    ...options,
  })
  const projects = [
    project('jsdom', '*'),
    project('fake timers before the import', 'timers', { fakeTimers: { enableGlobally: true } }),
    project('legacy fake timers', 'timers', { fakeTimers: { enableGlobally: true, legacyFakeTimers: true } }),
  ]
  // The limits only end a test that hangs.
  const config = JSON.stringify({ rootDir: folder, projects, testTimeout: 60_000, watchman: false })
  execFileSync(process.execPath, [tools.resolve('jest/bin/jest'), '--runInBand', '--config', config], {
    cwd: folder,
    stdio: 'inherit',
    timeout: 300_000,
  })
}
