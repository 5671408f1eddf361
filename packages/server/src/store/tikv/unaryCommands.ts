/**
 * All storage commands as unary methods. They serve clients that do not use BatchCommands (Rust, Java), and the methods
 * that BatchCommands does not support.
 */

import { type Binding, forwardedRead, GrpcCode, type Outbound, unary } from "@reefkv/rpc"
import { type Command, type CommandRequest, cancelScanWaits, everyCommand, scanCaller } from "@reefkv/storage"
import { isOwnClient } from "./clientKinds.ts"
import { denialOf } from "./keyAccess.ts"
import { replyForClient } from "./misreadReplies.ts"
import type { TikvCalls } from "./TikvCalls.ts"

export const unaryCommands = (calls: TikvCalls): ReadonlyArray<Binding> =>
  everyCommand((command) => unaryCommand(calls, command))

/** Checks the cluster id, passes on the deadline, and sends the reply. */
const unaryCommand = <Request extends CommandRequest, Response>(
  calls: TikvCalls,
  command: Command<Request, Response>
): Binding => {
  const { times } = calls
  const { clients, clocks, replyLimit, storage, traces } = calls.parts
  const kind = times.kindOf(command.method.name)
  return unary(command.method, (request, plainReply, call) => {
    const reply = replyForClient(command.method.name, call, plainReply)
    kind.calls++
    const arrivedMs = times.arrived()
    const refusal = calls.clusterRefusal(request.context)
    if (refusal !== undefined) {
      reply.fail(GrpcCode.invalidArgument, refusal)
      return undefined
    }
    const client = clients?.of(call)
    if (typeof client === "string") {
      reply.fail(GrpcCode.unauthenticated, client)
      return undefined
    }
    const target = calls.forwardTargetOf(call)
    if (typeof target === "string") {
      reply.fail(GrpcCode.unavailable, target)
      return undefined
    }
    const denial = client && denialOf(calls, client, command, request, target === undefined ? "here" : "forwarded")
    if (denial !== undefined) {
      if ("why" in denial) reply.fail(GrpcCode.permissionDenied, denial.why)
      else reply.send(denial.reply)
      return undefined
    }
    if (target !== undefined) {
      const forward = (to: typeof reply) => target.unary(command.method, request, to)
      return command.needs(request).right === "read" ? forwardedRead(call, reply, forward) : forward(reply)
    }
    const trace = traces?.begin(call)
    const deadlineMs = calls.deadlineMs(request.context, call)
    const reservation = call.replies?.reserve(isOwnClient(call) ? undefined : replyLimit)
    const answer = (response: Response): void => {
      reservation?.release()
      const undone = command.undone?.(response) ?? ""
      if (undone !== "" && deadlineMs !== 0 && clocks.monotonicMs() >= deadlineMs)
        reply.fail(GrpcCode.deadlineExceeded, undone)
      else reply.send(response)
      times.answered(kind, arrivedMs, response)
      if (trace !== undefined) traces?.end(trace, kind.type, arrivedMs)
      command.onSent?.(response)
    }
    const caller = scanCaller(1)
    storage.run(command, request, deadlineMs, answer, { trace: trace?.write, reservation, caller })
    const cancelled = () => cancelScanWaits(caller)
    // Without `stopping`, a stopping server ends the call with UNAVAILABLE.
    return command.isEndedByStop ? { cancelled } : { ...untilAnswered, cancelled }
  })
}

/** A stopping server waits for the reply, which arrives at the command's deadline at the latest. */
export const untilAnswered: Outbound = { stopping: () => {} }
