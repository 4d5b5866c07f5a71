// The command line.

/** The parsed command, or an error message. */
export type Arguments =
  | {
      readonly kind: 'run' | 'engines' | 'explore' | 'web'
      readonly input: string | undefined
      readonly seed: number | undefined
    }
  | { readonly kind: 'help' }
  | { readonly kind: 'failed'; readonly fault: string }

export const help = `Seven consistency guarantees on real records: three replicas share a flight board of 2001.

  npm start                                            a short demo of each guarantee with one replica offline
  npm start -- --web [--input FILE.json]               the same as a live page, where you cut the connections
  npm run flights -- [--input FILE.json] [--seed N]    the full run: 20,000 flights, every value checked, about a minute
  npm run flights -- --engines [--input FILE.json] [--seed N]
  npm run flights -- --explore [--input FILE.json]

  --web          serves the page on localhost until Ctrl-C
  --input FILE   your own records: a JSON array of { date, delay, distance, origin, destination },
                 date as "YYYY/MM/DD HH:MM", delay in minutes, distance in miles
  --seed N       changes which process is killed, and when
  --engines      keeps the data in etcd, NATS, memcached, Redis and PostgreSQL, and starts and stops them; \
uses fewer flights
  --explore      a tour of drafts, undo, conflicts, lazy views and compaction on the first 2,000 records
  --help         prints this text

"npm start --" accepts the same options as "npm run flights --".
Exit codes: 0 if all checks passed, 1 if a guarantee or value was wrong, 2 for bad input or options.`

/** Reads the arguments after the program's name. */
export function parseArguments(args: readonly string[]): Arguments {
  let input: string | undefined
  let seed: number | undefined
  const others = ['engines', 'explore', 'web'] as const
  let kind: 'run' | (typeof others)[number] = 'run'
  // `--seed=7` is the same as `--seed 7`.
  const words = args.flatMap(word => {
    const [, name, value] = /^(--\w+)=(.*)$/s.exec(word) ?? []
    return name === undefined ? [word] : [name, value as string]
  })
  for (let i = 0; i < words.length; i++) {
    const option = words[i] as string
    if (option === '--help') return { kind: 'help' }
    const other = others.find(name => option === `--${name}`)
    if (other !== undefined) {
      if (kind !== 'run') return failed('use only one of --engines, --explore and --web')
      kind = other
      continue
    }
    const value = words[++i]
    if (option !== '--input' && option !== '--seed')
      return failed(`unknown option ${JSON.stringify(option)}; --help lists the options`)
    if (value === undefined || value === '') return failed(`${option} needs a value; see --help`)
    if (option === '--input') input = value
    else if (/^\d{1,15}$/.test(value)) seed = Number(value)
    else return failed(`--seed: expected a whole number of at least 0, got ${JSON.stringify(value)}`)
  }
  if (kind === 'explore' && seed !== undefined) return failed('--seed has no effect with --explore; remove it')
  if (kind === 'web' && seed !== undefined) return failed('--seed has no effect with --web; remove it')
  return { kind, input, seed }
}

function failed(fault: string): Arguments {
  return { kind: 'failed', fault }
}
