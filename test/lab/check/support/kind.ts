import type { Verdict } from 'meldkit/check'

/** The kind of a verdict, for comparison with a definition. By definition, a history with nothing to check is valid. */
export const kindOf = (verdict: Verdict): Verdict['kind'] =>
  verdict.kind === 'unknown' && verdict.isVacuous ? 'ok' : verdict.kind
