import { causal, eventual, lwwMap, presence, text, weak } from 'meldkit'

export const schema = {
  players: weak(presence<{ at: number; padding?: string }>()),
  notes: causal(text()),
  files: eventual(lwwMap<Uint8Array>()),
}
