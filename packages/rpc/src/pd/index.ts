export { addressOf, isAddress } from "./address.ts"
export { isNotLeader, isTransient, isWrongCluster } from "./callErrors.ts"
export { FORWARD_HEADER, type PdChannel } from "./leaderChannel.ts"
export { foreignMember, type MemberReport, NoLeader } from "./NoLeader.ts"
export {
  defaultPdTimes,
  makePdConnection,
  type PdConnection,
  type PdLeader,
  type PdTimes
} from "./PdConnection.ts"
