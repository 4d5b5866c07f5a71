// Every kind of rule, on every guarantee that it supports, with older, equal and newer clients.
// @module-tag slow

import { action, actionsOf, callsOf } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import * as objects from '../../../src/core/base/objects'
import { actionsCodec, decodedRequest } from '../../../src/guarantees/actions/messages'
import * as fieldStop from '../../../src/guarantees/recovery/field-stop'
import { lose } from '../../../src/guarantees/recovery/loss'
import { ownHeap } from '../../../src/rooms/heap'
import * as owner from '../../../src/runtime/access/owner'
import * as privateMaps from '../../../src/runtime/access/private-maps'
import * as incompleteRows from '../../../src/store/guards/incomplete-rows'
import * as invalidValues from '../../../src/store/guards/invalid-values'
import * as storedRows from '../../../src/store/guards/stored-rows'
import * as withheldMaps from '../../../src/store/guards/withheld-maps'
import * as validation from '../../../src/types/schema'
import { type AnyEdit, story } from '../../protocol/outbox/stories'
import { slow } from '../../support/depth'
import { naming } from '../../support/naming'
import { replacing } from '../../system/outbox-model/mutants'
import { type Cell, cells, hasMaps, hasRegister, isAgreed, type Stage, schemaOf, stageOf } from './rule-table'

interface Promised {
  readonly name: string
  readonly appliesTo: (cell: Cell) => boolean
  readonly check: (stage: Stage) => Promise<void>
  /** Mistakes that the check must catch in at least one cell. */
  readonly mutants?: Readonly<Record<string, () => () => void>>
}

const order = (owner: string, status = 'open') => ({ owner, status, tags: [] })
const forbidden = /Not yours|no permission|forbidden by canApply|not forwarded/
const isPrivate = ({ kind }: Cell) => kind === 'a read rule'
/** Such a client would have to send the whole map, of which it has only its own rows. */
const needsSameSchema = (cell: Cell) => isPrivate(cell) && cell.guarantee === 'strong' && cell.client !== 'equal'

const carts = (count: number) => Array.from({ length: count }, () => JSON.parse('{ "917": 2 }'))

function liveBytes(): number {
  const heap = ownHeap()
  heap.collect('all')
  return heap.used()
}

const overlooking = (isNew: boolean) =>
  replacing(invalidValues, 'invalidValueIn', real => change => [real(change)].find(found => found?.isNew !== isNew))

const promises: readonly Promised[] = [
  {
    name: 'only its owner changes a value',
    appliesTo: hasMaps,
    async check({ serve, join, write }) {
      await serve()
      const [ann, bob] = [await join('ann'), await join('bob')]
      expect(await write(ann.values, rows => rows.set('a', order('ann')))).toBe('ok')
      expect(await write(bob.values, rows => rows.set('a', { ...order('ann'), tags: ['b'] }))).toMatch(forbidden)
    },
  },
  {
    name: 'only its owner changes a property, and the server keeps one that it does not know',
    appliesTo: cell => hasMaps(cell) && !needsSameSchema(cell),
    async check({ serve, join, write, read, property, cell }) {
      await serve()
      const [ann, bob] = [await join('ann'), await join('bob')]
      expect(await write(ann.records, rows => rows.at('a').owner.set('ann'))).toBe('ok')
      expect(await write(ann.records, rows => rows.at('a')[property].set('of Ann'))).toBe('ok')
      expect(await write(bob.records, rows => rows.at('a')[property].set('of Bob'))).toMatch(forbidden)
      if (!hasRegister(cell)) expect(await write(bob.records, rows => rows.at('b').owner.set('bob'))).toBe('ok')
      expect((await read((await join('ann')).records)).get('a')[property]).toBe('of Ann')
    },
    mutants: {
      'rules skip a row whose declared properties are unchanged': replacing(storedRows, 'changedRows', real => map => {
        const shown = (state: unknown, key: string) => JSON.stringify(map.type.view(state).get(key))
        return real(map).filter(({ key }) => shown(map.before, key) !== shown(map.after, key))
      }),
    },
  },
  {
    name: 'a client with other properties is asked to update',
    appliesTo: needsSameSchema,
    async check({ serve, join, write }) {
      await serve()
      expect(await write((await join('ann')).records, rows => rows.at('a').owner.set('ann'))).toMatch(/same schema/)
    },
  },
  {
    name: 'an invalid row is rejected',
    appliesTo: cell => hasMaps(cell) && cell.client !== 'equal',
    async check({ serve, join, write, read }) {
      await serve()
      const reason = await write((await join('bob')).values, rows => rows.set('a', order('ann', 'paid')))
      expect(reason).toMatch(naming('"values.a"', 'invalid', 'server', 'validator'))
      expect((await read((await serve('newer')).values)).size).toBe(0)
    },
    mutants: { 'an invalid value passes': overlooking(true) },
  },
  {
    name: 'a register takes only valid values that its rule allows',
    appliesTo: hasRegister,
    async check({ serve, join, write, cell }) {
      await serve()
      const { single } = await join('ann')
      expect(await write(single, value => value.set(order('bob')))).toMatch(forbidden)
      if (cell.client !== 'equal')
        expect(await write(single, value => value.set(order('ann', 'paid')))).toMatch(/validator rejects|not forwarded/)
      expect(await write(single, value => value.set(order('ann')))).toBe('ok')
    },
  },
  {
    name: 'a row that the validator hides keeps its key, until the server replaces it',
    appliesTo: hasMaps,
    async check({ serve, join, write }) {
      await write((await serve('newer')).values, rows => rows.set('a', order('ann', 'paid')))
      const server = await serve()
      const { values } = await join('bob')
      expect(await write(values, rows => rows.set('a', order('bob')))).toContain('validator hides it')
      expect(await write(values, rows => rows.set('b', order('bob')))).toBe('ok')
      await write(server.values, rows => rows.set('a', order('')))
      expect(await write(values, rows => rows.set('a', order('bob')))).toBe('ok')
    },
    mutants: { 'a hidden row counts as absent': overlooking(false) },
  },
  {
    name: 'old rows get new defaults, and one that makes the validator throw hides no other',
    appliesTo: hasMaps,
    async check({ serve, join, write, read }) {
      await write((await serve('older')).values, rows => {
        rows.set('a', { owner: 'ann', status: 'open' })
        rows.set('b', order('throws'))
      })
      const server = await serve()
      expect(await write((await join('ann')).values, rows => rows.set('c', order('ann')))).toBe('ok')
      expect(Object.fromEntries(await read(server.values))).toEqual({ a: order('ann'), c: order('ann') })
    },
    mutants: {
      'readers get the stored value': replacing(validation, 'valueRule', real => schema => ({
        ...real(schema),
        read: ({ value }) => value as never,
      })),
      'a validator that throws ends the read': replacing(validation, 'valueRule', real => schema => ({
        ...real(schema),
        shows: ({ value }) => real(schema).store(value) !== undefined,
      })),
    },
  },
  {
    name: 'a server without the map withholds its rows, and keeps them',
    appliesTo: isPrivate,
    async check({ serve, join, write, read }) {
      await serve()
      await write((await join('ann')).values, rows => rows.set('a', order('ann')))
      await serve('empty')
      const { values } = await join('bob')
      expect([...((await read(values)) ?? [])]).toEqual([])
      expect(await write(values, rows => rows.set('a', order('bob')))).toMatch(/private|No member has this field/)
      await serve()
      expect([...(await read((await join('ann')).values))]).toEqual([['a', order('ann')]])
    },
    mutants: {
      'a storage forgets its private maps': replacing(privateMaps, 'privateMapsIn', () => () => []),
      'anyone overwrites a withheld row': replacing(withheldMaps, 'withheldProblem', () => () => undefined),
    },
  },
  {
    name: 'an edit of a row that was deleted meanwhile returns to its author',
    appliesTo: cell => isPrivate(cell) && !isAgreed(cell),
    async check({ w, serve, join, write, property }) {
      await serve()
      const line = w.at.line()
      const [laptop, phone, bob] = [await join('ann'), await join('ann', { peers: [line] }), await join('bob')]
      await write(laptop.records, rows => rows.at('a').owner.set('ann'))
      line.cut()
      phone.records.change((rows: AnyEdit) => rows.at('a')[property].set('secret'))
      await write(laptop.records, rows => rows.delete('a'))
      line.heal()
      await w.pass(10_000)
      expect(bob.records.value.size).toBe(0)
      expect(JSON.stringify(w.rejections.map(({ reason, change }) => [reason, change?.after]))).toMatch(
        /deleted and edited.*secret/,
      )
    },
    mutants: { 'a part of a deleted row remains': replacing(incompleteRows, 'splitsRow', () => () => false) },
  },
  {
    name: 'pending work waits for its user while another one is signed in',
    appliesTo: hasMaps,
    async check({ w, serve, join, read, cell }) {
      const server = await serve()
      const line = w.at.line()
      let signedIn = 'ann'
      const { values } = await join('ann', { user: 'ann', credentials: () => signedIn, peers: [line] })
      line.cut()
      await w.pass(500)
      const options = isAgreed(cell) ? [{ otherwise: 'queue', deadline: '5m' }] : []
      values.change((rows: AnyEdit) => void rows.set('a', order('ann')), ...options)
      signedIn = 'bob'
      line.heal()
      await w.pass(5000)
      expect([(await read(server.values)).size, w.rejections]).toEqual([0, []])
      signedIn = 'ann'
      await w.pass(20_000)
      expect((await read(server.values)).get('a')).toEqual(order('ann'))
    },
    mutants: {
      'all users count as one': replacing(owner, 'idOf', () => () => 'ann'),
    },
  },
  {
    name: 'a client from a test server stops only the field that it may change',
    appliesTo: isAgreed,
    async check({ w, serve, join, write }) {
      const browser = { disk: w.disk(), replica: 'eve:browser' }
      await serve('equal', { disk: w.disk() })
      const eve = await join('eve', browser)
      for (const key of 'abc') await write(eve.values, rows => rows.set(key, order('eve')))
      await w.close(eve)
      const server = await serve('equal', { authorize: () => ({ user: { id: 'eve' }, strong: ['values'] }) })
      await join('eve', browser)
      expect(await write(server.values, rows => rows.set('a', order('')))).toContain('lost data')
      expect(await write(server.records, rows => rows.create('a'))).toBe('ok')
    },
    mutants: {
      'any client stops all fields': replacing(fieldStop, 'stopFields', () => context => lose(context, 'older')),
    },
  },
  {
    name: 'rows with numeric keys take little memory',
    appliesTo: ({ kind, client }) => kind === 'a write rule' && client === 'older',
    async check({ serve, join, write }) {
      await serve('older')
      const { values } = await join('ann')
      const before = liveBytes()
      expect(await write(values, rows => rows.set('a', { carts: carts(3000) }))).toBe('ok')
      expect(liveBytes() - before).toBeLessThan(3000 * 5000)
    },
    mutants: {
      'an object has a slot for each lower index': replacing(
        objects,
        'compactObject',
        () => (keys, values) => Object.fromEntries(keys.map((key, at) => [key, values[at]])),
      ),
    },
  },
  {
    name: 'the arguments of a forbidden call are never decoded',
    appliesTo: ({ guarantee }) => guarantee === 'eventual',
    async check({ w, serve, join, cell }) {
      await serve('equal', { actions: actionsOf(schemaOf(cell, 'equal'))({ order: action(z.any(), () => {}) }) })
      const outcome = (callsOf(await join('bob')) as AnyEdit).order(carts(10))
      const built = vi.spyOn(objects, 'compactObject')
      onTestFinished(() => built.mockRestore())
      expect(await w.wait(outcome)).toMatchObject({ kind: 'failed', reason: expect.stringContaining('permission') })
      expect(built.mock.calls.filter(([keys]) => keys.includes('917'))).toEqual([])
    },
    mutants: {
      'a call is decoded on arrival': replacing(actionsCodec, 'read', real => (...args) => {
        const message = real(...args)
        return { ...message, ask: message.ask && decodedRequest(message.ask) }
      }),
    },
  },
]

const run = ({ check }: Promised, cell: Cell) => story(true, w => check(stageOf(w, cell)))()
const isQuick = ({ guarantee, client }: Cell) => client === 'newer' && ['eventual', 'strong'].includes(guarantee)

describe.each(promises.map(promise => [promise.name, promise] as const))('%s', (_, promise) => {
  const applicable = cells.filter(promise.appliesTo)
  for (const cell of applicable)
    test(`${cell.kind}, ${cell.guarantee}, ${cell.client} client`, isQuick(cell) ? {} : slow, () => run(promise, cell))

  for (const [name, apply] of Object.entries(promise.mutants ?? {}))
    test(`catches the mutant in which ${name}`, async () => {
      onTestFinished(apply())
      const runAll = async () => {
        for (const cell of applicable) await run(promise, cell)
      }
      await expect(runAll()).rejects.toMatchObject({ name: 'AssertionError' })
    })
})
