/**
 * Writes a new key every few milliseconds, and remembers the acknowledged ones. These writes are not in the history,
 * because a recovery may lose them.
 */
import type { SimStore } from "@reefkv/sim"
import { epochOf } from "@reefkv/wire"
import { bytesOf, type Steps } from "../scenarios/steps.ts"

/** Every key begins with one of these letters, and regions split only at them. */
export const letters: ReadonlyArray<string> = ["b", "e", "h", "m", "p", "s", "v", "y"]

export class Ledger {
  readonly acknowledged: Array<string> = []
  private count = 0
  private isWriting = true
  private readonly s: Steps

  constructor(s: Steps) {
    this.s = s
    const rng = s.world.rng("ledger")
    const next = (): void => {
      if (!this.isWriting) return
      this.write(rng.pick(letters))
      s.world.after(rng.between(2, 30), undefined, next)
    }
    for (const letter of letters) this.write(letter)
    next()
  }

  stop(): void {
    this.isWriting = false
  }

  write(letter: string): void {
    const key = `${letter}/${this.count++}`
    const led = this.s.leads(key)
    if (led === undefined) return
    const header = { regionId: led.region.id, epoch: epochOf(led.region), peer: undefined, term: 0, deadlineMs: 0 }
    const commands = [{ type: "put", cf: "default", key: bytesOf(key), value: bytesOf(key) } as const]
    this.s.world.after(0, led.store.host, () =>
      led.store.running?.router.write({ header, commands }, ({ _tag }) => {
        if (_tag === "Written") this.acknowledged.push(key)
      })
    )
  }

  /** The acknowledged keys that an intact replica on one of the stores has applied. */
  heldBy(stores: ReadonlyArray<SimStore>): ReadonlyArray<string> {
    return this.acknowledged.filter((key) =>
      stores.some((store) => hasIntactReplica(store, key) && this.s.local(store, key) === key)
    )
  }
}

export const hasIntactReplica = ({ running }: SimStore, key: string): boolean => {
  const status = running?.router.regionByKey(bytesOf(key))
  const peer = status && running?.handle.peers.get(status.region.id)
  return peer !== undefined && peer.damaged === undefined && peer.mismatch === undefined
}
