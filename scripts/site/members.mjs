// Orders and renders lists of options and methods.

import { JSX, ReflectionKind } from 'typedoc'

const element = JSX.createElement
/** Members that most programs use. They come first, also where they are inherited. */
const common = [
  ...['value', 'read', 'change', 'subscribe', 'transaction', 'update', 'write'],
  ...['url', 'port', 'server', 'storage', 'peers', 'credentials', 'user', 'authorize', 'rules', 'actions', 'deadline'],
]

/** Returns required members before optional ones, and deprecated ones last. Other members keep their source order. */
export function commonFirst(members) {
  const rank = ({ name }) => (common.includes(name) ? common.indexOf(name) : common.length)
  return members.toSorted(
    (a, b) => a.isDeprecated() - b.isDeprecated() || a.flags.isOptional - b.flags.isOptional || rank(a) - rank(b),
  )
}

export const signaturesOf = member => member.signatures ?? member.type?.declaration?.signatures ?? []

/** Returns the reflection that has a member's comment. For a function, that may be its signature. */
export const describedBy = member => [member, ...signaturesOf(member)].find(({ comment }) => comment)

/** Returns the named type of a member, such as `OperationId`. Its summary stands in for a missing comment. */
export const describedType = ({ type }) =>
  type?.reflection?.kindOf(ReflectionKind.SomeExport) ? type.reflection : undefined

/** Renders each option with its type and its whole comment. */
export function optionList(context, options) {
  const items = options.map(option => {
    const described = describedBy(option)
    const text = described
      ? [context.commentSummary(described), tagsOf(context, described)]
      : summaryOf(context, option)
    const name = element('span', { class: 'tsd-kind-property' }, option.name)
    const type = option.type ? [': ', context.type(option.type)] : signature(context, option.signatures[0])
    return [element('dt', null, name, option.flags.isOptional && '?', type), element('dd', null, text)]
  })
  return element('dl', { class: 'options' }, items)
}

/** Renders each member with its summary and a link to its details. Names such as `~row` exist only in the types. */
export function memberList(context, members) {
  const items = commonFirst(members.filter(({ name }) => !name.startsWith('~'))).map(member => {
    const link = element('a', { href: context.urlTo(member), class: 'member' }, member.name)
    const calls = signaturesOf(member).map(call => shortSignature(context, call))
    const types = calls.length > 0 ? calls : [[member.flags.isOptional && '?', ': ', context.type(member.type)]]
    return [types.map(type => element('dt', null, link, type)), element('dd', null, summaryOf(context, member))]
  })
  return element('dl', { class: 'options' }, items)
}

/** Folds an option's remarks away, so that the next option stays in sight. */
function tagsOf(context, option) {
  const tags = context.commentTags(option)
  return option.comment.getTag('@remarks') ? element('details', null, element('summary', null, 'Details'), tags) : tags
}

const signature = (context, call) => context.memberSignatureTitle(call, { hideName: true })

/** Leaves out the types of the parameters, which can fill many lines. */
function shortSignature(context, { parameters = [], type }) {
  const names = parameters.map(({ name, flags }) => `${flags.isRest ? '...' : ''}${name}${flags.isOptional ? '?' : ''}`)
  return [`(${names.join(', ')})`, type.name !== 'void' && [': ', context.type(type)]]
}

const summaryOf = (context, member) =>
  context.commentShortSummary(describedBy(member) ?? describedType(member) ?? member)
