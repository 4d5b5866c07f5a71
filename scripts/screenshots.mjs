// `npm run docs:screenshots`: the pictures of docs/editors/.

import { runTs } from './run-ts.mjs'

process.exitCode = await runTs('test/editors/screenshots.ts', process.argv.slice(2))
