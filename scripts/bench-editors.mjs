// `npm run bench:editors`: the cost of a keystroke in each editor, in Chromium.

import { runTs } from './run-ts.mjs'

process.exitCode = await runTs('test/editors/bench.ts', process.argv.slice(2))
