// Short stories of two writers. Their deltas and versions add up to the same state in any order and grouping.

import {
  type AnyCrdt,
  change,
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
import { seeded, shuffled } from './shuffled'

type Part = Delta<AnyCrdt>

/**
 * The steps and the final letters. A step is a writer (`a` or `b`) and new letters, or an action. A compaction can drop
 * only the `cd` that was inserted into `abef`. Letters that were inserted into that then stay hidden.
 */
const stories: Record<string, readonly [steps: string, expected: string | undefined]> = {
  'insertions and deletions': ['a:ad b:sync a:abcd b:adef a:Xacd b:aeYf a:Xad b:sync b:XaeYZf', 'XaeYZf'],
  'edits of elements that are deleted': ['a:abc b:sync b:ABc a:ab b:ABC a:abde a:abDE b:sync b:BDE', 'BDE'],
  'undone deletions': ['a:abcd b:sync a:ad b:abd a:undo b:undo b:sync b:aBcd a:abd a:undo a:abcde', 'aBcde'],
  'a removed key': ['a:abc b:sync a:ac b:abcde a:remove b:abcDe b:abcDef a:sync a:DefX', 'DefX'],
  'a restored key': ['a:abc a:ac b:sync a:remove a:undo b:acd b:sync b:Acd b:remove', undefined],
  'a compaction': ['a:af a:abef a:abcdef a:aBCdEf b:sync a:af b:sync a:compact b:aXf a:afY a:AfY b:aXZf', 'AXZfY'],
  'a compaction that drops the parent of concurrent letters': [
    'a:af a:abef a:abcdef b:sync b:abcXYdef b:abcxYdef b:abcxZYdef a:af a:compact a:afG',
    'afG',
  ],
  'an undo during a compaction': ['a:af a:abef a:abcdef a:af b:sync b:compact a:undo a:abcXdef b:afY', 'abefY'],
  'an undo that waits for another deletion': ['a:abcde b:sync a:ae b:abde a:sync a:undo b:sync b:undo', 'abcde'],
  'a compaction between undos': [
    'a:ae a:abde a:abcde a:ae a:undo a:abCde a:abe a:compact b:sync b:Abe a:undo',
    'AbCde',
  ],
}

describe.each<[string, AnyCrdt, (letters: string) => unknown, titles: string[]]>([
  ['text', text(), letters => letters, ['undone deletions', 'a removed key']],
  ['list of registers', list(lwwRegister('')), letters => [...letters], Object.keys(stories)],
])('a %s in a map', (name, child, of, titles) => {
  const type = orMap(child as never) as AnyCrdt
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
  function checkedMerge(ours: Part, theirs: Part, isExact: boolean, where: string): Part {
    const sum = merge(type, ours, theirs)
    const bytes = bytesOf(sum)
    const read = decode(type, bytes)
    const updated = merge(type, ours, diff(type, sum, ours))
    // A difference leaves out the pending edits of rows that an undo has written again.
    const same = [merge(type, theirs, ours), merge(type, read, theirs), ...(isExact ? [updated] : [])]
    const shown = [read, updated].map(part => letters(part) === letters(sum))
    const found = [...shown, ...same.map(part => Buffer.compare(bytesOf(part), bytes) === 0)]
    expect(found.indexOf(false), where).toBe(-1)
    return sum
  }

  test.each(titles)('converges after %s', title => {
    const [story, expected] = stories[title]!
    const { deltas, versions } = play(story)
    const isExact = name === 'text' || !story.includes('undo')
    const whole = deltas.reduce((sum, delta) => merge(type, sum, delta))
    expect(letters(whole)).toBe(expected)
    const below = seeded(1000 * story.length)
    const parts = [...deltas, ...[1, 2].map(() => versions[below(versions.length)]!)]
    const take = (): Part => parts.splice(below(parts.length), 1)[0]!
    while (parts.length > 1) parts.push(checkedMerge(take(), take(), isExact, `${parts.length} parts left`))
    expect(bytesOf(parts[0]!).join()).toBe(bytesOf(whole).join())
  })
})

describe('a decoded text is unchanged', () => {
  const type = text()
  function expectUnchanged({ now, view: letters }: User<typeof type>): void {
    const read = decode(type, encode(type, now))
    expect([view(type, read), diff(type, read, now).state]).toEqual([letters, type.bottom])
    expect(encode(type, read).join()).toBe(encode(type, now).join())
  }

  test.each([31, 32])('after %i separate deletions, by the author and by another writer', count => {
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
    for (let step = 0; step < 12; step++) {
      const user = users[step % 3]!.edit(edit => {
        edit.insert(below(edit.length + 1), 'xyz')
        edit.delete(below(edit.length))
      })
      if (step % 2 === 1) expectUnchanged(user.hear(users[below(3)]!))
    }
  })
})

test.each<AnyCrdt>([text(), list()])('insertions into a $tag wait until their neighbours arrive', type => {
  const below = seeded(3)
  let last = replica(type, 'ann')
  const deltas = Array.from({ length: 21 }, (_, step) => {
    // A writer types three times in a row, once at length.
    const letters = String.fromCharCode(65 + step).repeat(step === 10 ? 150 : 2)
    const [next, delta] = change(type, step % 3 === 0 ? replica(type, `writer${(7 * step) % 10}`, last) : last, edit =>
      edit.insert(step % 6 < 3 ? below(edit.length + 1) : edit.length, ...(type.tag === 'text' ? [letters] : letters)),
    )
    last = next
    return delta
  })
  const [first, second, ...rest] = deltas
  for (const order of [rest.toReversed(), shuffled(rest)]) {
    const waiting = order.reduce((sum, delta) => merge(type, sum, delta), first!)
    for (const start of [waiting, decode(type, encode(type, waiting))])
      expect([...view(type, merge(type, start, second!))].join('')).toBe([...view(type, last)].join(''))
  }
})
