// Short scripts with real stores. Together they reach each state in which a mutant of the outbox goes wrong.

import { addWinsSet, causal, lwwMap, text } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { withThresholds } from '../../../support/thresholds'
import type { OpenOptions, World } from '../../../support/world/world'
import { script } from './mutant'

const schema = { tags: causal(addWinsSet<string>()), note: causal(text()) }
const rules = rulesOf(schema, { tags: ({ after }) => !after.has('bad') || 'No bad tags' })

const add = (store: Store<typeof schema>, tag: string) => store.tags.change(tags => tags.add(tag))

/** Opens a server whose writes take 100 ms. */
const serve = (world: World, options: OpenOptions) =>
  world.open(schema, { replica: 'server', disk: world.disk(100), rules, authorize: () => true, ...options })

/** A client makes changes faster than its server confirms and saves them. Two are rejected. Then it reconnects. */
export const typing = script(async world => {
  const at = world.address()
  const line = at.line()
  await serve(world, { peers: [at] })
  const client = await world.open(schema, { peers: [line], disk: world.disk() })
  await world.pass(500)
  for (const round of [1, 2]) {
    for (let count = 0; count < 25; count++) {
      add(client, `${round} ${count}`)
      await world.pass(8)
    }
    await world.pass(500)
    for (const tag of ['bad', 'good']) add(client, tag)
    await world.pass(1000)
  }
  line.cut()
  await world.pass(100)
  line.heal()
  await world.pass(1000)
})

/** An offline tab makes a page of changes. A second tab takes over its storage, and then a server does. */
export const offline = script(async world => {
  const options = { peers: [world.address().line(), world.channel()], disk: world.disk() }
  const [first, second] = [await world.open(schema, options), await world.open(schema, options)]
  for (let count = 0; count < 70; count++) add(first, `${count}`)
  await world.pass(500)
  await world.close(first)
  await world.pass(500)
  await world.close(second)
  await serve(world, { disk: options.disk })
})

/** An edge accepts a change, which its server then drops. It may write the next one, and the client reloads. */
export const behindEdge = script(async world => {
  const [top, at] = [world.address(), world.address()]
  const uplink = top.line()
  const permissions = { write: false }
  await serve(world, { peers: [top], authorize: () => ({ ...permissions }) })
  await serve(world, { replica: 'edge', peers: [at, uplink] })
  const options = { peers: [at.line()], disk: world.disk() }
  const client = await world.open(schema, options)
  await world.pass(1000)
  for (const tag of ['dropped', 'saved']) {
    uplink.cut()
    add(client, tag)
    await world.pass(500)
    uplink.heal()
    await world.pass(15_000)
    permissions.write = true
  }
  await world.close(client)
  await world.open(schema, options)
})

/** One of two members rejects a change. */
export const twoMembers = script(async world => {
  const [at, members] = [world.address(), ['server', 'other']]
  await serve(world, { members, peers: [at] })
  await serve(world, { members, replica: 'other', peers: [at.line()] })
  const client = await world.open(schema, { peers: [at.line()] })
  await world.pass(1000)
  add(client, 'bad')
  await world.pass(1000)
})

/** A client loses a field. Its line breaks later each time, so one break interrupts the reset. */
export const interruptedReset = script(async world => {
  const at = world.address()
  const line = at.line()
  let read = ['tags', 'note']
  add(await serve(world, { peers: [at], authorize: () => ({ read }) }), 'a')
  const client = await world.open(schema, { peers: [line] })
  await world.pass(500)
  read = ['tags']
  for (let ms = 0; ms < 50; ms += 5) {
    line.cut()
    await world.pass(500)
    line.heal()
    await world.until(() => client.status().server?.isConnected === true)
    await world.pass(ms)
  }
})

/** Two stores without a server become equals by a long change. Then a server appears. */
export const lateServer = script(async world => {
  const peers = [world.channel()]
  const [first] = [await world.open(schema, { peers }), await world.open(schema, { peers })]
  await world.pass(500)
  first.note.change(note => note.insert(0, 'x'.repeat(11_000)))
  await world.pass(500)
  await serve(world, { peers })
  await world.pass(1000)
})

/** In an old room, a change is rejected before a client with some rows comes. Its author then adds a tag. */
export const oldRejection = script(world =>
  withThresholds({ pastWritersMin: 1 }, async () => {
    const withRows = { ...schema, rows: causal(lwwMap<number>()) }
    const at = world.address()
    const canApply = ({ value }: { value: { tags?: ReadonlySet<string> } }) => !value.tags?.has('bad')
    await world.rooms(withRows, { at, authorize: () => true, canApply })
    const author = await world.open(withRows, { peers: [at.line()], onRejected() {} })
    author.tags.change(tags => tags.add('bad'))
    await world.pass(1000)
    // The first patch names the latest writer.
    const other = await world.open(withRows, { peers: [at.line()] })
    other.tags.change(tags => tags.add('other'))
    await world.pass(1000)
    await world.open(withRows, { peers: [at.line()], onDemand: ['rows'] })
    await world.pass(1000)
    author.tags.change(tags => tags.add('good'))
    await world.pass(1000)
  }),
)
