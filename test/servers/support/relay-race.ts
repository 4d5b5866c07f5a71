// Writers and followers of one stream of an engine while something happens to its servers: no acknowledged message is
// lost, all are told the same, and each writer's messages come in the order in which they were acknowledged.

import type { RelayEngine } from 'meldkit/store'

export interface RelayReport {
  /** Acknowledged and never told. */
  readonly lost: readonly string[]
  /** Told twice though published once, or in another order than acknowledged. */
  readonly disordered: readonly string[]
  /** Whether every follower was told the same. */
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
  const told: string[][] = followers.map(() => [])
  for (const [at, follower] of followers.entries()) {
    await follower.follow(stream, undefined, {
      message: bytes => void told[at]!.push(new TextDecoder().decode(bytes)),
      gap: () => void told[at]!.push('gap'),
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
  while (told.some(messages => !messages.includes(last)) && performance.now() < endMs)
    await new Promise(resolve => setTimeout(resolve, 20))

  const heard = told[0]!
  const places = new Map(heard.map((text, place) => [text, place]))
  return {
    lost: acknowledged.flat().filter(text => !places.has(text)),
    disordered: [
      ...heard.filter((text, place) => places.get(text) !== place),
      ...acknowledged.flatMap(own => own.filter((text, at) => at > 0 && places.get(text)! < places.get(own[at - 1]!)!)),
    ],
    isSame: told.every(messages => messages.join() === heard.join()) && heard.includes(last),
    acknowledged: acknowledged.flat().length,
    unknown,
  }
}
