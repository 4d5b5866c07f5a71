/**
 * Limits the memory that decoding a message may take. A message that does not fit is refused before the memory is
 * allocated.
 */

import { DecodeError } from '../../codec/decode-error'
import type { Limits, Memory, MemoryLimits } from '../../codec/format'
import { show } from '../../core/base/error'
import { withPrototype } from '../../core/base/prototype'
import type { Schemas } from '../../types/contract'

/** The memory that is available for a message. */
export interface Room {
  readonly bytes: number
  /** The name of the option that sets the limit, for error messages. */
  readonly option: string
}

interface Limited {
  readonly limits: Limits
  readonly room?: Room | undefined
  readonly schemas?: Schemas | undefined
}

/** The limits for one message. */
export function limitsOf({ limits, room, schemas }: Limited): MemoryLimits {
  if (room === undefined && schemas === undefined) return limits
  const { sizeMax, depthMax, stampMax } = limits
  return { sizeMax, depthMax, stampMax, schemas, memory: room && memoryIn(room) } as MemoryLimits
}

function memoryIn({ bytes, option }: Room): Memory {
  return new MemoryRecord(bytes, bytes, option) as unknown as Memory
}

const methods: Memory & ThisType<{ left: number; bytes: number; option: string; name: string | undefined }> = {
  take(more) {
    this.left -= more
    if (this.left >= 0) return
    const what = this.name === undefined ? 'the change' : show(this.name)
    throw new DecodeError('limit', 0, `${what} to take at most ${this.bytes} bytes of memory (${this.option})`, 'more')
  },
  field(name) {
    this.name = name
  },
}

const MemoryRecord = /* @__PURE__ */ withPrototype(
  class {
    constructor(
      public left: number,
      readonly bytes: number,
      readonly option: string,
      public name: string | undefined = undefined,
    ) {}
  },
  methods,
)
