/** Opens a call of any kind at the front, as a stream of messages. */
import { tikvpb } from "@reefkv/wire"
import { type AnyMethod, type Listener, methods, type Requests, type ServerId } from "./Behaviour.ts"
import { batchedMethods } from "./batched.ts"
import type { Front } from "./Front.ts"

/** TiKV answers each command when it is done, in any order. Source: tikv `src/server/service/kv.rs`, `batch_commands`. */
const openBatches = (
  front: Front,
  client: Listener<object>,
  storeId: ServerId
): Requests<tikvpb.BatchCommandsRequest> => {
  let frame: tikvpb.BatchCommandsResponse | undefined
  let open = 0
  let isEnding = false
  const flush = (): void => {
    if (frame) client.message(frame)
    frame = undefined
    if (isEnding && open === 0) client.ended(undefined)
  }
  const answer = (id: number, cmd: object): void => {
    open--
    if (frame === undefined) setImmediate(flush)
    frame ??= tikvpb.BatchCommandsResponse.create()
    frame.requestIds.push(id)
    frame.responses.push({ cmd: cmd as never })
  }
  return {
    write: ({ requestIds, requests }) => {
      for (const [i, { cmd }] of requests.entries()) {
        open++
        const method = cmd && batchedMethods.get(cmd.case)
        if (cmd === undefined || method === undefined) answer(requestIds[i], { case: "empty", value: { testId: 0 } })
        else {
          const onReply = (value: object) => answer(requestIds[i], { case: cmd.case, value })
          front.call(cmd.value, { method, storeId }).then(onReply, client.ended)
        }
      }
    },
    end: () => {
      isEnding = true
      flush()
    },
    cancel: () => {}
  }
}

export const openCall = (
  front: Front,
  client: Listener<object>,
  method: AnyMethod,
  storeId: ServerId,
  features?: string
): Requests<never> => {
  if (method === methods.BatchCommands) return openBatches(front, client, storeId)
  if (method.requestStream || method.responseStream) return front.open(client, { method, storeId, features })
  const onReply = (reply: object): void => {
    client.message(reply)
    client.ended(undefined)
  }
  const write = (request: object) => void front.call(request, { method, storeId }).then(onReply, client.ended)
  return { write, end: () => {}, cancel: () => {} }
}
