/**
 * The message with which a store announces that it accepts no more commands on a BatchCommands stream, as GOAWAY does
 * for a connection. The store will never run a command with an id above `lastAcceptedId`, and still answers the earlier
 * commands. The client acknowledges the notice with a half-close, and only then does the store end the stream. The
 * client therefore never writes to an ended stream.
 *
 * The notice is sent only to a client that has asked for it. Such a client numbers its commands from 1, so the notice
 * can use the id 0.
 */
import type * as tikvpb from "./generated/tikvpb.ts"

export const drainNotice = (lastAcceptedId: number): tikvpb.BatchCommandsResponse => ({
  requestIds: [0],
  responses: [{ cmd: { case: "empty", value: { testId: lastAcceptedId } } }],
  transportLayerLoad: 0,
  healthFeedback: undefined,
  tikvSendTimeNs: 0n,
  features: 0
})

/** Returns the `lastAcceptedId` of a drain notice, or undefined if the message is not a drain notice. */
export const lastAcceptedIdIn = ({ requestIds, responses }: tikvpb.BatchCommandsResponse): number | undefined => {
  const reply = requestIds[0] === 0 ? responses[0]?.cmd : undefined
  return reply?.case === "empty" ? reply.value.testId : undefined
}
