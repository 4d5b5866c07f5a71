/** The lazy code for rows. */
import { lazy } from './lazy'

/** The code for single rows of eventual and causal maps. */
export const rowsCode = /* @__PURE__ */ lazy('rows', () => import('./rows'))
