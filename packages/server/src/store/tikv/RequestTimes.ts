/**
 * How long requests of clients take, from their arrival until their answer leaves, and why they fail.
 *
 * A look at the clock costs as much as a small read, so the clock is read once for all requests that arrive in the same
 * event-loop tick, and once for all that are answered in it: answers leave at its end anyway.
 */
import { Histogram } from "@reefkv/core"
import { everyCommand } from "@reefkv/storage"
import type { errorpb, kvrpcpb } from "@reefkv/wire"

/** The requests of one method, whether they arrive as calls or in BatchCommands. */
export interface RequestKind {
  /** TiKV's name for it, such as `raw_get`. */
  readonly type: string
  /** In TiKV's buckets: 50 µs to 2 minutes. */
  readonly durations: Histogram
  /** Requests that have arrived as calls, and in BatchCommands. */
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

/** The name of the field that says what kind of error it is. */
const reasonOf = (error: errorpb.Error | kvrpcpb.KeyError): string => {
  const found = Object.entries(error).find(
    ([name, value]) => name !== "message" && name !== "debugInfo" && value !== undefined && value !== ""
  )
  return found === undefined ? "other" : snake(found[0])
}

/** These begin at 0: Prometheus does not see the first increase of a series that appears with it. */
const usualRegionErrors = ["not_leader", "epoch_not_match", "region_not_found", "server_is_busy", "stale_command"]
const usualKeyErrors = ["locked", "conflict", "deadlock", "already_exist"]
const zeros = (names: ReadonlyArray<string>): Map<string, number> => new Map(names.map((name) => [name, 0]))

const countIn = (counts: Map<string, number>, name: string): void => void counts.set(name, (counts.get(name) ?? 0) + 1)

export class RequestTimes {
  /** By the name of the method, and by the name of the member of BatchCommands. */
  private readonly kinds = new Map<string, RequestKind>()
  private readonly batchNames = new Set<string>()
  private readonly monotonicMs: () => number
  private readonly invalid = this.addKind("invalid")
  /** The time of this event-loop tick, if it is known. */
  private loopTickMs: number | undefined
  private isEndDue = false
  /** Answered in this event-loop tick, with the times of their arrival. */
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

  /** Each kind once, if it had requests; also those that were answered in this event-loop tick. */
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

  /** `name`: of a method or of a member of BatchCommands. */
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
    // All responses have these fields or none of them.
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
