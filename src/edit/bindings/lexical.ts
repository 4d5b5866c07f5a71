/**
 * Binds a Lexical editor to a text in a store.
 *
 * @packageDocumentation
 */

// Exports that older versions lack are read from the namespace, so that the version check can explain the problem.
import * as lexical from 'lexical'
import {
  $getSelection,
  $isElementNode,
  $isRangeSelection,
  $isTextNode,
  $setSelection,
  type BaseSelection,
  COMMAND_PRIORITY_CRITICAL,
  type LexicalEditor,
  type PointType,
  type UpdateListenerPayload,
} from 'lexical'
import { invariant } from '../../core/base/error'
import { checkPeerVersion, sortable } from '../../core/base/peer-version'
import { soon } from '../../runtime/platform'
import type { EditorAdapter, EditorBinding, EditorOptions, EditorUpdate, TextHandle } from '../adapter'
import type { ShownCaret, TextSelection } from '../carets'
import { editable } from '../editable'
import { richModel } from '../rich-model'
import { type CaretOverlay, caretOverlay, type DomPoint } from './caret-overlay'
import { forwardEvents } from './dom-events'
import { lexicalDocument } from './lexical-document'
import { isBuiltInMark } from './lexical-shapes'
import { listen } from './listen'

/** A position in a Lexical editor. The `anchor` and `focus` of a range selection are such points. */
export type LexicalPoint = Readonly<Pick<PointType, 'key' | 'offset' | 'type'>>

const bound = /* @__PURE__ */ new WeakSet<LexicalEditor>()
const ownTag = 'meldkit'

/**
 * Keeps a Lexical editor in sync with a `text`, `richText` or `richDocument` field.
 *
 * @throws InvariantError `argument` if `editor` is not a Lexical editor, has an unsupported version, is already bound
 * or is updating, or the field has no text.
 *
 * @example
 * ```ts
 * import { createEditor } from 'lexical'
 * import { causal, richDocument } from 'meldkit'
 * import { bindLexical } from 'meldkit/editor/lexical'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ page: causal(richDocument()) })
 * const binding = bindLexical(store.page, createEditor())
 * binding.destroy() // when you remove the editor
 * ```
 *
 * @remarks
 * It imports only `lexical`. The root element is optional, and can be set or replaced later.
 *
 * Headings, quotes, code, lists, check lists, links, line breaks, rules and tables use the names of the document format
 * (docs/editors/format.md). So does an `image` node with `src` and `altText`. Custom nodes are stored by type, with
 * `exportJSON` as their attributes:
 *
 * - A block element or decorator becomes a block, or a parent if it contains blocks.
 * - An inline decorator becomes an embed.
 * - An inline element becomes a mark named after its type. A `MarkNode` becomes one item for each id, so concurrent
 *   comments all stay.
 * - A `TextNode` subclass becomes the mark `textNode`.
 *
 * **Updates and undo**
 *
 * - Changes from the store have the tag `meldkit`. Unchanged nodes keep their keys, unless their parent is replaced.
 * - Transforms run only for local edits, and their result is sent. So code from another editor is highlighted only once
 *   edited.
 * - The undo and redo commands, including `CAN_UNDO_COMMAND`, use the store's history. They run after the current
 *   update. Those of a nested editor are left to that editor.
 * - Undo restores selected decorators that share a parent. It restores selected table cells as a range.
 * - Updates tagged `historic` sync but are never undone.
 *
 * **Limits**
 *
 * - **List items hold only text and lists.** Other blocks appear as items. A quoted list or heading appears without its
 *   quote.
 * - **Adjacent text nodes or inline elements merge** if their attributes are equal.
 * - **Enter rereads the whole list, table or `text()`.** Typing reads one line.
 *
 * @see docs/editors/lexical.md
 */
export function bindLexical(
  handle: TextHandle,
  editor: LexicalEditor,
  options: EditorOptions = {},
): EditorBinding<LexicalPoint> {
  invariant(editor?._updating === false && !bound.has(editor), 'argument', () => {
    return 'bindLexical: expected a Lexical editor that is not bound yet. Do not call it during an update.'
  })
  const { version } = editor.constructor as typeof LexicalEditor
  checkPeerVersion('lexical', '0.38.2', version)
  if (sortable(version as string) >= sortable('0.54'))
    // biome-ignore lint/suspicious/noConsole: a newer version may well work, so it must not stop an application.
    console.warn('bindLexical: untested version. Use lexical 0.53.')
  let tag = ''
  const model: EditorAdapter['model'] = type => {
    tag = type.tag
    return richModel(
      name => isBuiltInMark(name) || editor._nodes.has(name),
      name => name === 'mark',
    )(type)
  }
  const core = editable(
    handle,
    { show, flush, model, isBusy: () => editor._updating, afterShow: announce, isEditable: () => editor.isEditable() },
    options,
  )
  const content = lexicalDocument(tag)
  const directions = [
    ['undo', lexical.UNDO_COMMAND, lexical.CAN_UNDO_COMMAND],
    ['redo', lexical.REDO_COMMAND, lexical.CAN_REDO_COMMAND],
  ] as const
  const announced: { undo?: boolean; redo?: boolean } = {}
  let overlay: CaretOverlay | undefined
  let shownCarets: readonly ShownCaret[] = []
  let knownRange: StaticRangeInit | undefined
  let detachRoot: (() => void) | null | undefined
  let isLocked = false

  const read = <T>($read: () => T): T => editor.getEditorState().read($read, { editor })
  const commitPending = (): void => editor.read(() => {})
  const hasFocus = (): boolean => editor.getRootElement()?.matches(':focus') ?? false
  const $positionOf = ({ key, offset }: LexicalPoint): number =>
    content.$positionOf(lexical.$getNodeByKeyOrThrow(key), offset)

  function $pointAt(position: number): LexicalPoint {
    const [node, offset] = content.$pointAt(position)
    return { key: node.getKey(), offset, type: $isTextNode(node) ? 'text' : 'element' }
  }

  function $selected(): TextSelection | undefined {
    const selection = $getSelection()
    const ends =
      selection?.getStartEndPoints()?.map($positionOf) ??
      selection
        ?.getNodes()
        .map(node => content.$positionOf(node, 0))
        .sort((a, b) => a - b)
    return ends?.length ? { anchor: ends[0] as number, head: ends.at(-1) as number } : undefined
  }

  function reportSelection(): void {
    const selection = read($selected)
    const isNodes = lexical.$isNodeSelection(read($getSelection))
    core.select(selection ?? { anchor: 0, head: 0 }, !!selection && hasFocus(), isNodes)
  }

  function onUpdate(update: UpdateListenerPayload): void {
    knownRange = domRange()
    if (update.tags.has(ownTag)) return
    const changes = read(() => content.$edits(update))
    if (changes.length > 0) core.edit(changes, { isUndoable: !update.tags.has(lexical.HISTORIC_TAG) })
    else if (update.dirtyElements.size > 0) core.pull()
    reportSelection()
    overlay?.draw()
  }

  /**
   * Leaves a point alone if it is already at `position`. Several points can have one position, such as the end of a
   * link and the start of the text after it.
   */
  function $move(point: PointType, position: number): void {
    const old = lexical.$getNodeByKey(point.key)
    const size = $isElementNode(old) ? old.getChildrenSize() : (old?.getTextContentSize() ?? 0)
    if (point.key !== 'root' && old?.isAttached() && point.offset <= size && $positionOf(point) === position) return
    const { key, offset, type } = $pointAt(position)
    point.set(key, offset, type)
  }

  /** Selects the images and other decorators that start in a range, if there are any. */
  function $nodesAt({ anchor, head }: TextSelection): BaseSelection | undefined {
    const [node] = content.$pointAt(anchor)
    const selection = lexical.$createNodeSelection()
    for (const child of $isElementNode(node) ? node.getChildren() : node.getNextSiblings()) {
      const position = lexical.$isDecoratorNode(child) ? content.$positionOf(child, 0) : -1
      if (anchor <= position && position <= head) selection.add(child.getKey())
    }
    return selection.getNodes()[0] && selection
  }

  function $moved(selection: BaseSelection | undefined, { anchor, head }: TextSelection): BaseSelection {
    const range = $isRangeSelection(selection) ? selection : lexical.$createRangeSelection()
    $move(range.anchor, anchor)
    if (anchor === head) range.focus.set(range.anchor.key, range.anchor.offset, range.anchor.type)
    else $move(range.focus, head)
    return range
  }

  /** Transforms are skipped: the author's editor ran them, and every reader would send their result again. */
  function apply($change: () => void, { selection, isUndo, detail }: Partial<EditorUpdate> = {}): void {
    const tags = [
      ownTag,
      lexical.HISTORIC_TAG,
      ...(isUndo ? [] : [lexical.COLLABORATION_TAG, lexical.SKIP_SCROLL_INTO_VIEW_TAG]),
    ]
    const $update = () => {
      const before = $getSelection()?.clone()
      const nodes = $isRangeSelection(before) ? undefined : before?.getNodes()
      const wanted = selection ?? $selected() ?? { anchor: 0, head: 0 }
      $setSelection(null)
      $change()
      // Selected images and cells stay selected.
      const isKept = !isUndo && (!before || nodes?.every(node => node.isAttached()))
      $setSelection(
        isKept ? (before?.clone() ?? null) : (isUndo && detail && $nodesAt(wanted)) || $moved(before, wanted),
      )
      // Otherwise Lexical announces the selection within this commit, and that runs the transforms.
      editor._lastNotifiedSelection = $getSelection()
    }
    commitPending()
    editor.update($update, {
      discrete: true,
      skipTransforms: true,
      tag: isUndo || hasFocus() ? tags : [...tags, lexical.SKIP_DOM_SELECTION_TAG],
    })
  }

  /** Returns the browser's selection, from anchor to focus. */
  function domRange(): StaticRangeInit | undefined {
    const selection = hasFocus() ? editor.getRootElement()?.ownerDocument.getSelection() : undefined
    if (!selection?.anchorNode || !selection.focusNode) return undefined
    return {
      startContainer: selection.anchorNode,
      startOffset: selection.anchorOffset,
      endContainer: selection.focusNode,
      endOffset: selection.focusOffset,
    }
  }

  /** The browser reports a moved caret late. A remote change before that would move it back. */
  function readMovedCaret(): void {
    const before = Object.values(knownRange ?? {})
    const now = domRange()
    if (!now || Object.values(now).every((part, i) => part === before[i])) return
    knownRange = now
    editor.update(() => {
      const selection = $getSelection()
      if ($isRangeSelection(selection)) selection.applyDOMRange(now as StaticRange)
    })
    commitPending()
  }

  function flush(): void {
    commitPending()
    readMovedCaret()
    const $repair = content.takeRepair()
    if ($repair) apply($repair)
  }

  function lock(isReadOnly: boolean): void {
    // An editor that the application made read-only stays so.
    if (isReadOnly ? !editor.isEditable() : !isLocked) return
    isLocked = isReadOnly
    editor.setEditable(!isReadOnly)
    editor.getRootElement()?.setAttribute('contenteditable', String(!isReadOnly))
  }

  function show(update: EditorUpdate): void {
    const { changes, carets, isReadOnly } = update
    if (changes.length > 0) apply(() => content.$show(changes), update)
    lock(isReadOnly)
    shownCarets = carets
    overlay?.draw(carets)
  }

  function announce(): void {
    for (const [direction, , command] of directions) {
      const can = core.can(direction)
      if (can === announced[direction]) continue
      announced[direction] = can
      editor.dispatchCommand(command, can)
    }
  }

  function $domPointAt(position: number): DomPoint | undefined {
    const [node, offset] = content.$pointAt(position)
    const element = editor.getElementByKey(node.getKey())
    const text = $isTextNode(node) && lexical.getDOMTextNode(element)
    if (text) return [text, Math.min(offset, text.length)]
    return element ? [element, Math.min(offset, element.childNodes.length)] : undefined
  }

  function attach(root: HTMLElement): () => void {
    overlay = caretOverlay(root, position => read(() => $domPointAt(position)), options.renderCaret)
    overlay.draw(shownCarets)
    if (isLocked) root.contentEditable = 'false'
    // Lexical moves the focus while it commits, before the edit is reported.
    const reportSoon = (): void => soon(() => stops.length > 0 && reportSelection())
    const detach = [overlay.destroy, forwardEvents(root, core), listen(root, { focus: reportSoon, blur: reportSoon })]
    return () => {
      for (const stop of detach) stop()
      overlay = undefined
      core.compose(false)
      reportSoon()
    }
  }

  apply(() => content.$show(core.content))
  bound.add(editor)
  const stops = [
    core.destroy,
    editor.registerUpdateListener(onUpdate),
    editor.registerEditableListener(core.pull),
    // Older versions ignore a function that the listener returns. All versions call it with null at the end.
    editor.registerRootListener(root => {
      detachRoot?.()
      detachRoot = root && attach(root)
    }),
    ...directions.flatMap(([direction, command, canCommand]) => [
      editor.registerCommand(
        command,
        (_, source) => {
          // The commands of a nested editor also reach its parents.
          if (source !== editor) return false
          // Commands run inside an update, which may hold edits that are not reported yet.
          soon(core[direction])
          return true
        },
        COMMAND_PRIORITY_CRITICAL,
      ),
      editor.registerCommand(
        canCommand,
        (can, source) => {
          if (source !== editor || can === announced[direction]) return false
          // Lexical's own history plugin has announced whether it can undo or redo. A toolbar may now show that state,
          // so announce ours again.
          delete announced[direction]
          core.pull()
          return true
        },
        COMMAND_PRIORITY_CRITICAL,
      ),
    ]),
    () => lock(false),
    () => bound.delete(editor),
  ]
  core.pull()
  return {
    undo: core.undo,
    redo: core.redo,
    setOptions: core.setOptions,
    positions: () => [
      core.positions()[0],
      point => read(() => $positionOf(point)),
      position => read(() => $pointAt(position)),
    ],
    destroy() {
      if (!editor._updating) commitPending()
      for (const stop of stops.splice(0)) stop()
    },
  }
}
