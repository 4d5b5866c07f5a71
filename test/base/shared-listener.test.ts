// Many who listen to one source are one listener there.

import { EventEmitter } from 'node:events'
import { expect, test } from 'vitest'
import { sharedListener } from '../../src/core/base/shared-listener'

const onTick = sharedListener((source: EventEmitter, tell) => {
  source.on('tick', tell)
  return () => void source.off('tick', tell)
})

test('all are called by one listener, which goes with the last of them', () => {
  const source = new EventEmitter()
  const heard: number[] = []
  const stops = Array.from({ length: 30 }, (_, i) => onTick(source, () => heard.push(i)))
  expect(source.listenerCount('tick')).toBe(1)
  source.emit('tick')
  expect(heard).toEqual(stops.map((_, i) => i))
  for (const stop of stops.slice(1)) stop()
  // Twice does no harm to others.
  stops[1]!()
  source.emit('tick')
  expect(heard.slice(30)).toEqual([0])
  stops[0]!()
  expect(source.listenerCount('tick')).toBe(0)
  onTick(source, () => heard.push(7))()
  expect(source.listenerCount('tick')).toBe(0)
})

test('one that unsubscribes others while it is called keeps them from being called, and may subscribe anew', () => {
  const source = new EventEmitter()
  const heard: string[] = []
  const listener = () => heard.push('same')
  const stops = [
    onTick(source, () => {
      heard.push('first')
      for (const stop of stops) stop()
      onTick(source, listener)
      onTick(source, listener)
    }),
    onTick(source, () => heard.push('second')),
  ]
  source.emit('tick')
  expect(heard).toEqual(['first'])
  source.emit('tick')
  expect(heard).toEqual(['first', 'same', 'same'])
  expect(source.listenerCount('tick')).toBe(1)
})
