/** `inspect`: keeps the log of a store, and shows the store in a panel or prints that log. */

import { isPlainObject } from '../codec/value'
import { invariant, show } from '../core/base/error'
import { quietly } from '../runtime/platform'
import { type Context, contextOf, onClosed } from './context'
import { entryOf, subscribeLog } from './log'
import { setOffline } from './offline'
import { outcomesOf, rejectionEvent } from './outcomes'
import { addToPanel } from './panel/panel'
import { lineOf, timeText } from './preview'
import type { InspectedStore, LogEntry } from './types'

/** Options of `inspect`. */
export interface InspectOptions {
  /** The name of the store in the panel and in printed lines. Default: its replica name. */
  readonly name?: string
  /** With `false`, the panel starts as a button in the corner. Default: true. */
  readonly open?: boolean
  /** The colors of the panel. Default: those that the system prefers. */
  readonly theme?: 'light' | 'dark'
  /** The number of log entries to keep, from 1 to 100,000. Default: 1,000. */
  readonly logMax?: number
  /** Receives each line of the log. Default: none in a page, and `console.log` elsewhere. */
  readonly print?: (line: string) => void
}

/** The inspector of one store. */
export interface Inspector {
  /**
   * Returns the latest entries of the log, oldest first.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { inspect } from 'meldkit/inspect'
   * import { open } from 'meldkit/store'
   *
   * const inspector = inspect(await open({ likes: eventual(pnCounter()) }))
   * inspector.log().filter(entry => entry.kind === 'rejection') // => []
   * ```
   */
  readonly log: () => readonly LogEntry[]
  /**
   * Removes the store from the panel, ends its log, and puts it back online. It is safe to call twice.
   *
   * @example
   * ```ts
   * import { eventual, pnCounter } from 'meldkit'
   * import { inspect } from 'meldkit/inspect'
   * import { open } from 'meldkit/store'
   *
   * const inspector = inspect(await open({ likes: eventual(pnCounter()) }))
   * inspector.close()
   * ```
   */
  readonly close: () => void
}

const inspectors = /* @__PURE__ */ new WeakMap<Context, Inspector>()

/**
 * Opens a devtools panel to debug a store: its fields, pending work, rejections, connections and log. In Node, it
 * prints the log.
 *
 * Several stores share one panel. The inspector closes with its store. Until then, another call for that store returns
 * the same inspector with its first options.
 *
 * @throws InvariantError `argument` if `store` is not a store, or an option is invalid.
 * @throws InvariantError `closed` if the store is closed.
 *
 * @example
 * ```ts
 * import { eventual, pnCounter } from 'meldkit'
 * import { inspect } from 'meldkit/inspect'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ likes: eventual(pnCounter()) }, { replica: 'ann' })
 * const inspector = inspect(store)
 * store.likes.change(likes => likes.increment())
 * await store.close()
 * inspector.log().map(entry => entry.text) // => ['ann changed likes: 0 → 1']
 * ```
 *
 * @see docs/debugging.md
 */
export function inspect(store: InspectedStore, options: InspectOptions = {}): Inspector {
  const context = contextOf('inspect', store)
  checkInspectOptions(options)
  context.assertOpen()
  const inspector = inspectors.get(context) ?? newInspector(store, context, options)
  inspectors.set(context, inspector)
  return inspector
}

function newInspector(store: InspectedStore, context: Context, options: InspectOptions): Inspector {
  const hasPage = typeof globalThis.document?.createElement === 'function'
  const { name = context.self(), open = true, theme, logMax = 1000, print = hasPage ? undefined : printLine } = options
  let entries: LogEntry[] = []
  const log = (): LogEntry[] => entries.slice(-logMax)
  const add = quietly((entry: LogEntry) => {
    if (entries.push(entry) >= 2 * logMax) entries = log()
    print?.(`${timeText(entry.timeMs)} [${lineOf(name)}] ${entry.text}`)
  }, context.onError)
  const ends = [subscribeLog(store, add), onClosed(context, close)]
  for (const rejection of outcomesOf(context).rejections.values()) {
    const event = rejectionEvent(rejection)
    add(entryOf(context, { ...event, text: `earlier: ${event.text}` }))
  }
  if (hasPage) ends.push(addToPanel({ store, context, name, theme, log, close }, open))
  function close(): void {
    if (ends.length === 0) return
    for (const end of ends.splice(0)) end()
    inspectors.delete(context)
    void setOffline(store, false)
  }
  return Object.freeze({ log, close })
}

// biome-ignore lint/suspicious/noConsole: printing the log is the purpose.
const printLine = (line: string): void => console.log(line)

const optionRules: Record<keyof InspectOptions, readonly [expected: string, isValid: (value: unknown) => boolean]> = {
  name: ['a string', value => typeof value === 'string'],
  open: ['true or false', value => typeof value === 'boolean'],
  theme: ['"light" or "dark"', value => value === 'light' || value === 'dark'],
  logMax: [
    'an integer from 1 to 100,000',
    value => Number.isInteger(value) && Number(value) > 0 && Number(value) <= 1e5,
  ],
  print: ['a function', value => typeof value === 'function'],
}

function checkInspectOptions(options: InspectOptions): void {
  invariant(isPlainObject(options) && !Array.isArray(options), 'argument', () => {
    return `inspect: expected options such as { open: false }, got ${show(options)}.`
  })
  for (const [name, value] of Object.entries(options)) {
    invariant(Object.hasOwn(optionRules, name), 'argument', () => {
      return `inspect: there is no option ${show(name)}. The options are ${Object.keys(optionRules).join(', ')}.`
    })
    const [expected, isValid] = optionRules[name as keyof InspectOptions]
    invariant(value === undefined || isValid(value), 'argument', () => {
      return `inspect: ${name} must be ${expected}, got ${show(value)}.`
    })
  }
}
