/** Enables Undo and Redo in the browser's menus. */

import type { Editable } from '../adapter'
import { listen } from './listen'

/** Returns true if the browser disables a command that the field's history could run. */
export const isMenuBehind = (element: HTMLElement, core: Editable): boolean =>
  (['undo', 'redo'] as const).some(
    name => core.can(name) && element.ownerDocument.queryCommandEnabled?.(name) === false,
  )

/** Hides the focus and input events of `run` from the page. */
export function withoutEvents(document: Document, run: () => void): void {
  const hide = (event: Event): void => event.stopImmediatePropagation()
  const stop = listen(document.defaultView as Window, {
    focus: hide,
    blur: hide,
    focusin: hide,
    focusout: hide,
    input: hide,
  })
  run()
  stop()
}

/**
 * Enables Undo and Redo in the browser's menus, and then restores the focus and selection of `element`.
 *
 * A browser offers them only while its own history has a step, and a cancelled undo leaves none to redo. So the hidden
 * `decoy` gets one step in each direction. The commands then arrive there, as `beforeinput`.
 */
export function enableEditMenu(element: HTMLElement, decoy: HTMLElement): void {
  const document = element.ownerDocument
  const selection = ((element.getRootNode() as Document).getSelection?.() ?? document.getSelection()) as Selection
  const { anchorNode, anchorOffset, focusNode, focusOffset } = selection
  withoutEvents(document, () => {
    decoy.contentEditable = 'true'
    decoy.style.cssText = 'position:fixed;top:0'
    // Elements outside of a modal dialog cannot have the focus.
    ;(element.closest('dialog') ?? document.body).append(decoy)
    decoy.focus()
    if (decoy.matches(':focus'))
      for (const command of ['insertText', 'selectAll', 'insertText', 'undo']) document.execCommand(command, false, '.')
    decoy.style.display = 'none'
    // Firefox updates its menu when the focus moves, and disables the commands if the selection is still in the decoy.
    if (element.isContentEditable && anchorNode && focusNode)
      selection.setBaseAndExtent(anchorNode, anchorOffset, focusNode, focusOffset)
    element.focus({ preventScroll: true })
  })
}
