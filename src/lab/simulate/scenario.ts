/** The input of the simulator: a protocol, a workload, faults and checks. */
import type { Protocol } from '../../core/base/protocol'
import type { Draw, Random } from '../../core/base/random'
import type { History, Operation } from '../check/history'
import type { Verdict } from '../check/verdict'
import type { Capacity } from './capacity'
import type { FaultKind } from './fault'
import type { LoadPhase } from './load'
import type { Progress } from './progress'

/**
 * A protocol to simulate, with its workload, faults and checks. Only `name` and `protocol` are required.
 *
 * @see docs/simulate.md
 */
export interface Scenario<State, Message = unknown, Request = unknown, Reply = unknown, Stored = unknown> {
  /** The name of the scenario in reports. */
  readonly name: string
  readonly protocol: Protocol<State, Message, Request, Reply, Stored>
  /**
   * The number of initial nodes, from 1 to 16, named `n1`, `n2` and so on. Nodes that join get the next numbers.
   * Default: 3.
   */
  readonly nodes?: number
  readonly workload?: Workload<Request, Reply>
  /** The kinds of faults that may occur. Default: `usualFaults`. */
  readonly faults?: readonly FaultKind[]
  /** Limits `dataLossFaults` to this many nodes, starting with `n1`. Default: all nodes. */
  readonly forgetfulNodes?: number
  /**
   * The duration of faults and client requests, in virtual milliseconds. Default: 2,000, or the length of
   * `workload.load` plus one timeout.
   */
  readonly durationMs?: number
  /** The message codec. Required for the `corruption` fault, in which `decode` must reject a flipped bit. */
  readonly wire?: Wire<Message>
  /** The bandwidth, buffers and service times of links, nodes and disks. Default: all are infinite. */
  readonly capacity?: Capacity
  /** Returns the bytes of a message, for `capacity.bytesPerSecond`. Default: its length in `wire`, or else as JSON. */
  readonly sizeOf?: (message: Message) => number
  /**
   * An invariant, checked after every step of a node. Returns an error message, or undefined if it holds. `atUs` is the
   * true time in microseconds.
   */
  readonly always?: (cluster: Cluster<State>, stepped: string, atUs: number) => string | undefined
  /** Checks the clients' history at the end of a run, typically with a checker from `meldkit/check`. */
  readonly check?: (history: History) => Verdict
  /** Requires a number of successful calls in each window of time, while `workload.load` lasts. */
  readonly progress?: Progress
  /**
   * A condition that must eventually hold after the faults stop. Returns an error message, or undefined once it holds.
   */
  readonly settled?: (cluster: Cluster<State>, history: History) => string | undefined
  /** The number of connected nodes that must be enough to answer every request. Default: a majority. */
  readonly coreNodes?: number
  /** Allows `unknown` replies to requests sent after the faults have stopped. Default: false. */
  readonly mayBeUnknown?: boolean
  /**
   * The number of steps after the faults stop within which all requests must be answered and `settled` must hold.
   * Default: 20,000.
   */
  readonly settleSteps?: number
}

/** The requests that simulated clients send. */
export interface Workload<Request, Reply> {
  /** The number of concurrent clients. A client that abandons a request continues under a new name. Default: 3. */
  readonly clients?: number
  /** The number of requests during the faults. Two more follow after the faults stop. Default: 8. */
  readonly operations?: number
  /**
   * Additional calls that start at a given rate, whether or not earlier ones have ended. The phases follow each other
   * from time 0. These calls always time out after `timeoutMs`.
   */
  readonly load?: readonly LoadPhase[]
  /** The time that a client waits before it retries or abandons a request, in milliseconds. Default: 200. */
  readonly timeoutMs?: number
  /** Generates request `number`, counted from 0. Requests must be plain JSON, so that schedules can be saved. */
  readonly request: (random: Random, number: number) => Draw<Request>
  /** Describes a request as an operation of the history. */
  readonly operation: (
    request: Request,
    number: number,
  ) => Pick<Operation, 'name'> & Partial<Pick<Operation, 'key' | 'input'>>
  /** Converts a reply to fields of the operation. Default: the reply becomes `output`. */
  readonly answer?: (reply: Reply, request: Request) => Partial<Pick<Operation, 'output' | 'seen' | 'dot' | 'version'>>
}

/** A codec for the messages of a protocol. */
export interface Wire<Message> {
  readonly encode: (message: Message) => Uint8Array
  /** Decodes a message. Must throw for corrupted bytes. */
  readonly decode: (bytes: Uint8Array) => Message
}

/** The states of the running nodes, by name. Nodes that are down or have left are absent. */
export type Cluster<State> = ReadonlyMap<string, State>

/** A {@link Scenario} of any protocol. */
// biome-ignore lint/suspicious/noExplicitAny: the simulator never inspects states or messages.
export type AnyScenario = Scenario<any, any, any, any, any>
