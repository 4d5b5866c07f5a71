// `npm run check:nodes -- --schedules 60000` and `npm run soak:nodes -- --minutes 10`: whole nodes of src/node/ in the
// simulator, the known mistakes with them, and the guarantee matrix, which `--write` keeps for the docs.

import { runTs } from './run-ts.mjs'

process.exitCode = await runTs('test/node/check-nodes.ts', process.argv.slice(2))
