/** Returns the node_modules that has the packages (`name@version`); undefined where the registry cannot be reached. */
export function installApart(name: string, packages: readonly string[]): string | undefined
