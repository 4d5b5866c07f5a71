// Finds code in src/ that works in Node and fails in another host. tsconfig.es2022.json covers newer built-ins.

import ts from 'typescript'
import { expect, test } from 'vitest'
import { place, type Source, source, sources, walk } from '../../support/source'

interface Rule {
  readonly advice: string
  readonly except: RegExp
  readonly isBrokenBy: (node: ts.Node) => boolean
}

const isName = (node: ts.Node, names: RegExp) => ts.isIdentifier(node) && names.test(node.text)
const isInstanceTest = (node: ts.Node, classes: RegExp) =>
  ts.isBinaryExpression(node) &&
  node.operatorToken.kind === ts.SyntaxKind.InstanceOfKeyword &&
  isName(node.right, classes)
const builtIn = /^((\w+\d)?Array|(Array)?Buffer|DataView|Date|(Type|Range|Reference)?Error|Object|Promise|RegExp)$/

const rules: readonly Rule[] = [
  {
    advice: 'instanceof misses objects of other realms. Use isBytes, isDate or core/base/realms.ts.',
    except: /^core\/base\/realms\.ts/,
    isBrokenBy: node => isInstanceTest(node, builtIn),
  },
  {
    advice: 'instanceof misses maps and sets of other realms. Use isMapOrSet.',
    // These files test only what Meldkit or Immer has made.
    except: /^(core\/base\/(realms|facade)|codec\/to-plain|guarantees\/row-log\/used-keys|replica\/draft)\.ts/,
    isBrokenBy: node => isInstanceTest(node, /^(Map|Set)$/),
  },
  {
    advice: 'jsdom lacks this class. Use codec/utf8.ts.',
    except: /^codec\/utf8\.ts/,
    isBrokenBy: node => isName(node, /^Text(En|De)coder$/),
  },
  {
    advice: 'This global may be missing, fake or a stub that throws. See runtime/platform.ts.',
    except: /^(runtime\/platform|rooms\/testing\/time)\.ts/,
    isBrokenBy: node => isName(node, /^((set|clear)Immediate|MessageChannel|queueMicrotask|structuredClone)$/),
  },
  {
    // The compiler misses these calls on `any`, such as the `bottom` of an unknown type.
    advice: 'This method is newer than ES2022. See core/collections/arrays.ts.',
    except: /^core\/collections\/arrays\.ts/,
    isBrokenBy: node =>
      ts.isPropertyAccessExpression(node) &&
      (isName(node.name, /^(findLast(Index)?|to(Reversed|Sorted|Spliced))$/) ||
        (node.name.text === 'with' && /(bottom|delta|state)$/.test(node.expression.getText()))),
  },
]

function problemsIn(file: Source): string[] {
  const problems: string[] = []
  const applied = rules.filter(({ except }) => !except.test(file.path))
  walk(file.tree, node => {
    for (const { advice, isBrokenBy } of applied) if (isBrokenBy(node)) problems.push(`${place(file, node)}: ${advice}`)
    return true
  })
  return problems
}

test('src/ uses only what every host has', { tags: ['slow'] }, () => {
  // The command runs only in Node.
  const library = sources().filter(({ path }) => !path.startsWith('lab/cli/'))
  expect(library.flatMap(problemsIn)).toEqual([])
})

test.each([
  'a instanceof Uint8Array',
  'a instanceof Error',
  'a instanceof Map',
  'new globalThis.TextEncoder()',
  'queueMicrotask(f)',
  'a.toSorted()',
  'type.bottom.with(0, a)',
])('the rules find %s', text => expect(problemsIn(source('a.ts', text))).toHaveLength(1))
