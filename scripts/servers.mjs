// `npm run servers`: starts real servers, see scripts/servers/main.ts. In this very process, so that a signal reaches
// who must hear it.

import { ensureInstall, root } from './ensure-install.mjs'
import { importTs } from './run-ts.mjs'

ensureInstall()
const { main } = await importTs('scripts/servers/main.ts')
process.exitCode = await main(root, process.argv.slice(2))
