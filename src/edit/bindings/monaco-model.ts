/**
 * Reads and writes the edits of a Monaco model, and takes over its history.
 */

import type { IDisposable, IRange, editor as monaco } from 'monaco-editor'
import type { Editable } from '../adapter'
import { applied, type Changes } from '../changes'
import { fromReplacements, replacementsBetween, toReplacements } from './replacements'

/** A model whose edits are reported. */
export interface TrackedModel extends IDisposable {
  /** Edits the model without reporting it. */
  readonly apply: (changes: Changes) => void
  /** Reports edits whose event Monaco still holds back. */
  readonly flush: () => void
  readonly isReported: () => boolean
}

const lineFeed: monaco.EndOfLineSequence.LF = 0
/** Monaco reports this many edits or more, as of "replace all", as one that spans them. */
const collapsedEdits = 1000

/** Returns the lines and columns of two offsets. */
export function rangeOf(model: monaco.ITextModel, from: number, to: number): IRange {
  const [start, end] = [model.getPositionAt(from), model.getPositionAt(to)]
  return {
    startLineNumber: start.lineNumber,
    startColumn: start.column,
    endLineNumber: end.lineNumber,
    endColumn: end.column,
  }
}

/** Fills a model with `content`, keeps its line endings at `\n`, and reports its edits. */
export function trackModel(
  model: monaco.ITextModel,
  content: string,
  onEdit: (changes: Changes) => void,
): TrackedModel {
  // `setValue` takes a byte order mark off the start.
  if (model.getValue() !== content) model.setValue(content.replace(/^\uFEFF/, '$&$&'))
  model.setEOL(lineFeed)
  let value = content
  let version = model.getVersionId()
  let lastEvent = version
  const isReported = (): boolean => version >= model.getVersionId()

  /** Finds the edits with a diff, so that unchanged text keeps remote carets and concurrent edits. */
  function flush(): void {
    if (isReported()) return
    model.setEOL(lineFeed)
    const before = value
    value = model.getValue()
    version = model.getVersionId()
    onEdit(fromReplacements(replacementsBetween(before, value)))
  }

  const listener = model.onDidChangeContent(event => {
    const parts = event.changes
      .map(({ rangeOffset, rangeLength, text }) => ({ from: rangeOffset, to: rangeOffset + rangeLength, insert: text }))
      .reverse()
    // When a listener edits, Monaco merges several versions into one event.
    const isSingle = event.versionId === version + 1 && event.versionId === lastEvent + 1
    const isCoarse = parts.some(({ from, to, insert }) => insert && to - from >= collapsedEdits - 1)
    lastEvent = event.versionId
    if (!isSingle || isCoarse || event.isFlush || event.eol !== '\n') return flush()
    const changes = fromReplacements(parts)
    value = applied(value, changes)
    version++
    onEdit(changes)
  })
  return {
    flush,
    isReported,
    apply(changes) {
      const edits = toReplacements(changes).map(({ from, to, insert }) => ({
        range: rangeOf(model, from, to),
        text: insert,
      }))
      if (edits.length === 0) return
      value = applied(value, changes)
      version++
      model.applyEdits(edits)
    },
    dispose: () => listener.dispose(),
  }
}

/** Redirects all of Monaco's undo commands to the store: each calls a method of the model. */
export function redirectHistory(model: monaco.ITextModel, core: Editable): IDisposable {
  const methods = { undo: core.undo, redo: core.redo, canUndo: () => core.can('undo'), canRedo: () => core.can('redo') }
  Object.assign(model, methods)
  return {
    dispose() {
      for (const name in methods) Reflect.deleteProperty(model, name)
      // Monaco's own undo steps are invalid after remote edits. The only public method that clears them, `setValue`,
      // resets the editor.
      Reflect.get(model, '_commandManager')?.clear?.()
    },
  }
}
