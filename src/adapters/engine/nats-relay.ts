/** The relay engine on NATS JetStream. */
import { ok } from '../../core/base/outcome'
import type { RelayEngine, RelayInspector } from '../../store/engine-adapter'
import { followStream } from './nats-follow'
import type { NatsClient, NatsLink } from './nats-link'
import { snapshotsOver } from './nats-snapshot'
import { birthOf, infoOf, positionText, type StreamPlace, streamPlace } from './nats-stream'
import { getOrAdd, mapOk, oversizedMessage, timeLeft, uncertain } from './requests'

export function relayOver(link: NatsLink, label: string): RelayEngine {
  const places = new Map<string, StreamPlace>()
  const placeOf = (name: string): StreamPlace => getOrAdd(places, name, () => streamPlace(link, name))

  return {
    capability: 'relay',
    label,
    get messageBytesMax() {
      return [...places.values()].reduce((least, { made }) => Math.min(least, made.bytesMax()), link.bytesMax())
    },
    async publish(name, message, deadline) {
      const { made, subject, news } = placeOf(name)
      const sent = message.slice()
      const left = timeLeft(deadline)
      const stream = await made.ensure(left())
      if (stream.kind !== 'ok') return stream
      const append = async ({ jetstream }: NatsClient, timeout: number) => jetstream.publish(subject, sent, { timeout })
      const outcome = oversizedMessage(sent, made.bytesMax()) ?? (await made.write(append, left()))
      if (outcome.kind !== 'failed') link.tell(news)
      return mapOk(outcome, ({ seq }) => positionText(birthOf(stream.value), seq))
    },
    follow: async (stream, after, listener) => followStream(link, placeOf(stream), after, listener),
    ...snapshotsOver(link, label, placeOf),
    inspector: inspectorOf(link),
    close: link.close,
  }
}

/** A client cannot read the server's `sync_interval`, so there are no warnings. */
function inspectorOf(link: NatsLink): RelayInspector {
  async function namesIn({ manager }: NatsClient, prefix: string): Promise<string[]> {
    const names: string[] = []
    for await (const { config, state } of manager.streams.list(`${link.name}.stream.*`))
      if (state.last_seq > 0) names.push(JSON.parse(config.description ?? '""'))
    return names.filter(name => name.startsWith(prefix))
  }
  return {
    async check(deadline) {
      const outcome = await link.read(({ manager }) => manager.getAccountInfo(), deadline)
      if (outcome.kind === 'ok') return ok([])
      return /Violation|not enabled/i.test(outcome.reason) ? outcome : uncertain(outcome.reason)
    },
    streams: (prefix, deadline) => link.read(client => namesIn(client, prefix), deadline, deadline.deadlineMs),
    end: (stream, deadline) =>
      link.read(async client => {
        const found = await infoOf(client, streamPlace(link, stream))
        return found?.state.last_seq ? positionText(birthOf(found), found.state.last_seq) : undefined
      }, deadline),
  }
}
