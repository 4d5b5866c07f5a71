/**
 * Copies a Yjs document into a store. See docs/migrating/yjs.md.
 *
 * @packageDocumentation
 */

import { type Doc, Text as YText } from 'yjs'
import { explained, invariant, named, show } from '../../core/base/error'
import { didYouMean } from '../../core/base/nearest-name'
import { fieldBehind, type StoreField } from '../../guarantees/eventual/handle'
import { shownOf } from '../../protocol/kernel/outbox-context'
import { reconcileIn } from '../../replica/reconcile'
import type { Receipt } from '../../runtime/receipt'
import { partScope } from '../../types/product'
import type { StructState } from '../../types/struct'
import { type Tree, treesOf } from '../blocks-tree'
import { classScope, classState, partAt } from '../field'
import { documentIn } from './access'
import { storedNode, treeOf } from './block-operations'
import { changeFields } from './change-fields'
import { difference } from './difference'
import { reporterOf } from './dropped'
import { checkContent, counterOf } from './limits'
import { pathOf, type YjsDropped, type YjsPosition } from './yjs-dropped'
import { fragmentTrees } from './yjs-fragment'
import { textTrees } from './yjs-quill'
import { copyOf, rootOf } from './yjs-source'
import { plainValue } from './yjs-values'

export type { YjsDropped }

/** The options of `importYjs` that name fields and nodes. */
export interface YjsImportOptions {
  /**
   * The field for each top-level Yjs type, such as `{ default: 'page' }`, or false to leave it out. Default: the field
   * of the same name.
   */
  readonly fields?: Readonly<Record<string, string | false>> | undefined
  /**
   * The names under which ProseMirror nodes, marks and attributes are stored. Pass the same as to the editor binding.
   */
  readonly names?: Readonly<Record<string, string>> | undefined
}

/** The options of `importYjs`. */
export interface YjsOptions extends YjsImportOptions {
  /** Called for each thing that is left out or replaced, before anything is written. Throw to refuse the import. */
  readonly onDropped?: ((dropped: YjsDropped) => void) | undefined
}

/** The result of `importYjs`. */
export interface YjsImport {
  /** The names of the fields that were written. */
  readonly imported: readonly string[]
  /** The names of the fields that were left alone, because they had been written before. */
  readonly skipped: readonly string[]
  /** One receipt for the eventual fields and one for the causal fields, if any were written. */
  readonly receipts: readonly Receipt[]
}

/**
 * Copies the content of a Yjs document into the fields of a store. Fields that were written before are skipped.
 *
 * @param source A `Y.Doc`, or the bytes of `Y.encodeStateAsUpdate` or `Y.encodeStateAsUpdateV2`.
 * @throws InvariantError if part of the document has no field or does not fit it. Nothing is written then.
 *
 * @example
 * ```ts
 * import { causal, text } from 'meldkit'
 * import { importYjs } from 'meldkit/import/yjs'
 * import { open } from 'meldkit/store'
 * import * as Y from 'yjs'
 *
 * const doc = new Y.Doc()
 * doc.getText('note').insert(0, 'tea')
 * const store = await open({ note: causal(text()) })
 * importYjs(store, doc).imported // => ['note']
 * ```
 *
 * @remarks
 * Content fits these types, at any depth of a field:
 *
 * - `Y.XmlFragment` of y-prosemirror or y-tiptap: `richDocument()`. If you pass `names` to the binding
 *   (docs/editors/prosemirror.md), pass it here too.
 * - `Y.Text` of y-quill, with line formats and embeds: `richDocument()`. `video` becomes a block, and other embeds are
 *   inline.
 * - plain `Y.Text`: `text()`, `richDocument()`, or a string in a JSON value.
 * - `Y.Map`, `Y.Array`: any type that can reconcile (docs/drafts.md#save-a-form-or-an-api-response) its JSON.
 *
 * Eventual and causal fields are saved as two changes, and both are checked first.
 *
 * **Limits**
 *
 * - An update may have 64 MiB, and a JSON value 64 levels. The limits of other imports
 *   (docs/editors/importing.md#limits) apply to the documents of each field, and so do those of the store
 *   (docs/limits.md). Beyond a limit, nothing is written.
 * - The import throws for a text that embeds shared types, as in Lexical and Slate. Set Lexical's content in one editor
 *   that is bound to Meldkit.
 * - The import has no ProseMirror schema. It takes a custom node for a container, unless a node of its type holds text
 *   or a known inline node. A node is known to be inline if one of its type is in a text block.
 * - A line feed in the text of a paragraph starts a new paragraph.
 *
 * @see docs/migrating/yjs.md
 */
export function importYjs(
  store: object,
  source: Doc | Uint8Array,
  { fields = {}, names, onDropped }: YjsOptions = {},
): YjsImport {
  invariant(typeof Object(store).transaction === 'function', 'argument', () => {
    return `importYjs: expected an open store, got ${show(store)}.`
  })
  const report = reporterOf('importYjs', onDropped)
  const { doc, bytes } = copyOf(source)
  const targets = [...doc.share.keys()].flatMap(root => {
    const label = Object.hasOwn(fields, root) ? fields[root] : root
    const value = label !== false && rootOf(doc, root)
    if (!value) return []
    const field = fieldBehind(Object(store)[label ?? root])
    invariant(field !== undefined, 'argument', () => {
      return explained(
        'argument',
        `importYjs: the store has no eventual or causal field ${show(label)}. ` +
          `Name one for ${show(root)} in the option fields, or pass false there.` +
          didYouMean(
            label,
            Object.keys(store).filter(name => fieldBehind(Object(store)[name])),
          ),
        show(label),
        show(root),
      )
    })
    const { label: name } = field.place
    const at = { step: root, depth: 0, label: name, report, countLineFeeds: counterOf(name, 'lines') }
    return { field, value, at }
  })
  const labelsOf = (list: typeof targets): string[] => list.map(({ field }) => field.place.label)
  invariant(new Set(labelsOf(targets)).size === targets.length, 'argument', () => {
    return `importYjs: two Yjs types have the same field in ${show(labelsOf(targets))}. Correct the option fields.`
  })
  const fresh = targets.filter(({ field }) => isUnwritten(field))
  return {
    imported: labelsOf(fresh),
    skipped: labelsOf(targets.filter(target => !fresh.includes(target))),
    receipts: changeFields(
      fresh.map(({ field, value, at }) => ({ field, recipe: recipeFor(field, value, at, names, bytes) })),
    ),
  }
}

function isUnwritten({ context, place }: StoreField): boolean {
  return (shownOf(context.state(), place.of).state as StructState)[place.at] === context.plan[place.of].bottom[place.at]
}

/** Converts a top-level type, and returns a function that writes it. */
function recipeFor(
  field: StoreField,
  root: object,
  start: YjsPosition,
  names: YjsOptions['names'],
  inputBytes: number,
): (edit: object) => void {
  const { context, place } = field
  const documents: [YjsDropped['path'], Tree[]][] = []
  const [type] = partAt(field, classState(field), [])
  const value = plainValue(root, start, type, (document, at) => {
    const trees = document instanceof YText ? textTrees(document, at) : fragmentTrees(document, at, names)
    documents.push([pathOf(at).slice(1), trees])
  })
  checkContent(
    place.label,
    documents.flatMap(([, trees]) => trees),
    inputBytes,
  )
  return edit => {
    const scope = classScope(edit)
    const part = partScope(scope, context.plan[place.of].bottom, place.at)
    named(
      () => place.label,
      // Yjs holds real bytes, so an object that looks like their JSON stays an object.
      () => reconcileIn(type, part, value, {}),
    )
    for (const [path, trees] of documents) {
      const { lines, writeIn } = documentIn(field, scope.read(), path)
      writeIn(edit, difference(treesOf(lines).map(storedNode).map(treeOf), trees))
    }
  }
}
