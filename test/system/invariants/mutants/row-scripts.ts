// Short scripts with real stores. Together they reach each state in which a mutant of partial sync or of the strong
// client goes wrong.

import { causal, lwwMap, pnCounter, strong } from 'meldkit'
import { runSchedule, scheduleOf } from 'meldkit/simulate'
import { withThresholds } from '../../../support/thresholds'
import { type Run, script } from './mutant'

type Issue = { readonly rank: number; readonly text?: Uint8Array }

const tracker = { issues: causal(lwwMap<Issue>()), views: causal(pnCounter()), likes: causal(pnCounter()) }
const onDemand = ['issues']
const authorize = () => true
const top = { sortBy: 'rank', limit: 2 } as const
const ranked = [1, 2, 3, 4, 5].map(rank => [`i${rank}`, { rank }] as const)

/** A row leaves a client's window while the client edits it. Then the client opens one filter, and closes another. */
export const movingWindow = script(async world => {
  const at = world.address()
  const server = await world.open(tracker, { replica: 'server', peers: [at], authorize })
  server.issues.change(issues => void ranked.map(row => issues.set(...row)))
  const client = await world.open(tracker, { peers: [at.line()], disk: world.disk(), onDemand, keepRows: 100 })
  const unsubscribe = client.issues.rows(top).subscribe(() => {})
  await world.pass(500)
  server.views.change(views => views.increment())
  await world.pass(500)
  server.issues.change(issues => issues.set('i1', { rank: 9 }))
  await world.pass(1)
  client.issues.change(issues => issues.set('i1', { rank: 8 }))
  await world.pass(500)
  client.issues.rows({ keys: ['i5'] }).subscribe(() => {})
  await world.pass(500)
  unsubscribe()
  await world.pass(500)
})

/** In a room that counts as old from its first writer on, another one changes a field that a client holds whole. */
export const oldRoom = script(world =>
  withThresholds({ pastWritersMin: 1 }, async () => {
    const at = world.address()
    const server = await world.open(tracker, { replica: 'server', peers: [at], authorize })
    server.issues.change(issues => issues.set('old', { rank: 2 }))
    const client = await world.open(tracker, { peers: [at.line()], onDemand })
    await world.pass(500)
    client.likes.change(likes => likes.increment())
    await world.pass(500)
  }),
)

/** An offline client imports the newer rows of another. */
export const importedRows = script(async world => {
  const at = world.address()
  const line = at.line()
  const server = await world.open(tracker, { replica: 'server', peers: [at], authorize })
  server.issues.change(issues => issues.set('old', { rank: 2 }))
  const offline = await world.open(tracker, { name: 'offline', peers: [line], onDemand })
  const online = await world.open(tracker, { name: 'online', peers: [at.line()], onDemand })
  for (const { issues } of [offline, online]) issues.rows({}).subscribe(() => {})
  await world.pass(500)
  line.cut()
  server.issues.change(issues => issues.set('new', { rank: 1 }))
  await world.pass(500)
  offline.import(online.export())
})

/** Returns bytes that do not compress. */
function noise(length: number, seed: number): Uint8Array {
  let state = seed
  return new Uint8Array(length).map(() => {
    state = (state * 48_271) % 0x7fff_ffff
    return state >> 8
  })
}

/** A break interrupts a patch of several portions. The download continues, and a row changes. */
export const brokenDownload = script(async world => {
  const at = world.address()
  const line = at.line()
  line.capacity = { up: 200_000, down: 200_000, hiddenBytes: 0 }
  const server = await world.open(tracker, { replica: 'server', peers: [at], authorize })
  server.issues.change(
    issues => void ranked.map(([key, { rank }]) => issues.set(key, { rank, text: noise(66_000, rank) })),
  )
  const client = await world.open(tracker, { peers: [line], onDemand })
  client.issues.rows({}).subscribe(() => {})
  await world.pass(900)
  line.cut()
  await world.pass(100)
  line.heal()
  await world.pass(3000)
  server.issues.change(issues => issues.delete('i1'))
  await world.pass(500)
})

/** A field changes that a client may not read. Then the client gets another `read` list. */
export const newReadList = script(async world => {
  const at = world.address()
  const server = await world.open(tracker, { replica: 'server', peers: [at], authorize: () => ({ read: ['views'] }) })
  await world.open(tracker, { replica: 'ann', peers: [at.line()] })
  await world.pass(500)
  server.likes.change(likes => likes.increment())
  await world.pass(500)
  server.permit('ann', { read: ['likes'] })
  await world.pass(500)
})

const strongTracker = { issues: strong(lwwMap<Issue>()) }
const members = ['server']

/** Three clients change one row of a strong map, each three times. Then a break loses a write. */
export const contendedRow = script(async world => {
  const at = world.address()
  const lines = [at.line(), at.line(), at.line()]
  const server = await world.open(strongTracker, { replica: 'server', members, peers: [at], disk: world.disk(20) })
  const clients = []
  for (const [n, line] of lines.entries())
    clients.push(await world.open(strongTracker, { replica: `client${n}`, members, peers: [line] }))
  await world.pass(500)
  const raise = ({ issues }: typeof server) =>
    issues.change((edit, now) => void edit.set('i1', { rank: (now.get('i1')?.rank ?? 0) + 1 }))
  await world.wait(Promise.all([...clients, ...clients, ...clients].map(raise)))
  const lost = raise(clients[0]!)
  await world.pass(1)
  lines[0]!.cut()
  await world.wait(raise(server))
  lines[0]!.heal()
  await world.wait(lost)
})

/** A row leaves a client's window on a strong map. The client opens one filter, closes another, and leaves. */
export const strongWindow = script(async world => {
  const at = world.address()
  const server = await world.open(strongTracker, { replica: 'server', members, peers: [at], authorize })
  await world.wait(server.issues.change(issues => void ranked.map(row => issues.set(...row))))
  const client = await world.open(strongTracker, { members, peers: [at.line()], onDemand, keepRows: 100 })
  const unsubscribe = client.issues.rows(top).subscribe(() => {})
  await world.pass(500)
  await world.wait(server.issues.change(issues => issues.set('i1', { rank: 9 })))
  client.issues.rows({ keys: ['i5'] }).subscribe(() => {})
  await world.pass(500)
  unsubscribe()
  await world.pass(1000)
  world.crash(client)
  await world.pass(500)
})

/** Runs a scenario of whole nodes, until a step breaks an invariant. */
const simulated =
  (name: string): Run =>
  async () => {
    const { allScenarios } = await import('../../nodes/support/scenarios')
    const { scenario } = allScenarios.find(each => each.name === name)!
    for (let seed = 1; seed <= 20; seed++) {
      const { problem } = runSchedule(scenario, scheduleOf(scenario, seed))
      if (problem !== undefined) return [problem.text]
    }
    return []
  }

export const contendedRegister = simulated('strong data that many clients change')
export const contendedMap = simulated('a strong map that members and clients change')
