import { eraftpb } from "@reefkv/wire"

const { MsgAppend, MsgHeartbeat } = eraftpb.MessageType

/** True if the sender has been elected in the message's term. */
export const isFromLeader = ({ msgType }: eraftpb.Message): boolean => msgType === MsgAppend || msgType === MsgHeartbeat
