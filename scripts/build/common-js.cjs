// Published as dist/shared/common-js.cjs: `require` of each entry point goes through it.
//
// Node requires ES modules itself since 20.19 and 22.12. Other CommonJS loaders refuse them, such as Jest's and those
// of older versions. For these the published files are loaded as CommonJS: the build writes imports and exports in a
// few forms only, each on lines of its own, and they are replaced here. Shipping them as CommonJS too would double the
// size of the code.

const loaded = new Map()
/** Under another name, since bundlers follow `require` itself and warn where it is called with a variable. */
const here = module

/**
 * Requires the ES module `file` of dist/ through `native`. If the loader refuses ES modules, converts the file to
 * CommonJS.
 */
module.exports = (native, file) => {
  try {
    return native()
  } catch (error) {
    const isRefused = error.code === 'ERR_REQUIRE_ESM' || error.name === 'SyntaxError'
    // Bundlers include this file in programs for browsers, so it must not import anything from Node.
    const builtin = globalThis.process?.getBuiltinModule
    if (!isRefused || builtin === undefined) throw error
    return load(builtin('node:path').join(__dirname, '..', file), builtin('node:fs'), builtin('node:path'))
  }
}

function load(file, fs, path) {
  if (loaded.has(file)) return loaded.get(file)
  const exported = {}
  loaded.set(file, exported)
  const requireFrom = id => {
    if (id === '#messages') return load(path.join(__dirname, 'messages-full.js'), fs, path)
    return id.startsWith('.') ? load(path.join(path.dirname(file), id), fs, path) : here.require(id)
  }
  // ES modules are strict. Otherwise a write to a frozen value would fail silently.
  const code = `'use strict';${asCommonJs(fs.readFileSync(file, 'utf8'))}\n//# sourceURL=${file}`
  try {
    new Function('exports', 'require', code)(exported, requireFrom)
  } catch (error) {
    // The next `require` must fail too, instead of returning no exports.
    loaded.delete(file)
    throw error
  }
  return exported
}

/** Keeps the number of lines, so that stack traces stay right but for the two lines that `Function` puts above. */
function asCommonJs(code) {
  return code
    .replace(
      /^import (\{[^}]*\}) from (".*");$/gm,
      (_, names, id) => `const ${names.replaceAll(' as ', ': ')} = require(${id});`,
    )
    .replace(/^import \* as ([\w$]+) from (".*");$/gm, 'const $1 = require($2);')
    .replace(/^import ([\w$]+) from ("node:.*");$/gm, 'const $1 = require($2);')
    .replace(/^import ([\w$]+) from (".*");$/gm, 'const { default: $1 } = require($2);')
    .replace(/\bimport\(("\.[^"]*")\)/g, 'Promise.resolve($1).then(require)')
    .replace(/^import (".*");$/gm, 'require($1);')
    .replace(
      /^export (\{[^}]*\});$/gm,
      (_, names) => `Object.assign(exports, ${names.replace(/(\S+) as ([\w$]+)/g, '$2: $1')});`,
    )
}
