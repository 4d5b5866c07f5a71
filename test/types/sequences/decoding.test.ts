// Hand-written encodings on both sides of each rule of the decoders. src/types/sequences/write.ts describes the format.

import { type AnyCrdt, enableWinsFlag, fromJson, list, richDocument, shapeOf, text, toJson, tree, view } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { counterMax } from '../../../src/clocks/dot'
import { runLengthMax } from '../../../src/types/sequences/run'

/** The context has the dots 1 to 20 of the writers "a" and "b". */
function decoded(type: AnyCrdt, state: string) {
  const writers = ['a', 'b'].map(id => [id, [1, 20], [[20, 1, 9]]])
  return fromJson(type, { type: shapeOf(type), names: 0, writers, state: JSON.parse(`[${state}]`) })
}

function accepts(type: AnyCrdt, cases: [state: string, value: unknown][]): void {
  test.each(cases)('accepts [%s], and writes it back unchanged', (state, value) => {
    const version = decoded(type, state)
    expect([view(type, version)]).toMatchObject([value])
    expect(JSON.stringify(toJson(type, version).state)).toBe(`[${state}]`)
  })
}

/** Each key is a part of the error's `expected` property. */
function rejects(type: AnyCrdt, code: string, cases: Record<string, string[]>): void {
  test.each(Object.entries(cases))(`requires %s (${code})`, (cause, states) => {
    for (const state of states)
      expect(() => decoded(type, state), state).toThrow(
        expect.objectContaining({ code, expected: expect.stringContaining(cause) }),
      )
  })
}

const Text = text()

describe('the span tree of a text', () => {
  /** Alice typed "xy" and Bob "z". By default, z is a right child of y. */
  const withExceptions = (exceptions: string) => `2,["a","b"],[0,1],[0,0],[9,1],[0,2],[${exceptions}],0,"xyz"`

  accepts(Text, [
    ['2,["a"],[38],[1],[0],[],0,"x"', 'x'],
    ['2,["a"],[0,0],[1,1,2],[0,2],[],0,"xyz"', 'xyz'],
    ['2,["a"],[0,0,2],[1,1,1,3,1],[0,2,2],[],0,"wxyz"', 'wxyz'],
    ['2,["a"],[0],[5,4,0],[0],[],2,[1,0],"z","y"', 'z'],
    [`2,["a"],[0],[5],[0],[],1,""`, ''],
    ...['', '1,0,0,1', '1,1,0,1'].map((exceptions): [string, string] => [withExceptions(exceptions), 'xyz']),
  ])
  rejects(Text, 'malformed', {
    'flags of the parts': ['256'],
    'the writers': ['2,[]'],
    'ids in ascending order': ['2,["b","a"]', '2,["a","a"]'],
    'a writer for each run': ['2,["a"],[]', '2,["a","b"],[0],[0,0]'],
    'an ordinal for each run': ['2,["a"],[0],[1],[]'],
    'each run once': ['2,["a"],[0],[1],[1]', '2,["a"],[0],[1],[2]', '2,["a"],[0,0],[1,1],[0,0]'],
    'one skipped run': ['2,["a"],[0,0],[1,1,3,0],[0,2]'],
    'runs to resume': ['2,["a"],[0],[1,2],[0]', '2,["a"],[0,0],[1,1,3,1],[0,2]'],
    'later runs within a run': ['2,["a"],[0,0],[1,1,2],[2,1]', '2,["a"],[0,0,0],[1,1,1,3,1],[2,1,4]'],
    'a span that starts a run': ['2,["a"],[0],[0],[0]'],
    'runs of at most': [`2,["a"],[0],[${8 * runLengthMax - 7},4],[0]`],
    '2 runs': ['2,["a"],[0,0],[1],[0,2]', '2,["a"],[0,0],[1,1],[0,2,2]'],
    'exceptions of four parts': [withExceptions('1,0,0')],
    'existing parents': ['2,0,0,1', '1,2,0,1', '1,1,0,2', '1,0,1,1', '1,0,0,0', '1,1,2,1', '1,0,0,1,0,1,0,1'].map(
      withExceptions,
    ),
    'elements in their order': ['1,1,0,0', '1,1,1,0'].map(withExceptions),
    'one of 2 writers': ['2,["a","b"],[0,2],[0,0],[1,1],[0,2],[]'],
    'elements that were seen': [
      '2,["a"],[1],[1],[0],[]',
      '2,["a"],[38],[9],[0],[]',
      `2,["a"],[0],[${8 * runLengthMax - 7}],[0],[]`,
    ],
    'an earlier parent': ['2,["a"],[0,0],[9,1],[0,2],[]', '2,["a"],[0,1],[9,1],[0,2],[]'],
    'do not overlap': ['2,["a"],[0,1],[1,9],[2,1],[]', '2,["a","b"],[0,1,0],[0,0,1],[9,1,1],[0,2,2],[]'],
    'a tombstone mode': ['2,["a"],[0],[1],[0],[],3'],
    'a flag for each tombstone': [
      '2,["a"],[0],[1],[0],[],1',
      ...['0,1', '0,0,0', '1,1,1', '0,1,2'].map(flags => `2,["a"],[0],[5,4,4],[0],[],2,[${flags}]`),
    ],
    'text of 1 units': ['2,["a"],[0],[1],[0],[],0,"xy"'],
    'without patches': ['64'],
  })
  rejects(Text, 'non-canonical', {
    'differ from what is implied': [withExceptions('1,1,1,1')],
    'one run for each writer': ['2,["a","b"],[0],[0],[1],[0],[]'],
    'runs in their order': ['2,["a","b"],[1,0],[0,0],[1,1],[2,1],[1,0,0,1]'],
    'spans of maximal length': ['2,["a"],[0],[1,0],[0],[],0,"xy"'],
    'at least one entry': ['1,[]', '4,[]', '16,[]', '32,[]'],
    'could be applied': [
      '8,[["2@a",1,1,"x"]]',
      '5,[["a",4]],[["a",[],[3,0,5]]]',
      '6,["a"],[0],[1],[0],[],0,"x",[["a",[],[0,0,1]]]',
      '10,["a"],[0],[9],[0],[],0,"xy",[["2@a",0,1,"y"]]',
      '18,["a"],[0],[5],[0],[],1,"",[["a",[1,1]]]',
    ],
  })
})

describe('pending insertions', () => {
  accepts(Text, [
    ['8,[["19@a",0,2,"xy"]]', ''],
    ['8,[["2@a",0,1,"x"],["3@a",2,"a",2,1,"y"],["2@b",3,"a",2,1,"z"]]', ''],
    ['8,[["3@a",7,"a",4,1]]', ''],
    [`8,[["1@a",3,"c",${2 * counterMax - 3},1,"x"]]`, ''],
  ])
  rejects(Text, 'malformed', {
    'a parent mode': ['8,[["2@a",8]]'],
    'a parent that came before': [
      '8,[["1@a",0]]',
      '8,[["2@a",3,"b",4]]',
      '8,[["2@a",3,"a",2]]',
      '8,[["2@a",2,"a",0]]',
      `8,[["1@a",3,"c",${2 * counterMax - 1}]]`,
    ],
    'elements that were seen': ['8,[["2@a",0,0]]', '8,[["20@a",0,2]]'],
    'pieces in ascending order': ['8,[["2@b",0,1,"x"],["2@a",0,1,"y"]]', '8,[["2@a",0,2,"xy"],["3@a",0,1,"y"]]'],
  })
  rejects(Text, 'non-canonical', {
    'at least one piece': ['8,[]'],
    'pieces of maximal length': ['8,[["2@a",0,1,"x"],["3@a",0,1,"y"]]'],
  })
})

describe('deletions', () => {
  const log = (numbers: string, others = '') => `4,[["a",[${others}],[${numbers}]]]`
  const zeros = (count: number) => Array(count).fill(0).join()

  accepts(Text, [
    [log('18,4,35'), ''],
    [log('3,5,5'), ''],
    [log(`0,${3 * runLengthMax - 3},2,1`, '"c"'), ''],
    [log(`0,0,${2 * counterMax},1`, '"c"'), ''],
    ['5,[["a",3]],[["a",[],[3,0,5]]]', ''],
  ])
  rejects(Text, 'malformed', {
    'dots that insert nothing': [log('0,0,2,2', '"b"'), '6,["a"],[2],[1],[0],[],0,"x",[["a",["b"],[0,4,2,1]]]'],
    'within bounds': [
      log('3,0,7'),
      log('3,1,5'),
      log(`${counterMax},0,3`),
      log(`0,${3 * runLengthMax},2,1`, '"c"'),
      log(`0,3,${2 * counterMax},1`, '"c"'),
    ],
    'deletions that were seen': [log('19,4,37'), log(`${counterMax - 1},0,3`)],
    'other ids in ascending order': [
      log('3,0,2,1', '"a"'),
      log('0,0,0,0,2,2,1,2', '"b","b"'),
      log('0,0,0,0,2,2,1,2', '"c","b"'),
    ],
    'one column of few deletions': [log('3,0'), log(zeros(96))],
    'columns of one length': [`4,[["a",[],[],[${zeros(31)}]]]`, `4,[["a",[],[],[${zeros(32)}],[${zeros(33)}]]]`],
  })
  rejects(Text, 'non-canonical', {
    'ids that are used': [log('3,0,5,0', '"b"')],
    'entries of maximal length': [log('3,0,0,0,5,2')],
  })
})

const undone = '[["a",5,"a",4,4,0,[]]]'

describe('undone deletions', () => {
  const revocation = (rest: string) => `128,[["a",1,1,0,[["a",${rest}]]]],"x"`

  accepts(Text, [
    [`128,[["a",1,1,0,${undone}],["a",3,1,2],["b",1,1,3]],"xyz"`, ''],
    [`128,[["c",${counterMax},1,3]],""`, ''],
    [revocation('1,"a",0,0,0,[["b",1],["b",2]]'), ''],
    [revocation(`5,"c",1,${counterMax},0,[["d",${counterMax}]]`), ''],
    [`130,["a"],[0],[5],[0],[],1,"",[["a",1,1,0,${undone}]],"x"`, 'x'],
  ])
  rejects(Text, 'malformed', {
    'revived ranges within bounds': [
      '128,[["a",1,0,3]]',
      '128,[["a",1,2,3],["a",2,1,3]]',
      `128,[["c",${counterMax},2,3]]`,
    ],
    'the flags of a revival': [
      '128,[["a",1,1,5]]',
      '128,[["a",1,1,2]]',
      `128,[["a",1,1,0,${undone}],["a",3,1,0,${undone}]]`,
    ],
    'a revocation within bounds': ['5,"a",0,1,0', '5,"a",4,4,2', `5,"a",4,${counterMax + 1},0`].map(revocation),
    'dots in ascending order': [
      '0,"a",4,4,0,[]',
      `${counterMax + 1},"a",4,4,0,[]`,
      '5,"a",4,4,0,[["b",1],["b",1]]',
    ].map(revocation),
  })
  rejects(Text, 'non-canonical', {
    'their shortest form': [
      '128,[],""',
      `128,[["a",1,1,0,${undone}],["a",2,1,2]],"xy"`,
      `130,["a"],[0],[1],[0],[],0,"x",[["a",1,1,0,${undone}]],"x"`,
      '130,["a"],[0],[1],[0],[],0,"x",[["a",1,1,3]],""',
    ],
  })
})

describe('lists', () => {
  const Flags = list(enableWinsFlag())
  const patches = (...counters: number[]) => `64,[${counters.map((counter, i) => `["c",${counter},[["${i + 1}@a"]]]`)}]`

  accepts(Flags, [
    [patches(1, counterMax), []],
    ['128,[["a",1,2,3]],[]', []],
  ])
  rejects(list(), 'malformed', { '1 values': ['2,["a"],[0],[1],[0],[],0,[1,2]'] })
  rejects(Flags, 'malformed', {
    '1 children': ['2,["a"],[0],[1],[0],[],0,[[],[]]'],
    'patches in ascending order': [patches(0), patches(counterMax + 1), patches(2, 2), patches(2, 1)],
    'revived ranges within bounds': [`128,[["a",1,2,0,${undone}]]`],
  })
  rejects(Flags, 'non-canonical', {
    'at least one patch': [patches()],
    'a patch that is not empty': ['64,[["c",1,[]]]'],
    'could be applied': ['66,["a"],[0],[5],[0],[],1,[],[["a",1,[["2@a"]]]]'],
  })
})

describe('the moves of a tree', () => {
  const move = (target: string, node = '2@a') => `["${node}",[[["2@a",1,${target}]]]]`

  accepts(tree(), [
    [move('0,[["b",1,1,0]],1,1', `${counterMax}@c`), { roots: [{ id: `${counterMax}@c` }] }],
    [move(`2,"c",${counterMax},[],0,0`), { roots: [] }],
  ])
  rejects(tree(), 'malformed', {
    'a parent kind': [move('4')],
    'the counter of a dot': [move('2,"a",0'), move(`2,"a",${counterMax + 1}`), move('0,[],2,0')],
    '1 for left': [move('0,[],0,1'), move('0,[["b",1,1,0]],0,2')],
    key: ['a', '0@a', '02@a', '2@', `${counterMax + 1}@a`].map(node => move('1', node)),
  })
})

describe('the marks of a document', () => {
  const mark = (op: string) => `[2,["a"],[0],[1],[0],[],0,"x"],[["2@a",1,[${op}]]]`

  accepts(richDocument(), [
    [mark('2,0,0,0,7'), { spans: [{ marks: { block: 7 } }] }],
    [mark('16,0,1,"a",1,2,"a",1,7'), { spans: [{ marks: { code: 7 } }] }],
    [mark('1,"note",1,"b",3,0,0,7'), { spans: [{ marks: { note: { '3@b': 7 } } }] }],
  ])
  rejects(richDocument(), 'malformed', {
    'the name of a mark': ['18', '0,"bold"', '1,"__proto__"', '0,5'].map(mark),
    'valid for bold': ['8,4', '8,5', '9,2', '9,3'].map(mark),
    'an anchor': [mark('8,0,3')],
    'the dot of an element': [mark('8,0,1,"a",0')],
    'the value of a mark': [mark('8,0,0,0,null')],
  })
})
