/**
 * Detects a call of `db` inside the function of a live query. A write would be repeated with each run, and could
 * trigger reruns forever. A read through `db` would not be recorded, so the result would silently become out of date.
 */
import type { AsyncLocalStorage } from "node:async_hooks"
import { isInsideTransaction } from "@reefkv/client"
import { errorIn } from "../errors/errors.ts"

export class QueryContext {
  private storage: AsyncLocalStorage<object> | undefined
  private readonly running = new Set<object>()

  /** Calls `query` in the context of `run`, which lasts until `leave`. */
  enter<A>(run: object, query: () => A): A {
    this.storage ??= new (process.getBuiltinModule("node:async_hooks").AsyncLocalStorage)<object>()
    this.running.add(run)
    return this.storage.run(run, query)
  }

  leave(run: object): void {
    this.running.delete(run)
  }

  /** Wraps `call` so that it first runs `checkOutside`. */
  outside<Args extends ReadonlyArray<unknown>, A>(name: string, call: (...args: Args) => A): (...args: Args) => A {
    return (...args) => {
      this.checkOutside(name)
      return call(...args)
    }
  }

  /** Throws if the caller is inside the function of a running query. */
  checkOutside(call: string): void {
    if (this.running.size === 0) return
    const run = this.storage?.getStore()
    // Allow calls inside a transaction. The function of an unrelated transaction can inherit the query's async context
    // from the fiber that retries the transaction.
    if (run === undefined || !this.running.has(run) || isInsideTransaction()) return
    throw errorIn(
      "live",
      `a query must not write, and must read only through its argument, but this query uses ${call}`
    )
  }
}
