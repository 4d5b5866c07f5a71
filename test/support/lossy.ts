/**
 * The effects of a machine whose network is simulated, and loses messages. One message to many peers is for reliable
 * connections only.
 */
export function lossy<E extends { readonly kind: string }>(
  effects: readonly E[],
): readonly Exclude<E, { readonly kind: 'broadcast' | 'warning' | 'error' | 'rejectedWrite' | 'defer' | 'encode' }>[] {
  if (effects.some(({ kind }) => kind === 'broadcast'))
    throw new Error('A machine sent one message to many peers although its network may lose it.')
  for (const effect of effects)
    if (effect.kind === 'error') throw new Error(`A machine reported an error: ${Reflect.get(effect, 'text')}`)
  // The simulator has no console, and skips warnings and the reports of rejected writes.
  return effects as readonly Exclude<
    E,
    { readonly kind: 'broadcast' | 'warning' | 'error' | 'rejectedWrite' | 'defer' | 'encode' }
  >[]
}
