/**
 * Measures the latency of client requests, from their arrival until their response is sent, and counts their errors.
 *
 * Reading the clock costs as much as a small read. So the clock is read once for all requests that arrive in one
 * event-loop tick, and once for all requests that are answered in a tick. Responses are sent at the end of the tick
 * anyway.
 */
import { Histogram } from "@reefkv/core"
import { everyCommand } from "@reefkv/storage"
import type { errorpb, kvrpcpb } from "@reefkv/wire"

/** The requests of one method, whether they arrive as calls or in BatchCommands. */
export interface RequestKind {
  /** TiKV's name for the method, such as `raw_get`. */
  readonly type: string
  /** The latencies, in TiKV's buckets from 50 µs to 2 minutes. */
  readonly durations: Histogram
  /** The number of requests that arrived as unary calls. `batched` counts those that arrived in BatchCommands. */
  calls: number
  batched: number
}

/** The fields for errors that responses have. `error` is a text in responses to raw commands. */
interface Failable {
  readonly regionError?: errorpb.Error | undefined
  readonly error?: kvrpcpb.KeyError | string | undefined
  readonly errors?: ReadonlyArray<kvrpcpb.KeyError>
}

const snake = (name: string): string => name.replace(/([a-z0-9])([A-Z])/g, "$1_$2").toLowerCase()

/** Returns the reason of an error, which is the name of its first field that is set, in snake case. */
const reasonOf = (error: errorpb.Error | kvrpcpb.KeyError): string => {
  const found = Object.entries(error).find(
    ([name, value]) => name !== "message" && name !== "debugInfo" && value !== undefined && value !== ""
  )
  return found === undefined ? "other" : snake(found[0])
}

/**
 * The common errors, whose counters are created with the value 0. Prometheus would miss the first increase of a series
 * that only appears with that increase.
 */
const usualRegionErrors = ["not_leader", "epoch_not_match", "region_not_found", "server_is_busy", "stale_command"]
const usualKeyErrors = ["locked", "conflict", "deadlock", "already_exist"]
const zeros = (names: ReadonlyArray<string>): Map<string, number> => new Map(names.map((name) => [name, 0]))

const countIn = (counts: Map<string, number>, name: string): void => void counts.set(name, (counts.get(name) ?? 0) + 1)

export class RequestTimes {
  /** The request kinds, indexed both by method name and by the oneof member name in BatchCommands. */
  private readonly kinds = new Map<string, RequestKind>()
  private readonly batchNames = new Set<string>()
  private readonly monotonicMs: () => number
  private readonly invalid = this.addKind("invalid")
  /** The time of this event-loop tick, if it is known. */
  private loopTickMs: number | undefined
  private isEndDue = false
  /**
   * The kinds of the requests that were answered in this event-loop tick. `answeredArrivals` holds their arrival times.
   */
  private answeredKinds: Array<RequestKind> = []
  private answeredArrivals: Array<number> = []
  /** Region errors and errors of keys, by reason. */
  readonly regionErrors: Map<string, number> = zeros(usualRegionErrors.map((name) => `err_${name}`))
  readonly keyErrors: Map<string, number> = zeros(usualKeyErrors)

  constructor(monotonicMs: () => number) {
    this.monotonicMs = monotonicMs
    everyCommand((command, batch) => {
      const kind = this.addKind(command.method.name)
      if (batch === undefined) return
      this.kinds.set(batch.case, kind)
      this.batchNames.add(batch.case)
    })
  }

  private addKind(method: string): RequestKind {
    const kind = { type: snake(method), durations: new Histogram({ firstMs: 0.05, buckets: 22 }), calls: 0, batched: 0 }
    this.kinds.set(method, kind)
    return kind
  }

  /**
   * Returns each kind that has had requests. The figures include the requests that were answered in the current
   * event-loop tick.
   */
  all(): ReadonlyArray<RequestKind> {
    this.countAnswered()
    return [...new Set(this.kinds.values())].filter(({ durations }) => durations.total > 0)
  }

  /** Requests that have arrived, by their name on the wire: `RawGet`, or `batch:rawGet` in BatchCommands. */
  arrivals(): ReadonlyArray<readonly [name: string, count: number]> {
    return [...this.kinds]
      .map(([name, { batched, calls }]) =>
        this.batchNames.has(name) ? ([`batch:${name}`, batched] as const) : ([name, calls] as const)
      )
      .filter(([, count]) => count > 0)
  }

  /** Looks up a kind by its method name, or by its oneof member name in BatchCommands. */
  kindOf(name: string): RequestKind {
    return this.kinds.get(name) ?? this.invalid
  }

  /** The time of arrival for requests that are received in this event-loop tick. */
  arrived(): number {
    if (this.loopTickMs === undefined) {
      this.loopTickMs = this.monotonicMs()
      this.endLoopTickLater()
    }
    return this.loopTickMs
  }

  answered(kind: RequestKind, arrivedMs: number, response: unknown): void {
    this.answeredKinds.push(kind)
    this.answeredArrivals.push(arrivedMs)
    this.endLoopTickLater()
    // The cast is safe: in every response type, these fields either have the types of `Failable` or are absent.
    const { error, errors, regionError } = response as Failable
    if (regionError !== undefined) countIn(this.regionErrors, `err_${reasonOf(regionError)}`)
    const keyError = error ?? errors?.[0]
    if (typeof keyError === "object") countIn(this.keyErrors, reasonOf(keyError))
  }

  private endLoopTickLater(): void {
    if (this.isEndDue) return
    this.isEndDue = true
    setImmediate(this.endLoopTick)
  }

  private readonly endLoopTick = (): void => {
    this.isEndDue = false
    this.loopTickMs = undefined
    this.countAnswered()
  }

  private countAnswered(): void {
    if (this.answeredKinds.length === 0) return
    const nowMs = this.monotonicMs()
    for (let i = 0; i < this.answeredKinds.length; i++) {
      this.answeredKinds[i]!.durations.observe(nowMs - this.answeredArrivals[i]!)
    }
    this.answeredKinds = []
    this.answeredArrivals = []
  }
}
