/**
 * What is said of a value that cannot be saved: which part of it, what that is, and what to use instead.
 *
 * The value is searched only once it was refused, so that checking a fine one keeps no path. Left out: what is fine, which
 * `value.ts` says.
 */
import { InvariantError, kindOf, pathText, show } from '../base/error'
import { isWellFormed } from '../clock/replica-id'
import { isBytes } from './byte-values'

/** What a value may be. */
export interface ValueLimits {
  readonly depthMax: number
  readonly sizeMax: number
  isPlainObject(value: unknown): boolean
}

/** What to use in place of what JSON cannot hold, by kind; `a Date` and the like are instances of classes. */
const instead: Readonly<Record<string, string>> = {
  undefined: 'Leave the field out or use null',
  'a hole of a sparse array': 'Use null',
  'a bigint': 'Use a number or String(value)',
  'a symbol': 'Use a string',
  'a function': 'Leave it out',
  'a Map': 'Use a plain object, such as Object.fromEntries(map)',
  'a Set': 'Use an array, such as [...set]',
  'a Date': 'Use date.toISOString()',
  'a Promise': 'Await it first',
  'a View': 'Use JSON.parse(JSON.stringify(view))',
}

function usual(what: string): string {
  if (/Buffer$/.test(what)) return 'Use new Uint8Array(buffer)'
  if (/(Array|DataView)$/.test(what)) return 'Use new Uint8Array(array.buffer, array.byteOffset, array.byteLength)'
  return /(Blob|File)$/.test(what) ? 'Use new Uint8Array(await blob.arrayBuffer())' : 'Use a plain object'
}

/** Throws an error that names the first part of a value that cannot be saved. */
export function refuseValue(whole: unknown, { depthMax, sizeMax, isPlainObject }: ValueLimits): never {
  const path: (string | number)[] = []
  const above: unknown[] = []
  let left = sizeMax

  function search(value: unknown): void {
    if (typeof value === 'string') {
      if (!isWellFormed(value)) refuse(`the ill-formed text ${show(value)}`, value, 'Use text.toWellFormed()')
    } else if (typeof value === 'number') {
      if (!Number.isFinite(value)) refuse(String(value), value, 'Use a finite number or null')
    } else if (Array.isArray(value))
      within(value, () => {
        // Not forEach, which leaves holes out.
        for (let i = 0; i < value.length; i++)
          step(i, () => (i in value ? search(value[i]) : refuse('a hole of a sparse array', undefined)))
      })
    else if (isPlainObject(value))
      within(value, () => {
        const record = value as Readonly<Record<string, unknown>>
        for (const key of Object.keys(record).sort())
          step(key, () =>
            isWellFormed(key) ? search(record[key]) : refuse('an ill-formed key', key, 'Use key.toWellFormed()'),
          )
      })
    else if (value !== null && typeof value !== 'boolean' && !isBytes(value)) refuse(kindOf(value), value)
  }

  function step(key: string | number, look: () => void): void {
    path.push(key)
    look()
    path.pop()
  }

  function within(value: unknown, look: () => void): void {
    const first = above.indexOf(value)
    if (first >= 0) {
      const target = first === 0 ? 'the whole value' : `\`${pathText(path.slice(0, first))}\``
      refuse('a cycle', value, `It leads back to ${target}: save an id instead`)
    }
    if (above.length === depthMax) refuse(`more than ${depthMax} levels of nesting`, value, 'Use a flatter value')
    if (--left < 0) refuse(`more than ${sizeMax} arrays and records`, value, 'Split the value')
    above.push(value)
    look()
    above.pop()
  }

  function refuse(what: string, got: unknown, fix = instead[what] ?? usual(what)): never {
    const place = path.length === 0 ? '' : ` in \`${pathText(path)}\``
    throw new InvariantError('value', `Cannot save ${what}${place}. ${fix}. Nothing was written.`, got)
  }

  search(whole)
  // Only a getter that answers differently each time comes here.
  return refuse('a value that changes while it is read', whole)
}
