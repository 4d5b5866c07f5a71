/**
 * Changes a schema while older versions of an application are still in use.
 *
 * @packageDocumentation
 */

export { type PortableCodec, portableCodec } from '../replica/portable'
export type { InitialContent } from '../schema/initial/with-initial'
export { evolve } from '../schema/migrate/evolve'
export type { Evolved, FieldsIn, MappedValue, StepOn, Steps, TypeOfField } from '../schema/migrate/steps'
export {
  type Added,
  added,
  type Conversion,
  type DerivedDefault,
  type Inside,
  inside,
  type Mapped,
  mapped,
  type Removed,
  type Renamed,
  type Retyped,
  removed,
  renamed,
  retyped,
  type WithGuarantee,
  withGuarantee,
} from '../schema/migrate/steps'
export type { RowOptions } from '../types/row-marks'
