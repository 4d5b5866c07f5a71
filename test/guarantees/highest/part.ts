/**
 * The node part of the toy guarantee.
 */

import { ok } from '../../../src/base/outcome'
import { checked, opened, readText, writeText } from '../../../src/node/blobs'
import type { NodeOptions } from '../../../src/node/node-state'
import type { Part, Turn } from '../../../src/node/part'
import { hiddenFor, peersOf } from '../../../src/node/partial-state'
import { persist, reply, send, setTimer } from '../../../src/node/turn'

export interface Score {
  readonly key: string
  readonly score: number
}
export type ScoreMessage = Score & { readonly to: 'highest' }
export type RaiseRequest = Score & { readonly kind: 'raise' }

export interface WithScores {
  /** What is on disk, and so may be shown. */
  scores: ReadonlyMap<string, number>
  unsavedScores: readonly (Score & { readonly token: number })[]
}

const gossipMs = 50
const recordMark = 0x4849

export function highestPart(
  keys: readonly string[],
  { judge }: NodeOptions,
): Part<WithScores, ScoreMessage, RaiseRequest> {
  return {
    name: 'highest',
    requests: ['raise'],
    initial: { scores: new Map(), unsavedScores: [] },
    codec: {
      write(to, { key, score }) {
        writeText(to, key)
        to.head.uint(score)
      },
      read: from => ({ to: 'highest', key: readText(from), score: from.head.uint() }),
    },
    start(turn, { records }) {
      const read = (bytes: Uint8Array | undefined) => (bytes ? opened(bytes, recordMark, from => from.head.uint()) : 0)
      turn.scores = new Map(keys.map(key => [key, read(records.get(`highest/${key}`))]))
      setTimer(turn, ['highest'], gossipMs)
    },
    request(turn, { operation, request }) {
      raise(turn, request)
      reply(turn, operation, ok({ kind: 'shown', value: turn.scores.get(request.key) }))
    },
    message(turn, from, { key, score }) {
      if (!keys.includes(key) || hiddenFor(turn, from).includes(key)) return
      const problem = judge?.({ of: 'eventual', from, writers: [from], data: [key], value: { [key]: score } })
      if (problem === undefined) raise(turn, { key, score })
    },
    saved(turn, upTo) {
      for (const { key, score, token } of turn.unsavedScores)
        if (token <= upTo) turn.scores = new Map(turn.scores).set(key, score)
      turn.unsavedScores = turn.unsavedScores.filter(({ token }) => token > upTo)
    },
    timer(turn) {
      for (const peer of peersOf(turn, 'eventual').keys())
        for (const [key, score] of turn.scores) send<ScoreMessage>(turn, peer, { to: 'highest', key, score })
      setTimer(turn, ['highest'], gossipMs)
    },
    handOver: ({ scores, unsavedScores }) =>
      [...Array.from(scores, ([key, score]) => ({ key, score })), ...unsavedScores].map(each => ({
        ...each,
        kind: 'raise',
      })),
  }
}

function raise(turn: Turn & WithScores, { key, score }: Score): void {
  if (score <= (turn.unsavedScores.findLast(each => each.key === key)?.score ?? turn.scores.get(key) ?? 0)) return
  const token = persist(
    turn,
    `highest/${key}`,
    checked(recordMark, to => to.head.uint(score)),
  )
  turn.unsavedScores = [...turn.unsavedScores, { key, score, token }]
}
