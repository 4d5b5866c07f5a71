// Faults of texts that no law covers. Each has its own check, which the real type passes.
// @module-tag slow

import { at, change, merge, orMap, replica, type Text, type TextState, text, versionOf, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { makePending, makeState } from '../../../../src/types/sequences/state'

const Note = text()

/** Returns a text before and after the deletion of its end. */
function past(type: Text): readonly string[] {
  const [typed] = change(type, replica(type, 'alice'), edit => edit.insert(0, 'tea and toast'))
  const [cut] = change(type, typed, edit => edit.delete(3, 10))
  return [view(type, at(type, cut, versionOf(typed.seen))), view(type, cut)]
}

/** Removes a key while a character is pending, then delivers its parent. */
function removedEarly(type: Text): string | undefined {
  const Notes = orMap(type)
  const [first] = change(Notes, replica(Notes, 'alice'), notes => notes.at('a').insert(0, 'x'))
  const [second, parent] = change(Notes, first, notes => notes.at('a').insert(1, 'y'))
  const [, child] = change(Notes, merge(Notes, replica(Notes, 'bob'), second), notes => notes.at('a').insert(2, 'z'))
  const gapped = merge(Notes, merge(Notes, replica(Notes, 'carol'), first), child)
  const [removed] = change(Notes, gapped, notes => notes.remove('a'))
  return view(Notes, merge(Notes, removed, parent)).get('a')
}

describe('the checks catch', () => {
  test('time travel that applies later deletions', () => {
    expect(past(Note)).toEqual(['tea and toast', 'tea'])
    const mutant: Text = { ...Note, at: state => state }
    expect(past(mutant)).not.toEqual(past(Note))
  })

  test('a removal that skips pending characters', () => {
    expect(removedEarly(Note)).toBe('y')
    const withoutPending = ({ root, writerLogs, pending, floor }: TextState): TextState => {
      const { gone, lost, dropped, patches } = pending
      return makeState(root, writerLogs, makePending<string>(null, [], gone, lost, dropped, patches), floor)
    }
    const mutant: Text = { ...Note, clear: state => Note.clear(withoutPending(state)) }
    expect(removedEarly(mutant)).toBe('yz')
  })
})
