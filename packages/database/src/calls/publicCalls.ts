/**
 * The one wrapper around the methods that a program calls: those of `db`, `tx`, snapshots, tables, lists and queues.
 * Each call takes three steps:
 *
 * 1. Surplus arguments are refused. The limit is the method's `length`, so a method must declare all of its parameters,
 *    without default values.
 * 2. The method runs, and is timed if the database has the option `slowMs`. Inside a transaction's function, a method
 *    of `db` follows the rules of ProgramRuns.ts, and a method of `tx` gets the items of an iterator in each run.
 * 3. Its promise passes through `withCaller`, which adds the program's frames to an error. If the method returns a
 *    list, the list's methods are wrapped in turn.
 *
 * A wrapped method needs no `this`, so it works as a callback and when it is destructured.
 */
import { type AwaitedCalls, checkSurplus, type Replays } from "@reefkv/client"
import { withCaller } from "./callerStack.ts"
import type { ProgramRuns } from "./ProgramRuns.ts"
import type { SlowCalls } from "./SlowCalls.ts"

/** What the calls of one object have in common. */
export interface CallScope {
  /** True in a transaction or a live query. Their calls share the error of the whole run, so it is not copied. */
  readonly isInRun?: boolean
  /** Tracks whether the program awaits the calls of its transaction. */
  readonly awaited?: AwaitedCalls | undefined
  readonly timing?: Timing | undefined
  /** Set for the objects of `tx`. */
  readonly replays?: Replays | undefined
  /** Set for the objects of `db`. `owner` precedes the method in the name of a call, as in `orders.put`. */
  readonly direct?: { readonly runs: ProgramRuns; readonly owner: string }
  /** True for raw keys, whose methods check their own arguments. */
  readonly isRaw?: boolean
}

/** The event `slow-call` names `collection`, and the method after `prefix`, as in `by.toArray`. */
interface Timing {
  readonly slowCalls: SlowCalls
  readonly collection: string
  readonly prefix: string
}

/** Returns the scope for calls that are made outside a transaction. */
export const directScope = (slowCalls: SlowCalls | undefined, collection: string, prefix = ""): CallScope => ({
  timing: slowCalls && { slowCalls, collection, prefix }
})

/** The methods that return a list, a loop or another object. They throw a refusal, and all others reject with it. */
const synchronous: ReadonlySet<string> = new Set([
  ...["in", "snapshot", "live", "counters"],
  ...["list", "find", "by", "byAny", "listBy", "watch"],
  ...["consume", "dead", "delayed", "running", "waiting"]
])

/** The methods that run as long as the program wants, or report their own progress. */
const untimed: ReadonlySet<string> = new Set(["consume", "live", "load", "lock", "watch"])

/** The methods that run a function of the program. Its error must be passed on without being copied. */
const runsCallback: ReadonlySet<string> = new Set(["lock", "transaction"])

/** What the refusal of a TTL recommends, for the writes that take no options. */
const ttlAdvice: Readonly<Record<string, string>> = {
  update: "To change a TTL, use expire or upsert",
  patch: "To change a TTL, use expire"
}

/** The position of the argument that can be an iterator, for the methods of `tx` that have one. */
const iterablePositions: Readonly<Record<string, number>> = {
  byAny: 1,
  createMany: 0,
  deleteMany: 0,
  getMany: 0,
  insertMany: 0,
  putMany: 0
}

type Body = (...args: ReadonlyArray<unknown>) => unknown

interface Method {
  readonly name: string
  readonly body: Body
  readonly argumentsMax: number
  readonly iterableAt: number | undefined
}

const wrap =
  (target: object, method: Method, scope: CallScope): Body =>
  (...args) => {
    const { direct, replays } = scope
    const caller = direct?.runs.calling
    // Use a bound function, because a closure would make every call allocate its variables.
    if (direct !== undefined && caller !== undefined)
      return direct.runs.callIn(
        caller,
        `${direct.owner}.${method.name}`,
        call.bind(undefined, target, method, args, scope)
      )
    const { iterableAt: at } = method
    const mayReplay = replays !== undefined && at !== undefined && at < args.length
    return call(target, method, mayReplay ? args.with(at, replays.of(args[at])) : args, scope)
  }

const call = (target: object, method: Method, args: ReadonlyArray<unknown>, scope: CallScope): unknown => {
  const { name } = method
  const result = refusalOf(method, args) ?? run(target, method, args, scope)
  if (result instanceof Promise) return withCaller(result, scope.isInRun ?? runsCallback.has(name), scope.awaited)
  return isList(result) ? wrapMethods(result, scopeOfList(scope, name), listWrites) : result
}

const refusalOf = ({ argumentsMax, name }: Method, args: ReadonlyArray<unknown>): Promise<never> | undefined => {
  if (args.length <= argumentsMax) return undefined
  try {
    checkSurplus(name, args.slice(0, argumentsMax), args.slice(argumentsMax), ttlAdvice[name])
    return undefined
  } catch (error) {
    if (synchronous.has(name)) throw error
    return Promise.reject(error)
  }
}

const run = (target: object, { body, name }: Method, args: ReadonlyArray<unknown>, { timing }: CallScope): unknown => {
  if (timing === undefined || untimed.has(name)) return Reflect.apply(body, target, args)
  // `db.transaction` times itself, because it reports the collections that it has used.
  if (name === "transaction" && timing.collection === "db") return Reflect.apply(body, target, args)
  return timing.slowCalls.time(timing.collection, timing.prefix + name, () => Reflect.apply(body, target, args))
}

const isList = (result: unknown): result is object =>
  typeof result === "object" && result !== null && "toArray" in result

/** The writes of a list check their own arguments, because a second argument can be options or an index from `map`. */
const listWrites = ["delete", "patch", "update"]

const scopeOfList = (scope: CallScope, name: string): CallScope => {
  const { timing } = scope
  return timing === undefined ? scope : { ...scope, timing: { ...timing, prefix: `${timing.prefix}${name}.` } }
}

const methodOf = (name: string, body: Body, takesAny: boolean): Method => ({
  name,
  body,
  argumentsMax: takesAny ? Number.POSITIVE_INFINITY : body.length,
  iterableAt: iterablePositions[name]
})

/** Wraps the methods of a plain object in place. The methods named in `variadic` take any number of arguments. */
export const wrapMethods = <A extends object>(calls: A, scope: CallScope, variadic: ReadonlyArray<string> = []): A => {
  // Cast so that plain assignments can be used, because `Reflect.set` would take several times as long.
  const members = calls as Record<string, unknown>
  for (const name of Object.keys(members)) {
    // Skip a list's `cursor`, because reading it would run its getter.
    const body = name === "cursor" ? undefined : members[name]
    if (typeof body !== "function") continue
    members[name] = wrap(calls, methodOf(name, body as Body, scope.isRaw === true || variadic.includes(name)), scope)
  }
  return calls
}

/**
 * Returns a function that turns an instance of the class into a plain object with its wrapped methods, including the
 * inherited ones. It is faster than `wrapMethods`, which matters for the objects that each transaction creates.
 */
export const wrapperOfClass = (type: { readonly prototype: object }, variadic: ReadonlyArray<string> = []) => {
  const methods = methodNamesOf(type.prototype).map((name) =>
    methodOf(name, Reflect.get(type.prototype, name), variadic.includes(name))
  )
  // V8 fills a copy of a finished object much faster than it adds properties one by one.
  const blank = Object.fromEntries(methods.map(({ name }): [string, unknown] => [name, undefined]))
  return <A extends object>(instance: A, scope: CallScope): A => {
    const calls = { ...blank }
    for (const method of methods) calls[method.name] = wrap(instance, method, scope)
    return calls as A
  }
}

const methodNamesOf = (prototype: object): ReadonlyArray<string> => {
  if (prototype === Object.prototype) return []
  const own = Object.getOwnPropertyNames(prototype).filter((name) => name !== "constructor")
  return [...new Set([...methodNamesOf(Object.getPrototypeOf(prototype)), ...own])]
}
