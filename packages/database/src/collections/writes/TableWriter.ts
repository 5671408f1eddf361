/**
 * Runs the writes of one table. Every write takes the same steps:
 *
 * 1. `access.inOrder` waits for the earlier writes of the same keys.
 * 2. `transact` waits until the collection's shape is stored, and runs the write's body in a transaction.
 *
 * `retried` repeats a write that has found a unique index unfilled. Any other write passes through it unchanged.
 *
 * The steps avoid `await`. A suspended async function takes over 500 bytes, and a burst of writes would hold one for
 * each waiting call.
 */
import type { Claim, StoreTransaction, WritePermit } from "@reefkv/client"
import { metered } from "../../calls/CallMeter.ts"
import { CollectionError, type CollectionErrorDetails } from "../../errors/errors.ts"
import { sharedRowsOf } from "../../format/layout.ts"
import { isUnchecked } from "../../schemas/structure/parts.ts"
import { encoded, inTime } from "../../schemas/validation/validated.ts"
import { checkKeyFields } from "../definitions/keyFields.ts"
import { explainIndexError } from "../rows/explainIndexError.ts"
import type { AnyCollection } from "../shapes/shapes.ts"
import { withGroupCommit } from "./groupCommit.ts"
import type { Body, InSteps, RowWriter } from "./RowWriter.ts"
import type { WriteAccess } from "./WriteAccess.ts"

/** The public members are arrow functions, because the functions in `writes` destructure a writer. */
export class TableWriter implements RowWriter {
  readonly access: WriteAccess
  readonly definition: AnyCollection
  readonly rows: Uint8Array
  readonly isOwn: boolean

  constructor(access: WriteAccess, definition: AnyCollection) {
    this.access = access
    this.definition = definition
    this.rows = sharedRowsOf(definition.name)
    this.isOwn = access.kind === "direct"
  }

  readonly encode = (value: unknown, details: CollectionErrorDetails): Uint8Array => {
    const { access, definition } = this
    if (definition.keyFields !== undefined) checkKeyFields(definition.keyFields, value, details)
    access.shapes.onValue(definition, value)
    if (value !== undefined) return encoded(value, details, definition.limits)
    throw new CollectionError("invalid-value", "undefined cannot be stored; use delete", details)
  }

  readonly withSchema = <A>(work: () => A): A => {
    const { access, definition } = this
    return access.kind === "direct" || isUnchecked(definition.schema) ? work() : access.calls.asPart(work)
  }

  readonly wait = <A>(checking: Promise<A>, count = 1): Promise<A> => {
    if (!this.isOwn) return checking
    const transaction = (body: () => Promise<A>) =>
      this.access.write((txn) => {
        txn.allowTimeFor(count, 0)
        return body()
      })
    return inTime(transaction, checking)
  }

  readonly write = <A>(claim: Claim, body: Body<A>): Promise<A> => {
    const { access, definition } = this
    // Prepare the shape before queueing. The first writes then share one attempt to store the shape, and fail together
    // if the cluster is down.
    const preparing = access.shapes.beforeWrite(definition)
    preparing?.catch(reportedLater)
    // New serial ids claim a range of keys. Such a write leaves the queue to wait, or it would hold up all those keys.
    if (typeof claim === "object" && "start" in claim)
      return this.retried(() =>
        access.inOrder(definition.name, claim, (permit) => this.transact(permit, body, preparing))
      )
    return access.inOrder(definition.name, claim, (permit) =>
      this.retried(() => this.transact(permit, body, preparing))
    )
  }

  readonly update = <A>(packed: Uint8Array, body: Body<A>): Promise<A> => {
    const { access, definition } = this
    if (definition.groupCommit !== true || access.kind === "transaction") return this.write(packed, body)
    const start = withGroupCommit(access.writes, definition, packed, body, (permit, all) =>
      this.retried(() => this.transact(permit, all))
    )
    return access.inOrder(definition.name, packed, start)
  }

  readonly writeChecked = <A>(claim: Claim, checking: Promise<Body<A>>): Promise<A> => {
    checking.catch(reportedLater)
    return this.access.inOrder(this.definition.name, claim, (permit) => {
      permit.begin()
      return checking.then((body) => this.retried(() => this.transact(permit, body)))
    })
  }

  /** Runs a write of several transactions at one position in the write queue. */
  readonly inSteps: InSteps = (claim, work) =>
    this.access.inOrder(this.definition.name, claim, (permit) =>
      work((body, isIsolated) => this.retried(() => this.transact(permit, body, undefined, isIsolated)))
    )

  /**
   * Repeats a write that has to wait until a unique index is filled. A write in a transaction of the program does not
   * wait by itself, because the whole transaction is retried.
   */
  private retried<A>(run: () => Promise<A>): Promise<A> {
    const { unfilled } = this.access.shapes
    return this.isOwn && unfilled && this.definition.unique.length > 0 ? unfilled.retried(run) : run()
  }

  /** `preparing` resolves when the collection's shape is stored. It is undefined if there is nothing to wait for. */
  private transact<A>(
    permit: WritePermit,
    body: Body<A>,
    preparing: Promise<unknown> | undefined = this.access.shapes.beforeWrite(this.definition),
    isIsolated?: boolean
  ): Promise<A> {
    const { access, definition } = this
    const { shapes } = access
    const run = async (txn: StoreTransaction): Promise<A> => {
      permit.begin()
      const found = shapes.forWriteNow(definition) ?? (await shapes.forWrite(definition))
      const shape = (found.unfilled && shapes.unfilled?.guarded(definition, found, txn)) ?? found
      txn.limitCommit(shape.limit)
      try {
        return await this.withSchema(() => body(txn, shape))
      } catch (error) {
        throw explainIndexError(error, definition)
      }
    }
    const start = () => access.write(metered(permit, run), isIsolated)
    // The program's callback must never run synchronously within the call. In a transaction, `access.write` already
    // ensures that.
    return preparing === undefined && !this.isOwn ? start() : Promise.resolve(preparing).then(start)
  }
}

/**
 * An empty rejection handler. The write awaits the promise only when its turn in the queue comes, and until then a
 * rejection must not count as unhandled.
 */
const reportedLater = (): void => {}
