// A long patch continues after a break, where both sides still have what it builds on.

import { emptyDelta } from 'meldkit'
import { describe, expect, test, vi } from 'vitest'
import { setFollower, setOutbox } from '../../../src/protocol/kernel/outbox-context'
import { countPortion, isOutdatedPortion, resumesFor, trackProgress } from '../../../src/protocol/partial-sync/progress'
import { canResume, longBytes, seriesMs } from '../../../src/protocol/partial-sync/series'
import { filtersOf, type Patch, setCache, setRows } from '../../../src/protocol/partial-sync/state'
import { filterOf } from '../../../src/protocol/selection/filter'
import type { PatchPortion } from '../../../src/protocol/wire/row-messages'
import { dots, first } from '../outbox/open-step'
import { cells, client, type Following, keysOf, kindsOf, noise, none, of, server, stateOf, type } from './rows-step'

type Server = ReturnType<typeof server>
const long = noise.subarray(0, longBytes)

describe('a server', () => {
  /** Ann gets a long first patch and two short ones, each of one portion. */
  function served() {
    const step = server()
    step.write({ a: long })
    step.follow('ann')
    step.drain()
    for (const key of 'bc') {
      step.write({ [key]: 1 })
      step.drain()
    }
    return step
  }

  test.each<[string, unknown, Following['event'], boolean, string[]]>([
    ['numbers a long patch', long, {}, true, ['series', 'patch']],
    ['does not number a short patch', 1, {}, true, ['patch']],
    ['does not number a patch for an earlier release', long, { level: 5 }, true, ['patch']],
    ['numbers no patch unless it decides about changes', long, {}, false, ['patch']],
  ])('%s', (_, a, event, decides, kinds) => {
    const step = server()
    setOutbox(step.context, { decides })
    step.write({ a })
    step.follow('ann', { event })
    expect(kindsOf(step.drain())).toEqual(kinds)
    expect('rows series' in step.timers()).toBe(kinds.length > 1)
  })

  test.each([
    [0, 1, ['a'], ['b', 'c', 'd']],
    [1, 2, ['b'], ['c', 'd']],
    [2, 3, ['c'], ['d']],
    [3, 3, undefined, ['d']],
  ])(
    'continues after %i portions with the interrupted patch, and then with all later rows',
    (count, end, rest, later) => {
      const step = served()
      step.leave('ann')
      step.write({ d: 1 })
      step.drain()
      step.follow('ann', { round: 2, resume: { count } })
      expect(step.drain()).toMatchObject([
        { kind: 'resumed', of, round: 2, id: 1, count: end },
        ...(rest ? [{ kind: 'patch', round: 2, keys: rest }] : []),
        { kind: 'patch', round: 2, keys: later, end: { mode: 'next' } },
      ])
      expect(step.context.rows.parked.size).toBe(0)
    },
  )

  test.each<[string, Following, ((step: Server) => unknown)?]>([
    ['does not ask to continue', {}],
    ['names another series', { resume: { id: 2 } }],
    ['claims more portions than were made', { resume: { count: 4 } }],
    ['asks for another handshake', { resume: { round: 1 } }],
    ['has other permissions', { resume: {}, event: { hidden: ['other'] } }],
    ['was away for too long', { resume: {} }, step => [step.at(seriesMs), step.fire('series')]],
  ])('starts over for a client that %s', (_, following, meanwhile) => {
    const step = served()
    step.leave('ann')
    meanwhile?.(step)
    step.follow('ann', { round: 2, ...following })
    expect(step.drain()).toMatchObject([{ kind: 'series' }, { keys: ['a', 'b', 'c'], end: { mode: 'first' } }])
  })

  test('keeps only the latest patches of a series', () => {
    const step = served()
    for (let a = 0; a < 70; a++) {
      step.write({ a })
      step.flush()
    }
    step.follow('ann', { round: 2, resume: { count: 1 } })
    expect(kindsOf(step.drain())).not.toContain('resumed')
  })

  test('continues a download of other fields only if the interrupted patch waits for all of it', () => {
    const step = served()
    step.leave('ann')
    step.connect('ann', 'follower')
    const ask = (id: number) => {
      const want = { round: 2, onDemand: ['cells'], filters: [], held: [], dots: { eventual: none, causal: none } }
      step.receive('ann', { kind: 'want', ...want })
      step.receive('ann', { kind: 'resume', of, round: 2, id, count: 1 })
      return [none, dots(1)].map(fields => canResume(step.context, 'ann', of, fields))
    }
    expect(ask(1)).toEqual([true, false])
    expect(ask(2)).toEqual([false, false])
  })

  describe('with a read rule', () => {
    const read = (_: string, row: unknown) => row !== 'secret'
    const event = { readers: new Map([['cells', { field: 'cells', read }]]) }

    test.each(['first', 'next'])('withdraws hidden and deleted rows from a repeated %s patch', mode => {
      const step = server()
      if (mode === 'next') {
        step.follow('ann', { event })
        step.drain()
      }
      step.write({ a: long, b: 1, c: 1, d: 1 })
      if (mode === 'first') step.follow('ann', { event })
      expect(keysOf(step.drain())).toEqual(['a', 'b', 'c', 'd'])
      step.leave('ann')
      step.write({ b: 'secret', c: undefined })
      step.follow('ann', { event, round: 2, resume: {} })
      const [resumed, repeated, ...rest] = step.drain()
      expect([resumed?.kind, repeated?.keys, keysOf(rest)]).toEqual(['resumed', ['a', 'd'], []])
      expect(repeated?.end?.dropped.flatMap(({ keys }) => keys).sort()).toEqual(mode === 'next' ? ['b', 'c'] : [])
      expect(repeated?.end).toMatchObject({ added: mode === 'first' ? [{ id: cells().id }] : [], removed: [] })
    })

    test('sends a withdrawn row again if it is readable before the next patch', () => {
      const step = server()
      step.write({ a: long, b: 1 })
      step.follow('ann', { event })
      step.drain()
      step.leave('ann')
      let isHidden = true
      const readers = new Map([['cells', { field: 'cells', read: (key: string) => key !== 'b' || !isHidden }]])
      step.follow('ann', { event: { readers }, round: 2, resume: {} })
      isHidden = false
      expect(step.drain().map(({ keys }) => keys)).toEqual([[], ['a'], ['b']])
    })

    test.each([
      ['b', false],
      ['c', true],
    ])('after %s became hidden, a window that ends at b is complete: %s', (key, isComplete) => {
      const step = server()
      const filters = [{ limit: 2 }]
      step.write({ a: long, b: 1, c: 1 })
      step.follow('ann', { event, filters })
      step.drain()
      step.leave('ann')
      step.write({ [key]: 'secret' })
      step.follow('ann', { event, filters, round: 2, resume: {} })
      const [, repeated, ...rest] = step.drain()
      const window = [{ id: cells(filters[0]).id }]
      expect(repeated?.end).toMatchObject({ added: isComplete ? window : [], removed: isComplete ? [] : window })
      expect(rest.at(-1)?.end?.added).toMatchObject(window)
    })
  })

  test('keeps the series of an absent client for its time, counted from the break', () => {
    const step = served()
    step.at(1000)
    step.leave('ann')
    const stateAfter = (ms: number) => {
      step.take()
      step.at(1000 + ms)
      step.context.hasNewDemand = false
      step.fire('series')
      return [step.context.rows.parked.size, 'rows series' in step.timers(), step.context.hasNewDemand]
    }
    expect([stateAfter(seriesMs - 1), stateAfter(seriesMs)]).toEqual([
      [1, true, false],
      [0, false, true],
    ])
  })

  test.each([
    [seriesMs - 1, false, true],
    [seriesMs, true, true],
    [seriesMs, false, false],
  ])('%i ms after the last patch, on a line that is busy (%s), it has the series: %s', (ms, isBusy, isKept) => {
    const step = served()
    Object.assign(step.context, { traffic: { ...step.context.traffic, isBusy: () => isBusy } })
    step.at(ms)
    step.fire('series')
    step.take()
    step.fire('series')
    expect('rows series' in step.timers()).toBe(isKept)
    step.follow('ann', { round: 2, resume: { count: 3 } })
    expect(kindsOf(step.drain()).includes('resumed')).toBe(isKept)
  })

  test('runs one timer for all series', () => {
    const step = served()
    step.follow('bob')
    step.drain()
    expect(step.take().filter(effect => effect.kind === 'timer' && effect.timer === 'rows series')).toHaveLength(1)
  })
})

describe('a client', () => {
  type Client = ReturnType<typeof client>
  const portion = (round: number) => ({ of, round }) as PatchPortion
  const patchOf = (portions: number, more: Partial<Patch> = {}): Patch => ({
    ...{
      from: 'server',
      of,
      round: 1,
      edits: undefined,
      end: undefined,
      portions: Array(portions).fill(emptyDelta(type)),
    },
    ...more,
  })
  const position = { of, round: 2, id: 7, count: 2 } as const

  /** Receives two portions of a series, and then loses the connection. */
  function paused(patches = [patchOf(2)], inLastStep?: (step: Client) => unknown) {
    const step = client()
    const { context } = step
    step.sync(1)
    step.receive('server', { kind: 'series', of, round: 1, id: 7, count: 0 })
    for (const from of ['server', 'other', 'server']) countPortion(context, from, portion(1))
    setRows(context, { patches })
    trackProgress(context, of, stateOf(context))
    expect(resumesFor(context, 'server', 2)).toEqual([])
    const before = stateOf(context)
    inLastStep?.(step)
    step.sync(1, false)
    setRows(context, { patches: [] })
    trackProgress(context, of, before)
    return step
  }
  const resumes = ({ context }: Client, upstream = 'server') => resumesFor(context, upstream, 2)

  test('asks only the same server to continue, and gets its unapplied patches back', () => {
    const step = paused([patchOf(2), patchOf(1, { of: 'eventual' }), patchOf(1, { round: 0 })])
    const { context } = step
    expect(step.timers()).toEqual({ 'rows pause causal': seriesMs })
    step.sync(2, true, 'other')
    expect([resumes(step), resumes(step, 'other')]).toEqual([[{ kind: 'resume', ...position }], []])
    step.sync(2)
    step.receive('server', { kind: 'resumed', ...position, count: 3 })
    expect(context.rows.patches).toEqual([patchOf(2, { round: 2, isOutdated: true })])
    expect(step.timers()).toEqual({})
    step.fire('pause', of)
    const isOutdated = (from: string, round: number) => isOutdatedPortion(context, from, portion(round))
    expect([isOutdated('server', 2), isOutdated('other', 2), isOutdated('server', 1)]).toEqual([true, false, false])
    countPortion(context, 'server', portion(2))
    expect(isOutdated('server', 2)).toBe(false)
  })

  test('does not extend a pause with later steps', () => {
    const step = paused()
    step.take()
    step.sync(1)
    trackProgress(step.context, of, stateOf(step.context))
    expect([step.take(), resumes(step).length]).toEqual([[], 1])
  })

  test.each<[string, (step: Client) => unknown]>([
    ['its rows have changed', ({ context }) => setCache(context, of, { table: [] })],
    [
      'another tab has added a loaded filter',
      ({ context }) => setCache(context, of, { loaded: filtersOf([filterOf('tasks', { limit: 2 })]) }),
    ],
    ['its confirmed state has changed', step => step.confirm(first)],
    ['its permissions have changed', ({ context }) => Object.assign(context, { partial: { lacks: ['other'] } })],
    ['the pause is over', step => step.fire('pause', of)],
    ['a portion of another handshake has arrived', ({ context }) => countPortion(context, 'server', portion(2))],
    ['the server is of an earlier release', step => step.sync(2, false, 'server', 5)],
    [
      'a reset has begun',
      ({ context, follower }) => setFollower(context, of, { reset: { old: follower().shown } as never }),
    ],
  ])('starts over if %s', (_, meanwhile) => {
    const step = paused()
    meanwhile(step)
    trackProgress(step.context, of, stateOf(step.context))
    expect(resumes(step)).toEqual([])
  })

  test('starts over if a portion may have ended the sync', () => {
    expect(resumes(paused([], ({ context }) => countPortion(context, 'server', portion(1))))).toEqual([])
  })

  test('keeps a patch of any length, but only 1,024 portions besides it', () => {
    const kept = (...lengths: number[]) => resumes(paused(lengths.map(length => patchOf(length)))).length
    expect([kept(1000, 5000, 24), kept(1000, 5000, 25)]).toEqual([1, 0])
  })

  test.each([
    ['another series', 'server', 8, 2, 1],
    ['another server', 'other', 7, 2, 1],
    ['an earlier handshake', 'server', 7, 1, 0],
  ])('does not continue with %s', (_, from, id, round, handshakes) => {
    const step = paused()
    const message = vi.fn()
    step.context.parts = [{ name: 'outbox', message }]
    step.sync(2, true, from)
    step.receive(from, { kind: 'resumed', ...position, id, round })
    expect(message.mock.calls.map(call => call.slice(1))).toEqual(
      Array(handshakes).fill([from, { to: 'outbox', body: { kind: 'again' } }]),
    )
    expect([step.context.rows.patches, resumes(step).length]).toEqual([[], 1 - handshakes])
  })
})
