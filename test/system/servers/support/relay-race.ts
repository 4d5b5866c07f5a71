// Runs writers and followers of one stream during faults. No acknowledged message may be lost, all followers must
// agree, and each writer's messages must stay in order.

import type { RelayEngine } from 'meldkit/store'

export interface RelayReport {
  /** Acknowledged but never delivered. */
  readonly lost: readonly string[]
  /** Delivered twice, or out of order. */
  readonly disordered: readonly string[]
  /** True if all followers received the same messages. */
  readonly isSame: boolean
  readonly acknowledged: number
  readonly unknown: number
}

/** Each writer publishes one message after the other. */
export async function relayRace(
  writers: readonly RelayEngine[],
  followers: readonly RelayEngine[],
  {
    stream,
    deadlineMs,
    happen,
  }: { readonly stream: string; readonly deadlineMs: number; readonly happen: () => Promise<void> },
): Promise<RelayReport> {
  const deliveries: string[][] = followers.map(() => [])
  for (const [at, follower] of followers.entries()) {
    await follower.follow(stream, undefined, {
      message: bytes => void deliveries[at]!.push(new TextDecoder().decode(bytes)),
      gap: () => void deliveries[at]!.push('gap'),
      connected() {},
    })
  }
  const acknowledged: string[][] = writers.map(() => [])
  let [isOver, unknown] = [false, 0]

  const writing = writers.map(async (writer, at) => {
    for (let number = 1; !isOver; number++) {
      const text = `${at}:${number}`
      const outcome = await writer.publish(stream, new TextEncoder().encode(text), { deadlineMs })
      if (outcome.kind === 'ok') acknowledged[at]!.push(text)
      else if (outcome.kind === 'unknown') unknown++
      await new Promise(resolve => setTimeout(resolve, 5))
    }
  })
  await happen().finally(() => {
    isOver = true
  })
  await Promise.all(writing)

  const last = `last ${Math.random()}`
  while ((await writers[0]!.publish(stream, new TextEncoder().encode(last), { deadlineMs: 5000 })).kind !== 'ok');
  const endMs = performance.now() + 30_000
  while (deliveries.some(messages => !messages.includes(last)) && performance.now() < endMs)
    await new Promise(resolve => setTimeout(resolve, 20))

  const received = deliveries[0]!
  const places = new Map(received.map((text, place) => [text, place]))
  return {
    lost: acknowledged.flat().filter(text => !places.has(text)),
    disordered: [
      ...received.filter((text, place) => places.get(text) !== place),
      ...acknowledged.flatMap(own => own.filter((text, at) => at > 0 && places.get(text)! < places.get(own[at - 1]!)!)),
    ],
    isSame: deliveries.every(messages => messages.join() === received.join()) && received.includes(last),
    acknowledged: acknowledged.flat().length,
    unknown,
  }
}
