// A note that several people edit at the same time in a plain text field.

import type { Text } from 'meldkit'
import { useTextarea } from 'meldkit/react'
import type { LocalHandle } from 'meldkit/store'

export function Note({ note }: { note: LocalHandle<Text> }) {
  // #region note
  return <textarea ref={useTextarea(note)} />
  // #endregion
}
