// Two pages with one editor each, and their server. The pages load once; each room has new stores and new editors.

import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { open } from 'meldkit/store'
import { webSocketServer } from 'meldkit/transport/websocket-server'
import { bundle } from '../../../../examples/editors/notes/bundle'
import { twoSeats } from './browser'
import { type Field, schema } from './schema'
import { newUser } from './user'

export type Stage = Awaited<ReturnType<typeof openStage>>
export type Room = Awaited<ReturnType<Stage['room']>>

async function filesOf(driver: string): Promise<Record<string, string>> {
  const { js, css } = await bundle(`
    import { driver } from './test/system/editors/drivers/${driver}'
    import { start } from './test/system/editors/support/tab'
    start(driver)`)
  return {
    '/page.js': js,
    '/': `<!doctype html><meta charset="utf-8"><style>${css} section { height: 180px; overflow: auto }</style>
      <script type="module" src="/page.js"></script>`,
  }
}

/** Opens the pages with drivers/<driver>.ts. */
export async function openStage(driver: string) {
  const files = await filesOf(driver)
  const http = createServer(({ url = '' }, response) => {
    response.setHeader('content-type', url.endsWith('.js') ? 'text/javascript' : 'text/html')
    response.setHeader('cache-control', 'max-age=3600')
    response.end(files[url])
  })
  await new Promise<void>(resolve => http.listen(0, '127.0.0.1', resolve))
  const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}/`
  const errors: string[] = []
  const seats = await twoSeats(errors)
  // A name is text, never markup.
  const [alice, bob] = await Promise.all([newUser(seats[0], url, 'Alice'), newUser(seats[1], url, '<b>Bob</b>')])
  let rooms = 0
  return {
    errors,
    async room(field: Field) {
      const room = `room-${rooms++}`
      const server = await open(schema, {
        replica: 'server',
        store: room,
        peers: [webSocketServer({ server: http, path: `/${room}` })],
        authorize: () => true,
        onError: error => errors.push(`server: ${error}`),
      })
      await Promise.all([alice, bob].map(user => user.join({ room, field })))
      return {
        alice,
        bob,
        server,
        field,
        /** Inserts text as a third user would. */
        write: (at: number, text: string) =>
          void (server[field] as typeof server.note).change(edit => edit.insert(at, text)),
        async close() {
          await Promise.all([alice, bob].map(({ page }) => page.evaluate(() => tab.close()))).finally(server.close)
        },
      }
    },
    async close() {
      await Promise.all(seats.map(({ page }) => page.close()))
      http.closeAllConnections()
      await new Promise(resolve => http.close(resolve))
    },
  }
}
