/** The rows of an issue tracker, each with eight fields. They depend only on their number. */

const words = 'fix add remove login page export slow crash button search mail report invoice user team chart'.split(' ')
const statuses = ['todo', 'doing', 'review', 'done']

function hash(number: number): number {
  let mixed = Math.imul(number ^ (number >>> 16), 0x45d9f3b)
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x45d9f3b)
  return (mixed ^ (mixed >>> 16)) >>> 0
}

/** Returns 14 characters that look random, as generated ids do. */
export const keyOf = (i: number): string =>
  [hash(i + 1), hash(i + 7e6)].map(number => number.toString(36).padStart(7, '0')).join('')

export function rowOf(i: number) {
  const bits = hash(i + 3e6)
  return {
    title: [...[0, 4, 8, 12].map(shift => words[(bits >> shift) & 15]), i].join(' '),
    status: statuses[(bits >> 16) & 3] as string,
    owner: `user${bits % 200}`,
    project: `p${Math.floor(i / 100)}`,
    priority: 1 + (bits % 5),
    cents: 1 + (bits % 99_991),
    updated: 1.7e12 + bits,
    done: bits % 3 === 0,
  }
}
