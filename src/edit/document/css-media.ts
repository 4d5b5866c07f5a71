/**
 * Evaluates media queries for a desktop screen.
 */

import { pixels } from './css-syntax'

const sizes = { width: 1280, height: 800, 'pixel-ratio': 1 }
const range = /^\((?:-webkit-)?(min-|max-)?(?:device-)?(width|height|pixel-ratio)([:<>])(=?)(.*)\)$/
const features =
  /^\(((any-)?(hover(:hover)?|pointer(:fine)?)|color|orientation:landscape|prefers-[a-z-]+:(light|no-preference))\)$/
const otherDevices = /^((only)?[a-z]+|\((any-)?(hover|pointer|orientation|prefers-[a-z-]+|forced-colors):[a-z]+\))$/

/** Returns undefined for a condition that is not supported. */
function holds(condition: string): boolean | undefined {
  const plain = condition.replaceAll(' ', '')
  const [, bound, name, sign, orEqual, length] = range.exec(plain) ?? []
  const excess = sizes[name as keyof typeof sizes] - pixels(length)
  if (excess === 0) return sign === ':' || orEqual === '='
  if (!Number.isNaN(excess)) return excess > 0 ? bound === 'min-' || sign === '>' : bound === 'max-' || sign === '<'
  if (/^(only)?(all|screen|\(forced-colors:none\))?$/.test(plain) || features.test(plain)) return true
  return otherDevices.test(plain) ? false : undefined
}

/** Returns undefined if the result depends on a condition that is not supported. */
export function isForScreen(queries: string): boolean | undefined {
  const results = queries.split(',').map(written => {
    const query = written.toLowerCase().replace(/\s+/g, ' ').trim()
    const conditions = query.replace(/^not /, '').split(' and ').map(holds)
    if (conditions.includes(false)) return query.startsWith('not ')
    return conditions.includes(undefined) ? undefined : !query.startsWith('not ')
  })
  return results.includes(true) || (results.includes(undefined) ? undefined : false)
}
