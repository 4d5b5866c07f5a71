// Sessions in real stores: a client that takes its token from server to server.

import {
  addWinsSet,
  DecodeError,
  InvariantError,
  joinTokens,
  lwwMap,
  type SessionToken,
  session,
  sessionToken,
  text,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { pause, storeGroup } from '../../store/support'
import { slow } from '../../support/depth'

const schema = { profile: session(lwwMap<string>()), posts: session(addWinsSet<string>()), draft: session(text()) }

const world = (...members: string[]) => storeGroup(schema, members, 'disks')

/** Sends a token through a cookie, as between two requests. */
const throughCookie = (token: SessionToken): SessionToken => {
  const header = `session=${encodeURIComponent(token)}; Path=/; HttpOnly`
  const value = /session=([^;]*)/.exec(header)?.[1] as string
  expect(value).toBe(token)
  return sessionToken(JSON.parse(JSON.stringify(decodeURIComponent(value))))
}

describe('a session', () => {
  test('keeps at most 10,000 reads waiting for changes that do not exist', slow, async () => {
    const { open } = world('a', 'b')
    const [a, b] = [await open('a'), await open('b', { members: ['b'], peers: [] })]
    const { token } = a.profile.change(profile => profile.set('name', 'Ann'))
    const outcomes: unknown[] = []
    for (let i = 0; i < 10_005; i++) void b.profile.read({ token }).then(outcome => outcomes.push(outcome))
    await pause()
    expect(outcomes).toHaveLength(5)
    expect(outcomes[0]).toMatchObject({
      kind: 'failed',
      reason: expect.stringMatching(/This replica lacks changes .* 10000 session reads wait/),
    })
  })

  test('reads its own write on another server, once it is there', slow, async () => {
    const { hub, open } = world('a', 'b')
    const [a, b] = [await open('a'), await open('b')]
    hub.cut('a', 'b')
    const { token } = a.profile.change(profile => profile.set('name', 'Ann'))
    const carried = throughCookie(token)
    expect(await b.profile.read({ token: carried, deadline: 20 })).toEqual({
      kind: 'failed',
      reason: 'This replica lacks changes of 1 writer that the session has seen. Timed out after 20 ms.',
    })
    const waiting = b.profile.read({ token: carried, deadline: '30s' })
    hub.heal('a', 'b')
    const read = await waiting
    expect(read.kind === 'ok' && read.value.value.get('name')).toBe('Ann')
  })

  test('cannot write on a server that lacks changes that it has seen', async () => {
    const { hub, open } = world('a', 'b')
    const [a, b] = [await open('a'), await open('b')]
    hub.cut('a', 'b')
    const { token } = a.posts.change(posts => posts.add('one'))
    const write = () => b.posts.change(posts => posts.add('two'), { token })
    expect(write).toThrow(InvariantError)
    expect(write).toThrow(/Read with the token first/)
    hub.heal('a', 'b')
    await b.posts.read({ token, deadline: '30s' })
    const after = write()
    const back = await a.posts.read({ token: after.token, deadline: '30s' })
    expect(back.kind === 'ok' && [...back.value.value].sort()).toEqual(['one', 'two'])
  })

  test('continues after both servers have restarted', async () => {
    const { open } = world('a', 'b')
    const [a, b] = [await open('a'), await open('b')]
    const written = a.draft.change(draft => draft.insert(0, 'hi'))
    await written.reached('all', { deadline: '30s' })
    await Promise.all([a.close(), b.close()])
    const again = await open('b')
    const read = await again.draft.read({ token: throughCookie(written.token), deadline: '30s' })
    expect(read.kind === 'ok' && read.value.value).toBe('hi')
  })

  test('times out waiting for a write that was lost in a crash', async () => {
    const { open, kill } = world('a')
    const a = await open('a')
    kill('a', a, [])
    const { token } = a.draft.change(draft => draft.insert(0, 'lost'))
    const again = await open('a')
    expect((await again.draft.read({ token, deadline: 20 })).kind).toBe('failed')
    expect((await again.draft.read({ deadline: 20 })).kind).toBe('ok')
  })

  test('has a small token, however many stores have written', slow, async () => {
    const { open } = world('a', 'b')
    const a = await open('a')
    for (let i = 0; i < 40; i++) {
      const phone = await open(`phone-${i}`)
      const receipt = phone.posts.change(posts => posts.add(`${i}`))
      await receipt.reached(1, { deadline: '30s' })
      await phone.close()
    }
    const read = await a.posts.read()
    const token = read.kind === 'ok' ? read.value.token : undefined
    expect(read.kind === 'ok' && read.value.value.size).toBe(40)
    expect(token?.length).toBeLessThan(40)
    const b = await open('b')
    const there = await b.posts.read({ ...(token && { token }), deadline: '30s' })
    expect(there.kind === 'ok' && there.value.value.size).toBe(40)
  })

  test('that got answers from two servers has seen what both had', slow, async () => {
    const { hub, open } = world('a', 'b', 'c')
    const [a, b, c] = [await open('a'), await open('b'), await open('c')]
    for (const [one, other] of [
      ['a', 'b'],
      ['a', 'c'],
      ['b', 'c'],
    ] as const)
      hub.cut(one, other)
    const tokens = [a, b].map((store, i) => store.posts.change(posts => posts.add(`${i}`)).token)
    const both = joinTokens(tokens[0]!, tokens[1]!)
    hub.heal('a', 'c')
    await c.posts.read({ token: tokens[0]!, deadline: '30s' })
    expect((await c.posts.read({ token: both, deadline: 20 })).kind).toBe('failed')
    hub.heal('b', 'c')
    expect((await c.posts.read({ token: both, deadline: '30s' })).kind).toBe('ok')
  })

  test('with an invalid token is refused immediately', async () => {
    const a = await world('a').open('a')
    const cut = a.posts.change(posts => posts.add('one')).token.slice(0, -1) as SessionToken
    await expect(a.posts.read({ token: cut })).rejects.toThrow(DecodeError)
    expect(() => a.posts.change(posts => posts.add('two'), { token: cut })).toThrow(DecodeError)
    await expect(a.posts.read({ deadline: 'soon' as '1s' })).rejects.toMatchObject({ code: 'duration' })
  })
})
