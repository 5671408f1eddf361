/** A client's stream of changes, which stops before the first commit that the archive lacks. To the store it is a slow reader. */
import type { FeedInput, FeedOutput, Storage } from "@reefkv/storage"
import { cdcpb } from "@reefkv/wire"

export interface FeedRules {
  /** The streams that are open. */
  readonly feeds: Set<HeldFeed>
  /** The history before this timestamp can have commits that were dropped. */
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

  /** The client registers again. */
  fail(why: string): void {
    this.close()
    this.output.fail(why)
  }

  close(): void {
    if (this.rules.feeds.delete(this)) this.input.close()
  }
}
