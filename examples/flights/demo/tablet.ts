// A dispatcher's tablet logs departures offline and reloads before it reaches its server. The server rejects one of the
// entries.

import { addWinsSet, eventual, pnCounter } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { open, type Rejection, rulesOf } from 'meldkit/store'
import { inProcessHub } from 'meldkit/transport/in-process'
import { type Day, routeName } from './day'
import type { Demonstration } from './demonstrate'

const schema = { routes: eventual(addWinsSet<string>()), departures: eventual(pnCounter()) }

/** Runs it with the flights of east. The server forbids the route of the delayed flight, which belongs to west. */
export async function showTablet({ during, delayed }: Day): Promise<Demonstration> {
  const [hub, storage] = [inProcessHub({ reconnectMs: 10 }), memoryStorage()]
  const foreign = routeName(delayed)
  const rejections: Rejection[] = []
  const openTablet = () =>
    open(schema, { storage, peers: [hub.client('tablet', 'server')], onRejected: each => rejections.push(each) })

  const offline = await openTablet()
  for (const flight of during.east.toSpliced(during.east.length >> 1, 0, delayed))
    offline.transaction('eventual', ({ routes, departures }) => {
      routes.add(routeName(flight))
      departures.increment()
    })
  await offline.close()
  const tablet = await openTablet()
  const { pending } = tablet.status().server

  const server = await open(schema, {
    peers: [hub.server('server')],
    authorize: () => ({ write: true }),
    rules: rulesOf(schema, { routes: ({ after }) => !after.has(foreign) || `${foreign} departs in west` }),
  })
  await tablet.synced({ deadline: '6s' })
  const [there, here] = [server.departures.value, tablet.departures.value]
  await tablet.close()
  await server.close()

  const isKept = pending === during.east.length + 1
  const isOnce = rejections.length === 1 && there === during.east.length && here === there
  const line = (isRight: boolean, first: string, text: string) => `${isRight ? '✓' : '✗'} ${first.padEnd(9)} ${text}`
  const reasons = rejections.map(({ reason }) => `"${reason}"`).join(', ')
  return {
    lines: [
      line(isKept, 'outbox', `A tablet logged departures offline and reloaded: ${pending} changes were pending.`),
      line(
        isOnce,
        '',
        `Connected: its server rejected ${rejections.length} (${reasons}) and counts ${there}; the tablet ${here}.`,
      ),
    ],
    isRight: isKept && isOnce,
  }
}
