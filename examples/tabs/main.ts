// `npm run tabs`: bundles the page, starts the server, and prints its address. Ends with Ctrl-C.

import { build } from 'esbuild'
import { serve } from './server'

const { outputFiles } = await build({
  entryPoints: ['examples/tabs/page.ts'],
  bundle: true,
  format: 'esm',
  target: 'es2022',
  tsconfig: 'tsconfig.json',
  write: false,
})
const { url, close } = await serve(8080, '.reports/tabs-data', outputFiles[0]?.text ?? '')
console.log(
  `Open ${url} in two tabs, and in another browser. Ctrl-C ends the server; the tabs go on, and come back to it.`,
)
process.once('SIGINT', () => void close())
