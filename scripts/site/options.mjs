// Lists the options of a function below its parameter. TypeDoc would only link the name of their interface.

import { Converter, ReflectionKind } from 'typedoc'
import { commonFirst, describedBy, describedType } from './members.mjs'

/** A TypeDoc plugin: orders members, names destructured parameters, and requires a text for each option. */
export function documentOptions(app) {
  app.converter.on(Converter.EVENT_END, ({ project }) => {
    for (const type of project.getReflectionsByKind(ReflectionKind.Interface))
      for (const list of [type, ...(type.groups ?? [])]) list.children &&= commonFirst(list.children)
    const problems = new Set()
    for (const parameter of project.getReflectionsByKind(ReflectionKind.Parameter)) {
      if (parameter.name === '__namedParameters') parameter.name = nameFor(parameter.type)
      if (!parameter.parent.parent.kindOf(ReflectionKind.Function)) continue
      const options = optionsOf(parameter)
      if (parameter.name === 'options' && options.length === 0)
        problems.add(`The options of ${parameter.parent.name} cannot be listed. See scripts/site/options.mjs.`)
      for (const option of options.filter(option => (describedBy(option) ?? describedType(option)) === undefined))
        problems.add(`The option ${option.name} of ${parameter.parent.name} has no comment.`)
    }
    for (const problem of problems) app.logger.warn(problem)
  })
}

/** Returns a name for a destructured parameter. */
const nameFor = ({ type, name }) =>
  type === 'reference' && !/Options$|^(Pick|Omit|Partial)$/.test(name)
    ? name[0].toLowerCase() + name.slice(1)
    : 'options'

/** Returns the properties that a caller sets in a parameter, required ones first. A replica or a handle has none. */
export function optionsOf(parameter) {
  if (!parameter.kindOf(ReflectionKind.Parameter)) return []
  const properties = propertiesOf(parameter.type, parameter.name === 'options')
  const distinct = properties.filter((one, index) => properties.findIndex(({ name }) => name === one.name) === index)
  return commonFirst(distinct)
}

/** Types that callers write as object literals, whatever the parameter is called. */
const literalTypes = /(Options|Props|Limits|Policy|Replacement|Subject|Scenario|Topology|Answers|Spec|ReadWrite|Fold)$/

function propertiesOf(type, isOptions) {
  switch (type?.type) {
    case 'reflection':
      return isOptions ? (type.declaration.children ?? []) : []
    case 'union':
    case 'intersection':
      return type.types.flatMap(member => propertiesOf(member, isOptions))
    case 'reference':
      return propertiesOfNamed(type, isOptions)
    default:
      return []
  }
}

function propertiesOfNamed({ name, reflection, typeArguments: [first, keys] = [] }, isOptions) {
  if (reflection === undefined) {
    if (!['Partial', 'Required', 'Readonly', 'NoInfer', 'Pick', 'Omit'].includes(name)) return []
    const named = (keys?.types ?? [keys]).map(key => key?.value)
    return propertiesOf(first, isOptions).filter(property => named.includes(property.name) === (name === 'Pick'))
  }
  if (!isOptions && !literalTypes.test(name)) return []
  return reflection.children ?? propertiesOf(reflection.type, true)
}
