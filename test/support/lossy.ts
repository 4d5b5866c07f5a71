/**
 * The effects of a machine whose network is simulated, and loses messages. One message to many peers is for reliable connections only.
 */
export function lossy<E extends { readonly kind: string }>(
  effects: readonly E[],
): readonly Exclude<E, { readonly kind: 'broadcast' | 'warning' }>[] {
  if (effects.some(({ kind }) => kind === 'broadcast'))
    throw new Error('A machine sent one message to many peers although its network may lose it.')
  // The simulator has no console, and skips warnings.
  return effects as readonly Exclude<E, { readonly kind: 'broadcast' | 'warning' }>[]
}
