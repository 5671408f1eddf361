/**
 * Orders the writes of one table, and gives each one its transaction. `write` and `transact` are the common way. The
 * other methods are variants of `write`.
 *
 * The methods avoid `await`. A suspended async function takes over 500 bytes, and a burst of writes would hold one for
 * each waiting call.
 */
import type { Claim, Start, StoreTransaction, WritePermit } from "@reefkv/client"
import { metered } from "../../calls/CallMeter.ts"
import { explainIndexError } from "../rows/explainIndexError.ts"
import type { UniqueGuard } from "../shapes/shapes.ts"
import type { Body, Step, UpdateBody } from "./Body.ts"
import { withGroupCommit } from "./groupCommit.ts"
import { RowEncoder } from "./RowEncoder.ts"
import type { RowClaim } from "./WriteAccess.ts"

export class TableWriter extends RowEncoder {
  /** True if each write has its own transaction, and false in a transaction of the program. */
  readonly isDirect = this.access.kind === "direct"
  /**
   * Repeats a write that has to wait until a unique index is filled. Undefined without unique fields, and in a
   * transaction of the program, which is retried as a whole.
   */
  private readonly uniqueGuard =
    this.isDirect && this.definition.unique.length > 0 ? this.access.shapes.unfilled : undefined

  /** Waits for the earlier writes of the claimed keys, and then runs `body` in a transaction. */
  write<A>(claim: Claim, body: Body<A>): Promise<A> {
    const { access, definition, uniqueGuard } = this
    // Prepare the shape before queueing. The first writes then share one attempt to store the shape, and fail together
    // if the cluster is down.
    const preparing = access.shapes.beforeWrite(definition)
    preparing?.catch(reportedLater)
    const start: Start<A> = (permit) => this.transact(permit, body, preparing)
    if (uniqueGuard !== undefined) return this.writeUnique(uniqueGuard, claim, start)
    return access.inOrder(definition.name, claim, start)
  }

  /** Runs `body` in a transaction. `preparing` resolves when the collection's shape is stored, unless it is already. */
  private transact<A>(
    permit: WritePermit,
    body: Body<A>,
    preparing: Promise<unknown> | undefined = this.access.shapes.beforeWrite(this.definition),
    isIsolated?: boolean
  ): Promise<A> {
    const { access, definition } = this
    const { shapes } = access
    const attempt = async (txn: StoreTransaction): Promise<A> => {
      permit.begin()
      // The shape names the indexes that the write maintains. The transaction is retried if it commits too late for it.
      const found = shapes.forWriteNow(definition) ?? (await shapes.forWrite(definition))
      const shape = (found.unfilled && shapes.unfilled?.guarded(definition, found, txn)) ?? found
      txn.limitCommit(shape.limit)
      try {
        return await this.withSchema(() => body(txn, shape))
      } catch (error) {
        throw explainIndexError(error, definition)
      }
    }
    const start = () => access.write(metered(permit, attempt), isIsolated)
    // The program's callback must never run synchronously within the call. In a transaction, `access.write` already
    // ensures that.
    return preparing === undefined && !this.isDirect ? start() : Promise.resolve(preparing).then(start)
  }

  /** Queues a write that may find a unique index unfilled. It then waits for the index, and starts again. */
  private writeUnique<A>(guard: UniqueGuard, claim: Claim, start: Start<A>): Promise<A> {
    const { access, definition } = this
    // New serial ids claim a range of keys. Such a write leaves the queue to wait, or it would hold up all those keys.
    if (typeof claim === "object" && "start" in claim)
      return guard.retried(() => access.inOrder(definition.name, claim, start))
    return access.inOrder(definition.name, claim, (permit) => guard.retried(() => start(permit)))
  }

  /** Works like `write`, but with the option `groupCommit` the update may share its transaction with others. */
  update<A>(packed: Uint8Array, body: UpdateBody<A>): Promise<A> {
    const { access, definition } = this
    if (definition.groupCommit !== true || access.kind === "transaction")
      return this.write(packed, (txn, shape) => body(txn, shape, txn))
    const { claim, start } = withGroupCommit(access.writes, definition, packed, body, (permit, all) =>
      this.transactUnique(permit, all)
    )
    return access.inOrder(definition.name, claim, start)
  }

  /** Works like `write`, but takes its queue position while an asynchronous schema is still validating the values. */
  writeChecked<A>(claim: Claim, checking: Promise<Body<A>>): Promise<A> {
    checking.catch(reportedLater)
    return this.access.inOrder(this.definition.name, claim, (permit) => {
      permit.begin()
      return checking.then((body) => this.transactUnique(permit, body))
    })
  }

  /** Works like `write`, but `work` can run several transactions at its one position in the write queue. */
  inSteps<A>(claim: RowClaim, work: (step: Step) => Promise<A>): Promise<A> {
    return this.access.inOrder(this.definition.name, claim, (permit) =>
      work((body, isIsolated) => this.transactUnique(permit, body, isIsolated))
    )
  }

  /** Works like `transact`, but if a unique index is unfilled, it waits for the index and starts again. */
  private transactUnique<A>(permit: WritePermit, body: Body<A>, isIsolated?: boolean): Promise<A> {
    const start = () => this.transact(permit, body, undefined, isIsolated)
    return this.uniqueGuard?.retried(start) ?? start()
  }
}

/**
 * An empty rejection handler. The write awaits the promise only when its turn in the queue comes, and until then a
 * rejection must not count as unhandled.
 */
const reportedLater = (): void => {}
