// Drives the gossip protocol with hand-written events.

import { addWinsSet, DecodeError, type Machine, operationId, randomFrom, runMachine, type Step, view } from 'meldkit'
import {
  type GossipOptions,
  type GossipRecord,
  type GossipScenarioOptions,
  type GossipState,
  gossip,
  gossipScenario,
} from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'

const Tags = addWinsSet<string>()
type Op = { readonly add: string } | { readonly remove: string }
type Protocol = ReturnType<typeof gossip<typeof Tags, Op>>
type MachineOf<P> = P extends (self: never) => Machine<infer S, infer E, infer F> ? Machine<S, E, F> : never
type Event = Parameters<MachineOf<Protocol>['step']>[1]
type Effect = Step<unknown, ReturnType<MachineOf<Protocol>['step']>['effects'][number]>['effects'][number]
type State = GossipState<typeof Tags>

const moment = { wallMs: 1000, monotonicMs: 0, random: 7 }
const at = (random: number) => ({ ...moment, random })
const start = (records: readonly GossipRecord[] = [], damaged: readonly string[] = [], random = 7): Event => ({
  ...at(random),
  kind: 'start',
  members: ['n1', 'n2', 'n3'],
  epoch: 1,
  records: new Map(records.map(record => [`state-${record.number % 2}`, record])),
  damaged,
})
const ask = (number: number, op: Op): Event => ({
  ...moment,
  kind: 'request',
  operation: operationId('client', number),
  request: { kind: 'edit', op },
})
const read: Event = { ...moment, kind: 'request', operation: operationId('client', 99), request: { kind: 'read' } }
const persisted = (token: number): Event => ({ ...moment, kind: 'persisted', token })
const tick: Event = { ...moment, kind: 'timer', timer: 'gossip' }

const machine = (name: string, options: Partial<GossipOptions<typeof Tags, Op>> = {}) =>
  gossip(Tags, {
    apply: (edit, op: Op) => ('add' in op ? edit.add(op.add) : edit.remove(op.remove)),
    ...options,
  })({ id: name })
/** Runs events on a new node. */
const ran = (name: string, events: readonly Event[], options: Partial<GossipOptions<typeof Tags, Op>> = {}) =>
  runMachine(machine(name, options), events)
const kinds = (effects: readonly Effect[]) => effects.map(effect => effect.kind)
const recordsIn = (effects: readonly Effect[]) =>
  effects.flatMap(effect => (effect.kind === 'persist' ? [effect.value as GossipRecord] : []))
const message = (from: string, effects: readonly Effect[]): Event => {
  const sent = effects.filter(effect => effect.kind === 'send').at(-1)!
  return { ...moment, kind: 'message', from, message: sent.message }
}
const notes = (effects: readonly Effect[]) => effects.flatMap(effect => (effect.kind === 'note' ? [effect.note] : []))
const shows = (state: State) => [...view(Tags, state.replica)].sort()

describe('durability', () => {
  test('an edit is neither answered, nor sent, nor read before it is on the disk', () => {
    const { state, effects } = ran('n1', [start(), ask(1, { add: 'a' }), tick, read])
    expect(kinds(effects)).toEqual(['timer', 'persist', 'timer', 'reply'])
    expect(effects.at(-1)).toMatchObject({ outcome: { kind: 'ok', value: { view: [] } } })
    const then = runMachine(machine('n1'), [persisted(1), tick, read], state)
    expect(kinds(then.effects)).toEqual(['reply', 'timer', 'send', 'reply'])
    expect(then.effects[0]).toMatchObject({ outcome: { kind: 'ok', value: { dot: ['n1#8', 1] } } })
    expect(then.effects.at(-1)).toMatchObject({ outcome: { value: { view: ['a'], seen: { 'n1#8': 1 } } } })
  })

  test('edits during a disk write are batched into the next one', () => {
    const { effects } = ran('n1', [
      start(),
      ask(1, { add: 'a' }),
      ask(2, { add: 'b' }),
      ask(3, { add: 'c' }),
      persisted(1),
      persisted(2),
    ])
    expect(kinds(effects)).toEqual(['timer', 'persist', 'reply', 'persist', 'reply', 'reply'])
  })

  test('a no-op needs no write, but its reply waits for earlier edits', () => {
    const { effects } = ran('n1', [start(), ask(1, { remove: 'a' }), ask(2, { add: 'a' }), ask(3, { add: 'a' })])
    expect(kinds(effects)).toEqual(['timer', 'reply', 'persist'])
    expect(effects[1]).toMatchObject({ outcome: { value: { seen: {} } } })
  })
})

test('a retry is answered and not done again, also after a restart', () => {
  const first = ran('n1', [start(), ask(1, { add: 'a' }), persisted(1), ask(1, { add: 'a' })])
  expect(kinds(first.effects)).toEqual(['timer', 'persist', 'reply', 'reply'])
  expect(first.effects[3]).toEqual(first.effects[2])
  const again = ran('n1', [start(recordsIn(first.effects), [], 8), ask(1, { add: 'a' })])
  expect(again.effects[1]).toEqual(first.effects[2])
})

describe('after a restart', () => {
  const { effects } = ran('n1', [start(), ask(1, { add: 'a' }), persisted(1), ask(2, { add: 'b' }), persisted(2)])
  const [older, newer] = recordsIn(effects) as [GossipRecord, GossipRecord]

  test('a node goes on from its newest record, under a new incarnation', () => {
    const { state } = ran('n1', [start([older, newer], [], 41)])
    expect(shows(state)).toEqual(['a', 'b'])
    expect(state.replica.id).toBe('n1#42')
  })

  test('or under its old id, if ids are kept', () => {
    const { state } = ran('n1', [start([older, newer], [], 41), ask(3, { add: 'c' })], { incarnation: 'kept' })
    expect(state.replica.id).toBe('n1#8')
    expect(state.replica.seen.values).toEqual([[1, 3]])
  })

  test('a torn write loses nothing acknowledged, and forces a new id', () => {
    const { state, effects: made } = ran('n1', [start([older], ['state-0'], 41)], { incarnation: 'kept' })
    expect(shows(state)).toEqual(['a'])
    expect(state.replica.id).toBe('n1#42')
    expect(notes(made)).toEqual(['damaged record'])
  })

  test('a record whose bytes are damaged counts as damaged', () => {
    const bytes = newer.bytes.map((byte, i) => (i === 9 ? byte ^ 1 : byte))
    const { state, effects: made } = ran('n1', [start([older, { ...newer, bytes }], [], 41)])
    expect(shows(state)).toEqual(['a'])
    expect(notes(made)).toEqual(['damaged record'])
  })
})

describe('a node that loses data but keeps its id', () => {
  const kept = { incarnation: 'kept' } as const
  const before = ran('n1', [start(), ask(1, { add: 'a' }), persisted(1), tick], kept)
  const forgetful = ran('n1', [start(), ask(2, { add: 'b' }), persisted(1), tick], kept)

  test('notices when a peer has edits that it lost', () => {
    const { effects, state } = ran('n1', [start(), message('n2', before.effects)], kept)
    expect(notes(effects)).toEqual(['own dots lost'])
    expect(shows(state)).toEqual(['a'])
  })

  test('is detected and rejected by a peer that sees both its histories', () => {
    const { effects, state } = ran('n2', [start(), message('n1', before.effects), message('n1', forgetful.effects)])
    expect(notes(effects)).toEqual(['fork'])
    expect(state.forked).toEqual(['n1'])
    expect(shows(state)).toEqual(['a'])
    const longer = runMachine(machine('n1', kept), [ask(3, { add: 'c' }), persisted(2), tick], forgetful.state)
    const then = runMachine(machine('n2'), [message('n1', longer.effects)], state)
    expect(then.state).toBe(state)
    expect(then.effects).toEqual([])
  })

  test('stops writing when it detects its own fork', () => {
    const { effects } = ran(
      'n1',
      [start(), ask(2, { add: 'b' }), persisted(1), message('n2', before.effects), ask(3, { add: 'c' })],
      kept,
    )
    expect(notes(effects)).toEqual(['fork'])
    expect(effects.at(-1)).toMatchObject({ kind: 'reply', outcome: { kind: 'failed' } })
  })

  test('does not fork if it repeats the same edit at the same time', () => {
    const same = ran('n1', [start(), ask(2, { add: 'a' }), persisted(1), tick], kept)
    const { effects, state } = ran('n2', [start(), message('n1', before.effects), message('n1', same.effects)])
    expect(notes(effects)).toEqual([])
    expect(state.replica.seen.values).toEqual([[1, 1]])
  })

  test('is not detected if its new history is longer than the one that its peers know', () => {
    const longer = runMachine(machine('n1', kept), [ask(3, { add: 'c' }), persisted(2), tick], forgetful.state)
    const { effects, state } = ran('n2', [start(), message('n1', before.effects), message('n1', longer.effects)])
    expect(notes(effects)).toEqual([])
    // The old `a` is removed and `b` never arrives, so the replicas differ despite equal dots.
    expect(state.replica.seen).toEqual(longer.state.replica.seen)
    expect(shows(state)).not.toEqual(shows(longer.state))
    const { always } = gossipScenario({ name: 'tags', type: Tags, edits: [{ add: 'a' }], apply: () => undefined })
    const cluster = new Map([
      ['n1', longer.state],
      ['n2', state],
    ])
    expect(always?.(cluster as never, 'n2', 0)).toMatch(/^n2 has seen the same dots as n1/)
  })
})

test('the codec and the node reject corrupted bytes', () => {
  const { effects } = ran('n1', [start(), ask(1, { add: 'a' }), persisted(1), tick])
  const sent = message('n1', effects) as Extract<Event, { kind: 'message' }>
  const { bytes } = sent.message
  const { wire } = gossipScenario({ name: 'tags', type: Tags, edits: [{ add: 'a' }], apply: () => undefined })
  expect(wire!.decode(wire!.encode(sent.message))).toEqual(sent.message)
  for (let bit = 0; bit < bytes.length * 8; bit++) {
    const flipped = bytes.map((byte, i) => (i === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte))
    expect(() => wire!.decode(flipped)).toThrow(DecodeError)
  }
  const damaged: Event = { ...sent, message: { kind: 'state', bytes: bytes.map(byte => byte ^ 1) } }
  const { state, effects: made } = ran('n2', [start(), damaged])
  expect([shows(state), notes(made)]).toEqual([[], ['damaged message']])
})

test('an outdated membership event is ignored', () => {
  const news = (members: readonly string[], epoch: number): Event => ({ ...moment, kind: 'members', members, epoch })
  const { state } = ran('n1', [start(), news(['n1', 'n4'], 3), news(['n1', 'n3'], 2), news(['n1'], 0)])
  expect(state.members).toEqual(['n1', 'n4'])
})

test('sends to one random current member, or to all', () => {
  const members: Event = { ...moment, kind: 'members', members: ['n1', 'n4', 'n5'], epoch: 2 }
  const to = (options: Partial<GossipOptions<typeof Tags, Op>>, random: number) => {
    const { effects } = ran('n1', [start(), ask(1, { add: 'a' }), persisted(1), members, { ...tick, random }], options)
    return effects.flatMap(effect => (effect.kind === 'send' ? [effect.to] : []))
  }
  expect(to({ to: 'all' }, 1)).toEqual(['n4', 'n5'])
  expect(new Set([1, 2, 3, 4, 5, 6, 7, 8].flatMap(random => to({}, random)))).toEqual(new Set(['n4', 'n5']))
})

test('neither a retry nor the end of another write acknowledges an unsaved edit', () => {
  const edits = [ask(1, { add: 'a' }), ask(2, { add: 'b' })]
  expect(kinds(ran('n1', [start(), ...edits, ...edits, persisted(2)]).effects)).toEqual(['timer', 'persist'])
})

test('an edit that the type rejects fails, and any other error is thrown', () => {
  const { effects } = ran('n1', [start(), ask(1, { add: undefined as never })])
  expect(effects.at(-1)).toMatchObject({ outcome: { kind: 'failed' } })
  expect(() => ran('n1', [start(), ask(1, null as never)])).toThrow(TypeError)
})

describe('the checks of gossipScenario', () => {
  const subject = { name: 'tags', type: Tags, edits: ['a'], apply() {} }
  const { settled, check } = gossipScenario(subject, { faults: [] })
  const cluster = (...nodes: readonly Event[][]) =>
    new Map(nodes.map((events, at) => [`n${at + 1}`, ran('n1', [start(), ...events]).state]))
  const saved = (add: string) => [ask(1, { add }), persisted(1)]
  const call = { process: 'c', key: '', name: 'read', outcome: 'ok', call: 0, return: 1 } as const
  const edit = { ...call, name: 'edit', dot: ['n1#8', 1] } as const

  test('nodes settle when they have saved the same edits', () => {
    expect(settled!(cluster(saved('a'), saved('a')), [edit])).toBeUndefined()
    expect(settled!(cluster(), [])).toBeUndefined()
    expect(settled!(cluster([ask(1, { add: 'a' })]), [])).toContain('not yet persisted')
    expect(settled!(cluster(saved('a'), []), [])).toContain('different dots')
    expect(settled!(cluster(saved('a'), saved('b')), [])).toContain('now or earlier, and shows')
  })

  test('an acknowledged edit must survive, unless a fault can destroy it', () => {
    expect(settled!(cluster([]), [edit])).toContain('n1 lacks 1@n1#8')
    expect(settled!(cluster([]), [{ ...edit, outcome: 'unknown' }])).toBeUndefined()
    expect(gossipScenario(subject, { faults: ['leave'] }).settled!(cluster([]), [edit])).toBeUndefined()
  })

  test('reads with equal vectors must agree, and edits need distinct dots', () => {
    const got = (output: string, n1: number) => ({ ...call, output, seen: { n1 } })
    expect(check!([got('a', 1), got('a', 1), got('b', 2)]).kind).toBe('ok')
    expect(check!([got('a', 1), got('b', 1)])).toMatchObject({ anomaly: 'divergent read' })
    expect(check!([edit, edit])).toMatchObject({ anomaly: 'dot used twice' })
  })
})

test('a node sends nothing without peers or saved edits, and does not save a state that it already has', () => {
  const saved = [start(), ask(1, { add: 'a' }), persisted(1)]
  const alone: Event = { ...moment, kind: 'members', members: ['n1'], epoch: 1 }
  expect(kinds(ran('n1', [...saved, alone, tick]).effects)).not.toContain('send')
  const news = message('n1', ran('n1', [...saved, tick]).effects)
  const { effects } = ran('n2', [start(), tick, persisted(0), news, persisted(1), news])
  expect(kinds(effects)).toEqual(['timer', 'timer', 'persist'])
})

describe('the options of gossipScenario', () => {
  const subject = { name: 'tags', type: Tags, edits: ['a', 'b'], apply() {} }
  const stateOf = (...events: Event[]) => ran('n1', [start(), ...events]).state
  const [a, b] = ['a', 'b'].map(add => stateOf(ask(1, { add }))) as [State, State]

  test('a quarter of the requests are reads, and the rest take their edits from a list or a function', () => {
    const drawn = (edits: Parameters<typeof gossipScenario<typeof Tags, string>>[0]['edits']) => {
      const { request, operation } = gossipScenario({ ...subject, edits }).workload!
      return Array.from({ length: 60 }, (_, seed) => operation(request(randomFrom(seed), 7)[0], 7))
    }
    const texts = drawn(subject.edits).map(({ name, input }) => `${name} ${input}`)
    expect(new Set(texts)).toEqual(new Set(['read undefined', 'edit a', 'edit b']))
    expect(texts.filter(text => text.startsWith('read')).length).toBeLessThan(30)
    expect(drawn((random, number) => [`#${number}`, random])).toContainEqual({ name: 'edit', input: '#7' })
  })

  test('a node must not show another value for the same dots, unless kept ids reuse unsaved dots', () => {
    const problems = (options: GossipScenarioOptions) => {
      const { always } = gossipScenario(subject, options)
      const cluster = new Map<string, State>()
      return [a, a, b].map(state => always!(cluster.set('n1', state), 'n1', 0))
    }
    expect(problems({})).toEqual([undefined, undefined, expect.stringMatching(/as n1 earlier.*"b".*"a"/)])
    expect(problems({ incarnation: 'kept', faults: ['crash'] })).toEqual([undefined, undefined, undefined])
  })

  test('equal views need equal bytes', () => {
    const { always } = gossipScenario({ ...subject, plain: () => 'same' })
    expect(always!(new Map(Object.entries({ n1: a, n2: b })), 'n1', 0)).toContain('different bytes')
  })

  test('a detected fork excuses divergence only if ids are kept and data can be lost', () => {
    const settled = (options: GossipScenarioOptions, forked: string[]) =>
      gossipScenario(subject, options).settled!(new Map([['n1', { ...a, forked }]]), []) === undefined
    const kept = { incarnation: 'kept' } as const
    expect(gossipScenario(subject, kept).always).toBeUndefined()
    expect([settled(kept, ['n2']), settled(kept, []), settled({}, ['n2'])]).toEqual([true, false, false])
  })
})
