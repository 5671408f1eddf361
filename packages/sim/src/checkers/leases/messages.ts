import { eraftpb } from "@reefkv/wire"

const { MsgAppend, MsgHeartbeat, MsgRequestVote } = eraftpb.MessageType

/** True for the vote request of a leader transfer. Only that request has a context. Voters grant it despite their promise. */
export const isTransferVote = ({ context, msgType }: eraftpb.Message): boolean =>
  msgType === MsgRequestVote && context.length > 0

/** True if the sender leads in the message's term, or can be elected in that term at any moment. */
export const claimsTerm = (message: eraftpb.Message): boolean =>
  message.msgType === MsgAppend || message.msgType === MsgHeartbeat || isTransferVote(message)
