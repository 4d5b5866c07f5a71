/**
 * The other end of `children.ts`: a process that does what its parent asks for, one action at a time or several at
 * once.
 */

export function answer(actions: object): void {
  const known = actions as Readonly<Record<string, (...args: unknown[]) => unknown>>
  process.on('message', async ({ id, action, args }: { id: number; action: string; args: unknown[] }) => {
    try {
      process.send?.({ id, result: await known[action]?.(...args) })
    } catch (error) {
      process.send?.({ id, error: error instanceof Error ? (error.stack ?? error.message) : String(error) })
    }
  })
  process.on('disconnect', () => process.exit())
  process.send?.({ id: 0 })
}
