// An import takes real time, during which virtual time would run ahead. So tests in virtual time load lazy code first.

import { runtimes } from '../../src/guarantees/runtimes'
import { type Loadable, loadAll } from '../../src/runtime/lazy'
import { features } from '../../src/store/features'
import { typeCode } from '../../src/store/type-code'

/** Loads the code that a store can load on demand, and `more`. */
export const preload = (...more: readonly Loadable[]): Promise<unknown> =>
  Promise.all([
    loadAll([
      ...Object.values({ ...features, ...typeCode }),
      ...Object.values(runtimes).map(({ code }) => code),
      ...more,
    ]),
    // Strong data leaves this for later if its code was first loaded in a test with a DOM.
    import('../../src/guarantees/strong/handle').then(({ rowsCode }) => rowsCode.load()),
    import('../../src/types/facets'),
    import('../../src/edit/undo-storage'),
  ])
