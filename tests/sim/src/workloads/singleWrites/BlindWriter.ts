/**
 * A caller that overwrites a few keys without reading them, and sometimes reads one. A list cannot record such a write,
 * so these keys are checked for linearizability.
 */
import type { Rng } from "@reefkv/sim"
import { Result } from "effect"
import type { Run } from "../../Run.ts"
import type { Acting } from "../load.ts"
import { textOfValue } from "../scenarios/transactions/transacting.ts"
import type { TxnProcess } from "../TxnProcess.ts"
import { put } from "./calls.ts"

const keys = ["register/a", "register/b"]
/** Share of operations that read. */
const reads = 0.4

export class BlindWriter implements Acting {
  isIdle = true
  private readonly run: Run
  private readonly name: string
  private readonly process: TxnProcess
  private readonly rng: Rng
  private writes = 0

  /** Callers that share a process also share its spare timestamps. */
  constructor(run: Run, name: string, process: TxnProcess) {
    this.run = run
    this.name = name
    this.process = process
    this.rng = run.world.rng(`blind ${name}`)
  }

  act(next: () => void): void {
    const done = (): void => {
      this.isIdle = true
      next()
    }
    const key = this.rng.pick(keys)
    this.isIdle = false
    if (this.rng.chance(reads)) this.get(key, done)
    else this.put(key, done)
  }

  private get(key: string, done: () => void): void {
    const { history } = this.run.cluster
    const called = history.now()
    this.process.run(
      "a read",
      (client) => client.snapshot().get(key),
      (result) => {
        if (Result.isSuccess(result)) {
          const found = result.success && textOfValue(result.success)
          history.add(key, { client: this.name, called, returned: history.now(), operation: { type: "get", found } })
        }
        done()
      }
    )
  }

  /** A write that has definitely failed is not recorded, so no read may return its value. */
  private put(key: string, done: () => void): void {
    const { cluster, world } = this.run
    const { history } = cluster
    const [called, value] = [history.now(), `${this.name} ${++this.writes}`]
    const record = (returned: number): void =>
      history.add(key, { client: this.name, called, returned, operation: { type: "put", value } })
    this.process.run("a blind write", put(key, value), (result) => {
      if (Result.isSuccess(result)) record(history.now())
      else {
        const { code, message, reason } = result.failure
        world.log(`${this.name}: ${message}`)
        if (reason === "undetermined") record(Number.POSITIVE_INFINITY)
        if (reason === "refused" && code !== "history-collected") world.fail(`${this.name} is refused: ${message}`)
      }
      done()
    })
  }
}
