/**
 * Lets a KvRead with `takesTurn` wait for the turn at its first key (command/Turns.ts). The read takes its timestamp
 * only afterwards, so it sees the commit of the previous turn. The turn ends with the commit of that key, with
 * `endsTurn`, or after `TURN_MS_MAX` without a request.
 *
 * A read passes the store's other checks after its wait, like a request that has just arrived.
 */
import { compareBytes, EMPTY, kvrpcpb, type RegionId, regionError, TURN_MS_MAX, TURN_WAIT_MS_MAX } from "@reefkv/wire"
import { Effect, Exit } from "effect"
import type { Done, RunOptions } from "../command/ClientCall.ts"
import type { StepShape } from "../command/TransactionSteps.ts"
import { type Turn, Turns } from "../command/Turns.ts"
import { type MvccKey, mvccKey } from "../mvcc/MvccKey.ts"
import { decodeStoredLock, locksIn } from "../mvcc/SharedLocks.ts"
import { onEveryChange } from "../region/onEveryChange.ts"
import { type Fork, storeStopping } from "../region/SlicedReads.ts"
import { kvRead } from "../txn/read.ts"
import type { Runner, RunnerParts } from "./Runner.ts"

const { ReadResponse } = kvrpcpb

/**
 * A read stops waiting if its queue has not advanced for a third of its `turnWaitMs`, or for this long. It does not leave
 * a queue that is merely long, because it would then overtake the holder of the turn and make it lose.
 */
export const stallMsMax = 1_000
const stallMsOf = ({ request }: TurnRead): number => Math.min(request.turnWaitMs / 3, stallMsMax)

interface TurnRead {
  readonly request: kvrpcpb.ReadRequest
  readonly key: MvccKey
  readonly deadlineMs: number
  readonly options: RunOptions | undefined
  readonly answer: Done<kvrpcpb.ReadResponse>
  readonly sinceMs: number
  /** The end of its wait for the turn and for a lock. */
  readonly endsMs: number
  hasWaited: boolean
}

export class TurnCalls {
  private readonly turns: Turns
  private readonly parts: RunnerParts
  private readonly runner: Runner
  private readonly runNow: Runner["run"]
  private readonly fork: Fork
  private isStopped = false
  /** The regions whose waiters are about to be woken. */
  private changed: Set<RegionId> | undefined

  constructor(parts: RunnerParts, runner: Runner, runNow: Runner["run"], fork: Fork) {
    this.parts = parts
    this.runner = runner
    this.runNow = runNow
    this.fork = fork
    this.turns = new Turns(fork, parts.config.lockWaitersMax, parts.clocks.monotonicMs)
    parts.router.observe({
      onRole: (regionId) => this.wake(regionId),
      onChange: onEveryChange((regionId) => this.wake(regionId))
    })
  }

  /** Makes the waiters of a region queue anew, in a later event-loop tick, because the router is still changing it. */
  private wake(regionId: RegionId): void {
    if (this.turns.isEmpty) return
    const isDue = this.changed !== undefined
    this.changed = (this.changed ?? new Set<RegionId>()).add(regionId)
    if (isDue) return
    const dissolve = (): void => {
      const { changed } = this
      this.changed = undefined
      this.turns.dissolve(changed)
    }
    this.fork(Effect.map(Effect.yieldNow, dissolve))
  }

  /** The number of reads that wait for a turn. */
  get waiting(): number {
    return this.turns.waiting
  }

  /** Refuses the reads that wait, and those that would. */
  stop(): void {
    this.isStopped = true
    this.turns.dissolve()
  }

  /** Runs any request of a client. */
  readonly run: Runner["run"] = (command, request, deadlineMs, answer, options) => {
    const { shape } = command
    if (command.method.path === kvRead.method.path) {
      // The compiler cannot narrow the types of a generic command by its path.
      const read = request as unknown as kvrpcpb.ReadRequest
      this.read(read, deadlineMs, answer as Done<unknown>, options)
    } else if (shape === undefined || this.turns.isEmpty) this.runNow(command, request, deadlineMs, answer, options)
    else this.runNow(command, request, deadlineMs, this.duringTurn(shape, request, answer), options)
  }

  private read(
    request: kvrpcpb.ReadRequest,
    deadlineMs: number,
    answer: Done<kvrpcpb.ReadResponse>,
    options: RunOptions | undefined
  ): void {
    const { endsTurn, keys, takesTurn, turnWaitMs, version } = request
    const key = keys[0]
    if (endsTurn) {
      const turn = this.turnAt(version, keys)
      if (turn !== undefined) this.end(turn)
      answer(ReadResponse.create())
    } else if (takesTurn && version === 0n && key !== undefined && key.length <= this.parts.config.keyMaxBytes) {
      const sinceMs = this.parts.clocks.monotonicMs()
      const endsMs = Math.min(sinceMs + Math.min(turnWaitMs, TURN_WAIT_MS_MAX), deadlineMs || Number.POSITIVE_INFINITY)
      this.enqueue({ request, key: mvccKey(key), deadlineMs, options, answer, sinceMs, endsMs, hasWaited: false })
    } else this.runNow(kvRead, request, deadlineMs, answer, options)
  }

  /**
   * Returns the transaction's turn if it is at one of the keys. A request therefore needs the right to write that key,
   * and the commit of an index entry does not end the turn while the row is still locked.
   */
  private turnAt(startTs: bigint, keys: ReadonlyArray<Uint8Array>): Turn | undefined {
    const turn = this.turns.of(startTs)
    return turn !== undefined && keys.some((key) => compareBytes(key, turn.queue.key) === 0) ? turn : undefined
  }

  private end(turn: Turn): void {
    this.turns.finish(turn)
    const { lockWaits } = this.runner
    if (lockWaits.size > 0 && turn.queue.turn === undefined) lockWaits.wakeNext(mvccKey(turn.queue.key).stored)
  }

  /** Wraps `answer`, so that a turn lasts while its key is written, however slow the disk is, and ends with the commit. */
  private duringTurn<Request, Response>(
    { errorOf, isOnePhase, keysOf, startTsOf, step }: StepShape<Request, Response>,
    request: Request,
    answer: Done<Response>
  ): Done<Response> {
    if ((step !== "prewrite" && step !== "commit") || this.turns.of(startTsOf(request)) === undefined) return answer
    const turn = this.turnAt(startTsOf(request), keysOf(request))
    if (turn === undefined) return answer
    this.turns.hold(turn)
    return (response) => {
      // Serve the next reader first, because all later updates wait for it.
      if (step === "commit" ? errorOf(response) === "" : isOnePhase?.(response)) this.end(turn)
      else this.turns.renew(turn)
      answer(response)
    }
  }

  private enqueue(read: TurnRead): void {
    const regionId = this.ledRegionOf(read)
    if (regionId === undefined) return
    const isWaiting = this.turns.take(read.key.user, regionId, {
      connection: read.options?.reservation?.account,
      endsMs: read.endsMs,
      sinceMs: read.sinceMs,
      keptTurnTs: read.request.keptTurnTs,
      stallMs: stallMsOf(read),
      onTurn: (turn) => this.afterLock(read, turn),
      onNoTurn: () => this.runRead(read, read.request),
      onDissolved: () => this.enqueue(read)
    })
    read.hasWaited ||= isWaiting
  }

  /** Returns the key's region if this store leads it. Otherwise it answers with an error, so that the client asks the leader. */
  private ledRegionOf({ answer, key, request }: TurnRead): RegionId | undefined {
    const askedId = request.context?.regionId ?? 0
    if (this.isStopped) return void answer(kvRead.regionError(storeStopping()))
    const status = this.parts.router.regionByKey(key.stored)
    if (status === undefined) return void answer(kvRead.regionError(regionError.regionNotFound(askedId)))
    const { leaderPeerId, peerId, region } = status
    if (leaderPeerId === peerId) return region.id
    const leader = region.peers.find(({ id }) => id === leaderPeerId)
    const error = region.id === askedId ? regionError.notLeader(askedId, leader) : regionError.regionNotFound(askedId)
    return void answer(kvRead.regionError(error))
  }

  /**
   * Makes turns alternate with the transactions that lock the key. The read waits for one of them, as the oldest request
   * in the lock's queue, and the others sleep during its turn. Otherwise an update would lose to them until it takes a
   * lock too, and so would the next update: the key would never return to turns.
   */
  private afterLock(read: TurnRead, turn: Turn): void {
    const { stored, user } = read.key
    const { clocks, engine } = this.parts
    const lockedBy = this.runner.leaseReads.run(() => {
      // The answer is only a hint, so it needs no lease.
      const lock = engine.latest.get("lock", stored)
      return lock && locksIn(decodeStoredLock(lock)).map(({ startTs }) => startTs)
    }, false)
    if (lockedBy === undefined && !this.runner.lockWaits.isFree(stored)) {
      this.withTimestamp(read, turn)
      return
    }
    read.hasWaited = true
    const withoutTurn = (): void => {
      this.turns.end(turn)
      this.runRead(read, read.request)
    }
    const holders = lockedBy ?? []
    const wait = { key: stored, userKey: user, startTs: 0n, holders, isTurn: true, resourceGroupTag: EMPTY }
    const waitMs = Math.min(TURN_MS_MAX, stallMsOf(read), read.endsMs - clocks.monotonicMs())
    this.runner.lockWaits.add(turn.queue.regionId, wait, waitMs, {
      released: () => (turn.queue.turn === turn ? this.withTimestamp(read, turn) : this.enqueue(read)),
      expired: withoutTurn,
      deadlocked: withoutTurn,
      refused: (error) => read.answer(kvRead.regionError(error))
    })
  }

  /** Takes the read's timestamp, from another process if the scheduler's leader is not in this one. */
  private withTimestamp(read: TurnRead, turn: Turn): void {
    const { scheduler, timestampNow } = this.parts
    const readAt = (version: bigint): void => {
      this.turns.renew(turn)
      this.runRead(read, { ...read.request, version }, turn)
    }
    const ts = timestampNow?.()
    if (ts !== undefined) {
      readAt(ts)
      return
    }
    const onExit = (exit: Exit.Exit<bigint, unknown>): void => {
      if (this.isStopped) read.answer(kvRead.regionError(storeStopping()))
      // Without a timestamp the store declines the read, and the client asks the scheduler itself.
      else readAt(Exit.isSuccess(exit) ? exit.value : 0n)
    }
    const asking = Effect.timeout(scheduler.timestamp, TURN_MS_MAX)
    this.fork(Effect.ignore(Effect.onExit(asking, (exit) => Effect.sync(() => onExit(exit)))))
  }

  private runRead(read: TurnRead, request: kvrpcpb.ReadRequest, turn?: Turn): void {
    const waitedMs = read.hasWaited ? this.parts.clocks.monotonicMs() - read.sinceMs : undefined
    const onReply = (reply: kvrpcpb.ReadResponse): void => {
      const hasTurn = turn !== undefined && reply.version !== 0n && this.turns.start(turn, reply.version)
      if (turn !== undefined && !hasTurn) this.turns.end(turn)
      // A reply without a timestamp may be a shared constant.
      const marked = reply.version === 0n ? { ...reply } : reply
      marked.hasTurn = hasTurn
      marked.waitedMs = waitedMs === undefined ? 0 : Math.max(1, Math.round(waitedMs))
      read.answer(marked)
    }
    this.runNow(kvRead, request, read.deadlineMs, onReply, read.options)
  }
}
