export { isQuorum } from "../raft/isQuorum.ts"
export { confStateOf } from "../raftstore/codec/confState.ts"
