/**
 * One queue per key for commands that must not overlap: compare-and-swap, and writes that ask to be ordered with it. A
 * command enters the queues of all its keys in one step and runs when it is first in each, so that two commands can never
 * wait for each other, and each key is served first come, first served.
 *
 * Synchronous and in memory: latches are worth nothing beyond this store, whose leadership of the key's region the
 * command checks itself.
 */
import { Histogram } from "@reefkv/core"
import { ChurnMap } from "@reefkv/wire/internal"

interface Waiter {
  keys: ReadonlyArray<string>
  /** Queues in which it is not first yet. */
  behind: number
  queuedMs: number
  readonly run: (release: () => void) => void
}

/** Names of keys, or a function that makes them. The function is called only if another command may need the same keys. */
export type KeyNames = ReadonlyArray<string> | (() => ReadonlyArray<string>)

export class KeyLatches {
  private readonly queues = new ChurnMap<string, Array<Waiter>>()
  private readonly waitersMax: number
  private readonly runnable: Array<Waiter> = []
  private draining = false
  /** A command that holds its keys without queues, because it is the only one. While it is set, `queues` is empty. */
  private sole: { readonly waiter: Waiter; readonly names: () => ReadonlyArray<string> } | undefined
  /** The clock is read only for commands that wait. */
  private readonly monotonicMs: () => number
  /** How long each command has waited; 0 for most. In TiKV's buckets: 0.5 ms to 4 minutes. */
  readonly waits: Histogram = new Histogram({ firstMs: 0.5, buckets: 20 })

  constructor(waitersMax: number, monotonicMs: () => number) {
    this.waitersMax = waitersMax
    this.monotonicMs = monotonicMs
  }

  /** Keys with a holder; for metrics and tests. */
  get size(): number {
    this.queueSole()
    return this.queues.size
  }

  /**
   * Runs `run` once it holds all of `keys` (duplicates do no harm): at once, or from a later `release`. It holds them
   * until it calls `release`, once. False: one of the queues is full, and `run` will never be called.
   *
   * `hasWaited`: the command has been first before, and has then waited for a lock. With a single key it goes right behind the holder.
   * With several keys that could close a circle of waits.
   */
  acquire(names: KeyNames, run: (release: () => void) => void, { hasWaited = false } = {}): boolean {
    if (typeof names === "function" && this.sole === undefined && this.queues.size === 0) {
      this.sole = { waiter: { keys: [], behind: 0, queuedMs: 0, run }, names }
      this.waits.observe(0)
      this.start(this.sole.waiter)
      return true
    }
    this.queueSole()
    const keys = typeof names === "function" ? names() : names
    const unique = keys.length === 1 ? keys : [...new Set(keys)]
    for (const key of unique) {
      if ((this.queues.get(key)?.length ?? 0) > this.waitersMax) return false
    }
    const waiter: Waiter = { keys: unique, behind: 0, queuedMs: 0, run }
    for (const key of unique) {
      const queue = this.queues.get(key)
      if (queue === undefined) this.queues.set(key, [waiter])
      else {
        if (hasWaited && unique.length === 1) queue.splice(1, 0, waiter)
        else queue.push(waiter)
        waiter.behind++
      }
    }
    if (waiter.behind === 0) {
      this.waits.observe(0)
      this.start(waiter)
    } else waiter.queuedMs = this.monotonicMs()
    return true
  }

  private queueSole(): void {
    if (this.sole === undefined) return
    const { names, waiter } = this.sole
    this.sole = undefined
    waiter.keys = [...new Set(names())]
    for (const key of waiter.keys) this.queues.set(key, [waiter])
  }

  // A released waiter may release its own latches before it returns: a loop here keeps a long queue off the stack.
  private start(waiter: Waiter): void {
    this.runnable.push(waiter)
    if (this.draining) return
    this.draining = true
    try {
      for (let next = this.runnable.shift(); next !== undefined; next = this.runnable.shift()) {
        const running = next
        let released = false
        running.run(() => {
          if (released) throw new Error("KeyLatches: released twice")
          released = true
          this.release(running)
        })
      }
    } finally {
      this.draining = false
    }
  }

  private release(waiter: Waiter): void {
    if (this.sole?.waiter === waiter) this.sole = undefined
    for (const key of waiter.keys) {
      const queue = this.queues.get(key)
      if (queue === undefined || queue[0] !== waiter)
        throw new Error("KeyLatches: released by a command not first in line")
      queue.shift()
      const next = queue[0]
      if (next === undefined) this.queues.delete(key)
      else if (--next.behind === 0) {
        this.waits.observe(this.monotonicMs() - next.queuedMs)
        this.start(next)
      }
    }
  }
}
