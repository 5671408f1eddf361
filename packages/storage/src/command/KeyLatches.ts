/**
 * Serializes commands that must not overlap on a key: compare-and-swap, and writes that ask to be ordered with it. Each
 * key has a FIFO queue. A command enters the queues of all its keys in one step, and runs when it is first in each, so
 * two commands can never deadlock.
 *
 * The latches are synchronous and exist only in this store's memory. They do not exclude other stores, so each command
 * also checks that this store leads the key's region.
 */
import { Histogram } from "@reefkv/core"
import { ChurnMap } from "@reefkv/wire"

interface Waiter {
  keys: ReadonlyArray<string>
  /** The number of queues in which this command is not first yet. */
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
  /**
   * The only running command, while no other command needs latches. Its keys are not entered into `queues`, which is
   * then empty.
   */
  private sole: { readonly waiter: Waiter; readonly names: () => ReadonlyArray<string> } | undefined
  /** The clock is read only for commands that wait. */
  private readonly monotonicMs: () => number
  /** How long each command has waited, which is 0 for most. The buckets are TiKV's, from 0.5 ms to 4 minutes. */
  readonly waits: Histogram = new Histogram({ firstMs: 0.5, buckets: 20 })

  constructor(waitersMax: number, monotonicMs: () => number) {
    this.waitersMax = waitersMax
    this.monotonicMs = monotonicMs
  }

  /** The number of latched keys, for metrics and tests. */
  get size(): number {
    this.queueSole()
    return this.queues.size
  }

  /**
   * Calls `run` once the command holds all keys in `names`, either at once or during a later release. Duplicate keys
   * are allowed. The command holds the keys until it calls `release`, which it must do exactly once. Returns false, and
   * never calls `run`, if one of the queues is full.
   *
   * `hasWaited` means that the command held its latches before, and gave them up to wait for a lock. If it has a single
   * key, it is queued directly behind the current holder. With several keys, skipping the queue could cause a deadlock.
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

  // Runs waiters in a loop instead of recursively. A waiter may release its latches synchronously, so a long queue
  // would overflow the stack.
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
