// `npm run servers` starts real servers. It uses no child process, so that signals reach the code that stops them.

import { root } from './ensure-install.mjs'
import { importTs } from './run-ts.mjs'

const { main } = await importTs('scripts/servers/main.ts')
process.exitCode = await main(root, process.argv.slice(2))
