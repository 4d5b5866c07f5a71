/**
 * The browser events that mean the same in every editor: composition, undo and redo.
 */

import type { Editable, EditorCore } from '../adapter'
import { type Listeners, listen } from './listen'

/**
 * Adds composition listeners to an element's EditContext, which receives those events instead of the element. Only
 * CodeMirror and Monaco use one. Returns an unsubscribe function.
 */
export function listenToEditContext(element: HTMLElement, composition: Listeners, onText: () => void): () => void {
  const listeners = { ...composition, textupdate: onText }
  let stopContext: (() => void) | undefined
  const follow = (): void => {
    const { editContext } = element as { readonly editContext?: EventTarget }
    if (editContext) stopContext = listen(editContext, listeners)
  }
  follow()
  // An editor may attach one at any time before the focus.
  const stop = listen(element, { focus: follow })
  return () => {
    stop()
    stopContext?.()
  }
}

/** Returns true if the browser disables a command that the field's history could run. */
export const isMenuBehind = (element: HTMLElement, core: Editable): boolean =>
  (['undo', 'redo'] as const).some(
    name => core.can(name) && element.ownerDocument.queryCommandEnabled?.(name) === false,
  )

const hide = (event: Event): void => event.stopImmediatePropagation()

/** Hides the focus events of `run` from the page, and also those of the type `other`. */
export function withoutEvents(document: Document, run: () => void, other: 'input' | 'change' = 'input'): void {
  const stop = listen(document.defaultView as Window, {
    focus: hide,
    blur: hide,
    focusin: hide,
    focusout: hide,
    [other]: hide,
  })
  run()
  stop()
}

/**
 * Commits the word that is being composed, and resets the keyboard.
 *
 * Browsers have no method for that, but do it when the focus leaves. Changing the text instead would drop the
 * composition without the events that editors wait for.
 */
function commitComposition(element: HTMLElement): void {
  const refocus = (): void => {
    element.blur()
    element.focus({ preventScroll: true })
  }
  if (element.matches(':focus')) withoutEvents(element.ownerDocument, refocus, 'change')
}

/**
 * Enables Undo and Redo in the browser's menus, and then restores the focus and selection of `element`.
 *
 * A browser offers them only while its own history has a step, and a cancelled undo leaves none to redo. So the hidden
 * `decoy` gets one step in each direction. The commands then arrive there, as `beforeinput`.
 */
function enableEditMenu(element: HTMLElement, decoy: HTMLElement): void {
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

/** Returns what an input event asks of the history, if anything. */
export function historyCommand({ inputType }: InputEvent): 'undo' | 'redo' | undefined {
  return inputType === 'historyUndo' ? 'undo' : inputType === 'historyRedo' ? 'redo' : undefined
}

/** Reports compositions in an element, and takes over undo by keyboard and menu. Returns an unsubscribe function. */
export function forwardEvents(
  element: HTMLElement,
  core: EditorCore,
  listenToContext?: typeof listenToEditContext,
): () => void {
  const document = element.ownerDocument
  let timer: ReturnType<typeof setTimeout> | undefined
  let decoy: HTMLElement | undefined
  let isComposing = false
  let isMenuShared = true
  const compose = (next: boolean): void => {
    isComposing = next
    core.compose(next, interrupt)
  }
  const updateMenu = (): void => {
    if (isComposing || !isMenuShared || !element.matches(':focus') || !isMenuBehind(element, core)) return
    decoy ??= document.createElement('div')
    decoy.onbeforeinput = beforeinput
    enableEditMenu(element, decoy)
    // A browser may keep a history for each element.
    isMenuShared = !isMenuBehind(element, core)
  }
  const updateMenuSoon = (): unknown => setTimeout(updateMenu)
  const beforeinput = (event: InputEvent): void => {
    run(event, historyCommand(event))
    updateMenuSoon()
  }
  // Browsers and editors report the last edit of a word after `compositionend`.
  const endSoon = (): void => {
    clearTimeout(timer)
    timer = setTimeout(() => compose(false))
  }
  // The change may come from a listener of an input event, which the browser must finish first.
  const interrupt = (): void => {
    clearTimeout(timer)
    timer = setTimeout(() => {
      commitComposition(element)
      endSoon()
      // An EditContext adds nothing to the browser's history, and sends no `textupdate` for this commit.
      if (listenToContext) updateMenuSoon()
    })
  }
  const run = (event: Event, command: 'undo' | 'redo' | undefined): void => {
    if (!command) return
    const path = event.composedPath() as Element[]
    const depth = path.indexOf(element)
    if (depth > 0) {
      // A text field inside the editor has a history of its own. The editor's keymap must not see the event either.
      if (path[0]?.matches('input,textarea,[contenteditable]'))
        path[depth - 1]?.addEventListener(event.type, other => other === event && event.stopPropagation(), {
          once: true,
        })
      return
    }
    event.preventDefault()
    event.stopImmediatePropagation()
    // A page has one native history. Once the focused field's steps are used up, the browser sends the command here.
    if (event.type !== 'keydown' && !element.matches(':focus') && document.querySelector(':focus')) return
    compose(false)
    core[command]()
  }
  const composition = {
    compositionstart() {
      clearTimeout(timer)
      compose(true)
    },
    compositionend: endSoon,
  }
  const stopContext = listenToContext?.(element, composition, updateMenuSoon)
  const stop = listen(element, {
    ...composition,
    blur() {
      decoy?.remove()
      endSoon()
    },
    beforeinput,
    contextmenu: updateMenu,
    click: updateMenuSoon,
    keyup: updateMenuSoon,
    paste: updateMenuSoon,
    cut: updateMenuSoon,
    keydown(event) {
      if (event.isComposing || event.altKey || !(event.ctrlKey || event.metaKey)) return
      // Layouts without Latin letters have their shortcuts on the keys of the US layout.
      const key = (event.key > '~' ? event.code.slice(3) : event.key).toLowerCase()
      if (key === 'z' || (key === 'y' && event.ctrlKey)) run(event, key === 'z' && !event.shiftKey ? 'undo' : 'redo')
    },
  })
  return () => {
    stop()
    stopContext?.()
    clearTimeout(timer)
    decoy?.remove()
    isMenuShared = false
  }
}
