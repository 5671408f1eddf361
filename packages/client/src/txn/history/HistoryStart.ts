/**
 * Refuses reads at timestamps from before the last restore. A restore brings back keys without their history, so the
 * stores would answer such a read with wrong data. The scheduler records when the last restore ended, and each
 * timestamp that a program passes in is compared with that record. The GC safe point cannot do this job, because
 * keyspaces share it and stores learn of it late.
 */
import { EMPTY, historyStartName, pdpb, services, splitKeyspace } from "@reefkv/wire"
import { Effect } from "effect"
import { KvError } from "../../contract/KvError.ts"
import { isUnimplemented } from "../../pd/PdClient.ts"
import type { Routing } from "../../routing/makeRouting.ts"

/**
 * How long the scheduler's answer is cached, and how long a refresh may take. A read at a given timestamp needs the
 * scheduler for nothing else, so this check should rarely delay it.
 */
const freshMs = 1_000
const refreshMsMax = 250
const unsupportedMs = 60_000

export class HistoryStart {
  private readonly routing: Routing
  private startTs: bigint | undefined
  private freshUntilMs = Number.NEGATIVE_INFINITY

  constructor(routing: Routing) {
    this.routing = routing
  }

  /** Fails with `too-old` if a restore has ended after `ts`. */
  readonly check = Effect.fnUntraced({ self: this }, function* (where: string, ts: bigint, deadlineMs: number) {
    if (this.routing.runner.nowMs() >= this.freshUntilMs) yield* this.refresh(deadlineMs)
    if (ts >= (this.startTs ?? 0n)) return
    const message = `${where}: ${ts} is from before the database was restored, and its history begins at ${this.startTs}. Read the data again with a new snapshot`
    return yield* new KvError({ reason: "too-old", code: "history-restored", message })
  })

  private refresh(deadlineMs: number): Effect.Effect<void, KvError> {
    const { codec, pd, runner } = this.routing
    const name = historyStartName(codec.api === "V2" ? splitKeyspace(codec.encodeKey(EMPTY))?.keyspaceId : undefined)
    const request = pdpb.UpdateBackupStateRequest.create({ listPrefixes: [name] })
    const learn = (records: ReadonlyArray<pdpb.BackupRecord>, forMs: number) =>
      Effect.sync(() => {
        const found = BigInt(records[0]?.text ?? 0)
        if (this.startTs === undefined || found > this.startTs) this.startTs = found
        this.freshUntilMs = runner.nowMs() + forMs
      })
    if (pd.updateBackupState !== undefined) {
      return Effect.flatMap(pd.updateBackupState(request, deadlineMs), (records) => learn(records, 0))
    }
    const isKnown = this.startTs !== undefined
    const untilMs = isKnown ? Math.min(deadlineMs, runner.nowMs() + refreshMsMax) : deadlineMs
    return pd.call(services.PD.methods.UpdateBackupState, request, untilMs).pipe(
      Effect.flatMap(({ header, records }) => {
        const message = header?.error?.message ?? ""
        return message === ""
          ? learn(records, freshMs)
          : new KvError({ reason: "unavailable", message: `the scheduler: ${message}` })
      }),
      Effect.catch((error) => {
        // TiKV's PD lacks the method, and a client may lack the right to read the record.
        if (isUnimplemented(error) || error.reason === "denied") return learn([], unsupportedMs)
        const isAway = error.reason === "unavailable" || error.reason === "deadline"
        return isKnown && isAway ? learn([], freshMs) : Effect.fail(error)
      })
    )
  }
}
