/**
 * Finds the messages whose last attempt has failed. Only the value of a message says so, and a stored count would be one key that all
 * consumers write. So this reads a bounded part of the queue, where retries are most likely:
 *
 * - the delayed and running messages, from the next one on;
 * - both ends of the waiting messages. A due retry joins the end of a backlog, or the front of its lane.
 */
import { nextKey } from "@reefkv/wire"
import type { Range } from "../layout.ts"
import { type Count, rangeOfState } from "./counts.ts"
import type { ReadPlan } from "./ReadPlan.ts"
import { type StoredMessage, storedMessage } from "./storedMessage.ts"

/** Unrelated failures seldom hit one message this often. */
const repeatedAttempts = 3
/** A healthy queue with many jobs has some retries at all times, so only a share of them shows that it fails. */
const failingShare = 0.1
const failingDueMin = 10

export interface RetryBounds {
  readonly delayedRows: number
  readonly waitingRows: number
  /** For the values of each scan. */
  readonly bytes: number
}

/** Each field is absent if a complete search has found nothing. */
export interface Retries {
  /** The delayed messages that wait for a retry. */
  readonly retrying?: Count
  /** The waiting messages whose retry is due. */
  readonly retriesDue?: Count
  /** The most frequent error of the failed messages. */
  readonly retryError?: string
  /** A tenth of the failed messages have failed three times, or a tenth of a backlog, and at least ten messages, are retries. */
  readonly isFailing?: true
}

const hasFailed = ({ attempts, error, isPostponed }: StoredMessage): boolean =>
  attempts > 0 && error !== undefined && !isPostponed

/** A stored message spells out the names of its fields. This saves decoding the many that have never failed. */
const mayHaveError = ({ buffer, byteOffset, length }: Uint8Array): boolean =>
  Buffer.from(buffer, byteOffset, length).includes("error")

const countOf = (count: number, isWhole: boolean): Count | undefined =>
  count === 0 && isWhole ? undefined : { count, hasMore: false, isPartial: !isWhole }

export function* findRetries(queue: string, nowMs: number, bounds: RetryBounds): ReadPlan<Retries> {
  const failed = { waiting: 0, delayed: 0, running: 0, dead: 0 }
  const errors = new Map<string, number>()
  let [repeated, sampled] = [0, 0]

  const note = (message: StoredMessage): void => {
    const { attempts, error = "", state } = message
    if (!hasFailed(message)) return
    failed[state] += 1
    if (attempts >= repeatedAttempts) repeated += 1
    errors.set(error, (errors.get(error) ?? 0) + 1)
  }

  /** Returns the last key that it has counted, if more follow. */
  function* sample(range: Range, rowsMax: number, reverse = false): ReadPlan<Uint8Array | undefined> {
    let [rows, bytes, isCut] = [0, 0, false]
    let last: Uint8Array | undefined
    if (rowsMax === 0) return undefined
    yield {
      scan: { ...range, limit: rowsMax + 1, reverse },
      visit: (key, value) => {
        isCut = rows === rowsMax || bytes >= bounds.bytes
        if (isCut) return false
        rows += 1
        sampled += 1
        bytes += value.length
        last = key
        if (mayHaveError(value)) note(storedMessage(queue, key, value, nowMs))
        return true
      }
    }
    return isCut ? last : undefined
  }

  const delayedCut = yield* sample(rangeOfState(queue, "delayed", nowMs), bounds.delayedRows)
  const sampledDelayed = sampled
  const [due, half] = [rangeOfState(queue, "waiting", nowMs), Math.ceil(bounds.waitingRows / 2)]
  const frontCut = yield* sample(due, half)
  const dueCut = frontCut && (yield* sample({ ...due, start: nextKey(frontCut) }, half, true))

  const [retrying, retriesDue] = [countOf(failed.delayed, !delayedCut), countOf(failed.waiting, !dueCut)]
  const retryError = [...errors].sort((a, b) => b[1] - a[1])[0]?.[0]
  // Running retries count too. Otherwise a queue whose attempts time out slowly would look healthy most of the time.
  const isFailing =
    repeated >= Math.max(1, failingShare * (failed.waiting + failed.delayed + failed.running)) ||
    failed.waiting >= Math.max(failingDueMin, failingShare * (sampled - sampledDelayed))
  const isShown = isFailing || failed.waiting + failed.delayed > 0
  return {
    ...(retrying && { retrying }),
    ...(retriesDue && { retriesDue }),
    ...(isShown && retryError !== undefined && { retryError }),
    ...(isFailing && { isFailing })
  }
}
