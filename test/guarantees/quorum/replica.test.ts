// A member's answers about a quorum field, the writes that it refuses, and its unreadable records.

import { type Edit, lwwMap, lwwRegister, operationId, pnCounter, quorum, register } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { replicaId } from '../../../src/clocks/replica-id'
import { type CopyAsk, encodeRecord, type QuorumMessage } from '../../../src/guarantees/quorum/codec'
import { type Copy, copiesOf } from '../../../src/guarantees/quorum/copy'
import { shortOnly } from '../../../src/guarantees/quorum/history'
import { hostedFor } from '../../../src/guarantees/quorum/hosted'
import { heldBy } from '../../../src/guarantees/quorum/records'
import {
  answerRequest,
  dropDamagedCopies,
  isAnswered,
  loadCopies,
  type QuorumSettings,
} from '../../../src/guarantees/quorum/replica'
import { emptyQuorumData, type QuorumContext } from '../../../src/guarantees/quorum/state'
import { historyOf } from '../../../src/protocol/base/field-set'
import { membersKey } from '../../../src/protocol/base/members'
import type { AnyCrdt } from '../../../src/types/contract'
import { requestName } from '../../quorum/support/scripted-node'
import { errorNaming } from '../../support/naming'
import { startAfter, stepContext, takeSent } from '../steps'

const [Seats, Note] = [lwwMap<string>(), register('')]
const seats = copiesOf(Seats)
const noise = (length: number) =>
  Array.from({ length: length / 4 }, (_, i) => (i * 7919 + 2e6).toString(36).slice(-4)).join('')
const sale = (id: string, seat: string, buyer = id, found?: Copy) =>
  seats.change(found, (map: Edit<typeof Seats>) => map.set(seat, buyer), {
    ...{ operation: operationId(id, 1), fresh: replicaId(id), last: undefined, nowMs: 1 },
  })!.copy
const note = (seq: number, value: unknown) => copiesOf(Note).encode({ version: { seq, writer: 'w/1' }, value })

/** The member `a` of a, b and c, with the client `kim`. `eve` may not read overwritten values. */
function member(type: AnyCrdt = Seats, more: Partial<QuorumSettings> = {}) {
  const contacts = new Map([
    ['kim', { event: { level: 6, view: 'kim' } }],
    ['eve', { event: { hidden: [historyOf('causal')] } }],
  ])
  const context = stepContext(
    { quorum: emptyQuorumData() },
    {
      ...{ outbox: { contacts, hidesFields: true }, members: { epoch: 1, members: [...'abc'] } },
      ...{ voting: { token: 0, held: [], lost: new Map() }, saved: Infinity, kept: [] },
    },
  ) as QuorumContext
  const data = new Map([['q', { declared: quorum(type as never), copies: copiesOf(type) }]])
  const settings = { data, operationsMax: 9, limits: {}, fieldBytesMax: Infinity, ...more } as QuorumSettings
  const askOf = (parts: object) =>
    ({ to: 'quorum', kind: 'read', key: 'q', epoch: 1, name: requestName('kim'), ...parts }) as CopyAsk
  function ask(parts: object, from = 'kim') {
    context.effects.length = 0
    answerRequest(context, settings, from, askOf(parts))
    return takeSent<QuorumMessage>({ effects: [...context.effects] } as never)[0]
  }
  return {
    ...{ context, settings, ask, askOf },
    write: (copy: Copy) => ask({ kind: 'write', copy: copy instanceof Uint8Array ? copy : seats.encode(copy) })?.kind,
    read: (known: readonly number[], from?: string) =>
      ask({ known }, from) as Extract<QuorumMessage, { kind: 'changes' }>,
    hash: () => heldBy(context, 'q').history!.hash,
    isLong: () => isAnswered(context, 'kim', askOf({})),
    did: (kind: string) => context.effects.some(each => each.kind === kind),
  }
}

describe('a read', () => {
  test('of a map receives nothing, the changes after a known version, or the whole map', () => {
    const { read, write, hash, isLong } = member()
    expect([read([0]), isLong()]).toMatchObject([{ isWhole: true, copies: [], hash: 0 }, false])
    write(sale('ann', 'A1'))
    const first = hash()
    write(sale('bob', 'B2'))
    expect([read([first]), read([hash()]), isLong()]).toMatchObject([
      { isWhole: false, copies: [seats.encode(sale('bob', 'B2'))], hash: hash() },
      { isWhole: false, copies: [] },
      false,
    ])
    expect([read([7]), isLong()]).toMatchObject([{ isWhole: true, copies: { length: 1 } }, true])
  })

  test('is answered once per attempt only if the answer is long', () => {
    const long = ['x', noise(12_000)].flatMap(text => {
      const [plain, map] = [member(Note), member()]
      plain.write(note(1, text))
      plain.ask({ known: [0] })
      map.write(sale('ann', 'A1'))
      const first = map.hash()
      map.write(sale('bob', 'B2', text))
      map.read([first])
      return [plain.isLong(), map.isLong()]
    })
    expect(long).toEqual([false, false, true, true])
  })

  test('of a large map receives only its version while another member sends the content', () => {
    const { read, write, hash } = member()
    write(sale('ann', 'A1'))
    expect(read(shortOnly).isWhole).toBe(true)
    write(sale('bob', 'B2', 'x'.repeat(140_000)))
    expect([read(shortOnly), read([0]).isWhole]).toMatchObject([{ isWhole: false, copies: [], hash: hash() }, true])
  })

  test.each([
    [100, false],
    [40_000, true],
  ])('of a whole map of %i bytes resumes with the same bytes and the later changes: %s', (length, isResumed) => {
    const { read, write } = member()
    write(sale('ann', 'A1', noise(length)))
    const { copies } = read([0])
    write(sale('bob', 'B2'))
    const again = read([0]).copies
    expect([again[0] === copies[0], again.length]).toEqual([isResumed, isResumed ? 2 : 1])
  })

  test.each([
    ['independent changes', 'C3', false, { isWhole: false, copies: { length: 2 } }],
    ['an overwritten value', 'B2', false, { isWhole: false, copies: { length: 1 } }],
    ['a value that arrived after its replacement', 'B2', true, { isWhole: true }],
  ])('without access to history, after %s, receives only current values', (_, seat, isReversed, answer) => {
    const { read, write, hash } = member()
    write(sale('ann', 'A1'))
    const [first, old] = [hash(), sale('bob', 'B2')]
    const changes = [old, sale('cy', seat, 'cy', old)]
    for (const each of isReversed ? changes.reverse() : changes) write(each)
    expect([read([first], 'eve'), read([first]).copies.length]).toMatchObject([answer, 2])
  })

  test('is refused by a member that has lost data, which still stores writes', () => {
    const { context, ask, write } = member()
    Object.assign(context.voting, { lost: new Map([['a', 'Lost.']]) })
    expect([ask({})?.kind, write(sale('ann', 'A1'))]).toEqual(['refusal', 'stored'])
  })

  test('is dropped while too many answers wait for the disk', () => {
    const { context, ask } = member(Seats, { operationsMax: 1 })
    Object.assign(context.voting, { held: [{}] })
    expect(ask({})).toBeUndefined()
  })
})

describe('a write', () => {
  test('above the memory limit is refused, unless it shrinks the copy or is known', () => {
    const { write, settings, did } = member(Note)
    write(note(1, 'x'.repeat(3000)))
    Object.assign(settings, { fieldBytesMax: 1000 })
    expect([write(note(1, 'x'.repeat(3000))), did('persist')]).toEqual(['stored', false])
    const lengths = [4000, 2000, 1, 100, 2000]
    const answers = lengths.map((length, i) => write(note(i + 2, 'x'.repeat(length))))
    expect(answers).toEqual(['refusal', 'stored', 'stored', 'stored', 'refusal'])
  })

  test.each([
    ['malformed', Uint8Array.of(9), {}, true],
    ['of another type', note(1, 'x'), {}, false],
    ['above the limits', sale('bob', 'B2', noise(400)), { limits: { sizeMax: 200 } }, false],
    ['a fork', sale('ann', 'A1', 'other'), {}, true],
  ])('that is %s is refused, and closes the connection only if it is invalid', (_, copy, settings, isClosed) => {
    const { write, did } = member(Seats, settings)
    write(sale('ann', 'A1'))
    expect([write(copy), did('disconnect')]).toEqual(['refusal', isClosed])
  })

  test('that repairs is stored only on a version that the member remembers', () => {
    const { ask, write, hash } = member()
    const repair = (base: number) => ask({ kind: 'repair', base, copies: [seats.encode(sale('bob', 'B2'))] })?.kind
    expect(repair(0)).toBe('refusal')
    write(sale('ann', 'A1'))
    expect([repair(7), repair(hash())]).toEqual(['refusal', 'stored'])
  })
})

test.each([
  ['a', 0],
  [Uint8Array.of(1), 1],
  [new Date(5), 2],
])('the copy of the register value %j starts with %i zeros, which its reader checks', (value, zeros) => {
  const { decode } = copiesOf(Note)
  const bytes = note(1, value)
  expect([bytes.findIndex(byte => byte > 0), decode(bytes)]).toMatchObject([zeros, { value }])
  expect(() => decode(zeros > 0 ? bytes.subarray(1) : Uint8Array.of(0, ...bytes))).toThrow('zeros')
})

describe('a record', () => {
  const records = (copy: Uint8Array, key = 'q') => new Map([[`quorum/${key}`, encodeRecord(copy, undefined)]])
  function loaded(found: ReadonlyMap<string, Uint8Array>) {
    const node = member()
    loadCopies(node.context, node.settings, { records: found, damaged: [] } as never)
    return node
  }

  test('of another type is an error of the schema', () => {
    expect(() => loaded(records(note(1, 'x')))).toThrow(errorNaming('schema', 'quorum/q'))
  })

  test('that is damaged stops its field until it is deleted, with its log', () => {
    const writer = member()
    const log = stepContext({})
    for (const copy of [sale('ann', 'A1', noise(2000)), sale('bob', 'B2')]) {
      writer.write(copy)
      log.effects.push(...writer.context.effects)
    }
    const { context, ask } = loaded(new Map([...startAfter(log).records, ['quorum/q', new Uint8Array(9)]]))
    expect([startAfter(log).records.size, context.damaged, ask({})?.kind]).toEqual([2, ['quorum/q'], 'refusal'])
    dropDamagedCopies(context)
    const deleted = context.effects.flatMap(each => (each.kind === 'persist' && !each.value ? each.key : []))
    expect(deleted).toEqual([...startAfter(log).records.keys()])
    expect([ask({})?.kind, context.quorum.unread.size]).toEqual(['nothing', 0])
  })

  test('of a field that the schema lacks is kept unread', () => {
    const { context } = loaded(records(note(1, 'x'), 'other'))
    dropDamagedCopies(context)
    expect([[...context.quorum.unread.keys()], context.damaged, context.effects]).toEqual([['other'], [], []])
  })
})

describe('a field that only other members declare', () => {
  const types: Record<string, AnyCrdt> = { note: Note, likes: pnCounter(), name: lwwRegister('') }
  function hosting() {
    const node = member()
    const translator = () => ({ carrierOf: (outline: string) => types[outline] })
    Object.assign(node.context, { schema: { translator, peers: new Map() } })
    const termsOf = (more?: object) => ({ outline: 'note', read: 'majority', write: 'majority', ...more })
    const host = (more?: object, key = 'h', from = 'b') =>
      hostedFor(node.context, from, node.askOf({ key, terms: termsOf(more) }))
    return { ...node, host }
  }

  test('is hosted for members only, under a valid key, with a known type and reads of at most a majority', () => {
    const { context, host, askOf } = hosting()
    context.damaged = ['quorum/torn']
    const keys = [membersKey, '\u0001h', 'h'.repeat(257), '\ud800', 'torn'].map(key => host({}, key))
    const others = [
      host({}, 'h', 'kim'),
      host({ read: 3 }),
      host({ outline: 'new' }),
      hostedFor(context, 'b', askOf({})),
    ]
    expect([...keys, ...others].filter(Boolean)).toEqual([])
    expect(host({ read: 2 }, 'h'.repeat(256))?.declared).toMatchObject({ type: Note, read: 2 })
  })

  test('follows new quorum sizes, and a new type only while it has no data', () => {
    const { context, host } = hosting()
    expect(host()).toBe(host())
    expect([host({ write: 3 }), host({ write: 3, read: 1 }), host({ outline: 'likes' })]).toMatchObject([
      { declared: { write: 3 } },
      { declared: { read: 1 } },
      { declared: { type: types.likes } },
    ])
    context.quorum = {
      ...context.quorum,
      unread: new Map([['h', new Map([['quorum/h', encodeRecord(note(1, 'x'), undefined)]])]]),
    }
    expect(host({ outline: 'name' })).toBeUndefined()
    expect([host()?.copies.shown(heldBy(context, 'h').copy), context.quorum.unread.size]).toEqual(['x', 0])
    expect([host({ outline: 'likes' }), host({ write: 3 })?.declared.write]).toEqual([undefined, 3])
  })
})
