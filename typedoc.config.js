import { Converter, ReflectionKind } from 'typedoc'
import { entries, moved } from './scripts/entries.mjs'

// TypeDoc documents a name in the first entry point that exports it, and refers to it from the others.
const names = [...new Set([...moved, ...Object.keys(entries)])]

/** Names each module as users import it, and leaves the moved names out of `meldkit`. */
function publicModules({ converter }) {
  converter.on(Converter.EVENT_RESOLVE_BEGIN, ({ project }) => {
    for (const module of project.children) {
      const { packagePath } = project.getSymbolIdFromReflection(module)
      module.name = names.find(name => entries[name] === packagePath)
    }
    for (const reference of project.getChildByName(['meldkit']).getChildrenByKind(ReflectionKind.Reference))
      project.removeReflection(reference)
  })
}

export default {
  entryPoints: names.map(name => entries[name]),
  plugin: [publicModules],
  out: 'docs/api',
  name: 'Meldkit',
  tsconfig: 'tsconfig.build.json',
  readme: 'README.md',
  includeVersion: true,
  disableGit: true,
  disableSources: true,
  excludeInternal: true,
  treatWarningsAsErrors: true,
  treatValidationWarningsAsErrors: true,
  intentionallyNotExported: [
    'SequenceState',
    'Items',
    'Verdict',
    'Accepted',
    'Corrections',
    'ConnectionCodec',
    'EvolvedFields',
    'Entries',
    'InitialNode',
    'LeafContent',
    'Marks',
  ],
  validation: {
    notExported: true,
    invalidLink: true,
    notDocumented: false,
  },
}
