/**
 * Damaged files of an embedded store. There is no other replica, so calls that need them fail with the reason. Without it the client
 * would ask again until its time is over.
 */
import { type EngineError, rejoinAdvice } from "@reefkv/engine"
import { KvError, type KvErrorCode } from "@reefkv/network-client/internal"
import type { RegionId } from "@reefkv/wire"

/** The message of an engine's error for a store that is not in a cluster: there, its advice would delete the only replica. */
export const embeddedMessage = ({ message }: EngineError): string =>
  message.replace(rejoinAdvice, "the store has no other replica, so restore a backup")

export const codeOfEngine = ({ reason }: EngineError): KvErrorCode | undefined =>
  reason === "corrupt" ? "damaged" : reason === "locked" ? "in-use" : undefined

export class Damage {
  private readonly regions = new Map<RegionId, string>()
  private stopped: KvError | undefined
  private readonly onDamage: (message: string) => void

  constructor(onDamage: (message: string) => void) {
    this.onDamage = onDamage
  }

  onRegion(regionId: RegionId, reason: string): void {
    this.regions.set(regionId, reason)
    this.onDamage(reason)
  }

  /** The store has stopped, because the file cannot be trusted or written any more. */
  onStopped(message: string, code?: KvErrorCode): void {
    if (this.stopped !== undefined) return
    this.stopped = new KvError({ reason: "refused", code, message: `the store has stopped: ${message}` })
    this.onDamage(message)
  }

  ofStore(): KvError | undefined {
    return this.stopped
  }

  ofRegion(regionId: RegionId): KvError | undefined {
    const reason = this.regions.get(regionId)
    return reason === undefined
      ? undefined
      : new KvError({ reason: "refused", code: "damaged", message: `the data is damaged: ${reason}` })
  }

  /** The reason, if no region can be used. */
  ofAll(regionCount: number): string | undefined {
    const [reason] = this.regions.values()
    return this.regions.size === regionCount ? reason : undefined
  }
}
