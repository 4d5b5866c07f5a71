/**
 * Hooks for React 18 and 19. A component re-renders only when the data that it reads changes.
 *
 * @see docs/react.md
 * @packageDocumentation
 */

export type { Live, WithClientStatus, WithStatus } from '../follow'
export type { Sources, ValuesOf } from '../sources'
export { Hydration, type HydrationProps } from './hydration'
export { type Asked, type Pending, useOutcome } from './use-outcome'
export { usePendingCalls } from './use-pending-calls'
export { useRoom } from './use-room'
export { useReadOnly, useStatus } from './use-status'
export { useTextarea } from './use-textarea'
export { type UndoControls, useUndo } from './use-undo'
export { useDatum, useField, useView } from './use-view'
