export { isQuorum } from "../raft/index.ts"
export { confStateOf } from "../raftstore/codec/confState.ts"
