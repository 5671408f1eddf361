/**
 * A storage command as a value: which method of `tikvpb.Tikv` it serves, and a plan made from the request. The plan says
 * what the command needs (keys to read, keys to latch, ranges to walk) and holds pure functions from what was read to
 * writes and a reply. Runner.ts does everything else, the same for every command.
 *
 * A new command is one file with one value, and a line in `commands.ts`.
 */

import type { AdminDone, AdminRequest, RegionStatus, RouterService, WriteCommand } from "@reefkv/core"
import type { ReadView } from "@reefkv/engine"
import type { errorpb, KeyRange, kvrpcpb, Method, metapb, RegionId } from "@reefkv/wire"
import type { Reservation } from "@reefkv/wire/internal/replies"
import type { Effect } from "effect"
import type { PageVerdict } from "../backup/PageChecks.ts"
import type { RowsRead } from "../backup/RowChecks.ts"
import type { KnownExpiries } from "../gc/KnownExpiries.ts"
import type { BlockSummary } from "../mvcc/summary/BlockSummary.ts"
import type { TxnMemory } from "../mvcc/TxnMemory.ts"
import type { RegionBounds } from "../mvcc/VersionBounds.ts"
import type { Walk } from "../region/Walk.ts"
import type { StorageConfig } from "../StorageConfig.ts"
import type { ReadAt } from "./CommitTimestamps.ts"
import type { LeaseReads } from "./LeaseReads.ts"
import type { Needs } from "./Needs.ts"
import type { StepShape } from "./TransactionSteps.ts"
import type { WaitForEntry } from "./WaitGraph.ts"

export interface CommandRequest {
  readonly context: kvrpcpb.Context | undefined
}

export interface Command<Request extends CommandRequest, Response> {
  readonly method: Method<Request, Response> & { readonly requestStream: false; readonly responseStream: false }
  /**
   * Looks at the request alone; nothing has been read yet. Must not throw for anything a client can send. A plan whose reply can be
   * large takes its bytes from `reservation`; see withinReplyMemory.ts.
   */
  readonly plan: (request: Request, env: Environment, reservation?: Reservation) => Plan<Response>
  /** Which keys the request reads and writes, also those that other requests will touch because of it. */
  readonly needs: (request: Request) => Needs
  /** What a reply has shown, for a read that finds its keys as it runs. Default: all that it needs. */
  shown?(request: Request, response: Response): Pick<Needs, "keys" | "ranges">
  /** How the reply carries a region error. */
  readonly regionError: (error: errorpb.Error) => Response
  /** How the reply carries an error of the request itself, which a repetition would not change. */
  readonly refused: (why: string) => Response
  /** For commands of transactions: how an event describes the request. */
  readonly shape?: StepShape<Request, Response>
  /** For a call that may take long and can be repeated: a stopping server ends it as UNAVAILABLE and does not wait for it. */
  readonly isEndedByStop?: true
  /**
   * For a reply in which clients take every error as final: what is left undone, or "" after a success. If the deadline has passed,
   * a server ends the call with this text as DEADLINE_EXCEEDED, which clients repeat.
   */
  undone?(response: Response): string
  /** A server calls it when it has encoded the response of a unary call, and does not use it any more. */
  onSent?(response: Response): void
}

export interface Environment {
  readonly config: StorageConfig
  /** Wall time in whole seconds since the epoch: what expiries are compared with. */
  readonly nowSeconds: () => number
  readonly txnMemory: TxnMemory
  readonly summary: BlockSummary
  /** Learns the expiry of each value that is written. */
  readonly expiries: KnownExpiries
  /** The highest commit timestamp that can be calculated in a region now; 0n if none can. See CommitTimestamps.ts. */
  readonly commitTsMax: (regionId: RegionId) => bigint
  /** See `CommitTimestamps.mayBeFar`. */
  readonly mayBeFar: (ts: bigint) => boolean
  /** A new timestamp, while the scheduler's leader is in this process and has one at once. */
  readonly timestampNow?: (() => bigint | undefined) | undefined
  /** As in RunnerParts. */
  readonly lastTimestamp?: (() => bigint) | undefined
  /** True if the read would have to wait for a commit that the view does not have yet. */
  readonly isCommitting: (regionId: RegionId, read: ReadAt) => boolean
  /** Undefined if this store has no replica of the region any more. */
  readonly region: (regionId: RegionId) => RegionStatus | undefined
}

export type Plan<Response> =
  | AnswerPlan<Response>
  | ReadPlan<Response>
  | LeasePlan<Response>
  | WalkPlan<Response>
  | WritePlan<Response>
  | AtomicPlan<Response>
  | SweepPlan<Response>
  | AdminPlan<Response>
  | StorePlan<Response>

/** The request is wrong, or there is nothing to do: no region is asked. */
export interface AnswerPlan<Response> {
  readonly type: "answer"
  readonly reply: Response
}

/** Reads points of one region. `keys` in stored form; a key outside the region is answered KeyNotInRegion. */
export interface ReadPlan<Response> {
  readonly type: "read"
  readonly keys: ReadonlyArray<Uint8Array>
  /** The timestamp of a transactional read. */
  readonly readTs?: bigint
  readonly reply: (view: ReadView) => Response
}

/** Reads within the call, in any regions whose lease the store has. */
export interface LeasePlan<Response> {
  readonly type: "lease"
  readonly reply: (store: LeaseReads) => Response
  /** The reply if the engine fails. */
  readonly declined: Response
}

/** Reads ranges of one region, in slices when they are long. `ranges` in stored form; an empty end is +∞. */
export interface WalkPlan<Response> {
  readonly type: "walk"
  readonly ranges: ReadonlyArray<KeyRange>
  /** The timestamp of a transactional read. */
  readonly readTs?: bigint
  /** Each range begins at its end: that bound must lie in the region instead of the start. */
  readonly reverse: boolean
  /** Called once for each range, clipped to the region. */
  readonly walk: (range: KeyRange, region: metapb.Region) => Walk
  /** A client that can wait: other requests go first. See SlicedReads.ts. */
  readonly isBackground?: true
  readonly backup?: BackupRead
  /** Called once all walks are over and none of them refused. */
  readonly reply: () => Response
}

/** A walk whose rows are checked for damage, because a backup keeps them. See backup/BlockReads.ts. */
export interface BackupRead {
  /** 0n for a comparison with an earlier backup. */
  readonly backupTs: bigint
  /** Gets the result of the checks before the read. It is called before `walk`, and not for a comparison. */
  readonly onVerdict: (verdict: PageVerdict) => void
  /** Called once the walk is over. */
  readonly rowsRead: () => ReadonlyArray<RowsRead>
}

/** Writes that do not depend on what is stored: one proposal, all or nothing. */
export interface WritePlan<Response> {
  readonly type: "write"
  readonly writes: ReadonlyArray<WriteCommand>
  readonly reply: Response
}

/** Writes that depend on what is stored, or must be serialized with such writes of the same keys. */
export interface AtomicPlan<Response> {
  readonly type: "atomic"
  /** In stored form: latched, and then read. Duplicates do no harm. */
  readonly keys: ReadonlyArray<Uint8Array>
  /** `ignoresPending`: no read of `keys` that was served has a pending timestamp. See AtomicWrites.ts. */
  readonly run: (view: ReadView, bounds: RegionBounds, ignoresPending?: boolean) => Outcome<Response>
  /** Its puts add no data: they delete, or end or prolong a transaction. So it is with every sweep. */
  readonly isAllowedOnFullDisk?: boolean | undefined
}

export interface Outcome<Response> {
  /** Proposed in the term of the read; empty: the reply goes out at once. */
  readonly writes: ReadonlyArray<WriteCommand>
  readonly reply: Response
  /** The writes commit, or can commit, at a timestamp that this store calculated. It is above this one. */
  readonly commitsAfterTs?: bigint | undefined
  readonly unconfirmed?: UnconfirmedCommit<Response> | undefined
  /** Wait for this lock, then run the plan again. `reply` is sent if the lock stays. No writes. */
  readonly wait?: LockWait<Response>
}

/** The writes must not be proposed before the scheduler has reached `ts`: rule 5 in CommitTimestamps.ts. */
export interface UnconfirmedCommit<Response> {
  readonly ts: bigint
  /** `ts` is that of a read which may be far. The plan must run again after the scheduler's next answer. */
  readonly isPending?: boolean
  /** The reply if `ts` is too far in the future to wait for it. */
  readonly onFuture: (aheadMs: number) => Response
}

export interface LockWait<Response> {
  /** The locked key, in stored form. */
  readonly key: Uint8Array
  readonly userKey: Uint8Array
  /** The transaction that waits, and those that hold the lock, by their start timestamps. */
  readonly startTs: bigint
  readonly holders: ReadonlyArray<bigint>
  /** The transaction that waits holds no lock. */
  readonly isFirstLock?: boolean
  /** What the client calls its statement. A deadlock error shows it for each wait. */
  readonly resourceGroupTag: Uint8Array
  readonly maxMs: number
  /** Called before the request runs again, with the transactions that held the lock last. */
  readonly onReleased: (holders: ReadonlyArray<bigint>) => void
  readonly onDeadlock: (deadlock: kvrpcpb.Deadlock) => Response
}

export interface FoundKeys {
  readonly keys: ReadonlyArray<Uint8Array>
  readonly rest: KeyRange | undefined
}

/** Atomic work on all keys of the region that `find` selects, one batch after the other. */
export interface SweepPlan<Response> {
  readonly type: "sweep"
  /** The next keys in the range, in stored form and in order, and what was not searched yet. It searches for a short time only. */
  readonly find: (view: ReadView, range: KeyRange) => FoundKeys
  /** Between two searches, for work that can wait. */
  readonly pauseMs?: number
  /**
   * Writes that have no latches (WritePlan) wait for the batch too if they have one of its keys. Without it such a write can be
   * applied between the read and the writes of `run`.
   */
  readonly isExclusive?: boolean | undefined
  /** As in AtomicPlan, for the keys of one batch. A reply other than undefined ends the sweep. */
  readonly run: (view: ReadView, keys: ReadonlyArray<Uint8Array>) => Outcome<Response | undefined>
  readonly reply: () => Response
}

/** Changes the region itself. */
export interface AdminPlan<Response> {
  readonly type: "admin"
  readonly command: AdminRequest["command"]
  readonly reply: (done: AdminDone) => Response
}

/** Works on several regions of this store, as an Effect, off the hot path. Interrupted when the storage closes. */
export interface StorePlan<Response> {
  readonly type: "store"
  readonly run: (store: StoreAccess) => Effect.Effect<Response>
}

export interface StoreAccess {
  readonly router: RouterService
  /** As in RequestHeader: 0 for none. */
  readonly deadlineMs: number
  /** The clock of deadlines. */
  readonly monotonicMs: () => number
  readonly lockWaits: () => ReadonlyArray<WaitForEntry>
}
