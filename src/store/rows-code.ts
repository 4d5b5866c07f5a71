/**
 * The code for single rows of eventual and causal maps. Handles load it too, so it is not declared in `features.ts`.
 */
import { lazy } from './lazy'

export const rowsCode = /* @__PURE__ */ lazy('rows', () => import('./rows'))
