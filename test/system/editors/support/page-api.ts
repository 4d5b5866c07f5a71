// Lets scenarios call `meldkit/edit` in the page, as the global `meldkitEdit`.

import * as edit from 'meldkit/edit'

declare global {
  var meldkitEdit: typeof edit
}

globalThis.meldkitEdit = edit
