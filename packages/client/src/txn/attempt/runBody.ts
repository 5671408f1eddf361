/**
 * Runs the function of a transaction until it ends or the transaction is abandoned. The function runs in a context that
 * identifies its transaction, so that a nested transaction can find the outer one (Nesting.ts).
 */
import { Context, Effect, Exit, Fiber } from "effect"
import { checkSucceeded } from "../../contract/callbackResults.ts"
import type { KvError } from "../../contract/KvError.ts"
import type { OpenTransaction } from "./OpenTransaction.ts"
import type { Transaction } from "./Transaction.ts"

// ---- functions that return a promise

/** Wraps an error that a transaction's function threw, to distinguish it from the client's own errors. */
export class Thrown {
  readonly error: unknown
  constructor(error: unknown) {
    this.error = error
  }
}

export const unwrapped = (error: unknown): unknown => (error instanceof Thrown ? error.error : error)

/** Node's `async_hooks` module, which is undefined in a browser. */
const hooks = globalThis.process?.getBuiltinModule?.("node:async_hooks")
const context = hooks && new hooks.AsyncLocalStorage<OpenTransaction | undefined>()
let bodiesInContext = 0

/** Returns the transaction from whose running function the current call was made, if any. */
export const callingTransaction = (): OpenTransaction | undefined => {
  const txn = bodiesInContext === 0 ? undefined : context?.getStore()
  return txn?.isOpen === true ? txn : undefined
}

/** True for calls that the running function of a transaction makes, directly or through other functions. */
export const isInsideTransaction = (): boolean => callingTransaction() !== undefined

/**
 * Runs the library's own work outside the context of the transaction whose function happened to trigger it. Otherwise
 * the work's writes would count as nested writes of that function through `db`, and could be refused (Nesting.ts).
 */
export const outsideTransaction = <A>(work: () => A): A =>
  context !== undefined && isInsideTransaction() ? context.run(undefined, work) : work()

/**
 * Runs a transaction function that may return a promise. The result never rejects. Whatever the function does after the
 * transaction was abandoned is ignored.
 */
export const runAsyncBody = <A>(
  txn: OpenTransaction,
  body: (txn: Transaction) => A | Promise<A>,
  hasContext: boolean
): Promise<Exit.Exit<A, Thrown | KvError>> =>
  new Promise((resolve) => {
    const storage = hasContext ? context : undefined
    let hasEnded = false
    const end = (exit: Exit.Exit<A, Thrown | KvError>): void => {
      if (hasEnded) return
      hasEnded = true
      txn.end()
      if (storage !== undefined) bodiesInContext--
      resolve(exit)
    }
    const onThrown = (error: unknown): void => end(Exit.fail(new Thrown(error)))
    const onReturned = (value: A): void => {
      try {
        checkSucceeded("transaction: the function", value)
        end(Exit.succeed(value))
      } catch (error) {
        onThrown(error)
      }
    }
    if (storage !== undefined) bodiesInContext++
    txn.begin((error) => end(Exit.fail(error)))
    if (hasEnded) return
    try {
      const result = storage === undefined ? body(txn) : storage.run(txn, body, txn)
      Promise.resolve(result).then(onReturned, onThrown)
    } catch (error) {
      onThrown(error)
    }
  })

// ---- functions that return an Effect

/** The Effect counterpart of `callingTransaction`. Unlike that function, it can yield a transaction that has ended. */
export const CallingTransaction = Context.Reference<OpenTransaction | undefined>("@reefkv/client/CallingTransaction", {
  defaultValue: () => undefined
})

/**
 * Runs a transaction function that returns an Effect, and interrupts it if the transaction is abandoned. The function
 * gets its own fiber, so that the call need not wait for an uninterruptible section.
 */
export const runEffectBody = <A, E, R>(
  txn: OpenTransaction,
  body: (txn: Transaction) => Effect.Effect<A, E, R>
): Effect.Effect<A, E | KvError, R> =>
  Effect.contextWith((services: Context.Context<R>) =>
    Effect.callback<A, E | KvError>((resume) => {
      let fiber: Fiber.Fiber<A, E> | undefined
      txn.begin((error) => {
        fiber?.interruptUnsafe()
        resume(Effect.fail(error))
      })
      if (!txn.isOpen) return
      const started = Effect.runForkWith(Context.add(services, CallingTransaction, txn))(
        Effect.suspend(() => body(txn))
      )
      // A body that never yields can pass its deadline, and be abandoned, before `fiber` is set.
      if (txn.abandoned !== undefined) return started.interruptUnsafe()
      fiber = started
      started.addObserver((exit) => {
        if (txn.abandoned === undefined) resume(exit)
      })
      return Fiber.interrupt(started)
    })
  )
