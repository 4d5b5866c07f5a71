/**
 * Binds a `textarea` or an `input` that a component renders.
 */

// Newer names come from here, so that an old version gets an explanation instead of a missing export.
import * as react from 'react'
import { useCallback, useRef } from 'react'
import type { EditorBinding, EditorOptions, TextHandle } from '../../edit/adapter'
import { bindTextarea } from '../../edit/bindings/textarea'
import type { CaretRenderer } from '../../edit/carets'

/**
 * Returns a ref that binds a `textarea` or an `input` to a text field.
 *
 * Typing does not re-render the component. Do not pass `value` to the element. `user` and `readOnly` may change at any
 * render.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { useTextarea } from 'meldkit/react'
 * import { open } from 'meldkit/store'
 * import { createElement } from 'react'
 *
 * const page = await open({ note: causal(text()) })
 * const Note = () => createElement('textarea', { ref: useTextarea(page.note) })
 * await page.close()
 * ```
 *
 * @see docs/react.md#text-fields
 */
export function useTextarea(handle: TextHandle, options: EditorOptions = {}): (element: object | null) => void {
  const latest = useRef(options)
  const binding = useRef<EditorBinding | undefined>(undefined)
  // Runs before React calls the ref.
  react.useInsertionEffect(() => {
    latest.current = options
    binding.current?.setOptions({ user: options.user, readOnly: options.readOnly })
  })
  // A path is mostly written inline, so it is compared by value.
  const path = JSON.stringify(options.path ?? [])
  const { carets } = options
  return useCallback(
    element => {
      const renderCaret: CaretRenderer = caret => latest.current.renderCaret?.(caret)
      binding.current?.destroy()
      binding.current = element
        ? bindTextarea(handle, element as HTMLTextAreaElement, {
            ...latest.current,
            carets,
            path: JSON.parse(path),
            renderCaret,
          })
        : undefined
    },
    [handle, carets, path],
  )
}
