/** The modules of strong data that a page loads only when it needs them. */

import { lazy } from '../../../runtime/lazy'

export const memberCode = /* @__PURE__ */ lazy('a member of strong data', () => import('../member'))

const importRows = () => import('./row-handles')

/** The code of `rows`. A member loads its own half of it too, so that it can go on serving other tabs offline. */
export const rowsCode = /* @__PURE__ */ lazy('rows of strong maps', async () => {
  const code = await importRows()
  if (memberCode.isLoaded()) await code.rowsMemberCode.load()
  return code
})

export const member = () => memberCode.get().member
export const rowsMember = () => rowsCode.get().rowsMemberCode.get().rowsMember
