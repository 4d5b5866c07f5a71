// Lets a test see or change each step of the nodes behind real stores.

import { Shell } from '../../src/runtime/shell'

type Node = Parameters<Shell['start']>[0]

/**
 * Wraps the nodes of all stores that start during `run`. Stores from dist/ have another shell, and stay as they are.
 */
export async function withWrappedNodes<T>(wrap: (node: Node, shell: Shell) => Node, run: () => Promise<T>): Promise<T> {
  const { start } = Shell.prototype
  Shell.prototype.start = function (node, ...rest) {
    start.call(this, wrap(node, this), ...rest)
  }
  try {
    return await run()
  } finally {
    Shell.prototype.start = start
  }
}
