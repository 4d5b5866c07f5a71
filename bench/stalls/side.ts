/** The commands of the server's process and the clients' process. */
import { type Blocks, watchBlocks } from './blocks'
import type { Scenario, Served, Side } from './scenario'

export function actionsFor(scenario: Scenario, size: number) {
  let side: (Side & Partial<Served>) | undefined
  let stop: () => Blocks
  let callsBefore = 0
  return {
    async serve(): Promise<number> {
      const served = await scenario.serve(size)
      side = served
      return served.port
    },
    async connect(url: string): Promise<void> {
      side = await scenario.connect?.(url, size)
    },
    watch(): void {
      callsBefore = side?.ruleCalls?.() ?? 0
      stop = watchBlocks()
    },
    run: async (): Promise<void> => side?.run?.(),
    stop: () => ({ ...stop(), ruleCalls: side?.ruleCalls && side.ruleCalls() - callsBefore }),
  }
}

export type Actions = ReturnType<typeof actionsFor>
