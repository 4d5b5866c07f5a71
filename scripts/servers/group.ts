// Servers of one kind that were started together.

import { openPen, type Pen, type ServerNode } from './process'

export interface ServerGroup {
  readonly nodes: readonly ServerNode[]
  readonly stop: () => Promise<void>
}

/**
 * Starts the servers that `build` adds. Retries with new ports on failure, since another process may have taken one.
 */
export async function startGroup<Group extends ServerGroup>(
  label: string,
  build: (pen: Pen) => Promise<Omit<Group, 'stop'>>,
): Promise<Group> {
  for (let attempt = 1; ; attempt++) {
    const pen = openPen(label)
    try {
      const built = await build(pen)
      await Promise.all(built.nodes.map(node => node.start()))
      return { ...built, stop: pen.stop } as Group
    } catch (error) {
      await pen.stop()
      if (attempt === 3) throw error
    }
  }
}
