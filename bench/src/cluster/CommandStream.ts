/**
 * One BatchCommands stream to a store. The commands of one event-loop tick are one message, as client-go and the client of
 * this project send them.
 */
import { Reader, Writer } from "@reefkv/wire"
import type { LightConnection, LightStream, OnReply } from "./LightConnection.ts"
import type { Field } from "./message.ts"

/** Members of BatchCommandsRequest.Request. */
export const commandKind = { rawGet: 13, rawBatchGet: 14, rawPut: 15, rawBatchPut: 16, rawScan: 19 } as const
export type CommandKind = (typeof commandKind)[keyof typeof commandKind]

// Fields of BatchCommandsRequest and BatchCommandsResponse.
const tagOf = (field: number): number => field * 8 + 2
const commandsTag = tagOf(1)
const idsTag = tagOf(2)

/** A field of a request: bytes, a number, or a message. */
export type RequestField =
  | Field
  | { readonly number: number; readonly value: number }
  | { readonly number: number; readonly fields: ReadonlyArray<RequestField> }

export class CommandStream {
  private readonly stream: LightStream
  private nextId = 1
  private readonly open = new Map<number, OnReply>()
  private commands: Array<RequestField> = []
  private readonly writer = new Writer()
  private ended = false

  constructor(connection: LightConnection, headers: Buffer) {
    this.stream = connection.stream(
      headers,
      (bytes) => this.onReplies(bytes),
      () => {
        this.ended = true
        const unanswered = [...this.open.values()]
        this.open.clear()
        for (const onReply of unanswered) onReply(undefined)
      }
    )
  }

  /** `fields` are a request of this kind; `onReply` gets its response, or undefined if the stream has ended. */
  call(kind: CommandKind, fields: ReadonlyArray<RequestField>, onReply: OnReply): void {
    if (this.ended) {
      onReply(undefined)
      return
    }
    this.open.set(this.nextId++, onReply)
    if (this.commands.push({ number: kind, fields }) === 1) queueMicrotask(() => this.flush())
  }

  /** The writer writes backwards. */
  private flush(): void {
    const { commands, writer } = this
    this.commands = []
    writer.reset()
    for (let i = 1; i <= commands.length; i++) writer.uint53(this.nextId - i)
    writer.lengthSince(0)
    writer.tag(idsTag)
    for (let i = commands.length - 1; i >= 0; i--) {
      const start = writer.mark()
      writeField(writer, commands[i]!)
      writer.lengthSince(start)
      writer.tag(commandsTag)
    }
    this.stream.send(writer.since(0))
  }

  private onReplies(bytes: Uint8Array): void {
    const reader = new Reader(bytes)
    const replies: Array<Uint8Array> = []
    const ids: Array<number> = []
    while (reader.pos < reader.limit) {
      const tag = reader.tag()
      if (tag === commandsTag) {
        // The response is the only field of this message.
        const end = reader.enter()
        reader.tag()
        replies.push(reader.bytes())
        reader.leave(end)
      } else if (tag === idsTag) for (const end = reader.enterPacked(); reader.pos < end;) ids.push(reader.uint53())
      else reader.unknown(tag, "tikvpb.BatchCommandsResponse", [])
    }
    for (let i = 0; i < ids.length; i++) {
      const onReply = this.open.get(ids[i]!)
      this.open.delete(ids[i]!)
      onReply?.(replies[i])
    }
  }
}

const writeField = (writer: Writer, field: RequestField): void => {
  if ("value" in field) {
    writer.uint53(field.value)
    writer.tag(field.number * 8)
    return
  }
  if ("bytes" in field) writer.bytes(field.bytes)
  else {
    const start = writer.mark()
    for (let i = field.fields.length - 1; i >= 0; i--) writeField(writer, field.fields[i]!)
    writer.lengthSince(start)
  }
  writer.tag(tagOf(field.number))
}
