// Frames decode to the bytes that were sent. Anything else throws a DecodeError.

import fc from 'fast-check'
import { DecodeError } from 'meldkit'
import { describe, expect, test } from 'vitest'
import {
  type FrameLimits,
  FrameReader,
  FrameWriter,
  frameHeaderBytes,
  isLastPiece,
} from '../../../src/runtime/connections/frame'
import { slow } from '../../support/depth'

const limits: FrameLimits = { frameBytesMax: frameHeaderBytes + 16, messageBytesMax: 100 }
const bodies = fc.array(fc.uint8Array({ maxLength: 100 }), { maxLength: 6 })
const framesOf = (messages: readonly Uint8Array[]): Uint8Array[] => {
  const writer = new FrameWriter(limits.frameBytesMax)
  return messages.flatMap(body => writer.frames('message', body))
}
const read = (frames: readonly Uint8Array[]): Uint8Array[] => {
  const reader = new FrameReader(limits)
  return frames.flatMap(frame => reader.take(frame)?.body.slice() ?? [])
}
const codeOf = (run: () => unknown): string => {
  try {
    run()
    return 'nothing was thrown'
  } catch (error) {
    return error instanceof DecodeError ? error.code : `not a DecodeError: ${error}`
  }
}

describe('frames', () => {
  test('messages round-trip, and no frame exceeds the limit', () => {
    fc.assert(
      fc.property(bodies, messages => {
        const frames = framesOf(messages)
        expect(Math.max(0, ...frames.map(({ length }) => length))).toBeLessThanOrEqual(limits.frameBytesMax)
        expect(read(frames)).toEqual(messages)
      }),
    )
  })

  test('pieces of any size form their message, also if the transport reuses its buffer', () => {
    const sizes = fc.array(fc.integer({ min: 1, max: 3000 }), { minLength: 1 })
    const property = fc.property(sizes, fc.boolean(), (lengths, isReused) => {
      const [writer, buffer] = [new FrameWriter(4096), new Uint8Array(4096)]
      const reader = new FrameReader({ frameBytesMax: 4096, messageBytesMax: 1e6 })
      const pieces = lengths.map((length, at) => new Uint8Array(length).fill(at))
      const received = pieces.map((piece, at) => {
        const frame = writer.frames('piece', piece, at === pieces.length - 1 ? isLastPiece : 0)[0]!
        buffer.set(frame)
        return reader.take(isReused ? buffer.subarray(0, frame.length) : frame)
      })
      return Buffer.concat(pieces).equals(received.at(-1)!.body) && reader.unfinishedBytes === 0
    })
    fc.assert(property)
  })

  test('any one bit that flips is found', () => {
    const frames = framesOf([new Uint8Array([1, 2, 3])])
    const [frame] = frames as [Uint8Array]
    for (let bit = 0; bit < 8 * frame.length; bit++) {
      const bad = frame.slice()
      bad[bit >> 3]! ^= 1 << (bit & 7)
      expect(
        codeOf(() => read([bad])),
        `bit ${bit}`,
      ).toMatch(/checksum|malformed|truncated|version/)
    }
  })

  test('any one or two bits that flip in a piece are found', slow, () => {
    const body = Uint8Array.from({ length: 14 }, (_, at) => 37 * at)
    const [frame] = new FrameWriter(limits.frameBytesMax).frames('piece', body) as [Uint8Array]
    const codes = new Set<string>()
    for (let first = 8; first < 8 * frame.length; first++)
      for (let second = first; second < 8 * frame.length; second++) {
        const bad = frame.slice()
        for (const bit of new Set([first, second])) bad[bit >> 3]! ^= 1 << (bit & 7)
        codes.add(codeOf(() => read([bad])))
      }
    expect([...codes]).toEqual(['checksum'])
    expect(read([frame])).toEqual([])
  })

  test('a frame cut anywhere is refused, and so is one with a byte more', () => {
    const [frame] = framesOf([new Uint8Array([1, 2, 3])]) as [Uint8Array]
    for (let end = 0; end < frame.length; end++)
      expect(codeOf(() => read([frame.subarray(0, end)]))).toBe(end < frameHeaderBytes ? 'truncated' : 'checksum')
    expect(codeOf(() => read([new Uint8Array([...frame, 0])]))).toBe('checksum')
  })

  test('lost, doubled and overtaken frames are refused', () => {
    fc.assert(
      fc.property(bodies, fc.nat(), fc.constantFrom('lose', 'double', 'swap'), (messages, at, how) => {
        const frames = framesOf([new Uint8Array([1]), ...messages, new Uint8Array([2])])
        const i = at % (frames.length - 1)
        const bad = [...frames]
        if (how === 'lose') bad.splice(i, 1)
        else if (how === 'double') bad.splice(i, 0, frames[i]!)
        else bad.splice(i, 2, frames[i + 1]!, frames[i]!)
        expect(codeOf(() => read(bad))).toBe('checksum')
      }),
    )
  })

  test('garbage is refused without another error', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), bytes => {
        expect(codeOf(() => read([bytes]))).toMatch(/checksum|limit|malformed|truncated|version/)
      }),
    )
    expect(codeOf(() => read(['text' as unknown as Uint8Array]))).toBe('malformed')
  })

  test('a frame and a message that are too long are refused', () => {
    const long = new FrameWriter(1000).frames('message', new Uint8Array(50))
    expect(codeOf(() => read(long))).toBe('limit')
    expect(codeOf(() => read(framesOf([new Uint8Array(101)])))).toBe('limit')
    expect(codeOf(() => new FrameReader({ frameBytesMax: 1000, messageBytesMax: 10 }).take(long[0]!))).toBe('limit')
  })

  test('a flood of parts takes no more memory than a message', () => {
    const reader = new FrameReader({ frameBytesMax: 2000, messageBytesMax: 1 << 20 })
    const writer = new FrameWriter(2000)
    const before = process.memoryUsage().arrayBuffers
    let parts = 0
    const flood = () => {
      for (;;) {
        reader.take(writer.frames('part', new Uint8Array(1000))[0]!)
        parts++
      }
    }
    expect(codeOf(flood)).toBe('limit')
    expect(parts).toBe(Math.floor((1 << 20) / 1000))
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(8 << 20)
  })

  test('a message is not interrupted by another kind', () => {
    const writer = new FrameWriter(limits.frameBytesMax)
    const [first] = writer.frames('part', new Uint8Array(5))
    const [ping] = writer.frames('ping')
    expect(codeOf(() => read([first!, ping!]))).toBe('malformed')
    expect(codeOf(() => read(new FrameWriter(100).frames('part', new Uint8Array(0))))).toBe('malformed')
  })
})
