// Every guarantee of the flights example is visible in what it prints: in the short run of `npm start`, and in the full
// run.
// @module-tag slow
// @module-tag long

import { describe, expect, test } from 'vitest'
import { readRegions } from '../../../examples/flights/airports'
import { dayOf } from '../../../examples/flights/demo/day'
import { demonstrate } from '../../../examples/flights/demo/demonstrate'
import { openReplicas } from '../../../examples/flights/demo/replicas'
import type { MakeWorld } from '../../../examples/flights/messages'
import { datasetFile, readFlights } from '../../../examples/flights/records'
import { reportOf } from '../../../examples/flights/report'
import { defaults, run } from '../../../examples/flights/run'
import { tasksOf } from '../../../examples/flights/tasks'
import { isDeep } from '../../support/depth'
import { inProcess } from './in-process'

const parsed = readFlights(datasetFile('flights-20k.json'))
if (parsed.kind === 'failed') throw new Error(parsed.fault)
const { flights } = parsed
const regionOf = readRegions()
const guarantees = ['weak', 'eventual', 'causal', 'session', 'bounded', 'quorum', 'strong']
const patience = { timeout: 120_000 }

describe('the short run', () => {
  async function demonstrated(isCut: boolean) {
    const replicas = await openReplicas()
    try {
      const day = dayOf(flights, regionOf)
      if (isCut) return await demonstrate(replicas, day)
      return await demonstrate({ ...replicas, cut: () => undefined }, day, { patienceMs: 1500, offlineWaitMs: 30_000 })
    } finally {
      await replicas.close()
    }
  }
  const marked = (lines: readonly string[], mark: string) =>
    lines.flatMap(line => (line.startsWith(mark) ? (/^. (\w+)/.exec(line)?.[1] ?? []) : []))

  test('shows what each guarantee does, in one screen', patience, async () => {
    const { lines, isRight } = await demonstrated(true)
    expect(isRight, lines.join('\n')).toBe(true)
    expect(marked(lines, '✓')).toEqual([...guarantees, 'At'])
    expect(lines.length).toBeLessThan(21)
    expect(lines.filter(line => line.length > 100)).toEqual([])
  })

  test('fails if east was never offline', patience, async () => {
    const { lines, isRight } = await demonstrated(false)
    expect(isRight).toBe(false)
    expect(marked(lines, '✗')).toEqual(guarantees)
  })
})

/** A replica also answers its open requests before it is killed. They would look like those of an offline one. */
const neverOffline =
  (makeWorld: MakeWorld): MakeWorld =>
  async options => {
    const world = await makeWorld(options)
    const answers: Promise<unknown>[] = []
    return {
      ...world,
      cut: () => undefined,
      ask(region, kind, asked) {
        const answer = world.ask(region, kind, asked)
        answers.push(answer)
        return answer
      },
      kill: region => Promise.all(answers).then(() => world.kill(region)),
    }
  }

describe.runIf(isDeep)('the full run', () => {
  const chosen = flights.slice(0, 300)
  async function reported(isCut: boolean) {
    const sound = inProcess(regionOf)
    const makeWorld = isCut ? sound : neverOffline(sound)
    const options = { ...defaults, tasksPerRound: 12, offlinePauseMs: isCut ? defaults.offlinePauseMs : 0 }
    const result = await run(makeWorld, tasksOf(chosen, regionOf), regionOf, options)
    return reportOf(result, chosen, regionOf).lines.join('\n')
  }
  /** Returns the guarantees whose effect is missing from the output. */
  function hidden(text: string): readonly string[] {
    const shares = (guarantee: string) => {
      const part = text.slice(text.indexOf(`\n${guarantee} `))
      const [, connected, offline] = /(\d+) % of reads while all were connected, and (\d+) %/.exec(part) ?? []
      return { connected: Number(connected), offline: Number(offline) }
    }
    const isApart = (guarantee: string) => {
      const { connected, offline } = shares(guarantee)
      return connected > 50 && offline < connected / 2
    }
    const isVisible: Readonly<Record<string, boolean>> = {
      weak: isApart('weak'),
      bounded: isApart('bounded'),
      strong: /offline: east (\d+ (failed|unknown)(, )?)+;/.test(text),
    }
    return Object.keys(isVisible).filter(guarantee => !isVisible[guarantee])
  }

  test('shows weak data expire, bounded data become stale, and strong data refused', patience, async () => {
    const text = await reported(true)
    expect(hidden(text), text).toEqual([])
  })

  test('shows none of it when east was never offline', patience, async () => {
    expect(hidden(await reported(false))).toEqual(['weak', 'bounded', 'strong'])
  })
})
