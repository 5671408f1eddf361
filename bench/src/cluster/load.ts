/** The load of `bench cluster`: one kind of operation on random keys. */
import { keyOf, seededRandom, valuesOf } from "../process/seeded.ts"
import { closedLoop, type LoadResult } from "./closedLoop.ts"
import type { Done, OperationKind, Target } from "./Target.ts"
import { writeAll } from "./writeAll.ts"

interface LoadShape {
  readonly operation: OperationKind
  /** Number of keys in all running operations; a batch counts each of its keys. */
  readonly concurrency: number
  readonly batchSize: number
  readonly seconds: number
}

export interface LoadOptions {
  readonly keys: number
  readonly valueBytes: number
  readonly seed: number
}

export const isBatch = (operation: OperationKind): boolean => operation === "batchPut" || operation === "batchGet"

const fillCallers = 4

export class Load {
  readonly target: Target
  private readonly keys: ReadonlyArray<Uint8Array>
  private readonly random: () => number
  private readonly value: () => Uint8Array

  constructor(target: Target, { keys, seed, valueBytes }: LoadOptions) {
    this.target = target
    this.random = seededRandom(seed)
    this.keys = Array.from({ length: keys }, (_, i) => keyOf(i))
    this.value = valuesOf(this.random, valueBytes)
  }

  /** Writes every key once, so that each read finds a value. */
  fill(batchSize: number): Promise<void> {
    const { keys, value } = this
    return writeAll(this.target, { keys: keys.length, batchSize, callers: fillCallers, keyAt: (i) => keys[i]!, value })
  }

  run(shape: LoadShape): Promise<LoadResult> {
    const keysPerCall = isBatch(shape.operation) ? shape.batchSize : 1
    const callers = Math.max(1, Math.floor(shape.concurrency / keysPerCall))
    return closedLoop(this.target.pids, { callers, keysPerCall, seconds: shape.seconds }, (done) =>
      this.issue(shape.operation, keysPerCall, done)
    )
  }

  private issue(operation: OperationKind, batchSize: number, done: Done): void {
    switch (operation) {
      case "put":
        this.target.put(this.key(), this.value(), done)
        return
      case "get":
        this.target.get(this.key(), done)
        return
      case "batchPut": {
        const keys = this.distinctKeys(batchSize)
        this.target.batchPut(
          keys,
          keys.map(() => this.value()),
          done
        )
        return
      }
      case "batchGet":
        this.target.batchGet(this.distinctKeys(batchSize), done)
    }
  }

  private key(): Uint8Array {
    return this.keys[Math.floor(this.random() * this.keys.length)]!
  }
  /** Distinct keys, because etcd rejects a transaction that writes a key twice. */
  private distinctKeys(count: number): Array<Uint8Array> {
    const chosen = new Set<Uint8Array>()
    while (chosen.size < count) chosen.add(this.key())
    return [...chosen]
  }
}
