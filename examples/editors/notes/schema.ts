// Plain editors share `note`, and rich editors share `page`.

// #region schema
import { causal, richDocument, text, weak } from 'meldkit'
import { carets } from 'meldkit/edit'

export const schema = {
  note: causal(text()),
  page: causal(richDocument()),
  carets: weak(carets()),
}
// #endregion
