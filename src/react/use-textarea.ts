/**
 * Binds a `textarea` or an `input` that a component renders.
 */

import { useMemo } from 'react'
import type { Binding, BindingOptions, TextHandle } from '../edit/adapter'
import { bindTextarea } from '../edit/bindings/textarea'

/**
 * Returns a ref that binds a `textarea` or an `input` to a text field.
 *
 * Typing does not re-render the component. Do not pass `value` to the element.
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
export function useTextarea(
  handle: TextHandle,
  { carets, ...options }: BindingOptions = {},
): (element: object | null) => void {
  // Options are mostly written inline, so they are compared by value.
  const json = JSON.stringify(options)
  return useMemo(() => {
    let binding: Binding | undefined
    return element => {
      binding?.destroy()
      binding = element
        ? bindTextarea(handle, element as HTMLTextAreaElement, { ...JSON.parse(json), carets })
        : undefined
    }
  }, [handle, carets, json])
}
