// How a node records, announces and compares versions of the schema.

import { change, openStruct, pnCounter, replica } from 'meldkit'
import { describe, expect, test } from 'vitest'
import type { StepContext } from '../../../src/protocol/kernel/part'
import { refuseMovedFields } from '../../../src/protocol/schema-versions/moved-fields'
import { schemaPart, schemaRecord } from '../../../src/protocol/schema-versions/part'
import {
  type Description,
  hasMoreFields,
  parseDescription,
  versionOfPeer,
} from '../../../src/protocol/state/schema-state'
import { naming } from '../../support/naming'

const described = (...names: string[]): Description => ({
  version: 0,
  fields: names.map(name => [name, ['text'], 'eventual']),
})
const textOf = (...names: string[]) => JSON.stringify(described(...names))
const [own, other] = [textOf('notes', 'wages'), textOf('notes')]

/** Starts the schema part alone, on a storage that the versions `stored` have opened. */
function started({ stored = [own], damaged = [] as string[], isVolatile = false, role = 'authority' } = {}) {
  const part = schemaPart(described('notes', 'wages'), () => expect.unreachable(), isVolatile)
  const context = { self: 'ann', token: 0, effects: [], outbox: { role } } as unknown as StepContext
  const records = new Map(stored.map((text, i) => schemaRecord(i + 1, text)).map(({ key, value }) => [key, value]))
  part.start?.(context, { records, damaged } as never)
  return {
    effects: () => context.effects.splice(0),
    connect: (...hidden: string[]) => part.connected?.(context, { kind: 'connected', peer: 'bob', hidden }),
    disconnect: (isRenewed: boolean) => part.disconnected?.(context, 'bob', isRenewed),
    receive: (text: string, isAsking = false) => part.message?.(context, 'bob', { to: 'schema', text, isAsking }),
    version: () => versionOfPeer(context, 'bob'),
  }
}

test('a start records a new version once, after all earlier records', () => {
  expect(started({ stored: [] }).effects()).toMatchObject([schemaRecord(1, own)])
  expect(started({ stored: [other], damaged: ['schema/2'] }).effects()).toMatchObject([schemaRecord(3, own)])
  expect(started({ stored: [own, other] }).effects()).toEqual([])
  expect(started({ stored: [], isVolatile: true }).effects()).toEqual([])
})

test('only a client announces the names of hidden fields', () => {
  for (const [role, text] of Object.entries({ authority: other, follower: own })) {
    const node = started({ role })
    node.connect('wages')
    expect(node.effects()).toMatchObject([{ to: 'bob', message: { text, isAsking: true } }])
  }
})

describe('the version of a peer', () => {
  test('is answered only if the peer asks a second time', () => {
    const node = started()
    node.connect()
    node.effects()
    node.receive(other, true)
    node.receive(other)
    expect(node.effects()).toEqual([])
    node.receive(other, true)
    expect(node.effects()).toMatchObject([{ message: { text: own, isAsking: false } }])
  })

  test('survives a change of permissions, but not a disconnect', () => {
    const node = started()
    node.connect()
    node.receive(other)
    node.disconnect(true)
    node.connect()
    expect(node.version()?.text).toBe(other)
    node.disconnect(false)
    node.receive(other)
    expect(node.version()).toBeUndefined()
  })

  test('is cached among at most 16 versions', () => {
    const node = started()
    node.connect()
    node.receive(other)
    const first = node.version()
    for (let count = 2; count <= 17; count++) {
      node.receive(textOf(`field${count}`))
      node.receive(other)
      expect(node.version() === first).toBe(count <= 16)
    }
  })

  test.each(['{', 'null', own.replace('0', '0.5'), own.replace('"eventual"', '1'), own.replace('["text"]', '1')])(
    'ends the connection if it is %s',
    text => {
      const node = started()
      node.receive(text)
      expect([parseDescription(text), node.effects()]).toMatchObject([undefined, [{ kind: 'disconnect', peer: 'bob' }]])
    },
  )
})

test('an added field is found at any depth', () => {
  const nested = (...names: string[]) =>
    ['struct', [['row', ['struct', names.map(name => [name, ['text']] as const)]]]] as const
  expect(hasMoreFields(nested('a', 'b'), nested('a'))).toBe(true)
  expect(hasMoreFields(nested('a'), nested('a', 'b'))).toBe(false)
})

test.each<[string, string[], string[], string | undefined]>([
  ['quorum/a', ['strong/a'], ['strong/a'], 'strong,'],
  ['strong/a', ['strong/g'], ['strong/g'], 'strong in the group "g"'],
  ['strong/a', ['eventual'], ['eventual'], 'eventual'],
  ['eventual', [], ['quorum/a'], 'quorum'],
  ['causal', [], ['strong/a'], 'strong'],
  ['strong/a', ['eventual'], ['strong/b'], undefined],
  ['strong/a', ['strong/g', 'strong/a'], ['strong/g'], undefined],
  ['eventual', [], ['eventual', 'quorum/a'], undefined],
])('a field that is now %s and was %j, with data in %j, is refused as: %s', (home, earlier, filled, stored) => {
  const types = { eventual: openStruct({ a: pnCounter() }), causal: openStruct({}) }
  const [eventual] = change(types.eventual, replica(types.eventual, 'ann'), ({ a }) => {
    if (filled.includes('eventual')) a.increment()
  })
  const versionIn = (home: string) => ({
    version: 0,
    fields: [
      ['a', ['pnCounter'], home],
      ['b', ['text'], 'strong/b'],
    ],
  })
  const schema = {
    own: { text: '', description: versionIn(home) },
    stored: earlier.map(each => JSON.stringify(versionIn(each))),
  }
  const outbox = {
    eventual: { follower: { shown: eventual } },
    causal: { follower: { shown: replica(types.causal, 'ann') } },
  }
  const records = new Map(filled.map(key => [key, new Uint8Array()]))
  const check = () => refuseMovedFields({ schema, outbox } as never, types as never, { records } as never)
  if (stored === undefined) expect(check).not.toThrow()
  else expect(check).toThrow(naming('"a"', stored, home.split('/')[0]!))
})
