// Short stories of two writers. Their deltas and versions add up to the same state in any order and grouping.

import {
  type AnyCrdt,
  compact,
  type Delta,
  decode,
  diff,
  encode,
  list,
  lwwRegister,
  merge,
  orMap,
  reconcile,
  replica,
  text,
  undo,
  versionOf,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { User } from '../users'
import { seeded } from './shuffled'

type Part = Delta<AnyCrdt>

/** The steps and the final letters. A step is a writer (`a` or `b`) and new letters, or one of the words below. */
const stories: Record<string, readonly [steps: string, expected: string | undefined]> = {
  'insertions and deletions': ['a:ad b:sync a:abcd b:adef a:Xacd b:aeYf a:Xad b:sync b:XaeYZf', 'XaeYZf'],
  'edits of elements that are deleted': ['a:abc b:sync b:ABc a:ab b:ABC a:abde a:abDE b:sync b:BDE', 'BDE'],
  'undone deletions': ['a:abcd b:sync a:ad b:abd a:undo b:undo b:sync b:aBcd a:abd a:undo a:abcde', 'aBcde'],
  'a removed key': ['a:abc b:sync a:ac b:abcde a:remove b:abcDe b:abcDef a:sync a:DefX', 'DefX'],
  'a restored key': ['a:abc a:ac b:sync a:remove a:undo b:acd b:sync b:Acd b:remove', undefined],
  'a compaction': ['a:af a:abcdef a:aBCdEf b:sync a:af b:sync a:compact b:aXf a:afY a:AfY b:aXZf', 'AXZfY'],
  'a compaction between undos': ['a:abcde a:ae a:undo a:abCde a:abe a:compact b:sync b:Abe a:undo', 'AbCde'],
}

describe.each<[string, AnyCrdt, (letters: string) => unknown]>([
  ['text', text(), letters => letters],
  ['list of registers', list(lwwRegister('')), letters => [...letters]],
])('a %s in a map', (name, child, of) => {
  const type: AnyCrdt = orMap(child as never)
  const letters = (part: Part): string | undefined =>
    view(type, part).has('k') ? [...view(type, part).get('k')].join('') : undefined

  /** Returns the delta of each step, and the version after it. */
  function play(story: string): { deltas: Part[]; versions: Part[] } {
    const users = { a: new User(type, 'ann'), b: new User(type, 'bob') }
    const deltas: Part[] = []
    const versions: Part[] = []
    for (const step of story.split(' ')) {
      const [user, other] = step[0] === 'a' ? [users.a, users.b] : [users.b, users.a]
      const action = step.slice(2)
      if (action === 'sync') user.hear(other)
      else if (action === 'undo') {
        const undone = undo(type, user.now, user.history)
        Object.assign(user, { now: undone.replica, history: undone.history })
        deltas.push(undone.delta)
      } else if (action === 'compact') {
        const [next, delta] = compact(type, user.now, versionOf(user.now.seen))
        user.now = next
        deltas.push(delta)
      } else {
        const made = reconcile(type, user.now, action === 'remove' ? {} : { k: of(action) })
        user.keep(made)
        deltas.push(made[1])
      }
      versions.push(user.now)
    }
    return { deltas, versions }
  }

  const bytesOf = (part: Part): Uint8Array => encode(type, replica(type, 'reader', part))

  /** Merges two parts. The other order, a difference and a decoded copy must give the same state. */
  function checkedMerge(ours: Part, theirs: Part, where: string): Part {
    const sum = merge(type, ours, theirs)
    const bytes = bytesOf(sum)
    const read = decode(type, bytes)
    const same = [merge(type, theirs, ours), merge(type, ours, diff(type, sum, ours)), merge(type, read, theirs)]
    const found = [letters(read) === letters(sum), ...same.map(part => Buffer.compare(bytesOf(part), bytes) === 0)]
    expect(found.indexOf(false), where).toBe(-1)
    return sum
  }

  test.each(Object.keys(stories))('converges after %s', title => {
    const [story, expected] = stories[title]!
    const { deltas, versions } = play(story)
    const whole = deltas.reduce((sum, delta) => merge(type, sum, delta))
    expect(letters(whole)).toBe(expected)
    for (let seed = 1; seed <= 2; seed++) {
      const below = seeded(seed + name.length + story.length)
      const parts = [...deltas, ...[1, 2, 3].map(() => versions[below(versions.length)]!)]
      const take = (): Part => parts.splice(below(parts.length), 1)[0]!
      while (parts.length > 1) parts.push(checkedMerge(take(), take(), `seed ${seed}, ${parts.length} parts left`))
      expect(bytesOf(parts[0]!).join()).toBe(bytesOf(whole).join())
    }
  })
})

describe('a decoded text is unchanged', () => {
  const type = text()
  function expectUnchanged({ now, view: letters }: User<typeof type>): void {
    const read = decode(type, encode(type, now))
    expect([view(type, read), diff(type, read, now).state]).toEqual([letters, type.bottom])
    expect(encode(type, read).join()).toBe(encode(type, now).join())
  }

  test.each([31, 32, 33])('after %i separate deletions, by the author and by another writer', count => {
    const ann = new User(type, 'ann').set('ab'.repeat(count))
    for (const user of [new User(type, 'bob').hear(ann), ann]) {
      user.edit(edit => {
        for (let at = 0; at < count; at++) edit.delete(at)
      })
      expect(user.view).toBe('b'.repeat(count))
      expectUnchanged(user)
    }
  })

  test('after three writers have typed and deleted in the text of each other', () => {
    const users = ['cy', 'ann', 'bob'].map(id => new User(type, id))
    const below = seeded(5)
    for (let step = 0; step < 24; step++) {
      const user = users[step % 3]!.edit(edit => {
        edit.insert(below(edit.length + 1), 'xyz')
        edit.delete(below(edit.length))
      })
      if (step % 2 === 1) expectUnchanged(user.hear(users[below(3)]!))
    }
  })
})
