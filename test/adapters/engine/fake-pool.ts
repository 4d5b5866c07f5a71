// A pool of connections to an empty PostgreSQL database, in memory.

import { EventEmitter } from 'node:events'

/** `down` refuses connections, `full` makes them wait, and `silent` answers no statement. */
export type PoolState = 'up' | 'down' | 'full' | 'silent'

export class FakePool extends EventEmitter {
  /** The connections that were not released. */
  readonly taken = new Set<EventEmitter>()
  /** Of those, the ones that wait for notifications. */
  readonly listening = new Set<EventEmitter>()
  readonly connectsMs: number[] = []
  readonly statements: string[] = []
  /** The next statement that matches fails with this SQLSTATE. */
  failure: { readonly at: RegExp; readonly code: string } | undefined
  brokenCount = 0

  constructor(public state: PoolState = 'up') {
    super()
  }

  async connect() {
    this.connectsMs.push(performance.now())
    if (this.state === 'down') throw new Error('refused')
    if (this.state === 'full') await new Promise(resolve => this.setMaxListeners(0).once('room', resolve))
    const client: EventEmitter = new EventEmitter()
    this.taken.add(client)
    return Object.assign(client, {
      query: async ({ text }: { readonly text: string }) => {
        this.statements.push(text)
        if (this.state === 'silent')
          await new Promise((_, reject) => client.once('end', () => reject(new Error('ended'))))
        if (text.startsWith('LISTEN')) this.listening.add(client)
        const { failure } = this
        if (failure?.at.test(text)) {
          this.failure = undefined
          throw Object.assign(new Error('failed'), { code: failure.code, severity: 'ERROR' })
        }
        return {
          rows: [
            {
              there: true,
              key: null,
              revision: '1',
              position: null,
              dropped: '0',
              last: '0',
              snapshot: new Uint8Array(),
            },
          ],
        }
      },
      release: (isBroken = false) => {
        if (!this.taken.delete(client)) throw new Error('A connection was released twice.')
        this.listening.delete(client)
        if (!isBroken) return
        this.brokenCount++
        queueMicrotask(() => client.emit('end'))
      },
    })
  }
}
