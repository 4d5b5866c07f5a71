/** Measures the server's processor time, traffic, disk writes and memory while its rooms are busy. */
import { during } from '../load/processes'
import type { Figures } from '../shared/figures'
import { type Busy, changesAt } from './processes'

export async function costOf({ server, clients, rooms, emptyBytes }: Busy, scale: number): Promise<Figures> {
  const changes = changesAt(scale)
  const batchesBefore = await server.call('batches')
  const used = await during(server, () => clients.call('work', changes))
  const batches = await server.call('batches')
  return {
    perSecond: (1000 * changes) / used.ms,
    perCpuSecond: (1000 * changes) / used.cpuMs,
    sent: used.sentBytes / changes,
    received: (used.bytes - used.sentBytes) / changes,
    batches: batches === undefined ? undefined : (batches - (batchesBefore ?? 0)) / changes,
    residentMb: (await server.call('residentBytes')) / 2 ** 20,
    roomKb: ((await server.call('heapBytes')) - emptyBytes) / rooms / 1024,
  }
}
