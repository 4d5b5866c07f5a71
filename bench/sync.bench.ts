/**
 * The CPU time of syncing, without network and disk: recording a change, and streaming changes between two machines
 * with every message encoded and decoded.
 */
import { change, type Delta, pnCounter, type Replica, replica, sync, view } from 'meldkit'
import { network } from '../test/protocol/sync/support/by-hand'

const rounds = 9
const Likes = pnCounter()
type Likes = typeof Likes
const now = { wallMs: 0, monotonicMs: 0, random: 7 }

/** Returns the median CPU microseconds per iteration. */
function timed(times: number, prepare: () => () => void): number {
  const each: number[] = []
  for (let round = -2; round < rounds; round++) {
    const work = prepare()
    const start = process.cpuUsage()
    work()
    const { user, system } = process.cpuUsage(start)
    // The first rounds only warm up.
    if (round >= 0) each.push((user + system) / times)
  }
  return each.toSorted((a, b) => a - b)[rounds >> 1] as number
}

function row(name: string, micros: number): void {
  console.log(
    `  ${micros.toFixed(2).padStart(8)} µs, ${Math.round(1e6 / micros).toLocaleString('en')} a second: ${name}`,
  )
}

function changes(count: number): (readonly [Replica<Likes>, Delta<Likes>])[] {
  let latest = replica(Likes, 'alice')
  return Array.from({ length: count }, () => {
    const made = change(Likes, latest, likes => likes.increment())
    latest = made[0]
    return made
  })
}

/** Makes `perMs` increments per simulated millisecond. Messages take `delayMs`. */
function streamed(count: number, perMs: number, delayMs: number): () => void {
  const net = network(Likes, ['alice', 'bob'], 'causal')
  net.run()
  return () => {
    for (let ms = 0; ms < count / perMs; ms++) {
      for (let i = 0; i < perMs; i++) net.change('alice', likes => likes.increment())
      if (ms % (delayMs + 1) === 0) net.run()
      net.advance(1)
    }
    net.pass(1000)
    const got = view(Likes, net.replica('bob'))
    if (got !== count) throw new Error(`Bob has ${got} of ${count}.`)
  }
}

console.log('Counter increments')
const made = changes(20_000).map(([latest, delta]) => ({ ...now, kind: 'made', replica: latest, delta }) as const)
row(
  'change alone',
  timed(20_000, () => () => void changes(20_000)),
)
row(
  'noted by a machine without peers',
  timed(20_000, () => {
    const machine = sync({ type: Likes, delivery: 'causal' })
    let { state } = machine.step(machine.initial, {
      ...now,
      kind: 'start',
      replica: replica(Likes, 'alice'),
      members: ['alice'],
      epoch: 1,
    })
    return () => {
      for (const event of made) state = machine.step(state, event).state
    }
  }),
)
for (const delayMs of [0, 20])
  row(
    `made, sent and joined elsewhere, at 100 a millisecond, messages after ${delayMs} ms`,
    timed(100_000, () => streamed(100_000, 100, delayMs)),
  )
