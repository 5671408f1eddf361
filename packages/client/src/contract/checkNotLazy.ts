/**
 * Detects a callback of the program that returns an Effect or a generator, and so has only described its work without
 * running it. Treating that as a success would commit a transaction without its writes, or delete a message that was
 * not handled.
 *
 * The value comes from the program's own copy of Effect, which can be version 3 or 4. So it is recognized by the
 * property keys that all copies share: registered symbols in Effect 3, and strings in Effect 4.
 */
import { terminalLine } from "@reefkv/wire"
import { invalidArgument } from "./KvError.ts"

const effect3 = Symbol.for("effect/Effect")
const effect4 = "~effect/Effect"

/**
 * The property keys that mark Effect's results, running work and shared state. Such values count as Effects because
 * they can be yielded, but they are not unexecuted work.
 */
const keysOfValues: ReadonlyArray<PropertyKey> = [
  ...[
    "effect/Config",
    "effect/Context/Tag",
    "effect/Deferred",
    "effect/Either",
    "effect/Fiber",
    "effect/FiberRef",
    "effect/Mailbox/ReadonlyMailbox",
    "effect/ManagedRuntime",
    "effect/Micro/MicroExit",
    "effect/Option",
    "effect/Pool",
    "effect/QueueDequeue",
    "effect/Readable",
    "effect/Resource",
    "effect/ScopedRef",
    "@effect/platform/HttpServerResponse"
  ].map((name) => Symbol.for(name)),
  // A latch of Effect 3 has no symbol, so it is recognized by this method.
  "whenOpen",
  "~effect/Config",
  "~effect/Context/Service",
  "~effect/Exit"
]

/** Recognizes an Exit of Effect 3, which has no symbol of its own. */
const isExit3 = (value: object): boolean => "_op" in value && (value._op === "Success" || value._op === "Failure")

/** Recognizes an Error. `instanceof` alone misses errors from another realm, as under jest. */
const isError = (value: object): boolean =>
  value instanceof Error || Object.prototype.toString.call(value) === "[object Error]"

const isLazyEffect = (value: object): boolean =>
  (effect4 in value || effect3 in value) &&
  !(isError(value) || isExit3(value) || keysOfValues.some((key) => key in value))

const isGenerator = (value: object): boolean => {
  const tag = Symbol.toStringTag in value ? value[Symbol.toStringTag] : undefined
  return tag === "Generator" || tag === "AsyncGenerator"
}

/**
 * Throws if `result`, the awaited return value of a program's callback, is an unexecuted Effect or generator. `what`
 * names the callback, as in "transaction: the function".
 */
export const checkNotLazy = (what: string, result: unknown): void => {
  if (typeof result !== "object" || result === null) return
  const problem = isLazyEffect(result)
    ? "an Effect without running it. Run it with Effect.runPromise, and return that promise"
    : isGenerator(result)
      ? "a generator without running it. Use an async function instead of function*, or iterate over the generator before you return"
      : undefined
  if (problem !== undefined) throw invalidArgument(terminalLine(`${what} returned ${problem}`))
}
