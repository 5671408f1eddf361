/**
 * Transactions of one client that write the same key commit one after another.
 *
 * Without it they would wait for each other in the store, each for the Raft round of the one before, and their answers would come
 * one by one. Callers whose answers come together share the messages of their next requests, so each answer that comes alone costs
 * the client and all stores additional messages, also for later transactions.
 */
import { mapKey } from "@reefkv/wire"
import { ChurnMap } from "@reefkv/wire/internal"
import type { KeyItem } from "../contract/keys.ts"

/** More transactions do not wait for one other here. They wait in the store, or get a conflict. */
const waitingMax = 1_024

interface Turn {
  /** The turn sends no request after this time. */
  readonly deadlineMs: number
  readonly waiting: Array<() => void>
}

export class KeyTurns {
  private readonly turns = new ChurnMap<string, Turn>()

  /**
   * Calls `run` when no other turn has one of the keys. `run` gets the key for which it has waited, if any, and must call `end`
   * once, when its request has ended. A caller does not wait for a turn with a later deadline than its own.
   */
  take(items: ReadonlyArray<KeyItem>, deadlineMs: number, run: (end: () => void, awaited?: Uint8Array) => void): void {
    const names = items.map(({ key }) => mapKey(key))
    let awaited: Uint8Array | undefined
    const start = (): void => {
      for (const name of names) {
        const other = this.turns.get(name)
        if (other !== undefined && other.deadlineMs <= deadlineMs && other.waiting.length < waitingMax) {
          awaited = items[names.indexOf(name)]?.key
          other.waiting.push(start)
          return
        }
      }
      const turn: Turn = { deadlineMs, waiting: [] }
      for (const name of names) this.turns.set(name, turn)
      run(() => {
        for (const name of names) if (this.turns.get(name) === turn) this.turns.delete(name)
        for (const next of turn.waiting) next()
      }, awaited)
    }
    start()
  }
}
