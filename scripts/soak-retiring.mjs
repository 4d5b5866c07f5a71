// `npm run soak:retiring -- --minutes 60 --from 1000000`: searches the retirement of writers, and then its known mistakes.

import { runTs } from './run-ts.mjs'

process.exitCode = await runTs('test/node/soak-retiring.ts', process.argv.slice(2))
