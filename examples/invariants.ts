// The code of docs/invariants.md: finding the guarantees that a rule needs.

// #region check
import * as fc from 'fast-check'
import { addWinsSet, eventual } from 'meldkit'
import { checkInvariant } from 'meldkit/laws'

const schema = { guests: eventual(addWinsSet<string>()) }
const report = checkInvariant(schema, {
  operations: {
    book: {
      input: fc.string(),
      run: ({ guests }, name) => {
        if (guests.size < 2) guests.add(name)
      },
    },
  },
  invariant: ({ guests }) => guests.size <= 2,
})
report.kind // => 'violated'
report.needs // => { guests: 'strong' }
console.log(report.story)

// #endregion

// #region assert
import { causal, lwwMap } from 'meldkit'
import { assertInvariant } from 'meldkit/laws'

const chat = { messages: causal(addWinsSet<string>()), replies: causal(lwwMap<string>()) }
assertInvariant(chat, {
  operations: {
    post: { run: ({ messages }, _input, _values, { newId }) => messages.add(newId()) },
    reply: {
      input: fc.string(),
      run({ replies }, message, values, { newId }) {
        if (!values.messages.has(message)) throw new Error('No such message')
        replies.set(newId(), message)
      },
    },
  },
  invariant: ({ messages, replies }) => [...replies.values()].every(message => messages.has(message)),
})

// #endregion
