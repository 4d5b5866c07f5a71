// Long deltas are encoded once, and only as many as fit in a message. An oversized item is reported by name.

import { change, encode, list, lwwMap, openStruct, replica, text } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { type AnyChamp, champEntries } from '../../../../src/core/collections/champ'
import { bufferInterval, bufferPush, emptyBuffer } from '../../../../src/protocol/sync/core/delta-buffer'
import { itemProblem } from '../../../../src/protocol/sync/core/item-size'
import { slow } from '../../../support/depth'

const Notes = text()
const reader = (peer: string) => ({ peer, life: 1, seen: replica(Notes, 'reader').seen })

/** Returns text that hardly compresses. */
function noise(length: number, seed: number): string {
  let state = seed
  return Array.from({ length }, () => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fffffff
    return ((state >> 16) % 36).toString(36)
  }).join('')
}

/** The delta buffer of a text that was typed in long edits. */
function typed(edits: number, length: number) {
  let version = replica(Notes, 'alice')
  let buffer = emptyBuffer<typeof Notes>(version.seen, 1024)
  for (let i = 0; i < edits; i++) {
    const [next, delta] = change(Notes, version, notes => notes.insert(0, noise(length, i + 1)))
    buffer = bufferPush(Notes, buffer, { delta, bytes: undefined, from: undefined, life: 0 }, version.seen)
    version = next
  }
  return buffer
}

describe('long edits', slow, () => {
  test('are sent some at a time, and encoded once for all peers', () => {
    const { interval: first, buffer: after } = bufferInterval(Notes, typed(10, 50_000), 1, reader('bob'), 120_000)
    expect(first?.upTo).toBe(3)
    const { interval: lone, buffer: kept } = bufferInterval(Notes, after, 3, reader('bob'), 60_000)
    const { interval: again } = bufferInterval(Notes, kept, 3, reader('carol'), 60_000)
    expect(lone?.upTo).toBe(4)
    expect(lone?.bytes?.length).toBeGreaterThan(16_384)
    expect(again?.bytes).toBe(lone?.bytes)
  })

  test('from a peer are forwarded without encoding them again', () => {
    const [, delta] = change(Notes, replica(Notes, 'alice'), notes => notes.insert(0, noise(50_000, 1)))
    const bytes = encode(Notes, delta)
    const before = replica(Notes, 'bob').seen
    const buffer = bufferPush(
      Notes,
      emptyBuffer<typeof Notes>(before, 1024),
      { delta, bytes, from: 'alice', life: 1 },
      before,
    )
    expect(bufferInterval(Notes, buffer, 1, reader('carol'), 60_000).interval?.bytes).toBe(bytes)
  })

  test('of large values are not encoded before they are sent', () => {
    const Files = lwwMap<string>()
    const encoded: number[] = []
    const type: typeof Files = {
      ...Files,
      write(writer, state) {
        if ('done' in writer) encoded.push([...champEntries(state as AnyChamp)].length)
        Files.write(writer, state)
      },
    }
    let version = replica(type, 'alice')
    let buffer = emptyBuffer<typeof Files>(version.seen, 1024)
    for (let i = 0; i < 20; i++) {
      const [next, delta] = change(type, version, files => files.set(`${i}`, noise(50_000, i + 1)))
      buffer = bufferPush(type, buffer, { delta, bytes: undefined, from: undefined, life: 0 }, version.seen)
      version = next
    }
    expect(bufferInterval(type, buffer, 1, reader('bob'), 120_000).interval?.upTo).toBe(3)
    expect(encoded).toEqual([2])
  })

  test('but many short ones are one message', () => {
    expect(bufferInterval(Notes, typed(200, 10), 1, reader('bob'), 1000).interval?.upTo).toBeGreaterThan(100)
  })
})

describe('an oversized item', () => {
  const Data = openStruct({ files: lwwMap<{ name: string; data: string }>(), notes: text(), steps: list() })
  const made = (recipe: Parameters<typeof change<typeof Data>>[2]) => change(Data, replica(Data, 'a'), recipe)[1].state

  test('is named with its entry or field and its size', () => {
    const data = 'é'.repeat(500)
    const entry = made(edit => {
      edit.files.set('small', { name: 'a', data: 'b' })
      edit.files.set('large', { name: 'a', data })
    })
    expect(itemProblem(Data, entry, 500)).toMatch(/^"large" in "files" has 10\d\d bytes, .* at most 500 /)
    const list = made(edit => edit.steps.push('a', { data }, 'b'))
    expect(itemProblem(Data, list, 500)).toMatch(/^"steps" has 10\d\d bytes/)
  })

  test('is not reported for many small entries or a long text', () => {
    const many = made(edit => {
      edit.notes.insert(0, 'some words '.repeat(500))
      edit.steps.push(...Array(500).keys())
      for (let i = 0; i < 100; i++) edit.files.set(`${i}`, { name: 'a', data: 'b'.repeat(100) })
    })
    expect(itemProblem(Data, many, 500)).toBeUndefined()
  })
})
