// Vitest reads each imported name through a getter of a dictionary object, on every call. That takes a quarter of the
// time of simulations and laws. No module of src/ reassigns an export, so the getters can be replaced with values once
// it has run.

import type { Plugin } from 'vitest/config'

const replaceGetters = `
for (const [name, value] of Object.entries(__vite_ssr_exports__))
  Object.defineProperty(__vite_ssr_exports__, name, { value })
// V8 gives the properties of a prototype fixed slots.
for (const _ in Object.create(__vite_ssr_exports__)) break
`

/** Makes the exports of the modules in a folder plain properties. */
export function plainExports(folder: string): Plugin {
  return {
    name: 'plain-exports',
    enforce: 'post',
    transform: (code, id) => (id.startsWith(folder) ? { code: `${code}\n;${replaceGetters}`, map: null } : undefined),
  }
}
