// The short run: east goes offline while all three replicas write, and reconnects.

import { type Region, regions } from '../regions'
import type { Day } from './day'
import type { Replicas } from './replicas'
import { type Finding, scenes } from './scenes'

/** The output, and whether every guarantee held. */
export interface Demonstration {
  readonly lines: readonly string[]
  readonly isRight: boolean
}

/**
 * Runs the demo. A condition that does not hold within `patienceMs` is a failure. While east is offline, its requests
 * time out after `offlineWaitMs`.
 */
export async function demonstrate(
  { stores, cut, heal }: Pick<Replicas, 'stores' | 'cut' | 'heal'>,
  day: Day,
  { patienceMs = 6000, offlineWaitMs = 800 } = {},
): Promise<Demonstration> {
  const until = async (isSo: () => boolean): Promise<boolean> => {
    for (const end = performance.now() + patienceMs; !isSo() && performance.now() < end; )
      await new Promise(resolve => setTimeout(resolve, 10))
    return isSo()
  }
  const all = scenes.map(scene => scene({ stores, day, until, offlineWait: { deadline: offlineWaitMs } }))
  await Promise.all(all.map(({ before }) => before()))
  cut()
  const cutAt = performance.now()
  const ends = await Promise.all(all.map(scene => scene.offline()))
  const offline = ends.map(end => end())
  const offlineMs = performance.now() - cutAt
  heal()
  const reconnected = await Promise.all(all.map(scene => scene.reconnected()))
  const bytesAt = (region: Region): string => Buffer.from(stores[region].export()).toString('hex')
  const isEqual = await until(() => regions.every(region => bytesAt(region) === bytesAt('west')))

  const mark = (isRight: boolean): string => (isRight ? '✓' : '✗')
  const lineOf = (first: string, { text, isRight }: Finding): string => `${mark(isRight)} ${first.padEnd(9)} ${text}`
  return {
    lines: [
      `East was offline for ${(offlineMs / 1000).toFixed(1)} s, and all three kept working. Results by guarantee:`,
      '',
      ...all.flatMap(({ guarantee }, i) => [
        lineOf(guarantee, offline[i] as Finding),
        lineOf('', { ...(reconnected[i] as Finding), text: `Reconnected: ${reconnected[i]?.text}` }),
      ]),
      '',
      `${mark(isEqual)} At the end the three replicas ` +
        `${isEqual ? `are equal, byte for byte (${bytesAt('west').length / 2} bytes)` : 'differ'}.`,
    ],
    isRight: isEqual && [...offline, ...reconnected].every(({ isRight }) => isRight),
  }
}
