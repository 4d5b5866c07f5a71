/**
 * The questions from whose answers a guarantee follows, told once: types, the command line and the documentation are made from them.
 */

/** A question and what may be answered. Texts are for people. */
export interface Question {
  readonly ask: string
  readonly answers: { readonly [answer: string]: string }
}

/** All of them, in the order in which they are asked. */
export const questions = {
  kind: {
    ask: 'What is it?',
    answers: {
      value: 'one value: a title, a price, a setting, an owner',
      flag: 'yes or no',
      count: 'a number that people add to: votes, visits',
      stock: 'a number that must not fall below a limit: tickets, credit',
      set: 'a set: tags, members, a cart',
      map: 'values by name: settings, cells',
      records: 'records by id: tasks, messages, rows',
      list: 'things in an order: steps, cards',
      text: 'text that several people write',
      tree: 'things within each other: folders, an outline',
      presence: 'what each one says of itself: a cursor, a status, a position',
    },
  },
  lost: {
    ask: 'May it get lost?',
    answers: { yes: 'something newer replaces it soon', no: 'what was written stays' },
  },
  offline: {
    ask: 'Must it work without a network?',
    answers: { yes: 'it can always be read and written', no: 'it may wait for others, or fail' },
  },
  both: {
    ask: 'Two people write at the same time what excludes each other. May both succeed?',
    answers: { yes: 'by a rule that everybody applies', no: 'one of them is told no' },
  },
  moves: {
    ask: 'Somebody writes on one device and reads on another. Must it be there at the first look?',
    answers: { yes: 'the look may take a moment', no: 'it may come later' },
  },
  order: {
    ask: 'May an answer be seen before its question?',
    answers: { yes: 'each piece stands alone', no: 'nothing comes before what it builds on' },
  },
  age: {
    ask: 'How old may it be when it is read?',
    answers: {
      any: 'as old as it is',
      bounded: 'seconds or minutes, and it says so',
      never: 'always what was written last',
    },
  },
  exact: {
    ask: 'Must it never be wrong, even if there is sometimes no answer for it?',
    answers: { yes: 'no answer is better than a wrong one', no: 'what was true lately will do' },
  },
} as const satisfies { readonly [name: string]: Question }

/** The name of a question. */
export type QuestionName = keyof typeof questions

/** An answer to each question. */
export type DatumAnswers = {
  readonly [Name in QuestionName]: keyof (typeof questions)[Name]['answers']
}
