/**
 * Orders the queue calls of one transaction that read rows and then change them: `send` with an id, `cancel`,
 * `job.again`, `job.done` and `job.postpone`. Started together, they give the result of the same calls in their order.
 *
 * There are two sequences, so that a schema can itself call a queue without a deadlock:
 *
 * - Calls wait *in line*. A `send` keeps its place while the schema checks its value, and that check may be waiting for
 *   another schema. So while a check is open, a schema's call waits only for the earlier calls of the same schema.
 * - All calls change their rows *alone*. That step runs no code of the program, and waits for no write of a collection
 *   (see `forQueueRows`), so it always ends.
 *
 * The cost is a few promises for each call. A `send` without an id changes only its own rows, and waits for neither.
 */
import { makeSequence, type Sequence } from "../../background/sequence.ts"
import type { CallOrder } from "../../calls/CallOrder.ts"

interface Order {
  /** Resolves when all calls in the line have ended. */
  line: Promise<void>
  /** How many sends in the line have an open check. */
  checks: number
  readonly alone: Sequence
}

const resolved: Promise<void> = Promise.resolve()
const ignore = (): void => {}
const orders = new WeakMap<CallOrder, Order>()
/** The end of the last call that each run of a schema has made. */
const lastCalls = new WeakMap<object, Promise<void>>()

const orderOf = (calls: CallOrder): Order => {
  const order = orders.get(calls) ?? { line: resolved, checks: 0, alone: makeSequence() }
  orders.set(calls, order)
  return order
}

/** Runs `call` after the transaction's earlier queue calls. The commit waits for it. */
export const inLine = <A>(calls: CallOrder, call: () => Promise<A>): Promise<A> => {
  const order = orderOf(calls)
  const schema = calls.callingSchema
  const earlier = schema === undefined || order.checks === 0 ? order.line : (lastCalls.get(schema) ?? resolved)
  const result = earlier.then(call)
  // The caller gets the rejection. Later calls only wait for the end.
  const ended = result.then(ignore, ignore)
  order.line = earlier === order.line ? ended : order.line.then(() => ended)
  if (schema !== undefined) lastCalls.set(schema, ended)
  return calls.track(() => result)
}

/** Records that the `send` which has just joined the line waits for `check`, the run of its schema. */
export const noteCheck = (calls: CallOrder, check: Promise<unknown>): void => {
  const order = orderOf(calls)
  const end = (): void => void order.checks--
  order.checks++
  check.then(end, end)
}

/** Runs `change` while no other queue call of the transaction changes rows. Without `calls`, runs it at once. */
export const alone = <A>(calls: CallOrder | undefined, change: () => Promise<A>): Promise<A> =>
  calls === undefined ? change() : orderOf(calls).alone(change)
