// Compiles the bundlers' copy with React Native's Babel preset, as Metro does, and runs the result.

import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { checkBare } from './bare.mjs'

/** Metro itself replaces `import()`. */
const importAsRequire = ({ template }) => ({
  visitor: {
    Import({ parentPath }) {
      parentPath.replaceWith(template.expression.ast`Promise.resolve(${parentPath.node.arguments[0]}).then(require)`)
    },
  },
})

export function checkReactNative({ folder, installed, tools }) {
  const app = join(folder, 'native')
  const compiled = join(app, 'node_modules/meldkit')
  const options = {
    configFile: false,
    babelrc: false,
    compact: false,
    presets: [[tools.resolve('@react-native/babel-preset'), { dev: false, enableBabelRuntime: false }]],
    plugins: [importAsRequire],
  }
  for (const file of readdirSync(join(installed, 'dist'), { recursive: true })) {
    if (!file.endsWith('.js') || /^node[\\/]|\.node\.js$|^cli\.js$/.test(file)) continue
    const target = join(compiled, 'dist', file)
    mkdirSync(dirname(target), { recursive: true })
    writeFileSync(target, tools('@babel/core').transformFileSync(join(installed, 'dist', file), options).code)
  }
  const { exports, imports } = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8'))
  for (const [path, target] of Object.entries(exports)) exports[path] = target.import?.default ?? target
  writeFileSync(join(compiled, 'package.json'), JSON.stringify({ exports, imports }))
  for (const file of ['bare.cjs', 'stories.cjs']) cpSync(join(folder, file), join(app, file))
  checkBare({ folder: app })
}
