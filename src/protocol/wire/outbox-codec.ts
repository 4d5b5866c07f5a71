/**
 * The bytes of the outbox protocol's messages.
 */

import { classes } from '../base/data-class'
import { type FieldSet, fieldSet } from '../base/field-set'
import type { Ledger } from '../base/ledger'
import { readFlag, readText } from './blobs'
import { bytes, type Format, type Formats, flag, listOf, number, oneOf, recordOf } from './formats'
import { readLedger, writeLedger } from './ledger-codec'
import type { MessageCodec } from './node-message'
import type { Body, ByClass, Claim, Hello, OutboxMessage, Reason, SavedBy, Verdict } from './outbox-messages'
import { digest, dots } from './sync-codec'

const text: Format<string> = {
  write: (to, value) => to.head.value(value.slice(0, 1024).replace(/\p{Cs}/gu, '\ufffd')),
  read: readText,
}
export const ledger: Format<Ledger> = {
  write: (to, value) => writeLedger(to.head, value),
  read: from => readLedger(from.head),
}

const perClass = <Value>(format: Format<Value>): Format<ByClass<Value>> =>
  recordOf({ eventual: format, causal: format })
const of = /* @__PURE__ */ oneOf(classes)
const texts = /* @__PURE__ */ listOf(text)

export const lacks: Format<FieldSet> = {
  write(to, { names, isInverse }) {
    texts.write(to, [...names])
    flag.write(to, isInverse)
  },
  read: from => fieldSet(texts.read(from), readFlag(from)),
}

const reason = /* @__PURE__ */ recordOf<Omit<Reason, 'sender'>>({ dots, reason: text, data: texts })
export const reasons: Format<readonly Reason[]> = /* @__PURE__ */ listOf(reason)

const claims = /* @__PURE__ */ perClass(/* @__PURE__ */ recordOf<Claim>({ seen: dots, ledger, lacks }))
const hold = { of, round: number, dots, path: texts, asked: texts }

type BodyFormats<Of extends { readonly kind: string }> = {
  readonly [Each in Of as Each['kind']]: Formats<Omit<Each, 'kind'>>
}

/**
 * Encodes a message as the position of its kind in `formats`, followed by its members. Reading throws `DecodeError`,
 * with the code `upgrade` for a kind of a later release.
 */
export function bodyFormat<Of extends { readonly kind: string }>(
  formats: BodyFormats<Of>,
  expected = 'a kind of message',
): Format<Of> {
  const kinds = Object.keys(formats)
  const bodies = Object.values<Formats<object>>(formats).map(recordOf)
  return {
    write(to, body) {
      const at = kinds.indexOf(body.kind)
      to.head.uint(at)
      bodies[at]?.write(to, body)
    },
    read(from) {
      const at = from.head.uint()
      const body = bodies[at]?.read(from) ?? from.head.refuse(expected, at, 'upgrade')
      return Object.assign(body, { kind: kinds[at] }) as Of
    },
  }
}

/** The position of a kind is its number on the wire, so new kinds go last. */
export const outboxBody: Format<Body> = /* @__PURE__ */ bodyFormat<Body>({
  hello: {
    role: oneOf<Hello['role']>(['authority', 'follower', 'equal']),
    decides: flag,
    expectsServer: flag,
    path: texts,
    lacks: perClass(lacks),
    isAsking: flag,
  },
  follow: {
    round: number,
    claims,
    sessions: perClass(number),
    isMutual: flag,
    canReset: flag,
    hasRepaired: flag,
  },
  answer: {
    round: number,
    verdicts: perClass(
      recordOf<Verdict>({
        action: oneOf(['open', 'repair', 'reset']),
        seen: dots,
        ledger,
        lacks,
        isEmpty: flag,
        reasons,
        doubtful: dots,
      }),
    ),
  },
  again: {},
  unfollow: {},
  submit: { of, isRestart: flag, isJoined: flag, version: dots, missing: dots, standing: dots, bytes },
  repair: { of, unverified: dots, isPassedOn: flag, ledger, lacks, bytes },
  voids: { of, dots, reasons },
  taken: { of, dots },
  resend: { of, isSplit: flag },
  drop: { of, reason },
  await: { of, dots },
  saved: { of, dots, by: listOf(recordOf<SavedBy>({ name: text, dots })) },
  clock: { wallMs: number },
  chunk: { isFirst: flag, isLast: flag, bytes },
  accepted: { of, dots },
  compare: { claims, isAsking: flag },
  hold,
  held: { ...hold, by: text },
  confirmed: { of, dots },
  differs: { of, refused: recordOf(digest), earlier: listOf(recordOf(digest)) },
})

export const outboxCodec: MessageCodec<OutboxMessage> = {
  write: (to, { body }) => outboxBody.write(to, body),
  read: from => ({ to: 'outbox', body: outboxBody.read(from) }),
}
