/**
 * The fast path that commits most transactions, using callbacks instead of a fiber. One request obtains a timestamp,
 * unless the store does that itself (storeTimestamp.ts). A second request prewrites all keys and commits them in one
 * phase. If anything else happens, commit.ts continues from that point.
 */
import type { KvError } from "../../contract/KvError.ts"
import { fitsOneRequest } from "../../routing/runBatch.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import type { BatchedReply } from "../../store/BatchLane.ts"
import type { OpenTransaction } from "../attempt/OpenTransaction.ts"
import type { TxnParts } from "../attempt/TxnParts.ts"
import type { Mutation } from "../buffer/Mutation.ts"
import type { CommitLimit } from "../contract/TxnClient.ts"
import { QueueWait } from "../locks/QueueWait.ts"
import { needsCheck, readsForStore } from "./checkReads.ts"
import { type OnlyRead, type Prewriting, prewriteCommand } from "./commitCommands.ts"
import { keyOfRerun, type RefusedPrewrite } from "./prewriteConflicts.ts"
import { storesTakeTimestamp } from "./storeTimestamp.ts"

/**
 * The limits for a small transaction, which may use async commit. They are needed because its primary lock lists all
 * other keys. Source: client-go `config`, AsyncCommit.
 */
export const smallKeysMax = 256
export const smallBytesMax = 4_096

export const isSmall = (mutations: ReadonlyArray<Mutation>): boolean => {
  if (mutations.length > smallKeysMax) return false
  let bytes = 0
  for (const { key } of mutations) bytes += key.length
  return bytes <= smallBytesMax
}

type PrewriteReply = Extract<BatchedReply, { readonly case: "prewrite" }>["value"]

/** Collects the stores' responses to one round of prewrite requests. */
export class PrewriteRound {
  readonly refused: Array<RefusedPrewrite> = []
  readonly locked: Array<Mutation> = []
  /**
   * The number of mutations that the stores have processed. It can fall short if a region has split since the keys were
   * grouped, or if `lacksTimestamp` is true.
   */
  answered = 0
  hasLocks = false
  /** True if a store did not run its request, because it could not obtain a timestamp. */
  lacksTimestamp = false
  private isCommitted = true
  private latestTs = 0n

  onReply(reply: PrewriteReply, taken: ReadonlyArray<Mutation>): void {
    if (reply.lacksTimestamp) {
      this.lacksTimestamp = true
      return
    }
    const { errors, minCommitTs, onePcCommitTs } = reply
    this.answered += taken.length
    if (errors.length === 0) this.locked.push(...taken)
    else this.refused.push({ mutations: taken, errors })
    const ts = onePcCommitTs === 0n ? minCommitTs : onePcCommitTs
    if (ts === 0n) this.isCommitted = false
    if (onePcCommitTs === 0n) this.hasLocks = true
    if (ts > this.latestTs) this.latestTs = ts
  }
  /** The commit timestamp, or 0n if the stores did not commit the transaction and it needs the second phase. */
  get commitTs(): bigint {
    return this.isCommitted ? this.latestTs : 0n
  }
}

/**
 * A prewrite that was already sent. `answer` is a KvError if the request itself failed. If that error's reason is
 * `undetermined`, the transaction may have committed.
 */
export interface Begun {
  readonly txn: Prewriting
  readonly answer: PrewriteRound | KvError
}

/**
 * Builds the parameters of a prewrite. The commit timestamp will be above `newestTs`. If that is undefined, the stores
 * obtain a fresh timestamp themselves.
 */
export const makePrewriting = (
  open: OpenTransaction,
  mutations: ReadonlyArray<Mutation>,
  startTs: bigint,
  newestTs: bigint | undefined
): Prewriting => {
  const writing = open.writing(startTs, (mutations[0] as Mutation).key)
  open.parts.reruns.onCommit(writing.startTs)
  if (newestTs === undefined) open.parts.routing.pd.onStoreTimestamp?.()
  return {
    ...writing,
    mutations,
    minCommitTs: (newestTs ?? startTs) + 1n,
    takesTimestamp: newestTs === undefined,
    maxCommitTs: leastLimit(open.commitLimits),
    isSmall: isSmall(mutations),
    allowsAsyncCommit: isKnownToHave(open.parts.routing, "asyncCommit"),
    checksReads: false,
    guards: open.rerunLock?.guardsOf(mutations, open.writes),
    lockedAt: open.lockedAt,
    hasLostAnswer: false
  }
}

/**
 * Adds read validation to a prewrite. If `onlyRead` is given, the store validates the reads. Otherwise the client does
 * so between the two phases.
 */
export const withCheck = (txn: Prewriting, onlyRead: OnlyRead | undefined, isOneRequest: boolean): Prewriting => ({
  ...txn,
  isSmall: isOneRequest,
  allowsAsyncCommit: false,
  checksReads: true,
  onlyRead
})

/** Returns the lowest timestamp of the limits, or 0n if there are no limits. */
const leastLimit = (limits: ReadonlyArray<CommitLimit>): bigint => {
  let least = 0n
  for (const { timestamp } of limits) if (least === 0n || timestamp < least) least = timestamp
  return least
}

/**
 * Tries the fast path, which is only for transactions that have locked no keys. Calls exactly one of the callbacks:
 * `onCommitted` after success, or `goOn` if commit.ts must continue. `goOn` receives the prewrite if one was sent.
 */
export const commitAtOnce = (
  { commits, kept, routing, timestamps }: TxnParts,
  open: OpenTransaction,
  mutations: ReadonlyArray<Mutation>,
  onCommitted: () => void,
  goOn: (begun: Begun | undefined) => void
): void => {
  const { cache, codec, runner } = routing
  if (mutations.length === 0) {
    onCommitted()
    return
  }
  const checksReads = needsCheck(open)
  const onlyRead = checksReads ? readsForStore(open, mutations) : undefined
  const sinceMs = runner.nowMs()
  if (
    sinceMs >= open.deadlineMs ||
    open.holdsLocks ||
    open.hasTwoTimestamps ||
    keyOfRerun(open, mutations) !== undefined ||
    !isSmall(mutations) ||
    !fitsOneRequest(cache, mutations) ||
    (checksReads && onlyRead === undefined)
  ) {
    goOn(undefined)
    return
  }
  const wait = new QueueWait(open.parts, commits, () => mutations.map(({ key }) => key))
  const { awaitedIndex } = wait.position
  wait.whenReady(open.deadlineMs, () => {
    const leave = (begun: Begun | undefined): void => {
      wait.leave()
      goOn(begun)
    }
    if (awaitedIndex !== undefined) {
      open.call.contention.onWaited((mutations[awaitedIndex] as Mutation).key, runner.nowMs() - sinceMs)
      if (runner.nowMs() >= open.deadlineMs || keyOfRerun(open, mutations) !== undefined) return leave(undefined)
    }
    const send = (startTs: bigint, newestTs: bigint | undefined): void => {
      if (!open.isUnstarted && kept.needsCheck(open.lockTsMs)) {
        leave(undefined)
        return
      }
      const plain = makePrewriting(open, mutations, open.startAt(startTs), newestTs)
      const txn = checksReads ? withCheck(plain, onlyRead, true) : plain
      const { command, taken } = prewriteCommand(codec, mutations, txn)
      runner.send(command, open.answerDeadlineMs, {
        onReply: ({ value }) => {
          if (value.onePcCommitTs !== 0n && value.errors.length === 0) {
            wait.leave()
            onCommitted()
            return
          }
          const answer = new PrewriteRound()
          answer.onReply(value, taken())
          leave({ txn, answer })
        },
        onFail: (error) => leave({ txn, answer: error })
      })
    }
    if (open.startTs !== undefined && storesTakeTimestamp(open, mutations.slice(0, 1), onlyRead))
      return send(open.startTs, undefined)
    timestamps.takeAtOnce(
      (ts) => send(ts, ts),
      () => leave(undefined)
    )
  })
}
