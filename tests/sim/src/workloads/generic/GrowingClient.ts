/**
 * A client of the generic runs. It puts growing keys under its own prefix and scans this prefix. A scan must return exactly
 * the acknowledged keys, in order. A put without an answer may have been applied or not; the client sends it again or
 * continues with the next key. Once a scan has returned the key, it must remain.
 *
 *   idle ─begin─▶ writing ─(the round is over)─▶ idle ─clear─▶ clearing ─(all deletes acknowledged)─▶ idle
 */

import type { Rng } from "@reefkv/sim"
import type { Run } from "../../Run.ts"
import type { KvClient } from "../KvClient.ts"

/** The range of all keys of the generic runs: `[from, to)`. */
export const allKeys = { from: "g", to: "h" } as const

export class GrowingClient {
  busy = false
  /** Acknowledged puts and successful scans of all rounds. */
  puts = 0
  scans = 0
  private readonly run: Run
  private readonly id: number
  private readonly keys: { readonly min: number; readonly max: number }
  private readonly client: KvClient
  private readonly rng: Rng
  private round = 0
  private untilMs = 0
  /** True if a scan of this round has succeeded after the last required put. */
  private scanned = false
  /**
   * The keys written in this round, indexed by their number. True if the key must exist, and false if its put has an
   * unknown outcome.
   */
  private written: Array<boolean> = []

  /** `keys`: the client puts at least `min` keys per round, even if that takes longer, and at most `max`. */
  constructor(run: Run, id: number, keys: { readonly min: number; readonly max: number }) {
    this.run = run
    this.id = id
    this.keys = keys
    this.client = run.client(`g${id}`)
    this.rng = run.world.rng(`growing ${id}`)
  }

  /**
   * Starts a round. The round ends once `untilMs` has passed, the client has put enough keys, and a final scan has
   * succeeded.
   */
  begin(round: number, untilMs: number): void {
    this.round = round
    this.untilMs = untilMs
    this.written = []
    this.scanned = false
    this.busy = true
    this.pause()
  }

  /** Compares the pairs that have this client's prefix with the client's writes. Returns the first difference. */
  compare(pairs: ReadonlyArray<readonly [key: string, value: string]>): string | undefined {
    const found = pairs.filter(([key]) => key.startsWith(this.prefix))
    let at = 0
    for (const [n, certain] of this.written.entries()) {
      const [key, value] = found[at] ?? []
      if (key === this.keyOf(n)) {
        if (value !== this.valueOf(n)) return `${key} is "${value}" and should be "${this.valueOf(n)}"`
        this.written[n] = true
        at++
      } else if (certain)
        return `the acknowledged key ${this.keyOf(n)} is missing; the scan returned ${key ?? "no more keys"}`
    }
    return at === found.length ? undefined : `${found[at]![0]} was not written by this client, or is out of order`
  }

  /** Deletes all keys that this client may have written. */
  clear(): void {
    this.busy = true
    const next = (n: number): void => {
      if (n === this.written.length) {
        this.written = []
        this.busy = false
        return
      }
      // Retry until the delete is acknowledged. That is safe, because no other client writes this key.
      this.client.delete(this.keyOf(n), ({ type }) => next(type === "done" ? n + 1 : n))
    }
    this.run.world.after(0, this.run.cluster.clients, () => next(0))
  }

  private pause(): void {
    const { world, cluster, options } = this.run
    if (world.nowMs >= this.untilMs && this.scanned) {
      this.busy = false
      return
    }
    world.after(options.thinkMs * (0.2 + 1.6 * this.rng.double()), cluster.clients, () => this.act())
  }
  private act(): void {
    const n = this.written.length
    const over = this.run.world.nowMs >= this.untilMs
    const more = n === 0 || (this.hasEnough ? !over && this.rng.chance(0.6) : over || this.rng.chance(0.6))
    if (more && n < this.keys.max) this.put(n)
    else this.scan()
  }
  private put(n: number): void {
    this.client.put(
      this.keyOf(n),
      ({ type }) => {
        if (type === "done") {
          this.puts++
          this.written[n] = true
        } else if (type === "unknown") this.written[n] = false
        // Without an acknowledgement, sometimes put the same key again.
        if (type === "unknown" && this.run.world.nowMs < this.untilMs && this.rng.chance(0.5)) this.put(n)
        else this.pause()
      },
      this.valueOf(n)
    )
  }
  private scan(): void {
    this.client.scan(this.prefix, this.afterPrefix, (outcome) => {
      if (outcome.type === "scanned") {
        this.scans++
        if (this.hasEnough) this.scanned = true
        const difference = this.compare(outcome.pairs)
        if (difference !== undefined) this.run.world.fail(`client ${this.id} scans its prefix: ${difference}`)
      }
      this.pause()
    })
  }

  /** True if enough keys are acknowledged for this round, or no more can be put. */
  private get hasEnough(): boolean {
    return this.written.filter((certain) => certain).length >= this.keys.min || this.written.length >= this.keys.max
  }
  private get prefix(): string {
    return `${allKeys.from}${String(this.id).padStart(2, "0")}-`
  }
  /** The exclusive end of the prefix's range. The prefix ends in "-", and "." is the next character in ASCII. */
  private get afterPrefix(): string {
    return `${this.prefix.slice(0, -1)}.`
  }
  private keyOf(n: number): string {
    return `${this.prefix}${String(n).padStart(4, "0")}`
  }
  private valueOf(n: number): string {
    return `x ${this.round} ${this.id} ${n} y`.padEnd(20, ".")
  }
}
