// `npm run simulate -- NAME [OPTION…]` runs a long search for faults. docs/internals/testing.md has the options.

import { runTs } from './run-ts.mjs'

const programs = new Map([
  ['protocols', 'test/quorum/check-protocols.ts'],
  ['nodes', 'test/system/nodes/check-nodes.ts'],
  ['outbox', 'test/system/outbox-model/soak.ts'],
  ['types', 'test/lab/simulate/soak.ts'],
  ['processes', 'test/system/processes/support/soak.ts'],
  ['year', 'test/system/year/main.ts'],
])

const [name, ...args] = process.argv.slice(2)
if (!programs.has(name)) {
  console.error(`Usage: npm run simulate -- ${[...programs.keys()].join('|')} [--minutes N]`)
  process.exit(2)
}
// Immutable data makes many short-lived objects, so a larger semi-space saves time.
process.exitCode = await runTs(programs.get(name), args, undefined, ['--max-semi-space-size=64'])
