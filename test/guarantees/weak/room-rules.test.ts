// Read rules of weak fields that read the room.

import { causal, eventual, lwwMap, lwwRegister, pnCounter, presence, register, strong, weak } from 'meldkit'
import { evolve, renamed } from 'meldkit/schema'
import { open, type RoomRules, rulesOf, type Store } from 'meldkit/store'
import { testRooms } from 'meldkit/testing'
import { expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { slow } from '../../support/depth'
import { naming } from '../../support/naming'

const Team = z.enum(['red', 'blue']).catch('red')
const fieldsWith = (teams: ReturnType<typeof lwwMap<string>>) =>
  evolve(
    {
      groups: eventual(teams),
      isOpen: causal(lwwRegister(false)),
      likes: eventual(pnCounter()),
      seats: strong(register(0)),
      viewing: weak(presence<string>(), { expire: '1h' }),
    },
    { teams: renamed('groups') },
  )
const schema = fieldsWith(lwwMap<string>({ schema: Team }))
type Read = NonNullable<Extract<RoomRules<typeof schema, string>['viewing'], { read?: unknown }>['read']>

const byTeam: Read = ({ user, other, value }) => value.isOpen || value.teams.get(user) === other
const seen = ({ viewing }: Store<typeof schema>) => [...viewing.value.values()].sort().join()

/** Ann views the red team, and Bob the blue one. Cy views nothing, and has no validator. */
async function office(read: Read) {
  const errors: string[] = []
  const app = await testRooms(schema, {
    rules: rulesOf<typeof schema, string>(schema, { viewing: { read } }),
    authorize: ({ credentials: user }) => ({ user, write: true }),
    onError: error => void errors.push((error as Error).message),
  })
  onTestFinished(() => app.close())
  const room = await app.server.open('r')
  const [ann, bob] = [await app.client('r', { credentials: 'ann' }), await app.client('r', { credentials: 'bob' })]
  const cy = await open(fieldsWith(lwwMap<string>()), {
    credentials: 'cy',
    peers: [app.transport('r')],
    clock: app.clock,
  })
  onTestFinished(() => cy.close())
  ann.viewing.change(me => me.set('red'))
  bob.viewing.change(me => me.set('blue'))
  await app.advance('1s')
  /** Makes a change, and returns what Cy then sees. No heartbeat is due that soon. */
  async function after(change: () => unknown): Promise<string> {
    change()
    await app.advance(200)
    return seen(cy)
  }
  return { room, ann, cy, after, errors }
}

test('entries appear and disappear with a membership, while no entry changes', async () => {
  const { room, ann, cy, after, errors } = await office(byTeam)
  expect(seen(cy)).toBe('')
  expect(await after(() => room.teams.change(teams => teams.set('cy', 'red')))).toBe('red')
  expect(await after(() => ann.teams.change(teams => teams.set('cy', 'blue')))).toBe('blue')
  expect(await after(() => room.isOpen.change(isOpen => isOpen.set(true)))).toBe('blue,red')
  expect(await after(() => room.isOpen.change(isOpen => isOpen.set(false)))).toBe('blue')
  expect(await after(() => room.teams.change(teams => teams.delete('cy')))).toBe('')
  expect(await after(() => ann.viewing.change(me => me.set('blue')))).toBe('')
  expect(errors).toEqual([])
})

test('the rule does not run again for a field that it has not read', async () => {
  const read = vi.fn(byTeam)
  const { room, after } = await office(read)
  read.mockClear()
  await after(() => room.likes.change(likes => likes.increment()))
  expect(read).not.toHaveBeenCalled()
  await after(() => room.teams.change(teams => teams.set('dee', 'red')))
  expect(read).toHaveBeenCalled()
})

test('a membership that the validator replaces shows nothing', async () => {
  const { cy, after } = await office(byTeam)
  expect(await after(() => cy.teams.change(teams => teams.set('cy', 'red')))).toBe('red')
  expect(await after(() => cy.teams.change(teams => teams.set('cy', 'green')))).toBe('')
})

test.each(['seats', 'viewing'])(
  'reading %s hides the entries, even if the rule catches the error',
  slow,
  async name => {
    const { cy, errors } = await office(({ value }) => {
      try {
        return Reflect.get(value, name) !== undefined
      } catch {
        return true
      }
    })
    expect([seen(cy), errors]).toEqual(['', [expect.stringMatching(naming(name, 'eventual and causal'))]])
  },
)

test('a rule that fails for one reader hides nothing from the next', async () => {
  const read: Read = ({ user, other, value }) =>
    value.isOpen && (user === 'cy' && other === 'red' ? true : Reflect.get(value, 'seats'))
  const { room, ann, after } = await office(read)
  expect(await after(() => room.isOpen.change(isOpen => isOpen.set(true)))).toBe('red')
  expect(seen(ann)).toBe('red')
})

test('a copy of the argument has no value', async () => {
  const names = new Set<string>()
  await office(entry => names.add(Object.keys({ ...entry }).join()).size > 0)
  expect([...names]).toEqual(['user,own,other,writer'])
})
