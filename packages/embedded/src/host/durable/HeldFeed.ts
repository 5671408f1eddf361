/**
 * A client's change feed that pauses before the first commit which is not in the backup archive yet. To the store, the
 * pause looks like backpressure from a slow reader.
 */
import type { FeedInput, FeedOutput, Storage } from "@reefkv/storage"
import { cdcpb } from "@reefkv/wire"

export interface FeedRules {
  /** The streams that are open. */
  readonly feeds: Set<HeldFeed>
  /** Feeds must not start before this timestamp, because the earlier history may contain commits that were dropped. */
  readonly floorTs: bigint
  mayShow(message: cdcpb.ChangeDataEvent): boolean
}

export class HeldFeed implements FeedInput {
  private readonly rules: FeedRules
  private readonly output: FeedOutput
  private readonly input: FeedInput
  private held: cdcpb.ChangeDataEvent | undefined

  constructor(storage: Storage, output: FeedOutput, rules: FeedRules) {
    this.rules = rules
    this.output = output
    this.input = storage.openFeed({
      write: (message) => {
        if (rules.mayShow(message)) return output.write(message)
        this.held = message
        return false
      },
      fail: (why) => this.fail(why),
      account: output.account
    })
    rules.feeds.add(this)
  }

  request(request: cdcpb.ChangeDataRequest): void {
    const { checkpointTs, regionId, requestId } = request
    const isRegistration = request.request === undefined || request.request.case === "register"
    if (!isRegistration || checkpointTs >= this.rules.floorTs) this.input.request(request)
    else {
      const value = cdcpb.Error.create({ commitsDropped: true })
      const events = [cdcpb.Event.create({ regionId, requestId, event: { case: "error", value } })]
      this.output.write(cdcpb.ChangeDataEvent.create({ events }))
    }
  }

  /** Sends the message that waits, if the archive has its commits now. */
  resume(): void {
    const { held } = this
    if (held === undefined || !this.rules.mayShow(held)) return
    this.held = undefined
    if (this.output.write(held)) this.input.writable()
  }

  writable(): void {
    if (this.held === undefined) this.input.writable()
  }

  ranges(): ReturnType<FeedInput["ranges"]> {
    return this.input.ranges()
  }

  /** Closes the feed with an error, after which the client registers again. */
  fail(why: string): void {
    this.close()
    this.output.fail(why)
  }

  close(): void {
    if (this.rules.feeds.delete(this)) this.input.close()
  }
}
