/**
 * Emits an event for each transactional request and its result, so that people can watch transactions. Without a
 * listener, this costs one comparison per request. With a listener, at most `stepsPerSecondMax` events are emitted per
 * second. At higher rates, transactions are sampled, and all steps of a sampled transaction are shown. The sample
 * depends only on the start timestamp, so that all stores show the same transactions.
 */
import type { errorpb, kvrpcpb, RegionId } from "@reefkv/wire"

export type TransactionStepName = "lock" | "prewrite" | "commit" | "rollback" | "resolve" | "check"

export interface TransactionStep {
  readonly type: "TransactionStep"
  readonly step: TransactionStepName
  readonly regionId: RegionId
  readonly startTs: bigint
  /** The first `stepKeysMax` keys of the request, as the client sent them. */
  readonly keys: ReadonlyArray<Uint8Array>
  /** The transaction's primary key. It is empty if the request does not contain it. */
  readonly primary: Uint8Array
  /** The time from the arrival of the request until its reply. */
  readonly elapsedMs: number
  /** The error text, which is empty after a success. */
  readonly error: string
  /** True if the prewrite committed the transaction in one phase, so that no commit step follows. */
  readonly isOnePhase: boolean
}

export interface TransactionStepSink {
  readonly listening: () => boolean
  readonly emit: (step: TransactionStep) => void
}

/** The functions that extract the fields of a step event from a command's request and response. */
export interface StepShape<Request, Response> {
  readonly step: TransactionStepName
  readonly startTsOf: (request: Request) => bigint
  readonly keysOf: (request: Request) => ReadonlyArray<Uint8Array>
  readonly primaryOf?: (request: Request) => Uint8Array
  readonly errorOf: (response: Response) => string
  readonly isOnePhase?: (response: Response) => boolean
}

/** The error fields that the responses of transactional commands share. */
export interface TxnResponse {
  readonly regionError?: errorpb.Error | undefined
  readonly error?: kvrpcpb.KeyError | undefined
  readonly errors?: ReadonlyArray<kvrpcpb.KeyError>
}

/** The error in a response, in a few words. */
export const errorText = ({ error, errors, regionError }: TxnResponse): string => {
  if (regionError !== undefined) return regionError.message === "" ? "region error" : regionError.message
  const first = error ?? errors?.[0]
  if (first === undefined) return ""
  if (first.locked !== undefined) return `locked by transaction ${first.locked.lockVersion}`
  if (first.conflict !== undefined) return `write conflict with transaction ${first.conflict.conflictTs}`
  if (first.deadlock !== undefined) return `deadlock with transaction ${first.deadlock.lockTs}`
  if (first.txnNotFound !== undefined) return "the transaction is not found"
  return first.abort || first.retryable || "failed"
}

const stepKeysMax = 16
/**
 * The rate limit for events. A person cannot follow more, and each event costs this store and the scheduler about as
 * much as a small request.
 */
export const stepsPerSecondMax = 50
/** The upper limit of `sparseness`. The lowest sampling rate is one in 2^16 transactions. */
const sparsenessMax = 16

export class TransactionSteps {
  private readonly sink: TransactionStepSink | undefined
  private readonly monotonicMs: () => number
  private secondStartedMs = 0
  private wantedInSecond = 0
  private sentInSecond = 0
  /** The sampling exponent: one in 2^sparseness transactions is shown. */
  private sparseness = 0

  constructor(sink: TransactionStepSink | undefined, monotonicMs: () => number) {
    this.sink = sink
    this.monotonicMs = monotonicMs
  }

  get listening(): boolean {
    return this.sink?.listening() === true
  }

  /**
   * Starts a step, and returns the callback that emits it once the response is known. Returns undefined if this
   * transaction is not sampled.
   */
  begin<Request, Response>(
    shape: StepShape<Request, Response>,
    request: Request,
    regionId: RegionId
  ): ((response: Response) => void) | undefined {
    const { sink } = this
    const startTs = shape.startTsOf(request)
    const startedMs = this.monotonicMs()
    if (sink === undefined || !this.isShown(startTs, startedMs)) return undefined
    return (response) =>
      sink.emit({
        type: "TransactionStep",
        step: shape.step,
        regionId,
        startTs,
        keys: shape.keysOf(request).slice(0, stepKeysMax),
        primary: shape.primaryOf?.(request) ?? new Uint8Array(0),
        elapsedMs: this.monotonicMs() - startedMs,
        error: shape.errorOf(response),
        isOnePhase: shape.isOnePhase?.(response) === true
      })
  }

  private isShown(startTs: bigint, nowMs: number): boolean {
    if (nowMs - this.secondStartedMs >= 1_000) {
      if (this.wantedInSecond > stepsPerSecondMax) this.sparseness = Math.min(sparsenessMax, this.sparseness + 1)
      else if (this.wantedInSecond < stepsPerSecondMax / 4) this.sparseness = Math.max(0, this.sparseness - 1)
      this.secondStartedMs = nowMs
      this.wantedInSecond = 0
      this.sentInSecond = 0
    }
    if (mixed(startTs) % 2 ** this.sparseness !== 0) return false
    this.wantedInSecond++
    return this.sentInSecond++ < stepsPerSecondMax
  }
}

/** Hashes a timestamp to 32 bits for sampling, because timestamps that are close in time differ in only a few bits. */
const mixed = (startTs: bigint): number => Number(BigInt.asUintN(64, startTs * 0x9e3779b97f4a7c15n) >> 32n)
