/** A client that keeps two copies of all keys: one from a watch, and one from a commit feed, as SQL and backups do. */
import type { ClientOptions, CommitFeed, KvError, TxnClientService } from "@reefkv/client"
import { printable } from "@reefkv/wire"
import { Effect, Result, Stream } from "effect"
import type { Run } from "../Run.ts"
import { TxnProcess } from "./TxnProcess.ts"

const roundMs = 200
const timeoutMs = 60_000

class Copy {
  readonly rows = new Map<string, string>()
  failure: KvError | undefined

  apply({ key, value }: { readonly key: Uint8Array; readonly value: Uint8Array | undefined }): void {
    if (value === undefined) this.rows.delete(printable(key))
    else this.rows.set(printable(key), printable(value))
  }
  equals({ rows }: Copy): boolean {
    return rows.size === this.rows.size && [...rows].every(([key, value]) => this.rows.get(key) === value)
  }
  readonly onEnd = (result: Result.Result<unknown, KvError>): void => {
    if (Result.isFailure(result)) this.failure = result.failure
  }
}

export class FeedFollower {
  readonly process: TxnProcess
  readonly watched = new Copy()
  readonly fed = new Copy()
  feed: CommitFeed | undefined
  private readonly run: Run
  private untilTs = 0n

  constructor(run: Run, name: string, options: Partial<ClientOptions> = {}) {
    this.run = run
    this.process = new TxnProcess(run.cluster, name, { timeoutMs, attemptTimeoutMs: 400, ...options })
    const watch = (client: TxnClientService) =>
      Stream.runForEach(client.watch({ since: 0n }), (change) => Effect.sync(() => this.watched.apply(change)))
    this.process.run("a watch", watch, this.watched.onEnd)
    this.process.run("a commit feed", (client) => Effect.scoped(this.follow(client)), this.fed.onEnd)
  }

  /** Waits until both copies equal the stored rows. Nothing may write meanwhile. */
  catchUp(): void {
    const { fed, watched } = this
    const stored = new Copy()
    let ts: bigint | undefined
    const read = Effect.fnUntraced(function* (client: TxnClientService) {
      const snapshot = client.snapshot()
      for (const [key, value] of yield* Stream.runCollect(snapshot.scan())) stored.apply({ key, value })
      ts = yield* snapshot.timestamp
    })
    this.process.run("a scan", read, stored.onEnd)
    const why = (): string | undefined => {
      const failure = watched.failure ?? fed.failure ?? stored.failure
      if (failure !== undefined) throw this.run.world.fail(failure.message)
      if (ts === undefined || this.untilTs < ts) return "the feed is behind"
      return watched.equals(stored) && fed.equals(stored) ? undefined : "a copy differs from the stored rows"
    }
    this.run.until("the copies are current", why, timeoutMs)
  }

  private readonly follow = Effect.fnUntraced({ self: this }, function* (client: TxnClientService) {
    const feed = yield* client.openCommitFeed(0n, () => {})
    this.feed = feed
    for (;;) {
      feed.demand(yield* client.snapshot().timestamp)
      yield* Effect.sleep(roundMs)
      const { changes, untilTs } = yield* feed.take
      for (const change of changes) this.fed.apply(change)
      this.untilTs = untilTs
    }
  })
}
