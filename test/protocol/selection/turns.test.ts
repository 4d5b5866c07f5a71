// One client's long work, between real stores: it is done in slices, and other clients do not wait for it.
// The work is counted in calls of the read rule. `npm run bench -- lists.bench` measures time.

import { eventual, lwwMap, lwwRegister, orMap, strong, struct } from 'meldkit'
import { snapshotOf } from 'meldkit/inspect'
import { evolve, inside, mapped, renamed } from 'meldkit/schema'
import { type RowsHandle, type RowWindow, rulesOf, type Store } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import * as answers from '../../../src/guarantees/strong/selections/resumed-selection'
import * as selectors from '../../../src/protocol/selection/selector'
import { contextBehind } from '../../../src/runtime/context'
import { slow } from '../../support/depth'
import { withWrappedNodes } from '../../support/wrapped-nodes'
import { type Story, story } from '../outbox/stories'
import { contains } from '../partial-sync/stories'

type Issue = { team: string; at: number }
type Window = RowsHandle<RowWindow<ReadonlyMap<string, Issue>>>

const rowCount = 400
const sliceRows = 10
const local = { issues: eventual(lwwMap<Issue>()), teams: eventual(lwwMap<string[]>()) }
const agreed = { issues: strong(lwwMap<Issue>(), { group: 'g' }), teams: strong(lwwMap<string[]>(), { group: 'g' }) }
const schemas = { eventual: local, strong: agreed as unknown as typeof local }

const newest = (variant: number, limit = 3) =>
  ({ where: { at: { $not: -1 - variant } }, sortBy: 'at', descending: true, limit }) as const
const summary = ({ value }: Window) => `${value.keys.join(' ')} of ${value.total}`

/** The number of rows that the read rule has tested: in all, and at most in one step. */
const tested = { all: 0, longest: 0 }

/** Runs a story with small slices. */
function inSlices(run: (w: Story) => Promise<void>) {
  const { newSelector } = selectors
  return () => {
    const sizes = { fewRows: 20, sliceRows, spareRows: 2 }
    const spy = vi.spyOn(selectors, 'newSelector').mockImplementation(() => ({ ...newSelector(), ...sizes }))
    onTestFinished(() => spy.mockRestore())
    return withWrappedNodes(
      node => ({
        ...node,
        step(state, event) {
          const before = tested.all
          const next = node.step(state, event)
          tested.longest = Math.max(tested.longest, tested.all - before)
          return next
        },
      }),
      story(true, run),
    )
  }
}

async function tracker(w: Story, schema = local) {
  const rules = rulesOf<typeof schema, string>(schema, {
    issues: {
      readRows: ({ user, value }) => ({ where: { team: value.teams.get(user) ?? [] } }),
      read: () => ++tested.all > 0,
    },
  })
  const authorize = (_: unknown, { name }: { name: string }) => ({ user: name.slice(0, 3), write: true, strong: true })
  const server = await w.serve(schema, { rules, authorize })
  const write = async (run: () => unknown) => {
    void run()
    await w.pass(3000)
  }
  await write(() =>
    server.issues.change(issues => {
      for (let at = 0; at < rowCount; at++) issues.set(`i${at}`, { team: at % 2 ? 'b' : 'a', at })
    }),
  )
  const setTeams = (...names: string[]) =>
    write(() => server.teams.change(teams => void ['ann', 'bob'].map(user => teams.set(user, names))))
  await setTeams('a', 'b')
  async function client(replica: string, more = {}, line = w.at.line()) {
    const store = await w.open(schema, { replica, onDemand: ['issues'], peers: [line], ...more })
    await w.pass(1000)
    return store
  }
  function watch(store: Store<typeof schema>, filter: object) {
    const rows = store.issues.rows(filter) as unknown as Window
    return Object.assign(Object.create(rows) as Window, { leave: rows.subscribe(() => {}) })
  }
  Object.assign(tested, { all: 0, longest: 0 })
  return { server, client, watch, write, setTeams }
}

const times = <Item>(length: number, make: (at: number) => Item) => Array.from({ length }, (_, at) => make(at))

describe.each(['eventual', 'strong'] as const)('on %s maps', guarantee => {
  test(
    'opening windows, deleting their rows and changing their rights never test many rows in one step',
    slow,
    inSlices(async w => {
      const { server, client, watch, write, setTeams } = await tracker(w, schemas[guarantee])
      const ann = await client('ann')
      const windows = times(8, variant => watch(ann, newest(variant)))
      const shown = new Set<string>()
      for (const each of windows) each.subscribe(({ isComplete }) => shown.add(isComplete ? summary(each) : 'loading'))
      await w.pass(5000)
      await write(() => server.issues.change(issues => void times(6, at => issues.delete(`i${399 - at}`))))
      await setTeams('a')
      expect([...shown].filter(each => each !== 'loading')).toEqual([
        'i399 i398 i397 of 400',
        'i393 i392 i391 of 394',
        'i392 i390 i388 of 197',
      ])
      expect(new Set(windows.map(summary))).toEqual(new Set(['i392 i390 i388 of 197']))
      expect(tested.all).toBeGreaterThan(16 * rowCount)
      expect(tested.longest).toBeLessThan(20 * sliceRows)
    }),
  )

  test(
    "one client's window is not behind the many of another",
    slow,
    inSlices(async w => {
      const { client, watch } = await tracker(w, schemas[guarantee])
      const [ann, bob] = [await client('ann'), await client('bob')]
      const many = times(12, variant => watch(ann, newest(variant)))
      await w.until(() => many.some(({ value }) => value.isComplete))
      const before = tested.all
      let waited = 0
      watch(bob, newest(99)).subscribe(({ isComplete }) => {
        waited ||= isComplete ? tested.all - before : 0
      })
      await w.pass(5000)
      expect([waited > 0, many.every(({ value }) => value.isComplete)]).toEqual([true, true])
      expect(waited).toBeLessThan((tested.all - before) / 2)
    }),
  )
})

test(
  'many rows of a strong map are encoded in slices, without those that are hidden meanwhile',
  slow,
  inSlices(async w => {
    const { server, client, watch, write } = await tracker(w, schemas.strong)
    const line = w.at.line()
    const frames: Uint8Array[] = []
    line.onFrame = frame => frames.push(frame.slice())
    await write(() => server.issues.change(issues => issues.set('<secret>', { team: 'a', at: 0 })))
    const ann = await client('ann', {}, line)
    const { answerInSlices } = answers
    const spy = vi.spyOn(answers, 'answerInSlices').mockImplementation(function* (...given) {
      const answer = yield* answerInSlices(...given)
      let isHidden = false
      const hiding = Promise.resolve().then(() =>
        server.issues.change(issues => issues.set('<secret>', { team: 'x', at: 0 })),
      )
      void hiding.then(() => (isHidden = true))
      while (!isHidden) yield sliceRows
      return answer
    })
    onTestFinished(() => spy.mockRestore())
    const all = watch(ann, { where: { at: { $gte: 0 } } })
    await w.pass(5000)
    expect([spy.mock.calls.length, all.value.value.size, all.value.isComplete]).toEqual([1, rowCount, true])
    expect(contains(frames, '<secret>')).toBe(false)
    await write(() => server.issues.change(issues => issues.delete('i7')))
    expect(all.value.value.size).toBe(rowCount - 1)
  }),
)

test(
  'a window that is counted again changes together with the other fields, however fast the rows change',
  slow,
  inSlices(async w => {
    const { server, client, watch } = await tracker(w)
    const ann = await client('ann')
    const list = watch(ann, newest(0))
    await w.pass(1000)
    const shown: string[] = []
    ann.subscribe(() => shown.push(`${list.value.total} ${ann.teams.value.get('left')}`))
    for (let left = rowCount - 6; left >= 100; left -= 6) {
      server.transaction('eventual', ({ issues, teams }) => {
        times(6, at => issues.delete(`i${left + at}`))
        teams.set('left', [`${left}`])
      })
      await w.pass(1)
    }
    const whileChanging = shown.length
    await w.pass(1000)
    expect(shown.filter(each => new Set(each.split(' ')).size > 1)).toEqual([])
    // Some changes have arrived during a count, and then together.
    expect(shown.length).toBeLessThan(45)
    expect([whileChanging > 0, summary(list)]).toEqual([true, 'i99 i98 i97 of 100'])
  }),
)

test(
  'many filters share their scans, and the work ends when their client leaves',
  slow,
  inSlices(async w => {
    const { server, client, watch } = await tracker(w)
    const ann = await client('ann', { keepRows: '1s' })
    const filters = times(70, at => watch(ann, { prefix: `i${100 + at}` }))
    await w.pass(5000)
    expect(ann.issues.value.size).toBe(70)
    for (const { leave } of filters) leave()
    await w.pass(5000)
    expect([ann.issues.value.size, tested.all < 2 * rowCount]).toEqual([0, true])

    times(20, variant => watch(ann, newest(variant)))
    await w.until(() => tested.all > 3 * rowCount)
    await w.close(ann)
    await w.pass(5000)
    const { rows } = contextBehind(server)!.state<{ rows: { isWorkTimed: boolean } }>()
    expect([tested.all < 12 * rowCount, rows.isWorkTimed]).toEqual([true, false])
  }),
)

test(
  'a write costs nothing for the counts of a client that has left',
  slow,
  inSlices(async w => {
    const { server, client, watch, write } = await tracker(w)
    const ann = await client('ann')
    for (const limit of [5, 50, 200]) watch(ann, newest(0, limit))
    await w.pass(3000)
    await w.close(ann)
    await w.pass(1000)
    tested.all = 0
    await write(() => server.issues.change(issues => issues.set('new', { team: 'a', at: 1000 })))
    expect(tested.all).toBe(0)
  }),
)

describe('a kept window', () => {
  /** Ann looks at a window, and leaves it. While she is away, so many rows change that its shared count expires. */
  async function kept(w: Story, changes = 2 * sliceRows) {
    const all = await tracker(w)
    const { server, client, watch, write } = all
    const options = { keepRows: '7d', disk: w.disk() }
    const before = await client('ann', options)
    const { leave } = watch(before, newest(0))
    await w.pass(1000)
    leave()
    await w.pass(1000)
    await w.close(before)
    await write(() =>
      server.issues.change(issues => {
        times(changes, at => issues.set(`n${at}`, { team: 'a', at: 1000 + at }))
        issues.set('i398', { team: 'a', at: 398.5 })
      }),
    )
    tested.all = 0
    const line = w.at.line()
    const errors: unknown[] = []
    const ann = await client('ann', { ...options, onError: (error: unknown) => errors.push(error) }, line)
    return { ...all, ann, errors, options, list: ann.issues.rows(newest(0)) as unknown as Window }
  }

  test(
    'stays complete if it can start from a shared count',
    slow,
    inSlices(async w => {
      const { list } = await kept(w, 1)
      expect([summary(list), list.value.isComplete, tested.all < 20]).toEqual(['n0 i399 i398 of 401', true, true])
    }),
  )

  test(
    'is otherwise not counted until it has a subscriber, but its rows still change and leave',
    slow,
    inSlices(async w => {
      const { ann, list, errors, watch, setTeams } = await kept(w)
      expect(snapshotOf(ann).filters).toMatchObject([{ state: 'uncounted', rowCount: 3 }])
      expect([summary(list), list.value.isComplete]).toEqual(['i399 i398 i397 of undefined', false])
      expect(ann.issues.value.get('i398')?.at).toBe(398.5)
      await setTeams('a')
      expect([[...ann.issues.value.keys()], tested.all < 20]).toEqual([['i398'], true])
      const reasons: unknown[] = []
      watch(ann, newest(0)).subscribe(({ reason }) => reasons.push(reason))
      await w.pass(1000)
      expect([summary(list), new Set(reasons), errors]).toEqual(['n19 n18 n17 of 220', new Set([undefined]), []])
    }),
  )

  test(
    'keeps its rows across further reloads, until its time is over',
    slow,
    inSlices(async w => {
      const { ann, client, options } = await kept(w)
      await w.close(ann)
      const again = await client('ann', options)
      expect([again.issues.value.size, tested.all < 20]).toEqual([3, true])
      await w.close(again)
      const brief = await client('ann', { ...options, keepRows: '31s' })
      await w.pass(60_000)
      expect(brief.issues.value.size).toBe(0)
    }),
  )

  test.each([
    ['its rows are deleted', 'i398 i397'],
    ['its rights change', 'i398'],
  ])('is not counted again if %s', (cause, left) =>
    inSlices(async w => {
      const { server, client, watch, write, setTeams } = await tracker(w)
      const ann = await client('ann', { keepRows: '7d' })
      const list = watch(ann, newest(0))
      await w.pass(1000)
      list.leave()
      await w.pass(1000)
      tested.all = 0
      if (cause === 'its rights change') await setTeams('a')
      else await write(() => server.issues.change(issues => void [399, 396, 395].map(at => issues.delete(`i${at}`))))
      expect([summary(list), ann.issues.value.size]).toEqual([`${left} of undefined`, left.split(' ').length])
      expect(tested.all).toBeLessThan(30)
    })(),
  )
})

describe('a page of an earlier release', () => {
  const place = struct({ floor: lwwRegister(0) })
  const v1 = { issues: eventual(orMap(struct({ assignee: lwwRegister(''), hours: lwwRegister(0), place }))) }
  const v2 = evolve(v1, { issues: inside('issues', { owner: renamed('assignee') }) })
  const v3 = evolve(v2, {
    issues: inside('issues', {
      lead: renamed('owner'),
      minutes: mapped('hours', { to: (hours: number) => hours * 60, back: (minutes: number) => minutes / 60 }),
      office: inside('place', { level: renamed('floor') }),
    }),
  })

  test.each<[string, object, object, number]>([
    ['its first name', v1, { where: { assignee: 'ann' }, sortBy: 'place.floor', descending: true }, 2],
    ['a later name', v2, { where: { owner: { $not: 'bob' } }, sortBy: ['owner', 'place.floor'], descending: true }, 2],
    ['a converted property', v1, { where: { assignee: 'ann' }, sortBy: 'hours', descending: true }, 5],
  ])('gets the right window for %s, and only its rows if the values are the same', (_, schema, filter, size) =>
    story(true, async w => {
      const server = await w.serve(v3)
      server.issues.change(issues => {
        for (let at = 0; at < 10; at++) {
          const issue = issues.at(`i${at}`)
          issue.lead.set(at % 2 ? 'bob' : 'ann')
          issue.minutes.set(60 * at)
          issue.office.level.set(at)
        }
      })
      const { issues } = await w.open(schema as typeof v1, { onDemand: ['issues'], peers: [w.at.line()] })
      const list = issues.rows({ ...filter, limit: 2 }) as unknown as Window
      list.subscribe(() => {})
      await w.pass(1000)
      server.issues.change(edit => edit.delete('i8'))
      await w.pass(1000)
      expect([summary(list), issues.value.size]).toEqual(['i6 i4 of 4', Math.min(size, 4)])
    })(),
  )
})
