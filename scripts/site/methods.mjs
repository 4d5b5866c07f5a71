// Lists methods where readers look for them: on the page of a data type, a guarantee, or a function such as `rooms`.
// TypeDoc's `@expand` cannot do this, since it follows neither a base type's arguments nor a conditional type.

import { JSX, ReflectionKind } from 'typedoc'
import { memberList, signaturesOf } from './members.mjs'
import { exportNamed, isCommon } from './reference.mjs'

const element = JSX.createElement
const localHandles = { 'Methods of the field': 'LocalHandle', 'More methods of a map': 'LocalRows' }
/** The handle types of each guarantee, by heading. scripts/check/site-methods.mjs compares them with real handles. */
const handles = {
  weak: { 'Methods of the field': 'WeakHandle', 'Edit methods': 'WeakEdit' },
  eventual: localHandles,
  causal: localHandles,
  session: { 'Methods of the field': 'SessionHandle' },
  bounded: { 'Methods of the field': 'BoundedHandle' },
  quorum: { 'Methods of a register': 'QuorumRegisterHandle', 'Methods of other types': 'QuorumHandle' },
  strong: {
    'Methods of a register': 'StrongRegisterHandle',
    'Methods of other types': 'StrongHandle',
    'More methods of a map': 'StrongRows',
  },
}

/** Returns the lists for the page of an exported name. Each has a title, and the `owner` of its members or a `type`. */
export function listsOf(name) {
  if (contractOf(name) !== undefined) return dataTypeLists([name])
  if (!name.kindOf(ReflectionKind.Function)) return []
  if (Object.hasOwn(handles, name.name))
    return Object.entries(handles[name.name]).map(([title, type]) => ({
      title,
      owner: exportNamed(name.project, type),
    }))
  const results = [...new Set(name.signatures.flatMap(({ type }) => declarationsOf(type)))]
  if (results.some(contractOf)) return dataTypeLists(results.filter(contractOf))
  return results
    .filter(result => isCommon(name) && isUsedDirectly(result))
    .map(owner => ({ title: `Methods of ${owner.name}`, owner, isResult: true }))
}

/** Returns the lists for a guide to data types or a guarantee: those of each function whose `@see` names the guide. */
export function listsOfGuide(guide, path) {
  if (!/^docs\/(types|guarantees)\/(?!README)/.test(path)) return []
  const { project } = guide
  const isGuide = ({ kind, target }) => kind === 'relative-link' && project.files.resolve(target, project) === guide
  const described = project
    .getReflectionsByKind(ReflectionKind.Function)
    .filter(name => name.signatures[0].comment?.getTag('@see')?.content.some(isGuide))
  return described.flatMap(name => listsOf(name).map(list => ({ ...list, title: `${name.name}: ${list.title}` })))
}

/** Returns the `Crdt<State, Value, Edit>` that an interface extends. */
const contractOf = declaration => declaration.extendedTypes?.find(({ name }) => name === 'Crdt')

function declarationsOf(type) {
  if (type.name === 'Promise') return declarationsOf(type.typeArguments[0])
  if (type.type === 'intersection') return type.types.flatMap(declarationsOf)
  if (type.reflection?.kindOf(ReflectionKind.TypeAlias) && type.reflection.type)
    return declarationsOf(type.reflection.type)
  return type.reflection?.kindOf(ReflectionKind.Interface) ? [type.reflection] : []
}

/** Applications only pass adapters on, and never call their methods. */
const isUsedDirectly = ({ name, children = [] }) =>
  !/(Storage|Transport|Backend)$/.test(name) && children.some(member => signaturesOf(member).length > 0)

function dataTypeLists(dataTypes) {
  return dataTypes.flatMap(dataType => {
    const [, value, edit] = contractOf(dataType).typeArguments
    const suffix = dataTypes.length > 1 ? ` of ${dataType.name}` : ''
    return [
      { title: `Value${suffix}`, type: value, owner: value.reflection, about: suffix && dataType },
      { title: `Edit methods${suffix}`, owner: edit.reflection },
    ]
  })
}

export function renderLists(context, lists) {
  if (lists.length === 0) return undefined
  const sections = lists.map(({ title, type, owner, about }) => [
    heading(context, title),
    about && context.commentShortSummary(about),
    type && element('div', { class: 'tsd-signature value' }, context.type(type)),
    owner?.children ? memberList(context, owner.children) : owner && context.commentShortSummary(owner),
  ])
  return element('aside', { class: 'methods' }, sections)
}

/** Renders a heading, and adds it to the page's table of contents. */
export function heading(context, text) {
  const id = context.slugger.slug(text)
  context.page.pageHeadings.push({ link: `#${id}`, text, level: 2 })
  return element('h2', { id }, text)
}
