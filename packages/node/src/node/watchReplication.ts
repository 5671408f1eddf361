/**
 * Reports the progress of a growth or a repair to the application that runs a node. The figures come from
 * `GET /status` on the node's own port.
 */
import { Effect, Option, Schema } from "effect"
import { type AskPort, makeAskPort } from "./askPort.ts"
import type { NodeValues } from "./nodeParts.ts"

/** The time between two requests, and therefore the shortest time between two reports. */
export const askEveryMs = 10_000
/** Without progress, the report is repeated after this many answers, which is ten minutes. */
export const repeatAfterAnswers = 60

const Figures = Schema.Struct({
  replicas: Schema.Number,
  complete_regions: Schema.Number,
  regions_lacking_voters: Schema.Number,
  single_copy_regions: Schema.Number,
  remaining_bytes: Schema.Number,
  text: Schema.String
})
const Status = Schema.Struct({
  regions: Schema.Struct({ count: Schema.Number, replicas_wanted: Schema.Number }),
  replication: Figures
})

export interface ReplicationReport {
  readonly type: "replication-progress" | "replication-complete"
  readonly message: string
  readonly regions: number
  readonly completeRegions: number
  readonly singleCopyRegions: number
  readonly remainingBytes: number
}

type OnReport = (report: ReplicationReport) => void

/**
 * Runs until it is interrupted. The reports begin when two answers in a row show regions that lack voters. One answer
 * is not enough, because a new cluster lacks voters for a moment. A learner without data is not enough either, because
 * a learner that has restarted looks the same while it catches up.
 */
export const pollReplication = Effect.fnUntraced(function* (ask: AskPort, address: string, onReport: OnReport) {
  let lackedVoters = false
  /** The last report of progress. Undefined if the cluster has been complete since then. */
  let reported: typeof Figures.Type | undefined
  let answersSinceReport = 0
  for (; ; yield* Effect.sleep(askEveryMs)) {
    // The status is unavailable while no scheduler leads. The application learns that from its own calls.
    const status = Option.getOrUndefined(yield* Effect.option(ask(address, "/status", Status)))
    if (status === undefined) continue
    const { regions, replication: now } = status
    const report = (type: ReplicationReport["type"]): void =>
      onReport({
        type,
        message: now.text,
        regions: regions.count,
        completeRegions: now.complete_regions,
        singleCopyRegions: now.single_copy_regions,
        remainingBytes: now.remaining_bytes
      })
    const begins = lackedVoters && now.regions_lacking_voters > 0
    lackedVoters = now.regions_lacking_voters > 0
    answersSinceReport++
    if (now.complete_regions === regions.count) {
      // The loss of stores also makes all regions complete, with fewer replicas. That is not the end of the work.
      if (reported === undefined || now.replicas < Math.min(reported.replicas, regions.replicas_wanted)) continue
      report("replication-complete")
      reported = undefined
    } else if (reported === undefined ? begins : isNews(now, reported) || answersSinceReport >= repeatAfterAnswers) {
      report("replication-progress")
      reported = now
      answersSinceReport = 0
    }
  }
})

/** More remaining bytes are no news, because writes add bytes all the time while a growth is stalled. */
const isNews = (now: typeof Figures.Type, before: typeof Figures.Type): boolean =>
  now.complete_regions !== before.complete_regions ||
  now.single_copy_regions !== before.single_copy_regions ||
  now.remaining_bytes < before.remaining_bytes

/** Reports the progress for the node at `address`, until the scope closes. */
export const watchReplication = (values: NodeValues, address: string, onReport: OnReport) =>
  Effect.flatMap(makeAskPort(values.security), (ask) => Effect.forkScoped(pollReplication(ask, address, onReport)))
