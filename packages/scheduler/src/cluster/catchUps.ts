/** What leaders report about peers that catch up by a snapshot. Leaders of 0.6 and earlier report nothing. */
import { pdpb } from "@reefkv/wire"

export interface CatchUp extends Omit<pdpb.CatchUp, "idleMs"> {
  /** The time of the last progress, on the scheduler's monotonic clock. */
  readonly progressMs: number
}

/**
 * The maximum length of a failure's text. Longer texts are truncated, because they are kept in memory and shown in the
 * status.
 */
const failureLengthMax = 500

/** Returns the heartbeat's reports about peers that catch up, or undefined if it has none. */
export const catchUpsIn = (
  { catchUps }: pdpb.RegionHeartbeatRequest,
  nowMs: number
): ReadonlyArray<CatchUp> | undefined =>
  catchUps.length === 0
    ? undefined
    : catchUps.map(({ failure, idleMs, ...rest }) => ({
        ...rest,
        failure: failure.slice(0, failureLengthMax),
        progressMs: nowMs - idleMs
      }))

export const catchUpOf = (
  region: { readonly catchUps?: ReadonlyArray<CatchUp> | undefined },
  peerId: number
): CatchUp | undefined => region.catchUps?.find((one) => one.peerId === peerId)

/** A clause about the peer, such as "its snapshot is 40% sent". It can contain text from a store. */
export const describeCatchUp = ({ failure, failures, sentBytes, state, totalBytes }: CatchUp): string => {
  const failed = `${failures === 1 ? "once" : `${failures} times`}: ${failure}`
  if (state === pdpb.CatchUpState.Failed) return `its snapshot has failed ${failed}`
  const present =
    state === pdpb.CatchUpState.Waiting
      ? "its snapshot waits for the leader's other transfers"
      : state === pdpb.CatchUpState.Replaying
        ? "it has received its snapshot and is catching up with the log"
        : `its snapshot is ${Math.floor((100 * sentBytes) / Math.max(1, totalBytes))}% sent`
  return failures === 0 ? present : `${present}, after it failed ${failed}`
}
