/** A command's place in the oneofs of BatchCommands: the same name in a request and in its reply. */
import type { tikvpb } from "@reefkv/wire"

export type BatchRequest = NonNullable<tikvpb.BatchCommandsRequest_Request["cmd"]>
export type BatchReply = NonNullable<tikvpb.BatchCommandsResponse_Response["cmd"]>
type BatchCase = BatchRequest["case"] & BatchReply["case"]

export interface BatchMember<Request, Response> {
  readonly case: BatchCase
  /** The request inside, or undefined when the member is another one. */
  readonly requestOf: (member: BatchRequest) => Request | undefined
  /** The response inside the reply to this member. */
  readonly responseOf: (reply: BatchReply) => Response
  readonly replyWith: (response: Response) => BatchReply
}

type Requests = { readonly [Member in BatchRequest as Member["case"]]: Member["value"] }
type Replies = { readonly [Member in BatchReply as Member["case"]]: Member["value"] }

/** The casts say what the compiler cannot follow for a generic name: a member's value has the type of its case. */
export const batchMember = <Case extends BatchCase>(name: Case): BatchMember<Requests[Case], Replies[Case]> => ({
  case: name,
  requestOf: (member) => (member.case === name ? (member.value as Requests[Case]) : undefined),
  responseOf: (reply) => reply.value as Replies[Case],
  replyWith: (value) => ({ case: name, value }) as BatchReply
})
