/**
 * The state that all transactions of one client share. Each folder of txn/ declares the members that it uses:
 * `QueueParts`, `ReadParts`, `RetryParts` and `CommitParts`. The other folders need only `TxnRequests`.
 */
import type { Random } from "effect"
import type { Routing } from "../../routing/makeRouting.ts"
import { Watchdog } from "../call/Watchdog.ts"
import { Holds } from "../history/Holds.ts"
import { KeptVersions } from "../history/KeptVersions.ts"
import { KeyQueue } from "../locks/KeyQueue.ts"
import { SpareTimestamps } from "../requests/SpareTimestamps.ts"
import { TxnRequests } from "../requests/TxnRequests.ts"
import { RerunQueue } from "../retries/RerunQueue.ts"
import type { SharedLocks } from "../retries/SharedRerunLock.ts"
import { BusyKeys } from "../turns/BusyKeys.ts"

export class TxnParts extends TxnRequests {
  readonly kept: KeptVersions
  readonly holds: Holds
  /** Watches the deadlines of running bodies, and of the waits before and after a body. */
  readonly bodies: Watchdog
  /** Orders the commits of the fast path that have a key in common, and those in one range (commit/rangeTurn.ts). */
  readonly commits = new KeyQueue()
  readonly reruns = new RerunQueue()
  readonly sharedLocks: SharedLocks = new Map()
  readonly busyKeys = new BusyKeys()
  readonly spares: SpareTimestamps
  /** Orders the bodies that request the same key as their first lock. */
  readonly firstLocks = new KeyQueue()

  constructor(
    routing: Routing,
    random: (typeof Random.Random)["Service"],
    finish: TxnParts["finish"],
    tikvHistoryMs?: number
  ) {
    super(routing, random, finish)
    this.kept = new KeptVersions(routing, tikvHistoryMs)
    this.holds = new Holds(routing, this.kept)
    this.bodies = new Watchdog(routing)
    this.spares = new SpareTimestamps(routing.runner)
  }
}
