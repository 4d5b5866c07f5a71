// The environment of `// @vitest-environment dom`: happy-dom, with the modules that were compiled for all other tests.
// Vitest's own `happy-dom` compiles src/ a second time. Use that one only for packages with a separate browser build.

import { builtinEnvironments, type Environment } from 'vitest/runtime'

export default { ...builtinEnvironments['happy-dom'], name: 'dom', viteEnvironment: 'ssr' } satisfies Environment
