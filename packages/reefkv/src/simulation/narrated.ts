/**
 * Wraps a database, so that each call of the application appears in the story, and is an opportunity for faults. A call
 * is added to the story when it ends, with its result. Only the methods that run a function of the application get
 * special handling; all other methods are treated alike.
 */
import { checkSucceeded } from "@reefkv/client"
import {
  type Consumer,
  type Database,
  type Duration,
  defaultLease,
  type Job,
  KvError,
  type Messages,
  millisOf
} from "@reefkv/database"
import { Driver } from "./Driver.ts"
import { describeArguments, describeValue, errorName } from "./describeValue.ts"
import type { Incarnation, OpenBody, OpenCall } from "./Incarnation.ts"

type Method = (...args: ReadonlyArray<unknown>) => unknown

/** The object whose methods are called. */
interface Receiver {
  readonly incarnation: Incarnation
  /** What the story writes before the name of a method, such as `seats.` or `seats.list({ limit: 3 }).`. */
  readonly prefix: string
  /** Like `prefix`, but without the arguments. */
  readonly site: string
  readonly isInTransaction: boolean
  /** The messages of the queue, if the object gives access to one. */
  readonly messages?: Messages | undefined
}

/** Outside of a transaction, these methods end with a commit. */
const writes =
  /^(transaction|add|put|insert|update|upsert|patch|create|expire$|load|delete|clear|send|cancel|resend|discard|pause|resume|repeat|stopRepeating|compareAndSwap)/

export const narrated = (incarnation: Incarnation, db: Database): Database =>
  wrap(db, { incarnation, prefix: "db.", site: "db.", isInTransaction: false })

const wrap = <A extends object>(object: A, receiver: Receiver): A =>
  new Proxy(object, {
    get: (target, name) => {
      const value: unknown = Reflect.get(target, name)
      if (name === "raw" && isObject(value)) return wrap(value, { ...receiver, prefix: "db.raw.", site: "db.raw." })
      if (!isMethod(value) || name in Object.prototype) return value
      const method: Method = (...args) => Reflect.apply(value, target, args)
      if (name === Symbol.asyncIterator) return () => iterate(method() as AsyncIterator<unknown>, receiver)
      return typeof name === "symbol" ? method : (...args: Array<unknown>) => call(receiver, name, method, args)
    }
  })

const call = (receiver: Receiver, name: string, method: Method, args: ReadonlyArray<unknown>): unknown => {
  const { incarnation, isInTransaction } = receiver
  checkCaller(incarnation)
  if (name === "in")
    return access(receiver, method(...args) as object, args[0] as { name: string; messages?: Messages })
  if (name === "outside") return method(...args)
  if (name === "consume") return consume(receiver, method, args)
  const id = name === "send" ? (args[1] as { id?: unknown } | null | undefined)?.id : undefined
  if (typeof id === "string" && receiver.messages !== undefined)
    incarnation.surroundings.moments.onSend(incarnation, receiver.messages.name, id)
  const open: OpenCall = {
    site: `${receiver.site}${name}`,
    text: `${receiver.prefix}${name}(${describeArguments(args)})`,
    commits: !isInTransaction && writes.test(name),
    isInTransaction,
    body: undefined
  }
  const isTransaction = name === "transaction"
  const runsAgain = open.commits && (isTransaction || name === "update" || name === "upsert")
  incarnation.wantsConflict ||= runsAgain && incarnation.surroundings.moments.drawsConflict(incarnation, open.site)
  let result: unknown
  try {
    result = method(...withBodies(receiver, name, open, args))
  } catch (error) {
    incarnation.tell(`${open.text} throws ${errorName(error)}`, `${open.site} throws`)
    throw error
  }
  if (isPromise(result)) {
    const outcome = (value: unknown): string => {
      if (isTransaction) return value === undefined ? "commits" : `commits → ${describeValue(value)}`
      return value === undefined && (writes.test(name) || name === "lock") ? "is done" : `→ ${describeValue(value)}`
    }
    return settled(incarnation, open, result, outcome)
  }
  if (isObject(result) && (name === "snapshot" || Symbol.asyncIterator in result)) {
    return wrap(result, { ...receiver, prefix: `${open.text}.`, site: `${open.site}.` })
  }
  // Add synchronous writes to the story at once. The writes within `raw.transaction` return no promise.
  if (writes.test(name)) incarnation.tell(open.text, open.site)
  return result
}

/**
 * Wraps the table or queue that `in` has returned. The story writes `db.in(seats)` as `seats`, and `tx.in(seats)` as
 * `tx.seats`.
 */
const access = (
  receiver: Receiver,
  table: object,
  { messages, name }: { name: string; messages?: Messages }
): object => {
  const prefix = `${receiver.prefix === "db." ? "" : receiver.prefix}${name}.`
  return wrap(table, { ...receiver, prefix, site: `${receiver.site}${name}.`, messages })
}

/**
 * Tracks a call until it settles, and then adds it to the story. Returns a new promise, so that the runtime notices if
 * the application does not handle its rejection.
 */
const settled = async <A>(
  incarnation: Incarnation,
  open: OpenCall,
  result: Promise<A>,
  outcome: (value: A) => string
) => {
  const { moments } = incarnation.surroundings
  incarnation.calls.add(open)
  moments.onProgress(incarnation, open.site, open.commits ? "write" : "read")
  const end = (value: A): A => {
    incarnation.calls.delete(open)
    incarnation.tell(`${open.text} ${outcome(value)}`, open.site)
    return value
  }
  let value: A
  try {
    // Use `await`, because on Bun a `then` would hide that a transaction's function awaits the call.
    value = await result
  } catch (error) {
    incarnation.calls.delete(open)
    incarnation.tell(`${open.text} fails with ${errorName(error)}`, `${open.site} fails`)
    throw error
  }
  const delay = open.commits ? moments.delaysResult(incarnation, open) : undefined
  return delay === undefined ? end(value) : delay.then(() => end(value))
}

const iterate = (iterator: AsyncIterator<unknown>, receiver: Receiver): AsyncIterableIterator<unknown> => {
  const { incarnation, prefix, site } = receiver
  const wrapped: AsyncIterableIterator<unknown> = {
    next: () => {
      checkCaller(incarnation)
      const open: OpenCall = { site, text: prefix.slice(0, -1), commits: false, body: undefined }
      return settled(incarnation, open, iterator.next(), ({ done, value }) =>
        done === true ? "ends" : `yields ${describeValue(value)}`
      )
    },
    return: async (value) => (await iterator.return?.(value)) ?? { done: true, value },
    [Symbol.asyncIterator]: () => wrapped
  }
  return wrapped
}

/** The arguments of a call, with wrappers around the function of a transaction, an update or a lock. */
const withBodies = (receiver: Receiver, name: string, open: OpenCall, args: ReadonlyArray<unknown>) => {
  const { incarnation } = receiver
  const [first, second, last] = args
  if (name === "transaction" && isMethod(first)) {
    let runs = 0
    const body = (tx: { timestamp(): Promise<bigint> }) => {
      incarnation.tell(`${open.text} ${++runs === 1 ? "begins" : "runs its function again"}`)
      const inner = wrap(tx, { incarnation, prefix: "tx.", site: "tx.", isInTransaction: true })
      const running = { ...bodyIn(incarnation, open, undefined), timestamp: () => tx.timestamp() }
      bodyOfTransaction.set(inner, running)
      return runBody(incarnation, open, running, () => first(inner))
    }
    return [body, second]
  }
  // This does not match a list's `update`, whose function is the first argument and runs once for each row.
  if ((name === "update" || name === "upsert") && isMethod(second)) {
    let runs = 0
    const change = (value: unknown) => {
      if (++runs > 1) incarnation.tell(`${open.text} runs its function again`)
      return second(value)
    }
    return [first, change, ...args.slice(2)]
  }
  if (name === "lock" && isMethod(last)) {
    const body = (lease: { readonly token: bigint }) => {
      incarnation.tell(`${open.text} is held, with the token ${lease.token}`)
      // The lock has checked its options before it calls this function.
      const leaseMs = millisOf("ttl", (second as { ttl: Duration }).ttl)
      return runBody(incarnation, open, bodyIn(incarnation, open, leaseMs), () => last(lease))
    }
    return [first, second, body]
  }
  return args
}

const bodyOfTransaction = new WeakMap<object, OpenBody>()

const bodyIn = ({ calls, timers }: Incarnation, { text }: OpenCall, leaseMs: number | undefined): OpenBody => ({
  text,
  leaseMs,
  before: { calls: new Set(calls), timers: timers.count }
})

const runBody = async (incarnation: Incarnation, open: OpenCall, body: OpenBody, run: () => unknown) => {
  const { moments } = incarnation.surroundings
  const hasLease = body.leaseMs !== undefined
  incarnation.bodies.add(body)
  open.body = body
  if (hasLease) moments.onProgress(incarnation, `${open.site} begins`, "read")
  try {
    const result = await run()
    const delay = moments.delaysReturn(incarnation, open.site, body)
    if (delay !== undefined) await delay
    if (hasLease) moments.onWorkDone(incarnation, open.site)
    else moments.onCommitDue(incarnation, open.site)
    return result
  } finally {
    incarnation.bodies.delete(body)
    if (open.body === body) open.body = undefined
  }
}

const consume = (receiver: Receiver, method: Method, [handle, given]: ReadonlyArray<unknown>): Consumer => {
  const { incarnation, messages, prefix, site } = receiver
  const options = given as { lease?: Duration; signal?: AbortSignal; timeout?: Duration } | undefined
  const queue = messages?.name ?? ""
  const handleJob = async (job: Job<unknown>): Promise<void> => {
    const text = `${prefix.slice(0, -1)} job ${describeValue(job.value)}`
    incarnation.tell(`${text} begins, attempt ${job.attempt}`)
    const open: OpenCall = { site: `${site}job`, text, commits: false, body: undefined }
    const leaseMs = millisOf("lease", options?.lease ?? defaultLease)
    const timeoutMs = options?.timeout === undefined ? undefined : millisOf("timeout", options.timeout)
    const body = { ...bodyIn(incarnation, open, leaseMs), job: { queue, id: job.id, timeoutMs } }
    /** As in `Attempt`, the last call of `postpone` decides the outcome, even if the handler has not awaited it. */
    let postponing: Promise<void> | undefined
    const postpone: Job<unknown>["postpone"] = (...args) => {
      postponing = job.postpone(...args)
      return postponing
    }
    const done: Job<unknown>["done"] = (tx, ...surplus) => {
      postponing = undefined
      const transaction = bodyOfTransaction.get(tx)
      if (transaction !== undefined) transaction.ends = body
      return job.done(tx, ...surplus)
    }
    // Only the handler may read `job.signal`, because that read decides whether a return after a lost lease is a success.
    let signal: AbortSignal | undefined
    const observed = new Proxy(job, {
      get: (target, name) => {
        if (name === "signal") signal = target.signal
        return name === "done" ? done : name === "postpone" ? postpone : Reflect.get(target, name)
      }
    })
    const { host } = incarnation.owner
    const endMs = host.monotonicMs() + (timeoutMs ?? Infinity)
    await runBody(incarnation, open, body, async () => {
      checkSucceeded(`${queue}: the handler`, await (handle as Method)(observed))
      if (signal?.aborted || host.monotonicMs() >= endMs) return
      const succeed = () => incarnation.surroundings.jobs.onSuccess(incarnation.name, queue)
      if (postponing === undefined) succeed()
      else postponing.then(succeed, () => {})
    })
    incarnation.tell(`${text} returns`)
  }
  const consumer = method(isMethod(handle) ? handleJob : handle, given) as Consumer
  const forget = (): void => void incarnation.consumers.delete(consumer)
  // Ignore a `stop` from another process. That process can find this consumer in a module variable, which would be
  // empty in production.
  const stop = (): Promise<void> =>
    incarnation.surroundings.driver.isInStepOf(incarnation.local) ? consumer.stop().then(forget) : Promise.resolve()
  if (messages !== undefined && options?.signal?.aborted !== true) incarnation.consumers.set(consumer, messages)
  options?.signal?.addEventListener("abort", stop, { once: true })
  const stoppable = { stop, [Symbol.asyncDispose]: stop }
  incarnation.surroundings.globals.onHandle(stoppable)
  return stoppable
}

const checkCaller = ({ name, surroundings, local }: Incarnation): void => {
  const { driver } = surroundings
  if (driver.isInStepOf(local)) return
  const { active } = Driver
  if (active?.current === undefined) {
    throw new KvError({ reason: "closed", message: `simulate: the database of ${name} was used after its run` })
  }
  const whose = active !== driver ? "an earlier run" : active.current.name === name ? "its earlier start" : name
  const problem =
    `${active.current.name} has used the database of ${whose}. Each start of a process must use its own db. ` +
    "Do not keep it in a module's variable, and do not let one process call or wake the code of another"
  throw active.fail("not-simulated", problem)
}

const isObject = (value: unknown): value is object => typeof value === "object" && value !== null
const isMethod = (value: unknown): value is Method => typeof value === "function"
const isPromise = (value: unknown): value is Promise<unknown> => isObject(value) && "then" in value
