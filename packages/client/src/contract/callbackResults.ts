/**
 * Detects a callback of the program that has returned without doing its work. An Effect or a generator only describes
 * the work, and a failed Exit reports that the work has failed. Treating either as a success would commit a transaction
 * without some of its writes, or delete a message that was not handled.
 *
 * The value comes from the program's own copy of Effect, which can be version 3 or 4. So it is recognized by the
 * property keys that all copies share: registered symbols in Effect 3, and strings in Effect 4.
 */
import { terminalLine } from "@reefkv/wire"
import { invalidArgument, KvError } from "./KvError.ts"

const effect3 = Symbol.for("effect/Effect")
const effect4 = "~effect/Effect"
const microExit3 = Symbol.for("effect/Micro/MicroExit")
const exit4 = "~effect/Exit"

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
  microExit3,
  exit4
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

/** The cause of a failed Exit: a list of reasons in Effect 4, a tree in Effect 3, and a single reason in its Micro. */
interface Cause {
  readonly _tag?: string
  readonly error?: unknown
  readonly defect?: unknown
  readonly reasons?: ReadonlyArray<Cause>
  readonly left?: Cause
  readonly right?: Cause
}

const isExit = (value: object): boolean => exit4 in value || microExit3 in value || (effect3 in value && isExit3(value))

const isFailedExit = (value: object): value is { readonly cause: Cause } =>
  "_tag" in value && value._tag === "Failure" && isExit(value)

/** Returns true for any result of an Effect constructor, including `Effect.succeed`, which creates an Exit. */
export const isEffect = (value: unknown): boolean =>
  typeof value === "object" && value !== null && (isLazyEffect(value) || isExit(value))

const reasonsOf = (cause: Cause | undefined): ReadonlyArray<Cause> =>
  cause === undefined ? [] : (cause.reasons ?? [cause, ...reasonsOf(cause.left), ...reasonsOf(cause.right)])

/**
 * Like `checkNotLazy`, and also throws the error of a failed Exit, as if the callback had thrown it. Use it wherever a
 * return counts as a success. `Effect.fail` creates such an Exit too.
 */
export const checkSucceeded = (what: string, result: unknown): void => {
  if (typeof result !== "object" || result === null) return
  checkNotLazy(what, result)
  if (!isFailedExit(result)) return
  const reasons = reasonsOf(result.cause)
  const failure = reasons.find(({ _tag }) => _tag === "Fail") ?? reasons.find(({ _tag }) => _tag === "Die")
  if (failure !== undefined) throw failure._tag === "Fail" ? failure.error : failure.defect
  const message = terminalLine(`${what} returned the Exit of an Effect that was interrupted`)
  throw new KvError({ reason: "closed", message, cause: result.cause })
}
