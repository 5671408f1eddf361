/**
 * Sends the commands of one client's BatchCommands stream to another store, on a stream of their own. The client's stream bounds
 * the commands in flight, so nothing here waits for room.
 */

import type { RequestStream } from "@reefkv/grpc"
import { drainOptions } from "@reefkv/grpc/internal"
import { type BatchReply, type BatchRequest, everyCommand } from "@reefkv/storage"
import { services, type tikvpb } from "@reefkv/wire"
import { lastAcceptedIdIn } from "@reefkv/wire/internal/drainNotice"
import type { Client } from "../../../access/Client.ts"
import { denialOf } from "../keyAccess.ts"
import type { TikvCalls } from "../TikvCalls.ts"
import type { ForwardTarget } from "./ForwardTargets.ts"

type DeniedReply = (calls: TikvCalls, client: Client, member: BatchRequest) => BatchReply | undefined

/** The commands whose rights can be checked. No other is forwarded. */
const deniedReplies: ReadonlyMap<string, DeniedReply> = new Map(
  everyCommand<ReadonlyArray<readonly [string, DeniedReply]>>((command, batch) => {
    if (batch === undefined) return []
    const deniedReply: DeniedReply = (calls, client, member) => {
      const request = batch.requestOf(member)
      if (request === undefined) throw new Error(`${batch.case} was given ${member.case}`)
      const denial = denialOf(calls, client, command, request, "forwarded")
      return denial && batch.replyWith("why" in denial ? command.refused(denial.why) : denial.reply)
    }
    return [[batch.case, deniedReply]]
  }).flat()
)

interface Listener {
  /** Set if the client has asked for drain notices. Its ids rise, so they are used for the other store too. */
  readonly onNotice: ((lastAcceptedId: number) => void) | undefined
  readonly onEnded: (why: string) => void
}

export class ForwardedCommands {
  private readonly calls: TikvCalls
  private readonly upstream: RequestStream<tikvpb.BatchCommandsRequest>
  private readonly waiting = new Map<number, (reply: BatchReply) => void>()
  private lastId = 0
  private readonly keepsIds: boolean

  constructor(calls: TikvCalls, target: ForwardTarget, { onEnded, onNotice }: Listener) {
    this.keepsIds = onNotice !== undefined
    this.calls = calls
    this.upstream = target.bidi(
      services.Tikv.methods.BatchCommands,
      {
        message: (message) => {
          const lastAcceptedId = lastAcceptedIdIn(message)
          if (lastAcceptedId !== undefined) {
            onNotice?.(lastAcceptedId)
            this.upstream.end()
            return
          }
          const { requestIds, responses } = message
          for (const [i, id] of requestIds.entries()) {
            this.waiting.get(id)?.(responses[i]?.cmd ?? { case: "empty", value: { testId: 0 } })
            this.waiting.delete(id)
          }
        },
        ended: (error) => {
          if (error?.notStarted === true) onNotice?.(0)
          onEnded(target.failure(error))
        }
      },
      drainOptions
    )
    calls.count("forwarded:BatchCommands")
  }

  /** False: it is no command of storage, and this store answers it. */
  run(id: number, command: BatchRequest, client: Client | undefined, respond: (reply: BatchReply) => void): boolean {
    const deniedReply = deniedReplies.get(command.case)
    if (deniedReply === undefined) return false
    const denied = client && deniedReply(this.calls, client, command)
    if (denied !== undefined) respond(denied)
    else {
      this.lastId = this.keepsIds ? id : this.lastId + 1
      this.waiting.set(this.lastId, respond)
      this.upstream.write({ requests: [{ cmd: command }], requestIds: [this.lastId], clientSendTimeNs: 0n })
    }
    return true
  }

  /** While the client does not read, the replies wait in the other store, which counts them against its own memory. */
  pause(): void {
    this.upstream.pause()
  }

  resume(): void {
    this.upstream.resume()
  }

  close(): void {
    this.upstream.cancel()
  }
}
