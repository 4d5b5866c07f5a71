/** The job that reads a whole text after each keystroke, as a subscriber does. */
import { below, random } from '../shared/random'
import { expectEqual, type Job, scaled, timed } from './job'
import { alone, expectText, noteOf, paperTrace, replay, textJob } from './text'

const keystrokes = 300
/** The cursor jumps after this many keystrokes. */
const run = 20

export const textValue: Job = {
  ...textJob,
  name: 'text-value',
  title: 'Reading a text after each keystroke',
  about:
    'Each step types into the 105 KB of automerge-paper, gets the whole string and reads the new character. ' +
    `That read makes V8 flatten a concatenated string. The cursor jumps every ${run} keystrokes.`,
  columns: [{ id: 'us', title: 'per step', unit: 'µs' }],
  goals: [],
  run({ text }, plan) {
    if (text === undefined) return
    const all = paperTrace(plan)
    const count = scaled(plan, keystrokes)
    const next = random(1)
    let doc = replay(text, alone(text), all.patches)
    let wanted = all.end
    const ms = timed({
      prepare() {
        let cursor = 0
        return Array.from({ length: count }, (_, i) => {
          cursor = i % run === 0 ? below(next, wanted.length + 1) : cursor + 1
          wanted = `${wanted.slice(0, cursor)}~${wanted.slice(cursor)}`
          return cursor
        })
      },
      work(positions) {
        let found = 0
        for (const position of positions) {
          doc = text.splice(doc, position, 0, '~')
          if (text.view(doc)[position] === '~') found++
        }
        return found
      },
      check(found) {
        expectEqual(found, count, 'keystrokes that were read')
        expectText(text, doc, wanted)
      },
    })
    return { values: { us: (ms / count) * 1000 }, ...noteOf([all.note]) }
  },
}
