/**
 * Orders the queue calls of one transaction that read rows and then change them: `send` with an id, `cancel`,
 * `job.again`, `job.done` and `job.postpone`. Started together, they give the result of the same calls in their order.
 *
 * There are two sequences, so that a schema can itself call a queue without a deadlock:
 *
 * - The program's calls wait *in line*. A `send` keeps its place while the schema checks its value. A schema's call
 *   skips the line, because an earlier call in the line may be waiting for that schema.
 * - All calls change their rows *alone*. That step runs no code of the program, and waits for no write of a collection
 *   (see `forQueueRows`), so it always ends.
 *
 * The cost is a few promises for each call. A `send` without an id changes only its own rows, and waits for neither.
 */
import { makeSequence, type Sequence } from "../background/sequence.ts"
import type { CallOrder } from "../calls/CallOrder.ts"

const sequences = new WeakMap<CallOrder, { readonly line: Sequence; readonly alone: Sequence }>()

const sequencesOf = (calls: CallOrder) => {
  const known = sequences.get(calls) ?? { line: makeSequence(), alone: makeSequence() }
  sequences.set(calls, known)
  return known
}

/** Runs `call` after the transaction's earlier queue calls. The commit waits for it. */
export const inLine = <A>(calls: CallOrder, call: () => Promise<A>): Promise<A> =>
  calls.track(calls.isInSchema ? call : () => sequencesOf(calls).line(call))

/** Runs `change` while no other queue call of the transaction changes rows. Without `calls`, runs it at once. */
export const alone = <A>(calls: CallOrder | undefined, change: () => Promise<A>): Promise<A> =>
  calls === undefined ? change() : sequencesOf(calls).alone(change)
