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
    // These are left for later if the module around them was first loaded in a test with a DOM.
    import('../../src/runtime/row-handles').then(({ senderCode }) => senderCode.load()),
    import('../../src/guarantees/strong/handles/lazy-code').then(({ memberCode, rowsCode }) =>
      loadAll([memberCode, rowsCode]),
    ),
    import('../../src/guarantees/strong/handles/row-handles').then(({ rowsMemberCode }) => rowsMemberCode.load()),
    import('../../src/types/facets'),
    import('../../src/edit/undo-storage'),
  ])
