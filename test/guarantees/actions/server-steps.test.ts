// Which waiting calls a server refuses as overloaded, and how it saves refusals and the results of follow-ups.

import { describe, expect, test } from 'vitest'
import { type OperationId, operationId } from '../../../src/core/base/outcome'
import { champOf } from '../../../src/core/collections/champ'
import { acknowledgeReceived, forgetReceived, keepReceived } from '../../../src/guarantees/actions/follow-up-results'
import {
  type CallsMessage,
  callerOf,
  failure,
  type Result,
  rememberedMs,
  unsavedRefusal,
} from '../../../src/guarantees/actions/messages'
import {
  admitCalls,
  endRound,
  holdCalls,
  isCalm,
  refuseExpired,
  timeFirstWrite,
  timingOfRoom,
} from '../../../src/guarantees/actions/overload'
import { actionsPart } from '../../../src/guarantees/actions/part'
import { withPauseNotices } from '../../../src/guarantees/actions/pause-notices'
import {
  acknowledge,
  findResult,
  forgetExpired,
  includeDeferred,
  includeRefusal,
  keepRefusal,
  keepResult,
  loadResults,
  noResults,
  type Results,
  resultRecords,
  saveResults,
} from '../../../src/guarantees/actions/results'
import { batchMax, noDeadline, overloadedResult } from '../../../src/guarantees/actions/rounds'
import {
  type ActionsContext,
  type ActionsSettings,
  addCall,
  type CallerRights,
  dropCalls,
  updateActions,
} from '../../../src/guarantees/actions/state'
import { startAfter, stepContext, takeSent } from '../steps'

const id = (number: number, startMs = 0) => operationId(callerOf('ann', startMs), number)
const done: Result = { kind: 'ok', value: undefined }
const kept = (result = done) => ({ result, action: 'buy', owner: 'ann', read: undefined })

describe('the waiting calls of a server', () => {
  const pace = { limit: 16, recentMs: [100], baseMs: 100 }

  /** Call n has waited since time 0, and has the nth deadline. */
  function server(deadlines: readonly (number | undefined)[], rights: Partial<CallerRights> | null = {}, more = {}) {
    const moment = { wallMs: 0, monotonicMs: 0 }
    const { actions } = actionsPart({ fields: [] } as never, {} as never).initial!
    const context = stepContext({ actions }, { moment, voting: {} }) as never as ActionsContext
    const settings = {
      rightsOf: () => (rights ? { owner: 'ann', actions: true, isTrusted: false, ...rights } : undefined),
      replicated: { limits: { storeBytesMax: 1e6 } },
      ...more,
    } as unknown as ActionsSettings
    function add(deadlineAtMs: number | undefined, from = 'ann') {
      const queue = { ...context.actions }
      const operation = id(queue.end + 1)
      const ask = { operation, mode: 'run', action: 'buy', args: 1, user: undefined, isQueued: false } as const
      addCall(queue, from, ask, deadlineAtMs === undefined ? undefined : { sinceMs: 0, deadlineAtMs })
      context.actions = queue
    }
    for (const deadline of deadlines) add(deadline)
    const refused = () => takeSent<CallsMessage>(context).flatMap(({ answers }) => answers.map(each => each.operation))
    function expireAt(ms: number) {
      moment.monotonicMs = ms
      refuseExpired(context, settings)
    }
    function hold() {
      holdCalls(context)
      return context.effects.splice(0).map(each => each.kind === 'timer' && each.afterMs)
    }
    return { context, settings, moment, add, refused, expireAt, hold }
  }

  test('are refused shortly before their deadlines, by one timer', () => {
    const { context, moment, add, hold, expireAt, refused } = server([undefined])
    expect(hold()).toEqual([])
    moment.monotonicMs = 100
    add(2000)
    expect([hold(), hold()]).toEqual([[1800], []])
    add(1000)
    expect([hold(), context.actions.heldCount]).toEqual([[850], 3])
    expireAt(949)
    expect([refused(), isCalm(context)]).toEqual([[], true])
    expireAt(950)
    expect(takeSent(context)).toMatchObject([{ peer: 'ann', answers: [{ operation: id(3), ...unsavedRefusal }] }])
    expect(findResult(context.actions.results, id(3), 0)).toMatchObject(kept(overloadedResult))
    expect([hold(), context.actions.heldCount, context.actions.refusedCount]).toEqual([[950], 2, 1])
    expect(isCalm(context)).toBe(false)
    moment.monotonicMs += 5001
    expect([isCalm(context), hold()]).toEqual([true, []])
  })

  test('of a peer that has left set no timer', () => {
    const { context, add, expireAt, hold } = server([2000])
    add(1000, 'bob')
    dropCalls(context.actions, 'bob')
    expireAt(0)
    expect(hold()).toEqual([1900])
  })

  test.each([
    ['has no permissions yet', null, {}, 0],
    ['may not call the action', { actions: ['sell'] }, {}, 0],
    ['has no memory for a result', {}, { replicated: { limits: { storeBytesMax: -1 } } }, 0],
    ['is trusted', { isTrusted: true }, {}, 1],
  ])('of a caller that %s are not counted as refused', (_, rights, settings, count) => {
    const { context, expireAt, refused } = server([1000], rights, settings)
    expireAt(1000)
    expect([refused().length, context.actions.waiting.size, context.actions.refusedCount]).toEqual([
      count,
      1 - count,
      0,
    ])
  })

  test('are not refused if they have run before', () => {
    const { context, expireAt, refused } = server([1000, 1000])
    const results = noResults()
    keepResult(results, id(1), kept())
    updateActions(context, { results })
    expireAt(1000)
    expect(refused()).toEqual([id(2)])
  })

  test.each([
    ['is calm', {}, {}, [1]],
    ['has just refused one', { refusedAtMs: 800 }, {}, [1, 2]],
    ['shares its engine', {}, { turn: { sharedPace: () => pace } }, [1, 2]],
    ['could start them at once', { heldEnd: 0 }, {}, []],
  ])('that a round would outlast are refused by a server that %s', (_, state, settings, numbers) => {
    const waiting = server([1000, 1030, 2000, 1200], {}, settings)
    waiting.hold()
    updateActions(waiting.context, { rounds: { pace, load: 1, isStrained: true }, ...state })
    waiting.moment.monotonicMs = 900
    const limits = admitCalls(waiting.context, waiting.settings)
    expect(waiting.refused()).toEqual(numbers.map(number => id(number)))
    expect(limits).toEqual({ count: pace.limit, allowedMs: numbers.length > 0 ? 2000 / 4 : (2000 - 900) / 4 })
  })

  test('without deadlines fill whole batches', () => {
    const { context, settings } = server([undefined])
    expect(admitCalls(context, settings)).toEqual({ count: batchMax, allowedMs: 1000 })
  })

  test('give their room the latest deadline, unless some work has none', () => {
    const latest = { sinceMs: 0, deadlineAtMs: 2000 }
    const timings = [[2000, 1000], [2000, undefined], []].map(deadlines => timingOfRoom(server(deadlines).context))
    expect(timings).toEqual([latest, noDeadline, noDeadline])
    const { context } = server([2000])
    updateActions(context, { followUps: { ...context.actions.followUps, scheduled: { atMs: 0 } as never } })
    expect(timingOfRoom(context)).toEqual(noDeadline)
  })

  test('are paced by the first write of the store, once that is saved', () => {
    const { context, moment } = server([])
    function at(ms: number, token: number, saved: number) {
      moment.monotonicMs = ms
      Object.assign(context, { token, saved })
      endRound(context, saved)
      timeFirstWrite(context)
      return context.actions.rounds.pace.recentMs
    }
    expect([at(0, 0, 0), at(10, 2, 0), at(20, 3, 1), at(50, 3, 2), at(90, 3, 3)]).toEqual([[], [], [], [40], [40]])
  })
})

function disk() {
  const context = stepContext({})
  return {
    save: (results: Results) => Object.assign(results, saveResults(context, results)),
    keys: () => [...startAfter(context).records.keys()].sort(),
    records: () => new Map(startAfter(context).records),
  }
}
const load = (records: ReadonlyMap<string, Uint8Array>, wallMs = 0) => ({
  ...loadResults(stepContext({}, { moment: { wallMs } }), { records, damaged: [] } as never),
})
const backupOf = (results: Results) => new Map(resultRecords(results).map(({ key, value }) => [key, value]))

describe('a refusal', () => {
  function refused() {
    const results = noResults()
    for (const number of [1, 2, 3]) keepRefusal(results, id(number), kept(overloadedResult))
    return { results, ...disk() }
  }

  test('is written only when the storage has time for it', () => {
    const { results, save, keys } = refused()
    const counts = [0, 2, 2].map(count => {
      includeDeferred(results, count)
      save(results)
      return keys().length
    })
    expect([counts, results.deferred.size]).toEqual([[0, 2, 3], 0])
  })

  test('needs no write when it is acknowledged, until an answer relies on it', () => {
    const { results, save, keys, records } = refused()
    acknowledge(results, id(1))
    expect([results.unsaved.size, results.deferred.size]).toEqual([0, 3])
    includeRefusal(results, id(2))
    save(results)
    expect(keys()).toEqual(['actions/caller/ann.0', `actions/result/${id(2)}`])
    expect(findResult(load(records()), id(1), 0)).toMatchObject({ kind: 'unknown' })
  })

  test('that is acknowledged with a saved result does not delay the record that replaces it', () => {
    const { results, save, keys } = refused()
    keepResult(results, id(4), kept())
    save(results)
    acknowledge(results, id(4))
    save(results)
    expect(keys()).toEqual(['actions/caller/ann.0'])
  })
})

test('callers expire in order, free their memory, and stay blocked in a backup', () => {
  const results = noResults()
  for (const startMs of [20, 10, 30]) keepResult(results, id(1, startMs), kept())
  forgetExpired(results, rememberedMs + 20)
  const restored = load(backupOf(results))
  const found = [20, 21, 30].map(startMs => findResult(restored, id(1, startMs), 0))
  expect([found, restored.bytes]).toMatchObject([[{ kind: 'unknown' }, undefined, kept()], results.bytes])
  forgetExpired(results, rememberedMs + 30)
  expect(results.bytes).toBe(0)
})

test('a damaged record blocks its calls, and a record with an invalid name is ignored', () => {
  const keys = ['caller/ann.0', `result/${id(1, 5)}`, 'caller/?', 'result/?', 'received/at/?']
  const loaded = load(new Map(keys.map(key => [`actions/${key}`, new Uint8Array(9)])))
  expect([id(7), id(1, 5), id(2, 5)].map(each => findResult(loaded, each, 0))).toMatchObject([
    { kind: 'unknown' },
    { result: { kind: 'unknown' } },
    undefined,
  ])
  expect([loaded.callers.size, loaded.received.entries.size]).toEqual([2, 0])
})

describe('the result of a follow-up from another room', () => {
  const followUp = (name: string, startMs = 100) => operationId(callerOf(`~${name}`, startMs), 2)
  const [a, b] = [followUp('a_x'), followUp('b_x', 200)]
  const taken = failure('Taken')
  const kindsIn = (results: Results, ...ids: OperationId[]) =>
    ids.map(each => (findResult(results, each, 0) as Result | undefined)?.kind)

  test.each([
    [{ kind: 'ok', value: 'secret' }, done, { kind: 'unknown' }],
    [taken, taken, taken],
  ] as const)('%j is repeated as %j, and as %j for other arguments', (result, same, other) => {
    const results = noResults()
    keepResult(results, a, kept(result))
    expect(findResult(results, followUp('a_x', 7), 0)).toEqual(same)
    expect(findResult(results, followUp('a_y'), 0)).toMatchObject(other)
  })

  test('counts its reason as memory', () => {
    const [short, long] = [noResults(), noResults()]
    keepReceived(short, a, failure(''))
    keepReceived(long, a, failure('x'.repeat(1000)))
    expect(long.bytes - short.bytes).toBeGreaterThanOrEqual(1000)
  })

  test('is loaded with the time of its first acknowledgement, from the disk and from a backup', () => {
    const [results, { save, records }] = [noResults(), disk()]
    for (const each of [a, b]) keepReceived(results, each, taken)
    for (const ms of [500, 900]) acknowledgeReceived(results, a, ms)
    acknowledgeReceived(results, followUp('c_x'), 500)
    save(results)
    expect(records()).toEqual(backupOf(results))
    const loaded = load(records(), 9000)
    expect(loaded.bytes).toBe(results.bytes)
    forgetReceived(loaded, rememberedMs + 499, 0)
    expect(kindsIn(loaded, a, b)).toEqual(['failed', 'failed'])
    forgetReceived(loaded, rememberedMs + 500, 0)
    expect(kindsIn(loaded, a, b)).toEqual(['unknown', 'failed'])
  })

  test('is forgotten only to make room, oldest first, and then blocks all that are as old', () => {
    const [results, { save, keys, records }] = [noResults(), disk()]
    for (const each of [b, a]) {
      keepReceived(results, each, taken)
      acknowledgeReceived(results, each, 0)
    }
    save(results)
    forgetReceived(results, Infinity, results.bytes)
    expect(kindsIn(results, a, b)).toEqual(['failed', 'failed'])
    forgetReceived(results, Infinity, results.bytes - 1)
    expect([kindsIn(results, a, b), results.received.entries.size]).toEqual([['unknown', 'failed'], 1])
    forgetReceived(results, Infinity, 0)
    save(results)
    expect(keys()).toEqual(['actions/received/forgotten'])
    expect(kindsIn(load(records()), b, followUp('c_x', 201))).toEqual(['unknown', undefined])
  })

  test('still blocks old follow-ups if the time of the forgotten ones is damaged', () => {
    const loaded = load(new Map([['actions/received/forgotten', new Uint8Array(9)]]), rememberedMs + 100)
    expect(kindsIn(loaded, a, b)).toEqual(['unknown', undefined])
  })

  test('that release b8cbf21 has replaced by its caller stays unknown, and that record expires', () => {
    const loaded = load(new Map([['actions/caller/~old.0', new Uint8Array(9)]]))
    expect([kindsIn(loaded, operationId('~old.0', 1)), loaded.callers.size]).toEqual([['unknown'], 0])
    forgetReceived(loaded, rememberedMs, 0)
    const context = stepContext({})
    saveResults(context, loaded)
    expect(context.effects).toContainEqual(expect.objectContaining({ key: 'actions/caller/~old.0', value: undefined }))
  })
})

test.each([
  ['a stopped field', { stopped: ['n'] }, 'authority', 'strong field'],
  ['another role', {}, 'follower', 'only member'],
  ['no pause', {}, 'authority', undefined],
])('with %s, a server reports each call that a batch has left behind, and each copy of it', (_, voting, role, fact) => {
  const waiting = ['ann/1', 'ann/2', '~1-0.0/1', 'old/1', 'ann/3'].map(operation => ({
    from: operation.slice(0, 3),
    ask: { operation },
  }))
  const positions = champOf(waiting.map(({ ask }, at) => [ask.operation, at] as const))
  const actions = {
    first: 1,
    unseen: 0,
    waiting: champOf([...waiting.entries()]),
    loads: champOf([['ann', { positions }]]),
  }
  const contacts = new Map(['ann', '~1-'].map(name => [name, { event: { level: 6 } }]))
  const members = { members: ['a'] }
  const context = stepContext(
    { actions },
    { members, outbox: { role, contacts }, voting: { lost: new Map(), ...voting } },
  )
  const part = withPauseNotices({ message: () => Object.assign(actions, { unseen: 4 }) } as never)
  const notices = [undefined, 'ann/2', 'ann/3', 'ann/9'].map(operation => {
    part.message!(context as never, 'ann', (operation ? { ask: { operation } } : { isRun: true }) as never)
    return takeSent<{ notice: object }>(context).map(({ notice }) => notice)
  })
  const paused = fact ? [{ kind: 'paused', operation: 'ann/2', reason: expect.stringContaining(fact) }] : []
  expect(notices).toEqual([paused, paused, [], []])
})
