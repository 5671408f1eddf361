import type { Retried } from "./Retries.ts"

/**
 * The clients' current use of resources. All values except `cachedRegions` and `retries` return to 0 after the last
 * call.
 */
export interface ClientStats {
  readonly openCalls: number
  readonly cachedRegions: number
  /** Requests that wait to be sent to a store, or for its answer. */
  readonly openRequests: number
  /** Requests to the scheduler, for a region or a store, that calls wait for. */
  readonly lookUps: number
  /** The client's running fibers, for backoffs, timers and requests to the scheduler. */
  readonly fibers: number
  /**
   * The retries since the client's start, by reason. A reason is the name of a region error such as `serverIsBusy`, or
   * one of `noAnswer`, `connectionLost`, `regionUnknown` and `scheduler`.
   */
  readonly retries: Readonly<Record<string, Retried>>
}
