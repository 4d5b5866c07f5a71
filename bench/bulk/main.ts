// `npm run bench -- bulk`: edits of 10,000 lines in ProseMirror, beside y-prosemirror.
//
// The author and the reader are new processes in each round. A figure is the median CPU time of all threads, so it
// includes compiling and garbage collection. Meldkit also saves to a storage in memory; Yjs saves nothing.

import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { getOrAdd } from '../../src/core/base/objects'
import { edits, mount } from './editor'
import { peers } from './peers'

const rounds = 3

/** Runs one user, who is the reader if there is an address. It answers the name of an edit with the CPU time. */
async function runUser(library: string, address: string | undefined): Promise<void> {
  const server = createServer()
  if (!address) await once(server.listen(0, '127.0.0.1'), 'listening')
  const view = mount(await peers[library]!(address ?? server))
  await sleep(100)
  let before = view.state.doc
  let start = process.cpuUsage()
  process.on('disconnect', () => process.exit())
  process.on('message', async (name: string) => {
    const edit = edits[name]
    if (edit && !address) view.dispatch(edit(view.state.tr, before.content.size))
    while (edit && view.state.doc === before) await sleep(50)
    const { user, system } = process.cpuUsage(start)
    if (!edit) start = process.cpuUsage()
    before = view.state.doc
    process.send?.((user + system) / 1000)
  })
  process.send?.(address ?? `ws://127.0.0.1:${(server.address() as AddressInfo).port}`)
}

async function ask(user: ChildProcess, message?: string): Promise<string | number> {
  if (message) user.send(message)
  return (await once(user, 'message', { signal: AbortSignal.timeout(300_000) }))[0]
}

async function measure(library: string, note: (edit: string, role: string, ms: number) => void): Promise<void> {
  const author = fork(process.argv[1]!, [library])
  const reader = fork(process.argv[1]!, [library, `${await ask(author)}`])
  await ask(reader)
  for (const name of Object.keys(edits)) {
    await Promise.all([ask(author, name), ask(reader, name)])
    // Ends the undo step, and lets both save.
    await sleep(1100)
    for (const [role, user] of Object.entries({ author, reader })) note(name, role, Number(await ask(user, 'total')))
  }
  for (const user of [reader, author]) user.kill()
}

async function compare(): Promise<void> {
  const samples = new Map<string, number[]>()
  const libraries = Object.keys(peers)
  for (let round = 0; round < rounds; round++)
    for (const library of libraries)
      await measure(library, (edit, role, ms) => getOrAdd(samples, edit + role + library, () => []).push(ms))
  const median = (key: string): string => (samples.get(key)!.sort((a, b) => a - b)[rounds >> 1]! / 1000).toFixed(1)
  console.log('| 10,000 lines, seconds | author | with Yjs | reader | with Yjs |\n|---|--:|--:|--:|--:|')
  for (const edit of Object.keys(edits)) {
    const cells = ['author', 'reader'].flatMap(role => libraries.map(library => median(edit + role + library)))
    console.log(`| ${edit} | ${cells.join(' | ')} |`)
  }
}

await (process.send ? runUser(process.argv[2]!, process.argv[3]) : compare())
