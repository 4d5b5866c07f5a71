/**
 * The visited set of a search: an open-addressing hash set of fixed-width integer records in one typed array.
 *
 * A native Set of strings is limited to 2^24 entries and needs about a hundred bytes for each. This one needs twice the
 * record's size. When full, it overwrites entries, so a search may repeat work but stays correct.
 */

export interface Visited {
  /** The caller fills this buffer before each `add`. */
  readonly record: Int32Array
  /** Returns false if the record was already present. */
  readonly add: () => boolean
}

/** Four bytes each: 256 MiB. */
const cellsMax = 0x4000000
const probesMax = 16

/**
 * An empty set.
 *
 * @param width how many numbers a record has; the first is never -1, which marks what is empty.
 */
export function visited(width: number, cellsLimit: number = cellsMax): Visited {
  const record = new Int32Array(width)
  let slots = 16
  let cells = new Int32Array(slots * width).fill(-1)
  let count = 0

  const grow = (): void => {
    const old = cells
    slots *= 2
    cells = new Int32Array(slots * width).fill(-1)
    for (let at = 0; at < old.length; at += width) {
      if (old[at] === -1) continue
      const moved = old.subarray(at, at + width)
      cells.set(moved, find(cells, slots, moved, slots))
    }
  }

  return {
    record,
    add() {
      const isLast = slots * width * 2 > cellsLimit
      // Probe sequences are short below half load. A table that cannot grow exceeds that load, so it needs a limit.
      const at = find(cells, slots, record, isLast ? probesMax : slots)
      if (at < 0) return false
      // A full table overwrites another record here.
      if (cells[at] === -1) count++
      cells.set(record, at)
      if (count * 2 > slots && !isLast) grow()
      return true
    },
  }
}

/** Returns the offset for a new record, or -1 if it is present. */
function find(cells: Int32Array, slots: number, record: Int32Array, probes: number): number {
  const width = record.length
  const home = hash(record) & (slots - 1)
  let slot = home
  for (let probe = 0; probe < probes; probe++) {
    const at = slot * width
    if (cells[at] === -1) return at
    let same = 0
    while (same < width && cells[at + same] === record[same]) same++
    if (same === width) return -1
    slot = (slot + 1) & (slots - 1)
  }
  return home * width
}

/** Mixes each number in, then all bits, as MurmurHash3 (Austin Appleby) does. */
function hash(record: Int32Array): number {
  let mixed = record.length
  for (let i = 0; i < record.length; i++) {
    const spread = Math.imul(record[i] as number, 0xcc9e2d51)
    mixed ^= Math.imul((spread << 15) | (spread >>> 17), 0x1b873593)
    mixed = (Math.imul((mixed << 13) | (mixed >>> 19), 5) + 0xe6546b64) | 0
  }
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x85ebca6b)
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35)
  return (mixed ^ (mixed >>> 16)) >>> 0
}
