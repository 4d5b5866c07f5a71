/** Versions by package, by entry point without `meldkit/`. */
type Versions = Readonly<Record<string, Readonly<Record<string, string>>>>

export const lexicals: readonly string[]
export const oldest: Versions
export const refused: Versions
