// Histories of servers and clients that lack fields, and what must hold at their end.

import fc from 'fast-check'
import { expect } from 'vitest'
import {
  classes,
  clients,
  type Field,
  fields,
  type Name,
  type Of,
  partialWorld,
  servers,
  type WorldOptions,
} from './partial-world'

export type Op =
  | readonly ['write', Name, Of, readonly Field[]]
  | readonly ['remove', Name, Of, Field, number]
  | readonly ['connect' | 'disconnect', Name, Name]
  | readonly ['restart', Name]
  | readonly ['permit', Name, readonly Field[]]
  | readonly ['run', number]

const names: readonly Name[] = [...servers, ...clients]
const name = fc.constantFrom(...names)
const of = fc.constantFrom(...classes)
const op = fc.oneof<fc.Arbitrary<Op>[]>(
  {
    weight: 5,
    arbitrary: fc.tuple(fc.constant('write'), name, of, fc.subarray([...fields], { minLength: 1 })),
  } as never,
  { weight: 1, arbitrary: fc.tuple(fc.constant('remove'), name, of, fc.constantFrom(...fields), fc.nat(9)) } as never,
  { weight: 4, arbitrary: fc.tuple(fc.constantFrom('connect', 'disconnect'), name, name) } as never,
  { weight: 1, arbitrary: fc.tuple(fc.constant('restart'), name) } as never,
  {
    weight: 1,
    arbitrary: fc.tuple(fc.constant('permit'), fc.constantFrom(...clients), fc.subarray([...fields])),
  } as never,
  { weight: 4, arbitrary: fc.tuple(fc.constant('run'), fc.constantFrom(1, 5, 50, 1500)) } as never,
)

/** Plays a history, connects all nodes, and checks the result. */
export function play(ops: readonly Op[], options: WorldOptions = {}): void {
  const world = partialWorld(options)
  for (const client of clients) world.connect(client, 'one')
  for (const each of ops) {
    if (each[0] === 'write') world.write(each[1], each[2], each[3])
    else if (each[0] === 'remove') world.remove(each[1], each[2], each[3], each[4])
    else if (each[0] === 'connect') world.connect(each[1], each[2])
    else if (each[0] === 'disconnect') world.disconnect(each[1], each[2])
    else if (each[0] === 'restart') world.restart(each[1])
    else if (each[0] === 'permit') {
      // The lying client keeps its permissions: with write access to a field, it could legitimately empty it.
      if (each[1] !== options.liar) world.permit(each[1], each[2])
    } else if (each[0] === 'run') world.run(each[1])
  }
  for (const client of clients) for (const server of servers) world.connect(client, server)
  world.connect('one', 'two')
  world.run(20_000)
  expect(world.leaks).toEqual([])
  for (const each of classes) {
    for (const who of names.filter(name => name !== options.liar)) {
      const hidden = world.rights[who] ?? []
      for (const field of fields)
        expect([who, each, field, world.sure(world.shown(who, each, field))]).toEqual([
          who,
          each,
          field,
          hidden.includes(field) ? [] : world.expected(each, field),
        ])
      expect(world.bytes(who, each, hidden)).toBe(world.bytes('one', each, hidden))
    }
  }
}

export const histories: fc.Arbitrary<readonly Op[]> = fc.array(op, { maxLength: 40 })
