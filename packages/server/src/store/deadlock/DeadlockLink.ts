/**
 * Reports this store's lock waits to the store that detects deadlocks: see deadlockService.ts.
 *
 * States: idle (nothing to report yet) → connecting (the scheduler is asked for the leader of the first region) → open
 * → pausing (backoff after a failure) → idle. A new stream begins by sending all current waits, so no wait is lost when
 * a stream breaks or the leader changes. The number of lock waits bounds the reports.
 */
import type { SchedulerClientService } from "@reefkv/core"
import type { GrpcChannel, GrpcError, RequestStream } from "@reefkv/rpc"
import type { DeadlockDetector, WaitForEntry } from "@reefkv/storage"
import { deadlock, EMPTY, kvrpcpb, type StoreId, services } from "@reefkv/wire"
import { Deferred, Effect, Latch, Schedule, type Scope } from "effect"
import { linkSchedule } from "../transport/linkSchedule.ts"
import { idOf } from "./deadlockService.ts"

/** Connects to a store until the scope closes. */
export type ConnectToStore = (storeId: StoreId) => Effect.Effect<Pick<GrpcChannel, "bidi">, unknown, Scope.Scope>

export interface DeadlockLinkOptions {
  readonly scheduler: Pick<SchedulerClientService, "getRegion">
  readonly connect: ConnectToStore
}

interface Report {
  readonly entry: WaitForEntry
  readonly onDeadlock: (deadlock: kvrpcpb.Deadlock) => void
}

/**
 * While there are lock waits, the scheduler is asked at this interval whether the first region has a new leader, which
 * must then get the reports.
 */
const askLeaderMs = 1_000

const { DeadlockRequest, DeadlockRequestType } = deadlock

/** Closing the scope closes the stream; later waits are not reported. */
export const makeDeadlockLink = Effect.fnUntraced(function* (
  options: DeadlockLinkOptions
): Effect.fn.Return<DeadlockDetector, never, Scope.Scope> {
  const { connect, scheduler } = options
  const reports = new Map<string, Report>()
  const demand = Latch.makeUnsafe(false)
  let stream: RequestStream<deadlock.DeadlockRequest> | undefined
  let hasRoom = false

  const send = (tp: deadlock.DeadlockRequestType, entry: WaitForEntry): void => {
    if (stream !== undefined && hasRoom) hasRoom = stream.write(DeadlockRequest.create({ tp, entry }))
  }
  const sendAll = (): void => {
    hasRoom = true
    for (const { entry } of reports.values()) send(DeadlockRequestType.Detect, entry)
  }
  const onResponse = ({ deadlockKey, deadlockKeyHash, entry, waitChain }: deadlock.DeadlockResponse): void => {
    const report = entry === undefined ? undefined : reports.get(idOf(entry))
    if (report === undefined) return
    report.onDeadlock(
      kvrpcpb.Deadlock.create({
        lockTs: report.entry.waitForTxn,
        lockKey: report.entry.key,
        deadlockKeyHash,
        deadlockKey,
        waitChain: [...waitChain, report.entry]
      })
    )
  }

  /**
   * Polls the scheduler until another store leads the first region. Waiting for the stream's end is not enough, because
   * a partitioned or frozen store does not end the stream when it loses the leadership.
   */
  const untilReplaced = Effect.fnUntraced(function* (storeId: StoreId) {
    for (;;) {
      yield* Effect.sleep(askLeaderMs)
      if (reports.size === 0) continue
      const found = yield* Effect.orElseSucceed(scheduler.getRegion(EMPTY), () => undefined)
      if ((found?.leader?.storeId ?? storeId) !== storeId) return
    }
  })

  /** Opens a stream and waits for its end. */
  const live = Effect.gen(function* () {
    const storeId = (yield* scheduler.getRegion(EMPTY))?.leader?.storeId
    if (storeId === undefined) return
    const channel = yield* connect(storeId)
    const ended = Deferred.makeUnsafe<GrpcError | undefined>()
    yield* Effect.acquireRelease(
      Effect.sync(() => {
        const call = channel.bidi(services.Deadlock.methods.Detect, {
          message: onResponse,
          // Reports were skipped while the stream was full. Send all reports again, because duplicates do no harm.
          writable: sendAll,
          ended: (error) => {
            Deferred.doneUnsafe(ended, Effect.succeed(error))
          }
        })
        stream = call
        sendAll()
        return call
      }),
      (call) =>
        Effect.sync(() => {
          stream = undefined
          call.cancel()
        })
    )
    yield* Effect.raceFirst(Deferred.await(ended), untilReplaced(storeId))
  }).pipe(Effect.scoped)

  const loop = Effect.gen(function* () {
    while (true) {
      const pause = yield* Schedule.toStepWithSleep(linkSchedule)
      do {
        yield* demand.await
        yield* Effect.ignore(live)
        yield* pause(undefined)
      } while (reports.size > 0)
      demand.closeUnsafe()
    }
  })
  yield* Effect.forkScoped(loop)

  return {
    report: (entries, onDeadlock) => {
      const mine = entries.map((entry): Report => ({ entry, onDeadlock }))
      for (const report of mine) {
        reports.set(idOf(report.entry), report)
        send(DeadlockRequestType.Detect, report.entry)
      }
      demand.openUnsafe()
      return () => {
        for (const report of mine) {
          const id = idOf(report.entry)
          // Skip a report that a duplicate of the same request has replaced.
          if (reports.get(id) !== report) continue
          reports.delete(id)
          send(DeadlockRequestType.CleanUpWaitFor, report.entry)
        }
      }
    }
  }
})
