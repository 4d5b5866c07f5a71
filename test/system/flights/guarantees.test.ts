// The checks of bounded, session and quorum fields must detect replicas that violate these guarantees.

import { expect, test } from 'vitest'
import { figuresOf } from '../../../examples/flights/figures'
import { guaranteesReport } from '../../../examples/flights/guarantees-report'
import type { ReplicaRequest, World } from '../../../examples/flights/messages'
import { noReads, withRead } from '../../../examples/flights/reads'
import type { Region } from '../../../examples/flights/regions'
import { type StaffRun, staffOf } from '../../../examples/flights/staff'
import { slow } from '../../support/depth'

const check = (staff: StaffRun, missing: readonly string[] = []) =>
  guaranteesReport({ reads: withRead(noReads(), 'offline', 3, true), figures: { missing }, staff })

test('a fresh read that lacks a write older than the bound is detected', () => {
  const { saved, read, result } = figuresOf(2000)
  saved(7, 1000)
  read('west', 1, [], { kind: 'fresh', atMs: 2900 }) // it may be missing for 2 s
  read('west', 1, [], { kind: 'tooStale', atMs: 3100 })
  expect(result()).toEqual({ missing: [] })
  read('east', 1, [7], { kind: 'fresh', atMs: 3100 })
  expect(result().missing).toEqual([])
  // The write must also be visible after a crash.
  read('east', 2, [], { kind: 'fresh', atMs: 3200 })
  expect(result().missing).toEqual(['east lacked batch 7'])
})

/** Replicas that share everything; `forgets` are those that never learn anything. */
function replicas(forgets: readonly Region[]): Pick<World, 'ask'> {
  const seen: string[] = []
  let briefing = ''
  const answer = (region: Region, { kind, asked }: Pick<ReplicaRequest, 'kind' | 'asked'>) => {
    const isForgetful = forgets.includes(region)
    if (kind === 'shift') {
      const { flight } = asked as { readonly flight: string }
      const shown = isForgetful ? [] : [...seen]
      seen.push(flight)
      return { kind: 'ok', seen: shown, token: 'token' }
    }
    if (asked !== null) briefing = asked as string
    return { kind: 'ok', value: isForgetful ? '' : briefing }
  }
  return { ask: async (region, kind, asked) => answer(region, { kind, asked }) as never }
}

async function worked(forgets: readonly Region[]): Promise<StaffRun> {
  const staff = staffOf(replicas(forgets))
  for (let round = 0; round <= 72; round++) {
    staff.round(round, () => true)
    await new Promise(resolve => setTimeout(resolve))
  }
  return staff.close()
}

test('a vanished watch list entry and a stale briefing are detected', slow, async () => {
  const sound = await worked([])
  expect(sound).toMatchObject({ shifts: 7, refused: 0, vanished: [] })
  const rightOnes = (report: ReturnType<typeof check>) =>
    Object.entries(report).flatMap(([guarantee, { isRight }]) => (isRight ? guarantee : []))
  expect(rightOnes(check(sound))).toEqual(['weak', 'session', 'bounded', 'quorum'])
  expect(check(sound).weak.lines[1]).toBe('none of reads while all were connected, and 100 % while east was offline.')
  const broken = await worked(['east'])
  expect(broken.vanished).toContain('flight 0 in east')
  expect(rightOnes(check(broken))).toEqual(['weak', 'bounded'])
  for (const guarantee of ['session', 'quorum'] as const)
    expect(check(broken)[guarantee].lines.join('\n')).toContain('WRONG')
  expect(rightOnes(check(sound, ['east lacked batch 7']))).toEqual(['weak', 'session', 'quorum'])
})
