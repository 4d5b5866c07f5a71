// A note that several people edit at the same time in a plain text field.

// #region note
import type { Text } from 'meldkit'
import { useTextarea } from 'meldkit/react'
import type { LocalHandle } from 'meldkit/store'

export function Note({ note }: { note: LocalHandle<Text> }) {
  return <textarea ref={useTextarea(note)} />
}
// #endregion
