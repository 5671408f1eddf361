/**
 * Requests and answers between hosts, as bytes. A call ends exactly once on the calling host:
 *
 * - `Answered`
 * - `Refused`: no server received the request, so it was certainly not executed
 * - `Lost`: no answer in time, or a broken connection, so the request may have been executed
 *
 * Only LateRequests.ts duplicates requests. The call then ends with the first answer.
 */
import { Effect } from "effect"
import type { Host } from "../world/Host.ts"
import { markAlso, markOfText } from "../world/Trace.ts"
import type { World } from "../world/World.ts"
import type { Frame, Network } from "./Network.ts"

export type Reply = (bytes: Uint8Array) => void
export type Headers = Readonly<Record<string, string>> | undefined
export type Handler = (from: Host, bytes: Uint8Array, reply: Reply, headers?: Headers) => void

export type CallEnd =
  { readonly _tag: "Answered"; readonly bytes: Uint8Array } | { readonly _tag: "Refused" } | { readonly _tag: "Lost" }

const noReply: Reply = () => {}
const refused: CallEnd = { _tag: "Refused" }
const lost: CallEnd = { _tag: "Lost" }

/** The trace lines of a method's frames. */
interface Labels {
  readonly request: Label
  readonly answer: Label
  readonly refusal: Label
}
interface Label {
  readonly label: string
  readonly mark: number
}
const labelOf = (text: string): Label => ({ label: text, mark: markOfText(text) })

export class Rpc {
  /**
   * For each store, a function that returns the `StoreFeature` bits that it currently announces. If the result is
   * undefined, clients assume all features.
   */
  readonly features = new Map<Host, () => number | undefined>()
  private readonly labels = new Map<string, Labels>()
  private readonly network: Network
  private readonly world: World
  /** The handlers of each host, keyed by the host's index. */
  private readonly handlers = new Map<
    number,
    { readonly generation: number; readonly byMethod: Map<string, Handler> }
  >()

  private streams = 0

  constructor(world: World, network: Network) {
    this.world = world
    this.network = network
  }

  /** Adds handlers for this incarnation of the host. Without a handler, and after the incarnation ends, calls are refused. */
  serve(host: Host, handlers: Readonly<Record<string, Handler>>): void {
    const known = this.handlers.get(host.index)
    const byMethod = known?.generation === host.generation ? known.byMethod : new Map<string, Handler>()
    for (const [method, handler] of Object.entries(handlers)) byMethod.set(method, handler)
    this.handlers.set(host.index, { generation: host.generation, byMethod })
  }

  /** Returns a new id for a stream. A stream is simulated as a series of calls. */
  nextStreamId(): number {
    return ++this.streams
  }

  /** Sends a frame without an answer. It is dropped if `to` has no handler for the method. */
  send(
    frame: Omit<Frame, "deliver"> & { readonly method: string; readonly bytes: Uint8Array; readonly headers?: Headers }
  ): void {
    const { bytes, from, headers, kind, label, mark, method, onRefused, onReset, to } = frame
    const deliver = (): void => {
      const served = this.handlers.get(to.index)
      if (served?.generation === to.generation) served.byMethod.get(method)?.(from, bytes, noReply, headers)
    }
    this.network.send({ from, to, label, mark, kind, size: bytes.length, onRefused, onReset, deliver })
  }

  /**
   * Sends a request, and returns a function that cancels the call. Must be called from an event of `from`. `done` runs
   * in a later event of `from`, or never if the process on `from` ends first.
   */
  call(
    from: Host,
    to: Host,
    method: string,
    bytes: Uint8Array,
    timeoutMs: number,
    done: (end: CallEnd) => void,
    headers?: Headers
  ): () => void {
    const { world, network } = this
    let open = true
    const callerGeneration = from.generation
    const finish = (end: CallEnd): void => {
      if (!open || from.generation !== callerGeneration) return
      open = false
      timer.run = undefined
      done(end)
    }
    const timer = world.after(timeoutMs / from.rate, from, () => finish(lost))
    const labels = this.labelsOf(method)
    const onReset = {
      host: from,
      run: () => finish(lost)
    }
    network.send({
      from,
      to,
      label: labels.request.label,
      mark: markAlso(labels.request.mark, bytes.length),
      kind: "call",
      request: bytes,
      onRefused: () => finish(refused),
      onReset,
      deliver: () => {
        const served = this.handlers.get(to.index)
        const handler = served?.generation === to.generation ? served.byMethod.get(method) : undefined
        if (handler === undefined) {
          network.send({
            from: to,
            to: from,
            label: labels.refusal.label,
            mark: labels.refusal.mark,
            kind: "call",
            onRefused: undefined,
            onReset,
            deliver: () => finish(refused)
          })
          return
        }
        let replied = false
        const reply: Reply = (answer) => {
          if (replied) world.fail(`${to.name} answered ${method} twice`)
          replied = true
          network.send({
            from: to,
            to: from,
            label: labels.answer.label,
            mark: markAlso(labels.answer.mark, answer.length),
            answer,
            kind: "call",
            size: answer.length,
            onRefused: undefined,
            onReset,
            deliver: () => finish({ _tag: "Answered", bytes: answer })
          })
        }
        handler(from, bytes, reply, headers)
      }
    })
    return () => {
      open = false
      timer.run = undefined
    }
  }

  private labelsOf(method: string): Labels {
    let labels = this.labels.get(method)
    if (labels === undefined) {
      labels = {
        request: labelOf(method),
        answer: labelOf(`${method} answer`),
        refusal: labelOf(`${method} refused`)
      }
      this.labels.set(method, labels)
    }
    return labels
  }

  /** Like `call`, but returns an Effect for use in fibers of the calling host. */
  ask(
    from: Host,
    to: Host,
    method: string,
    bytes: Uint8Array,
    timeoutMs: number,
    headers?: Headers
  ): Effect.Effect<CallEnd> {
    return Effect.callback((resume) => {
      const cancel = this.call(from, to, method, bytes, timeoutMs, (end) => resume(Effect.succeed(end)), headers)
      return Effect.sync(cancel)
    })
  }
}
