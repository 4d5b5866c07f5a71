// `npm run docs` builds one site from the pages in docs/ and the comments in src/. The plugins are in scripts/site/.

import { entries, moved } from './scripts/entries.mjs'
import { pages } from './scripts/fences.mjs'
import { linkGuidesAndNames } from './scripts/site/links.mjs'
import { documentOptions } from './scripts/site/options.mjs'
import { groupByTopic } from './scripts/site/reference.mjs'
import { searchSections } from './scripts/site/search.mjs'
import { keepCodeInHeadings, siteTheme } from './scripts/site/theme.mjs'

// TypeDoc documents a name in the first entry point that exports it.
const names = [...new Set([...moved, ...Object.keys(entries)])]
const startPage = 'docs/README.md'

export default {
  entryPoints: names.map(name => entries[name]),
  readme: startPage,
  projectDocuments: pages('.').filter(page => page !== startPage),
  plugin: [groupByTopic, documentOptions, linkGuidesAndNames, searchSections, siteTheme],
  theme: 'site',
  router: 'site',
  markdownItLoader: keepCodeInHeadings,
  customCss: 'scripts/site/style.css',
  out: 'docs/api',
  name: 'Meldkit',
  tsconfig: 'tsconfig.build.json',
  // `npm run check:types` does this faster.
  skipErrorChecking: true,
  includeVersion: true,
  includeHierarchySummary: false,
  hideGenerator: true,
  disableGit: true,
  disableSources: true,
  excludeInternal: true,
  sortEntryPoints: false,
  useFirstParagraphOfCommentAsSummary: true,
  sort: ['source-order'],
  visibilityFilters: {},
  highlightLanguages: ['sql', 'ts', 'tsx', 'js', 'jsx', 'json', 'sh', 'md', 'html', 'vue', 'svelte', 'nginx'],
  treatWarningsAsErrors: true,
  treatValidationWarningsAsErrors: true,
  intentionallyNotExported: [
    ...['AnyQuery', 'AnyRow', 'Equalities', 'IfOrdered', 'KeysOfRows', 'ListWhere', 'SortPath', 'ValueOfRow', 'Where'],
    ...['IfAmong', 'KeyPath', 'MapNames', 'RuleFilter', 'RuleWithValue', 'StrongNames', 'WithValue'],
    'NodeDataChannel',
    'Usable',
    'Types',
    'ArgsOf',
    'ResultOf',
    'SyncDatabase',
    'ExpoDatabase',
    'DurableStorage',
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
    'ValueOf',
    'Source',
    'AnyRows',
    'KeyOf',
    'Callback',
    'RowOf',
  ],
  validation: { notExported: true, invalidLink: true, notDocumented: false },
}
