// How a client admits a server, and finds out whether it is new or was emptied.

import { describe, expect, test } from 'vitest'
import { newCluster } from '../../../src/quorum/kv/cluster'
import { markersOf } from '../../../src/quorum/kv/markers'
import { BlockedByOthers } from '../../../src/quorum/kv/members'
import { markerKey, membersKey } from '../../../src/quorum/kv/record'
import { decodeMarker, encodeMarker, encodeMembers, type Marker } from '../../../src/quorum/kv/server-records'
import { naming } from '../../support/naming'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { emptiable, never, type Route, routed, wait } from '../support/kv'

/** A client of three servers. Those in `used` have a marker with the names in `joined`, and the stored list. */
function setUp(time: VirtualTime, { used = '', joined = 'abc', list = 'abc' } = {}) {
  const { servers, held } = emptiable()
  const textsOf = (server: string) => held.get(server)!
  for (const server of used) {
    textsOf(server).set(markerKey, encodeMarker({ id: server, state: 'original', joined: [...joined] }))
    if (list) textsOf(server).set(membersKey, encodeMembers([...list]))
  }
  const routes: Record<string, Route> = {}
  const requests: string[] = []
  const backends = routed(servers, (send, server, stores) => {
    requests.push(`${stores ? 'write' : 'read'} ${server}`)
    return routes[server]?.(send, server, stores) ?? send()
  })
  const options = { write: 2, needed: 2, formerNames: [], writer: 'ann', observer: undefined }
  const cluster = newCluster(Object.entries(backends), { ...options, now: time.now, random: () => 0, sleep: wait })
  const markers = markersOf(cluster)
  const markerOf = (server: string): Marker => decodeMarker(textsOf(server).get(markerKey)!)
  const holding = (key: string) => [...'abc'].filter(server => textsOf(server).has(key)).join('')
  const admit = async (server: string) => time.wait(Promise.resolve(markers.members.admit(server)))
  const writes = () => requests.filter(request => request.startsWith('write'))
  return { markers, members: markers.members, admit, routes, requests, writes, textsOf, markerOf, holding }
}

const down: Route = () => Promise.reject(new Error('down'))
const readOnly: Route = (send, server, stores) => (stores ? down(send, server) : send())

describe('the list of servers', () => {
  test(
    'is stored on the first server and on each admitted one, which is checked only once',
    inVirtualTime(async time => {
      const { members, admit, holding, writes } = setUp(time)
      await admit('c')
      expect([holding(membersKey), members.admit('c'), time.now()]).toEqual(['ac', undefined, 0])
      await admit('a')
      expect(writes()).toEqual(['write a', 'write c'])
    }),
  )

  test.each([
    [401, 101],
    [60_000, 2000],
  ])(
    'with a deadline of %i ms, counts as new after %i ms without the last server',
    inVirtualTime(async (time, deadlineMs, graceMs) => {
      const { members, admit, routes, holding } = setUp(time)
      routes.a = never
      members.onCall(deadlineMs)
      const admitted = members.admit('c')
      await time.pass(graceMs - 1)
      expect([members.isWaiting('c'), members.isWaiting('a'), holding(membersKey)]).toEqual([true, false, ''])
      await time.wait(admitted!)
      expect([members.isWaiting('c'), holding(membersKey)]).toEqual([false, 'bc'])
      await admit('b')
      expect(time.now()).toBe(graceMs)
    }),
  )

  test(
    'needs no wait and no write if a quorum has it',
    inVirtualTime(async time => {
      const { admit, routes, requests, writes } = setUp(time, { used: 'abc' })
      routes.c = never
      await admit('a')
      requests.length = 0
      await admit('b')
      expect([time.now(), requests, writes()]).toEqual([0, ['read b', 'read b'], []])
    }),
  )

  test(
    'is not stored until a quorum answers',
    inVirtualTime(async time => {
      const { admit, routes, holding } = setUp(time)
      Object.assign(routes, { a: down, b: down })
      await expect(admit('c')).rejects.toThrow(BlockedByOthers)
      expect([holding(membersKey), time.now()]).toEqual(['', 0])
      routes.b = send => wait(30).then(send)
      await admit('c')
      expect(holding(membersKey)).toBe('bc')
    }),
  )

  test(
    'must be stored on a new server, but not on one that is in use',
    inVirtualTime(async time => {
      const { admit, routes, holding } = setUp(time, { used: 'ab', list: '' })
      Object.assign(routes, { b: readOnly, c: readOnly })
      await admit('a')
      await admit('b')
      await expect(admit('c')).rejects.toThrow('down')
      expect(holding(membersKey)).toBe('a')
    }),
  )

  test.each(['a', 'c'])(
    'is refused if another client stores its own on %s first, until that is removed',
    inVirtualTime(async (time, server) => {
      const { members, admit, routes, textsOf } = setUp(time)
      routes[server] = (send, _, stores) => {
        if (stores) textsOf(server).set(membersKey, encodeMembers(['x']))
        return send()
      }
      await expect(admit('c')).rejects.toThrow(naming('"x"', '"a", "b", "c"'))
      expect(members.refusal()).toContain('"x"')
      delete routes[server]
      textsOf(server).clear()
      await admit('b')
      expect(members.refusal()).toBeUndefined()
    }),
  )

  test(
    'is read again if a first use may have stored it between two reads',
    inVirtualTime(async time => {
      const { admit, routes, textsOf } = setUp(time, { used: 'a', joined: 'a', list: '' })
      routes.a = send => send().finally(() => textsOf('a').set(membersKey, encodeMembers([...'abc'])))
      await expect(admit('b')).resolves.toBeUndefined()
    }),
  )

  test(
    'gains an unlisted server as an emptied one, while a listed one stays as it is',
    inVirtualTime(async time => {
      const { members, admit, markerOf, writes } = setUp(time, { used: 'ab', joined: 'ab', list: '' })
      await expect(admit('c')).rejects.toThrow('repair')
      await time.wait(members.enroll('a'))
      expect(writes()).toEqual([])
      await time.wait(members.enroll('c'))
      expect([markerOf('c'), members.admit('c')]).toMatchObject([{ state: 'emptied', joined: [...'abc'] }, undefined])
    }),
  )
})

describe('the marker of a server', () => {
  test.each([
    ['no marker lists it', 'b', 'original', 200],
    ['another marker lists it', 'bca', 'emptied', 0],
    ['another marker lists an unknown name', 'bx', 'emptied', 0],
  ] as const)(
    'if %s (%s), it becomes %s after %i ms without the last server',
    inVirtualTime(async (time, _, joined, state, ms) => {
      const { markers, admit, routes, markerOf } = setUp(time, { used: 'b', joined })
      await admit('a')
      routes.c = never
      const checked = markers.check('a')
      await time.pass(0)
      expect(markers.isWaiting('a')).toBe(ms > 0)
      expect([(await time.wait(checked)).state, time.now(), markers.isWaiting('a')]).toEqual([state, ms, false])
      expect([markerOf('a').joined, markerOf('b').joined]).toEqual(Array(2).fill(expect.arrayContaining(['a', 'b'])))
    }),
  )

  test(
    'stays undecided while too few servers can be written',
    inVirtualTime(async time => {
      const { markers, routes, markerOf } = setUp(time, { used: 'bc', joined: 'bc' })
      await time.wait(markers.check('b'))
      Object.assign(routes, { b: down, c: down })
      await expect(time.wait(markers.check('a'))).rejects.toThrow(BlockedByOthers)
      expect(markerOf('a').state).toBe('undecided')
      routes.b = send => wait(10).then(send)
      expect((await time.wait(markers.check('a'))).state).toBe('original')
    }),
  )

  test(
    'is read without a write once a quorum lists the server, and then with one request',
    inVirtualTime(async time => {
      const { markers, requests, writes } = setUp(time, { used: 'abc' })
      expect([(await time.wait(markers.check('a'))).id, writes()]).toEqual(['a', []])
      requests.length = 0
      await time.wait(markers.check('a'))
      expect([requests, markers.restoredId('a')]).toEqual([['read a'], undefined])
    }),
  )

  test(
    'is restored only if it still has the id that the repair saw',
    inVirtualTime(async time => {
      const { markers, markerOf } = setUp(time, { used: 'bc' })
      const { id } = await time.wait(markers.check('a'))
      expect([await time.wait(markers.restore('a', 'older')), markerOf('a').state]).toEqual([false, 'emptied'])
      expect([await time.wait(markers.restore('a', id)), markerOf('a').state]).toEqual([true, 'restored'])
      expect(markers.restoredId('a')).toBe(id)
    }),
  )

  test(
    'receives the names that another marker has, and is then left alone',
    inVirtualTime(async time => {
      const { markers, requests, textsOf, markerOf } = setUp(time, { used: 'abc' })
      textsOf('a').set(markerKey, encodeMarker({ id: 'a', state: 'original', joined: ['a'] }))
      async function refresh(servers: string) {
        requests.length = 0
        for (const server of servers) markers.refresh(server)
        await time.pass(1)
      }
      await refresh('a')
      await refresh('b')
      expect(markerOf('a').joined).toEqual([...'abc'])
      await refresh('ab')
      expect(requests).toEqual([])
    }),
  )

  test.each([
    ['refuses', false, 32],
    ['drops', true, undefined],
  ] as const)(
    'a backend that %s every write of it is reported',
    inVirtualTime(async (time, _, answer, tries) => {
      const { markers, admit, routes, writes } = setUp(time, { used: 'bc' })
      await admit('a')
      const before = writes().length
      routes.a = async (send, _, stores) => (stores ? (answer as never) : send())
      await expect(time.wait(markers.check('a'))).rejects.toThrow(markerKey)
      if (tries) expect(writes().length - before).toBe(tries)
    }),
  )
})
