/**
 * The message by which a store says that it accepts no more commands of a BatchCommands stream, as GOAWAY does for a connection.
 * The store will never run a command with an id above `lastAcceptedId`, and still answers the others. The client
 * acknowledges the notice with a half-close, and only then does the store end the stream. So no write of the client meets an ended stream.
 *
 * Only a client that asks for the notice gets it. Such a client numbers its commands upwards from 1, so the id 0 is free.
 */
import type * as tikvpb from "../generated/tikvpb.ts"

export const drainNotice = (lastAcceptedId: number): tikvpb.BatchCommandsResponse => ({
  requestIds: [0],
  responses: [{ cmd: { case: "empty", value: { testId: lastAcceptedId } } }],
  transportLayerLoad: 0,
  healthFeedback: undefined,
  tikvSendTimeNs: 0n,
  features: 0
})

/** Undefined if the message is not a notice. */
export const lastAcceptedIdIn = ({ requestIds, responses }: tikvpb.BatchCommandsResponse): number | undefined => {
  const reply = requestIds[0] === 0 ? responses[0]?.cmd : undefined
  return reply?.case === "empty" ? reply.value.testId : undefined
}
