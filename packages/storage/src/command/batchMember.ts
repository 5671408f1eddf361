/**
 * Maps a command to its case in the oneof fields of BatchCommands. The case has the same name in the request and in the
 * reply.
 */
import type { tikvpb } from "@reefkv/wire"

export type BatchRequest = NonNullable<tikvpb.BatchCommandsRequest_Request["cmd"]>
export type BatchReply = NonNullable<tikvpb.BatchCommandsResponse_Response["cmd"]>
type BatchCase = BatchRequest["case"] & BatchReply["case"]

export interface BatchMember<Request, Response> {
  readonly case: BatchCase
  /** Unwraps the request, or returns undefined if `member` belongs to another command. */
  readonly requestOf: (member: BatchRequest) => Request | undefined
  /** Unwraps the response from a reply to this command. */
  readonly responseOf: (reply: BatchReply) => Response
  readonly replyWith: (response: Response) => BatchReply
}

type Requests = { readonly [Member in BatchRequest as Member["case"]]: Member["value"] }
type Replies = { readonly [Member in BatchReply as Member["case"]]: Member["value"] }

/**
 * Creates the mapping for one case. The casts are needed because the compiler cannot narrow a union by a generic case
 * name.
 */
export const batchMember = <Case extends BatchCase>(name: Case): BatchMember<Requests[Case], Replies[Case]> => ({
  case: name,
  requestOf: (member) => (member.case === name ? (member.value as Requests[Case]) : undefined),
  responseOf: (reply) => reply.value as Replies[Case],
  replyWith: (value) => ({ case: name, value }) as BatchReply
})
