// Part of `npm run check:package`: asks the language service what an editor shows to a user of the installed package.

import assert from 'node:assert/strict'
import { join } from 'node:path'
import ts from 'typescript'
import { moved } from '../entries.mjs'

/** The most names, of values and types, that `meldkit` may show without a deprecation mark. */
const namesMax = 282

/** Moved names that are also deprecated in their new entry point, because they have a better name there. */
const renamed = ['DatumAnswers']

/**
 * Throws unless `meldkit`, as installed in `folder`, shows few names, and marks each moved one with its new entry
 * point, where it has no mark. Returns the number of names shown.
 */
export function checkNames(folder) {
  const marksOf = editorIn(folder)
  const main = marksOf('meldkit')
  for (const entry of moved) {
    for (const [name, mark] of marksOf(entry)) {
      assert.equal(mark !== undefined, renamed.includes(name), `${name} has the wrong deprecation mark in ${entry}.`)
      assert.ok(main.get(name)?.includes(entry), `${name} of meldkit has no deprecation mark that names ${entry}.`)
    }
  }
  const shown = [...main.values()].filter(mark => mark === undefined).length
  assert.ok(shown <= namesMax, `meldkit shows ${shown} names, and may show ${namesMax}. Use another entry point.`)
  return shown
}

/**
 * Returns a function that imports all names of an entry point, and maps each to its mark if the editor strikes it
 * through.
 */
function editorIn(folder) {
  const file = join(folder, 'user.mts')
  let text = ''
  const service = ts.createLanguageService({
    ...ts.sys,
    useCaseSensitiveFileNames: () => ts.sys.useCaseSensitiveFileNames,
    getCompilationSettings: () => ({ module: ts.ModuleKind.NodeNext, lib: ['lib.es2023.d.ts'], types: [] }),
    getDefaultLibFileName: ts.getDefaultLibFilePath,
    getScriptFileNames: () => [file],
    getScriptVersion: path => (path === file ? text : ''),
    getScriptSnapshot: path => ts.ScriptSnapshot.fromString(path === file ? text : ts.sys.readFile(path)),
  })
  return entry => {
    text = `import {} from '${entry}'`
    const offered = service.getCompletionsAtPosition(file, text.indexOf('}')).entries
    const marks = new Map(offered.filter(({ kind }) => kind !== 'keyword').map(({ name }) => [name, undefined]))
    text = `import { ${[...marks.keys()].join(', ')} } from '${entry}'`
    for (const { reportsDeprecated, relatedInformation, start, length } of service.getSuggestionDiagnostics(file)) {
      if (!reportsDeprecated) continue
      const [mark] = relatedInformation
      marks.set(text.slice(start, start + length), mark.file.text.slice(mark.start, mark.start + mark.length))
    }
    return marks
  }
}
