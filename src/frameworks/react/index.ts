/**
 * Hooks for React 18 and 19. A component re-renders only when the data that it reads changes.
 *
 * @see docs/react.md
 * @packageDocumentation
 */

export type { Live, Sources, ValuesOf, WithClientStatus, WithStatus } from '../live'
export { Hydration, type HydrationProps } from './hydration'
export { type UndoControls, useTextarea, useUndo } from './use-editing'
export { usePendingCalls, useReadOnly, useRoom, useStatus } from './use-store'
export { useSuspenseField, useSuspenseRoom } from './use-suspense'
export { type Asked, type Pending, useDatum, useField, useOutcome, useView } from './use-view'
