/**
 * Watches the requests and replies of single writes. It counts turns, waits and spare timestamps, and checks that no
 * timestamp starts two transactions. A store would take the second one for a repetition of the first.
 */
import type { Frame, Host } from "@reefkv/sim"
import { decode, equalBytes, kvrpcpb, mapKey } from "@reefkv/wire"
import type { Run } from "../../Run.ts"

/** What all prewrites of one transaction have in common. */
interface Writer {
  readonly host: Host
  readonly primary: string
  readonly values: Map<string, Uint8Array>
}

export class WriteWatch {
  /** `waits` counts the turns that began after a wait, and `spares` the transactions that have started at a spare. */
  readonly counts = { turns: 0, waits: 0, spares: 0 }
  private readonly run: Run
  private readonly writers = new Map<bigint, Writer>()
  /** The client to which a store has sent each spare. */
  private readonly spares = new Map<bigint, Host>()

  constructor(run: Run) {
    this.run = run
  }

  onFrame({ answer, from, label, request, to }: Frame): void {
    if (request !== undefined && label.endsWith("/KvPrewrite")) {
      this.onPrewrite(from, decode(kvrpcpb.PrewriteRequest, request))
    } else if (answer !== undefined) {
      if (label.endsWith("/KvRead answer")) this.onRead(decode(kvrpcpb.ReadResponse, answer))
      if (label.endsWith("/KvPrewrite answer")) this.onSpare(to, decode(kvrpcpb.PrewriteResponse, answer).spareTs)
    }
  }

  private onRead({ hasTurn, waitedMs }: kvrpcpb.ReadResponse): void {
    if (hasTurn) this.counts.turns++
    if (hasTurn && waitedMs > 0) this.counts.waits++
  }

  private onSpare(client: Host, ts: bigint): void {
    if (ts === 0n) return
    if (this.spares.has(ts) || this.writers.has(ts)) this.run.world.fail(`the spare timestamp ${ts} is not new`)
    this.spares.set(ts, client)
  }

  private onPrewrite(host: Host, { mutations, primaryLock, startVersion }: kvrpcpb.PrewriteRequest): void {
    const primary = mapKey(primaryLock)
    if (!this.writers.has(startVersion)) {
      this.writers.set(startVersion, { host: this.spares.get(startVersion) ?? host, primary, values: new Map() })
      if (this.spares.has(startVersion)) this.counts.spares++
    }
    const first = this.writers.get(startVersion) as Writer
    const hasSameValues = mutations.every(({ key, value }) =>
      equalBytes(first.values.getOrInsert(mapKey(key), value), value)
    )
    if (first.host !== host || first.primary !== primary || !hasSameValues) {
      this.run.world.fail(`${host.name} starts a second transaction at the timestamp ${startVersion}`)
    }
  }
}
