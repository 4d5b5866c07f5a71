/**
 * Hooks for React 18 and 19: components show data of a store, and render again when what they show has changed.
 *
 * @packageDocumentation
 */
export { Hydration, type HydrationProps } from './hydration'
export type { Live } from './live'
export { type Asked, type Pending, useOutcome } from './use-outcome'
export { useReadOnly, useStatus, type WithStatus } from './use-status'
export { useTextarea } from './use-textarea'
export { type UndoControls, useUndo } from './use-undo'
export { useDatum, useView } from './use-view'
