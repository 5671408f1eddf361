/** Charges the unsent responses of one HTTP connection to the process's memory budget for replies. */
import type { ServerResponse } from "node:http"
import type { Socket } from "node:net"
import { kernelQueueOf } from "@reefkv/rpc"
import { PacedWriter, type ReplyAccount, type ReplyClient } from "@reefkv/wire"

export interface HttpBody {
  readonly account: ReplyAccount
  readonly writer: PacedWriter
}

export class HttpReplies {
  private readonly socket: Socket
  private readonly client: ReplyClient
  private readonly accounts = new Set<ReplyAccount>()
  /**
   * Counts the write progress of the connection. All its responses share the counter, because a pipelined response
   * cannot progress until the earlier responses are sent.
   */
  private progress = 0

  constructor(socket: Socket, client: ReplyClient) {
    this.socket = socket
    this.client = client
    // Close all accounts with the socket, because a pipelined response that is still queued may never emit `close`.
    socket.on("close", () => {
      for (const account of this.accounts) account.close()
    })
  }

  open(response: ServerResponse): HttpBody {
    const account: ReplyAccount = this.client.account({
      progress: () => (writer.bytes > 0 ? this.progress : undefined),
      kernelQueue: () => kernelQueueOf(this.socket),
      // HTTP/1.1 cannot send an error after a part of the body. The client sees that the body is incomplete.
      cutOff: () => this.socket.destroy()
    })
    const writer = new PacedWriter(response, { account, onProgress: () => void this.progress++ })
    this.accounts.add(account)
    response.on("close", () => {
      this.accounts.delete(account)
      account.close()
    })
    return { account, writer }
  }
}
