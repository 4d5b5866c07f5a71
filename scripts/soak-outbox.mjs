// `npm run soak:outbox -- --minutes 60 --from 1000000`: searches for changes that do not count exactly once.
// `--seed 7` shrinks one schedule and prints its story. `--without tabs,undo` leaves features out.

import { runTs } from './run-ts.mjs'

process.exitCode = await runTs('test/outbox/soak.ts', process.argv.slice(2))
