/** The jobs on many documents with one client each. */
import { during, restMs } from '../load/processes'
import type { Run } from '../shared/attempts'
import { type Child, startChild, withStarted } from '../shared/children'
import { pause } from '../shared/clock'
import { type Figures, median } from '../shared/figures'
import type { clientActions, serverActions } from './actions'

interface Rooms {
  readonly server: Child<ReturnType<typeof serverActions>>
  readonly clients: Child<ReturnType<typeof clientActions>>
  readonly url: string
  readonly count: number
  /** The growth of the server's heap, in KB per document. */
  readonly heap: () => Promise<number>
}

/** Opens all documents in new processes, and adds the figures of `more`. */
export const opening =
  (documents: number, more: (rooms: Rooms, run: Run) => Promise<Figures> = async () => ({})) =>
  (run: Run): Promise<Figures> =>
    withStarted(
      ['server', 'clients'].map(role =>
        startChild(run.file, [run.peer, role], ['--expose-gc', '--max-old-space-size=6000']),
      ),
      async (...children) => {
        const [server, clients] = children as unknown as [Rooms['server'], Rooms['clients']]
        const count = Math.ceil(documents * run.scale)
        const url = `ws://127.0.0.1:${await server.call('serve')}`
        const empty = await server.call('heapBytes')
        const heap = async () => ((await server.call('heapBytes')) - empty) / count / 1024
        const cold = await clients.call('open', url, count)
        await pause(2 * restMs)
        return { cold, open: await heap(), ...(await more({ server, clients, url, count, heap }, run)) }
      },
    )

/** In 30 s every server exchanges heartbeats with each client. */
export async function idle({ server, count }: Rooms, { scale, meet }: Run): Promise<Figures> {
  await meet?.()
  await pause(restMs)
  const { cpuMs, bytes, ms } = await during(server, () => pause(30_000 * scale))
  return { cpu: (cpuMs / ms) * 100, bytes: (bytes / ms / count) * 1000 }
}

export async function reopen({ server, clients, url, count, heap }: Rooms): Promise<Figures> {
  const unload = async () => {
    await clients.call('close')
    if ((await server.call('untilUnloaded')) !== count) throw new Error('Not all documents were saved.')
  }
  await unload()
  await pause(2 * restMs)
  const closed = await heap()
  const reopened: number[] = []
  for (let i = 0; i < 31; i++) {
    reopened.push(await clients.call('open', url, 1))
    await unload()
  }
  return { warm: await clients.call('open', url, count), closed, reopen: median(reopened) }
}
