export { replayAlone } from "../raftstore/command/replayAlone.ts"
export { readStoreIdent } from "../raftstore/disk/records.ts"
