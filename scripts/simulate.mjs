// `npm run simulate -- NAME [OPTION…]` runs a long search for faults. docs/internals/testing.md has the options.

import { runTs } from './run-ts.mjs'

const programs = new Map([
  ['protocols', 'test/quorum/check-protocols.ts'],
  ['nodes', 'test/node/check-nodes.ts'],
  ['outbox', 'test/outbox/soak.ts'],
  ['types', 'test/simulate/soak.ts'],
  ['processes', 'test/processes/support/soak.ts'],
])

const [name, ...args] = process.argv.slice(2)
if (!programs.has(name)) {
  console.error(`Usage: npm run simulate -- ${[...programs.keys()].join('|')} [--minutes N]`)
  process.exit(2)
}
process.exitCode = await runTs(programs.get(name), args)
