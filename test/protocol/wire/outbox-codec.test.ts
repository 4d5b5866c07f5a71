// The parsers of the outbox read back what was written. Damaged bytes cause only the documented errors.

import fc from 'fast-check'
import {
  type CausalContext,
  change,
  DecodeError,
  emptyContext,
  encode,
  InvariantError,
  joinContexts,
  rangeContext,
  replica,
  replicaId,
  struct,
} from 'meldkit'
import { pendingChanges, rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { fieldSet } from '../../../src/protocol/base/field-set'
import { decodeEntries, type Entry, encodeEntries } from '../../../src/protocol/state/entry'
import { readBlobs, withBlobs } from '../../../src/protocol/wire/blobs'
import { outboxBody, outboxCodec } from '../../../src/protocol/wire/outbox-codec'
import type { Body } from '../../../src/protocol/wire/outbox-messages'
import { decodeMessage, encodeMessage } from '../../../src/protocol/wire/wire'
import { fixtures } from '../../support/arbitraries'
import { byDepth, slow } from '../../support/depth'
import { blankDelta } from '../../types/settle/all-rules'
import { damaged, splices, unlessRefused, withChecksum } from '../outbox/damage'
import { type Story, story, variants } from '../outbox/stories'

const count = fc.nat(2 ** 40)
const flag = fc.boolean()
const few = <Item>(item: fc.Arbitrary<Item>) => fc.array(item, { maxLength: 3 })
const text = fc.string({ unit: 'grapheme', maxLength: 5 })
const dots: fc.Arbitrary<CausalContext> = few(
  fc.tuple(fc.constantFrom('ann', 'ben', 'ann~tab'), fc.integer({ min: 1, max: 300 }), fc.nat(9)),
).map(runs =>
  runs
    .map(([name, from, more]) => rangeContext(replicaId(name, 7), from, from + more))
    .reduce(joinContexts, emptyContext()),
)

describe('messages', () => {
  const of = fc.constantFrom('eventual', 'causal')
  const bytes = fc.uint8Array({ maxLength: 8 })
  const byClass = <Part>(part: fc.Arbitrary<Part>) => fc.record({ eventual: part, causal: part })
  const lacks = fc.tuple(few(text), flag).map(([names, isInverse]) => fieldSet(names, isInverse))
  const missing = few(fc.tuple(text, dots)).map(entries => new Map(entries))
  const ledger = fc.record({ voids: dots, missing, missingElsewhere: dots })
  const reason = fc.record({ dots, reason: text, data: few(text) })
  const claim = { seen: dots, ledger, lacks }
  const action = fc.constantFrom('open', 'repair', 'reset')
  const role = fc.constantFrom('authority', 'follower', 'equal')
  const hold = { of, round: count, dots, path: few(text), asked: few(text) }
  const digest = fc.record({ stamp: count, hash: fc.array(fc.nat(2 ** 32 - 1), { minLength: 3, maxLength: 3 }) })
  const fields: Record<Body['kind'], Record<string, fc.Arbitrary<unknown>>> = {
    hello: { role, decides: flag, expectsServer: flag, path: few(text), lacks: byClass(lacks), isAsking: flag },
    follow: {
      round: count,
      claims: byClass(fc.record(claim)),
      sessions: byClass(count),
      isMutual: flag,
      canReset: flag,
      hasRepaired: flag,
    },
    answer: {
      round: count,
      verdicts: byClass(fc.record({ ...claim, action, isEmpty: flag, reasons: few(reason), doubtful: dots })),
    },
    again: {},
    unfollow: {},
    submit: { of, isRestart: flag, isJoined: flag, version: dots, missing: dots, standing: dots, bytes },
    repair: { of, unverified: dots, isPassedOn: flag, ledger, lacks, bytes },
    voids: { of, dots, reasons: few(reason) },
    taken: { of, dots },
    resend: { of, isSplit: flag },
    drop: { of, reason },
    await: { of, dots },
    saved: { of, dots, by: few(fc.record({ name: text, dots })) },
    clock: { wallMs: count },
    chunk: { isFirst: flag, isLast: flag, bytes },
    accepted: { of, dots },
    confirmed: { of, dots },
    compare: { claims: byClass(fc.record(claim)), isAsking: flag },
    hold,
    held: { ...hold, by: text },
    differs: { of, refused: digest, earlier: few(digest) },
  }
  const bodies = fc.oneof(
    ...Object.entries(fields).map(([kind, rest]) => fc.record({ ...rest, kind: fc.constant(kind) })),
  ) as fc.Arbitrary<Body>
  const write = (body: Body) => withBlobs(to => outboxBody.write(to, body))
  const read = (bytes: Uint8Array) => readBlobs(bytes, {}, outboxBody.read)

  test('are read as they were written', slow, () => {
    const law = fc.property(bodies, body => void expect(read(write(body))).toEqual(body))
    fc.assert(law, { numRuns: byDepth(150, 500, 10_000) })
  })

  test('with damage are refused, or can be written and read again', slow, () => {
    const law = fc.property(bodies, few(splices), (body, damages) => {
      for (const damage of damages) {
        const accepted = unlessRefused(() => read(damaged(write(body), damage)))
        if (accepted !== undefined) expect(read(write(accepted))).toEqual(accepted)
      }
    })
    fc.assert(law, { numRuns: byDepth(200, 2000, 50_000) })
  })

  test('keep the hash of the past writers that they leave out, and are refused or readable with damage', () => {
    const codecs = () => outboxCodec as never
    const omits = fc.array(fc.tuple(digest, of, fc.nat(7)), { minLength: 1, maxLength: 2 })
    const law = fc.property(bodies, omits, few(splices), (body, some, damages) => {
      const message = { to: 'outbox', body, omits: some.map(([digest, of, lists]) => ({ ...digest, of, lists })) }
      const bytes = encodeMessage(message, codecs)
      expect(decodeMessage(bytes, {}, codecs)).toEqual(message)
      for (const damage of damages) {
        const accepted = unlessRefused(() => decodeMessage(damaged(bytes, damage), {}, codecs))
        if (accepted !== undefined) expect(decodeMessage(encodeMessage(accepted, codecs), {}, codecs)).toEqual(accepted)
      }
    })
    fc.assert(law, { numRuns: byDepth(30, 1000, 50_000) })
  })

  test('with more hashes than classes are refused', () => {
    const omits = Array(3).fill({ of: 'causal', lists: 1, stamp: 1, hash: [1, 2, 3] })
    const codecs = () => outboxCodec as never
    const message = { to: 'outbox', body: { kind: 'again' }, omits }
    expect(() => decodeMessage(encodeMessage(message, codecs), {}, codecs)).toThrow(DecodeError)
  })

  test('of an unknown kind ask for an upgrade', () => {
    const bytes = withBlobs(to => to.head.uint(Object.keys(fields).length))
    expect(() => read(bytes)).toThrow(expect.objectContaining({ code: 'upgrade' }))
  })

  test('have reasons of at most 1,024 characters, also if that splits a surrogate pair', () => {
    const long = { dots: emptyContext(), reason: `a${'😀'.repeat(600)}`, data: [] }
    const { reason } = read(write({ kind: 'drop', of: 'causal', reason: long })) as Extract<Body, { kind: 'drop' }>
    expect(reason.reason).toMatch(/^a(😀){511}.?$/u)
  })
})

describe('entries', slow, () => {
  const histories = fc.constantFrom(...fixtures).chain(({ type: field, edits, apply }) => {
    const type = struct({ field })
    const step = fc.tuple(
      edits,
      fc.constantFrom(0, 0, 0, 1),
      fc.option(dots, { nil: undefined }),
      flag,
      flag,
      fc.option(dots, { nil: undefined }),
    )
    return fc.array(step, { minLength: 1, maxLength: 6 }).map(steps => {
      const writers = [replica(type, 'ann'), replica(type, 'ben')]
      const entries = steps.flatMap(([op, by, undoes, isVoid, isVetoed, saw], now): Entry[] => {
        const [next, made] = change(type, writers[by]!, edit => void apply(edit.field, op), { now })
        writers[by] = next
        if (made.seen.ids.length === 0) return []
        const delta = isVoid ? blankDelta(type, made) : made
        return [{ delta, undoes, isVoid, isVetoed, isForeign: now % 3 === 1, saw }]
      })
      const plain = (all: readonly Entry[]) => all.map(entry => ({ ...entry, delta: encode(type, entry.delta) }))
      return { type, entries, plain }
    })
  })

  test('of every type are read as they were written, in both forms', () => {
    const law = fc.property(histories, flag, ({ type, entries, plain }, mayShorten) => {
      expect(plain(decodeEntries(type, encodeEntries(type, entries, mayShorten), {}))).toEqual(plain(entries))
    })
    fc.assert(law, { numRuns: byDepth(100, 500, 10_000) })
  })

  test('with damage are refused, or can be written and read again', () => {
    const damages = fc.array(splices, { minLength: 20, maxLength: 20 })
    const law = fc.property(histories, damages, ({ type, entries, plain }, damages) => {
      const bytes = encodeEntries(type, entries)
      for (const damage of damages) {
        const accepted = unlessRefused(() => decodeEntries(type, damaged(bytes, damage), {}))
        // The long form is the one that exports and `decode` check.
        if (accepted !== undefined)
          expect(plain(decodeEntries(type, encodeEntries(type, accepted, false), {}))).toEqual(plain(accepted))
      }
    })
    fc.assert(law, { numRuns: byDepth(50, 400, 10_000) })
  })
})

describe.each(variants.filter(([, , , hasRoles]) => hasRoles))('%s', slow, (_, of, { note, total }) => {
  const schema = { note, total }
  const rules = rulesOf(schema, { total: ({ after }) => after < 100 || 'Too much' })

  /** Returns a closed client with a rejected change in its ledger and three pending changes, and its records. */
  async function stored(w: Story) {
    const server = await w.serve(schema, { rules })
    const [line, disk] = [w.at.line(), w.disk()]
    const ann = await w.open(schema, { disk, peers: [line] })
    await w.reached(ann.total.change(total => total.increment(100)))
    await w.pass(2000)
    line.cut()
    ann.note.change(note => note.insert(0, 'ab'))
    ann.total.change(total => total.increment())
    ann.note.change(note => note.delete(0, 1))
    await w.close(ann)
    return { server, ann, line, disk }
  }

  test(
    'an export with a damaged outbox section is imported, or throws and changes nothing',
    story(true, async w => {
      const { ann, line } = await stored(w)
      const bytes = ann.export()
      const end = 7 + Buffer.from(bytes).readUInt32BE(3)
      let copy = await w.open(schema, { peers: [line] })
      const empty = copy.export()
      const law = fc.asyncProperty(splices, async damage => {
        const section = withChecksum(damaged(bytes.slice(end), damage, 4), 'mxo1')
        if (unlessRefused(() => [copy.import(Uint8Array.of(...bytes.subarray(0, end), ...section))]) === undefined) {
          expect(copy.export()).toEqual(empty)
          return
        }
        expect(pendingChanges(copy).length).toBeLessThanOrEqual(3)
        w.crash(copy)
        copy = await w.open(schema, { peers: [line] })
      })
      await fc.assert(law, { numRuns: byDepth(80, 1000, 20_000) })
    }),
  )

  test.each([
    ['ledger', 'led1'],
    ['outbox', 'out1'],
  ])(
    'a storage whose %s record has a right checksum and wrong content opens, or is refused as another type',
    story(true, async (w, name: string, mark: string) => {
      const { disk, line } = await stored(w)
      const law = fc.asyncProperty(splices, async damage => {
        const copy = disk.copy()
        const session = await copy.storage(w.process('editor')).open()
        if (!('records' in session)) throw new Error('The copy is locked.')
        const [key, bytes] = [...session.records].find(([key]) => key.startsWith(`${of}/${name}`))!
        session.closeNow!([{ key, value: withChecksum(damaged(bytes, damage, 4), mark) }])
        const store = await w.open(schema, { disk: copy, peers: [line] }).catch(error => {
          expect(error).toBeInstanceOf(InvariantError)
          expect(error).toMatchObject({ code: 'schema', message: expect.stringContaining(key) })
        })
        if (store === undefined) return
        expect(pendingChanges(store).length).toBeLessThanOrEqual(3)
        w.crash(store)
      })
      await fc.assert(law, { numRuns: byDepth(20, 300, 5000) })
    }),
  )
})
