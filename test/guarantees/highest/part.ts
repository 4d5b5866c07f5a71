/**
 * The node part of the toy guarantee.
 */

import { ok } from '../../../src/core/base/outcome'
import { persist, reply, send, setTimer } from '../../../src/protocol/kernel/effects'
import type { Part, StepContext } from '../../../src/protocol/kernel/part'
import type { NodeOptions } from '../../../src/protocol/state/node-state'
import { hiddenFor, peersOf } from '../../../src/protocol/state/partial-state'
import { checked, opened, readText, writeText } from '../../../src/protocol/wire/blobs'

export interface Score {
  readonly key: string
  readonly score: number
}
export type ScoreMessage = Score & { readonly to: 'highest' }
export type RaiseRequest = Score & { readonly kind: 'raise' }

export interface WithScores {
  /** The saved scores. Only these may be shown. */
  scores: ReadonlyMap<string, number>
  unsavedScores: readonly (Score & { readonly token: number })[]
}

const gossipMs = 50
const recordMark = 0x4849

export function highestPart(
  keys: readonly string[],
  { changeFilter }: NodeOptions,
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
    start(context, { records }) {
      const read = (bytes: Uint8Array | undefined) => (bytes ? opened(bytes, recordMark, from => from.head.uint()) : 0)
      context.scores = new Map(keys.map(key => [key, read(records.get(`highest/${key}`))]))
      setTimer(context, ['highest'], gossipMs)
    },
    request(context, { operation, request }) {
      raise(context, request)
      reply(context, operation, ok({ kind: 'shown', value: context.scores.get(request.key) }))
    },
    message(context, from, { key, score }) {
      if (!keys.includes(key) || hiddenFor(context, from).includes(key)) return
      const problem = changeFilter?.({ of: 'eventual', from, writers: [from], data: [key], value: { [key]: score } })
      if (problem === undefined) raise(context, { key, score })
    },
    saved(context, upTo) {
      for (const { key, score, token } of context.unsavedScores)
        if (token <= upTo) context.scores = new Map(context.scores).set(key, score)
      context.unsavedScores = context.unsavedScores.filter(({ token }) => token > upTo)
    },
    timer(context) {
      for (const peer of peersOf(context, 'eventual').keys())
        for (const [key, score] of context.scores) send<ScoreMessage>(context, peer, { to: 'highest', key, score })
      setTimer(context, ['highest'], gossipMs)
    },
    handOver: ({ scores, unsavedScores }) =>
      [...Array.from(scores, ([key, score]) => ({ key, score })), ...unsavedScores].map(each => ({
        ...each,
        kind: 'raise',
      })),
  }
}

function raise(context: StepContext & WithScores, { key, score }: Score): void {
  if (score <= (context.unsavedScores.findLast(each => each.key === key)?.score ?? context.scores.get(key) ?? 0)) return
  const token = persist(
    context,
    `highest/${key}`,
    checked(recordMark, to => to.head.uint(score)),
  )
  context.unsavedScores = [...context.unsavedScores, { key, score, token }]
}
