// All clients choose the same keys for a server. If they did not, it would vote twice: with the prefix and without.

import { memoryBackend, quorumKv, redisBackend } from 'meldkit'
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { slow } from '../../../support/depth'

const pin = 'app:p:~prefix'
const marker = 'p:~server'
const keysOf = { empty: [], bare: [marker], pinned: [pin], both: [marker, pin] }
type State = keyof typeof keysOf
const states = Object.keys(keysOf) as State[]

beforeEach(() => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
  return () => warn.mockRestore()
})

interface Group {
  readonly own: State
  /** The other servers that answer, in the order of their answers. */
  readonly answering: readonly State[]
  /** The number of other servers that do not answer. */
  readonly absent?: number
  readonly areAbsentDown?: boolean
  /** The number of backends that are not node-redis clients. */
  readonly foreign?: number
}

async function settle(): Promise<void> {
  for (let i = 0; i < 30; i++) await undefined
}

/** Starts a client, and returns what it reads from one server: `prefixed`, `bare`, `waits` or an error's message. */
async function choiceOf({ own, answering, absent = 0, areAbsentDown = false, foreign = 0 }: Group): Promise<string> {
  function backend(state: State, answers?: Promise<void>) {
    const texts = new Map([
      ...keysOf[state].map(key => [key, 'set'] as const),
      ['p:k', 'bare'],
      ['app:p:k', 'prefixed'],
    ])
    async function sendCommand([, key = '']: string[]) {
      await answers
      return texts.get(key) ?? null
    }
    return redisBackend({ sendCommand, ...{ options: { keyPrefix: 'app:' } } }, { prefix: 'p:' })
  }
  const turns: (() => void)[] = []
  const noAnswer = () => new Promise<void>((_, reject) => areAbsentDown && reject(new Error('The server is down.')))
  const first = backend(own)
  const all = [
    first,
    ...answering.map(state => backend(state, new Promise(resolve => turns.push(resolve)))),
    ...Array.from({ length: absent }, () => {
      const answers = noAnswer()
      answers.catch(() => {})
      return backend('empty', answers)
    }),
    ...Array.from({ length: foreign }, () => memoryBackend()),
  ]
  quorumKv(Object.fromEntries(all.map((each, at) => [`s${at}`, each])))
  let choice = 'waits'
  first.get('k').then(
    text => (choice = String(text)),
    (error: Error) => (choice = error.message),
  )
  await settle()
  for (const answer of turns) {
    answer()
    await settle()
  }
  return choice
}

const listsOf = (length: number): State[][] =>
  length === 0 ? [[]] : listsOf(length - 1).flatMap(list => states.map(state => [...list, state]))

test('an empty server beside a pinned and an unprefixed one gets the prefix, whichever answers first', async () => {
  expect(await choiceOf({ own: 'empty', answering: ['pinned', 'bare'] })).toBe('prefixed')
  expect(await choiceOf({ own: 'empty', answering: ['bare', 'pinned'] })).toBe('prefixed')
})

test('a client refuses to use a server if the choice depends on one that is down', async () => {
  const choice = await choiceOf({ own: 'empty', answering: ['bare'], absent: 1, areAbsentDown: true })
  expect(choice).toMatch(/keyPrefix.*other servers/)
})

describe.each([
  [1, {}],
  [2, {}],
  [3, {}],
  [4, slow],
  [5, slow],
])('with %i servers', (size, depth) => {
  const spare = Math.floor((size - 1) / 2)

  test('no order of answers and no absent servers change a choice', depth, async () => {
    for (let foreign = 0; foreign < size; foreign++)
      for (const [own = 'empty', ...peers] of listsOf(size - foreign)) {
        const choice = await choiceOf({ own, answering: [...peers].sort(), foreign })
        expect(['prefixed', 'bare']).toContain(choice)
        for (let absent = 0; absent <= peers.length; absent++)
          for (const areAbsentDown of absent === 0 ? [false] : [false, true]) {
            const group = { own, answering: peers.slice(absent), absent, areAbsentDown, foreign }
            const found = await choiceOf(group)
            const isUndecided = areAbsentDown ? found.includes('keyPrefix') : absent > 0 && found === 'waits'
            if (!isUndecided) expect(found, JSON.stringify({ ...group, peers })).toBe(choice)
          }
      }
  })

  test('using one server changes the choice for none', depth, async () => {
    const choicesIn = (all: readonly State[]) =>
      Promise.all(all.map((own, at) => choiceOf({ own, answering: all.filter((_, other) => other !== at) })))
    function afterUse(state: State, choice: string | undefined): State {
      if (choice === 'bare') return 'bare'
      return state === 'bare' || state === 'both' ? 'both' : 'pinned'
    }
    for (const [own = 'empty', ...peers] of listsOf(size)) {
      const before = await choicesIn([own, ...peers])
      expect(await choicesIn([afterUse(own, before[0]), ...peers]), `${own} ${peers}`).toEqual(before)
    }
  })

  test('a new store, a prefixed store and an unprefixed store do not wait for a minority', depth, async () => {
    for (const [own = 'empty', ...answering] of listsOf(size - spare)) {
      const all = [own, ...answering]
      const choice = await choiceOf({ own, answering, absent: spare })
      if (!all.includes('bare')) expect(choice, `${all}`).toBe('prefixed')
      if (own === 'bare' && !all.includes('both')) expect(choice, `${all}`).toBe('bare')
    }
  })

  if (size === 1) return
  test('an emptied server follows a majority with unprefixed data', depth, async () => {
    const answering = Array<State>(Math.min(size - spare, size - 1)).fill('bare')
    expect(await choiceOf({ own: 'empty', answering, absent: size - 1 - answering.length })).toBe('bare')
  })
})
