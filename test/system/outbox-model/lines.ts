// Adds finite lines, small parts and large values to a schedule, and derives the time that its clients may take.

import type { Capacity } from '../../support/world/network'
import type { Dice, Field, Schedule, Sizes, Step } from './schedule'

/** In bytes per second. The lowest is 32 kbit/s. */
const speeds = [4000, 4000, 16_000, 100_000]
/** A generous size of a change without padding, with its verdict and its share of the handshakes. */
const changeBytes = 200
/** Data travels again after a rejection or a server's loss. A break costs a handshake and the bytes in flight. */
const slack = 3

function drawCapacity({ pick, below }: Dice): Capacity {
  const hiddenBytes = pick([0, 16_000, 4_000_000])
  const breaks = below(2) === 0 && { breakMs: pick([4000, 4000, 9000, 30_000]) }
  return { up: pick(speeds), down: pick(speeds), hiddenBytes, ...breaks }
}

function drawSizes({ pick, below }: Dice): Sizes {
  return {
    // The parts of an upload are half as long.
    ...(below(2) === 0 && { messageBytes: pick([80, 200, 1000, 12_000]) }),
    ...(below(3) > 0 && { frameBytesMax: pick([1024, 4096, 32_768]) }),
  }
}

export const sizeOptions = ({ sizes: { messageBytes, frameBytesMax } = {} }: Schedule) => ({
  ...(messageBytes && { sync: { messageBytes } }),
  ...(frameBytesMax && { connections: { frameBytesMax } }),
})

/** @param servers are the names of the servers. Each but the first has lines to those before it. */
export function withLines(schedule: Schedule, dice: Dice, servers: readonly string[]): Schedule {
  const { below, pick, has } = dice
  const sizes = drawSizes(dice)
  const files: Field = { name: 'files', kind: 'files', of: pick(schedule.fields).of, since: 1 }
  const padded = [files, ...(schedule.hasRows ? schedule.fields.slice(0, 2) : [])]
  const names = schedule.users.map(({ name }) => name)
  const throttle = (user: string): Step => ({ do: 'throttle', user, capacity: drawCapacity(dice) })

  function large(by: string, length = pick([300, 2000, 6000, 30_000])): Step {
    const field = pick(padded)
    const other = pick(schedule.fields)
    // A store refuses a single value that is longer than a message.
    const padding = Math.min(length, (sizes.messageBytes ?? Infinity) / 4)
    const isBad = field === files && by !== 'server' && has('rules') && below(6) === 0
    const isJoined = has('transactions') && other !== field && other.of === field.of && below(2) === 0
    const first = { field: field.name, edit: 'add', padding, ...(isBad && { isBad }) }
    return {
      do: 'change',
      by,
      edits: [first, ...(isJoined ? [{ field: other.name, edit: 'add' }] : [])],
      pick: below(1e6),
    }
  }

  function drawSteps(): Step[] {
    const { name: user, tabs } = pick(schedule.users)
    const by = `${user} ${below(tabs) + 1}`
    const wait: Step = { do: 'wait', ms: pick([30, 500, 3000]) }
    const remove: Step = { do: 'change', by, edits: [{ field: files.name, edit: 'remove' }], pick: below(1e6) }
    return pick<Step[]>([
      [large(by)],
      [large(by), wait],
      [large('server'), wait],
      has('cuts') ? [{ do: 'cut', user }, large(by), large(by), { do: 'heal', user }, wait] : [],
      has('removals') ? [remove] : [],
      [throttle(pick([...names, ...servers.slice(1)]))],
      [below(2) === 0 ? { do: 'throttle', user } : wait],
    ])
  }

  const steps = schedule.steps.flatMap(step => (below(12) === 0 ? [...drawSteps(), step] : step))
  const first = names.filter(() => below(4) > 0).map(throttle)
  // No later step helps this transfer by making a line faster.
  const last = below(2) === 0 ? [large(pick(['server', `${names[0]} 1`]), 45_000)] : []
  // The last fields take the probes.
  return { ...schedule, sizes, fields: schedule.fields.toSpliced(-2, 0, files), steps: [...first, ...steps, ...last] }
}

/** Returns the time in which all data of a schedule can travel up and down the slowest of these lines. */
export function transferMs({ steps }: Schedule, lines: readonly { readonly capacity: Capacity | undefined }[]): number {
  const edits = steps.flatMap(step => (step.do === 'change' ? step.edits : []))
  const bytes = edits.reduce((sum, { padding = 0 }) => sum + changeBytes + padding, 0)
  const seconds = (direction: 'up' | 'down'): number =>
    bytes / Math.min(...lines.map(({ capacity }) => capacity?.[direction] ?? Infinity))
  return Math.ceil(1000 * slack * (seconds('up') + seconds('down')))
}
