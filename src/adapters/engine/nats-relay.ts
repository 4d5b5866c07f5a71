/** The relay engine on NATS JetStream. */
import { failed, ok } from '../../core/base/outcome'
import type {
  EngineDeadline,
  EngineOutcome,
  EnginePosition,
  RelayEngine,
  RelayInspector,
} from '../../store/engine-adapter'
import { followStream } from './nats-follow'
import { type NatsClient, type NatsLink, timeLeft } from './nats-link'
import { snapshotsOver } from './nats-snapshot'
import { birthOf, infoOf, isWhole, positionIn, positionText, type StreamPlace, streamPlace } from './nats-stream'

export function relayOver(link: NatsLink, label: string): RelayEngine {
  const places = new Map<string, StreamPlace>()
  function placeOf(name: string): StreamPlace {
    const place = places.get(name) ?? streamPlace(link, name)
    places.set(name, place)
    return place
  }

  async function publish(
    name: string,
    message: Uint8Array,
    deadline: EngineDeadline,
  ): Promise<EngineOutcome<EnginePosition>> {
    const { made, subject, news } = placeOf(name)
    const left = timeLeft(deadline)
    const stream = await made.ensure(left())
    if (stream.kind !== 'ok') return stream
    if (message.length > made.bytesMax())
      return failed(`A message has at most ${made.bytesMax()} bytes, got ${message.length}.`)
    const append = async ({ jetstream }: NatsClient, timeout: number) =>
      jetstream.publish(subject, message, { timeout })
    const outcome = await made.write(append, left())
    if (outcome.kind !== 'failed') link.tell(news)
    return outcome.kind === 'ok' ? ok(positionText({ born: birthOf(stream.value), seq: outcome.value.seq })) : outcome
  }

  async function drop({ manager }: NatsClient, name: string, upTo: EnginePosition): Promise<void> {
    const { stream } = placeOf(name)
    const { born, seq } = positionIn(upTo)
    if (birthOf(await manager.streams.info(stream)) === born) await manager.streams.purge(stream, { seq: seq + 1 })
  }

  return {
    capability: 'relay',
    label,
    get messageBytesMax() {
      return [...places.values()].reduce((least, { made }) => Math.min(least, made.bytesMax()), link.bytesMax())
    },
    publish: async (stream, message, deadline) => publish(stream, message.slice(), deadline),
    follow: async (stream, after, listener) => followStream(link, placeOf(stream), after, listener),
    ...snapshotsOver(link, label, { drop, isWhole: (client, stream) => isWhole(client, placeOf(stream)) }),
    inspector: inspectorOf(link),
    close: link.close,
  }
}

/** A client cannot read the server's `sync_interval`, so there are no warnings. */
function inspectorOf(link: NatsLink): RelayInspector {
  async function namesIn({ manager }: NatsClient): Promise<string[]> {
    const names: string[] = []
    for await (const { config, state } of manager.streams.list(`${link.name}.stream.*`))
      if (state.last_seq > 0) names.push(JSON.parse(config.description ?? '""'))
    return names
  }
  return {
    async check(deadline) {
      const outcome = await link.read(({ manager }) => manager.getAccountInfo(), deadline)
      if (outcome.kind === 'ok') return ok([])
      return /Violation|not enabled/i.test(outcome.reason) ? outcome : { kind: 'unknown', reason: outcome.reason }
    },
    async streams(prefix, deadline) {
      const outcome = await link.read(namesIn, deadline, deadline.deadlineMs)
      return outcome.kind === 'ok' ? ok(outcome.value.filter(name => name.startsWith(prefix))) : outcome
    },
    end: (stream, deadline) =>
      link.read(async client => {
        const found = await infoOf(client, streamPlace(link, stream))
        return found?.state.last_seq ? positionText({ born: birthOf(found), seq: found.state.last_seq }) : undefined
      }, deadline),
  }
}
