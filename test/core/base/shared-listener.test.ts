// All subscribers of a source share one listener.

import { EventEmitter } from 'node:events'
import { expect, test } from 'vitest'
import { sharedListener } from '../../../src/core/base/shared-listener'

const onTick = sharedListener((source: EventEmitter, notify) => {
  source.on('tick', notify)
  return () => void source.off('tick', notify)
})

test('one listener notifies all subscribers, and is removed with the last one', () => {
  const source = new EventEmitter()
  const received: number[] = []
  const stops = Array.from({ length: 30 }, (_, i) => onTick(source, () => received.push(i)))
  expect(source.listenerCount('tick')).toBe(1)
  source.emit('tick')
  expect(received).toEqual(stops.map((_, i) => i))
  for (const stop of stops.slice(1)) stop()
  // Unsubscribing twice does not affect the remaining subscribers.
  stops[1]!()
  source.emit('tick')
  expect(received.slice(30)).toEqual([0])
  stops[0]!()
  expect(source.listenerCount('tick')).toBe(0)
  onTick(source, () => received.push(7))()
  expect(source.listenerCount('tick')).toBe(0)
})

test('a subscriber can unsubscribe later ones and resubscribe during an event', () => {
  const source = new EventEmitter()
  const received: string[] = []
  const listener = () => received.push('same')
  const stops = [
    onTick(source, () => {
      received.push('first')
      for (const stop of stops) stop()
      onTick(source, listener)
      onTick(source, listener)
    }),
    onTick(source, () => received.push('second')),
  ]
  source.emit('tick')
  expect(received).toEqual(['first'])
  source.emit('tick')
  expect(received).toEqual(['first', 'same', 'same'])
  expect(source.listenerCount('tick')).toBe(1)
})
