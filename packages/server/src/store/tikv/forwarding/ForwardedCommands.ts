/**
 * Forwards the commands of one client's BatchCommands stream to another store, on a dedicated stream. The client's
 * stream already bounds the commands in flight, so writes here need no backpressure.
 */

import type { RequestStream } from "@reefkv/rpc"
import { drainOptions } from "@reefkv/rpc"
import { type BatchReply, type BatchRequest, everyCommand } from "@reefkv/storage"
import { lastAcceptedIdIn, services, type tikvpb } from "@reefkv/wire"
import type { Client } from "../../../access/Client.ts"
import { denialOf } from "../keyAccess.ts"
import type { TikvCalls } from "../TikvCalls.ts"
import type { ForwardTarget } from "./ForwardTargets.ts"

type DeniedReply = (calls: TikvCalls, client: Client, member: BatchRequest) => BatchReply | undefined

/** The access check of each command, by its name in BatchCommands. Only commands that have a check are forwarded. */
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
  /**
   * Passes on the target's drain notice. Set only if the client has asked for drain notices. Such a client uses
   * increasing request ids, so its ids are forwarded unchanged.
   */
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

  /**
   * Forwards a command, or refuses it if the client lacks the rights. Returns false if it is not a storage command,
   * which this store must then answer itself.
   */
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

  /**
   * Stops reading replies while the client does not read. The replies then wait in the target store, which counts them
   * against its own memory.
   */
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
