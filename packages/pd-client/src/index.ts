export { addressOf, isAddress } from "./address.ts"
export { isNotLeader, isTransient, isWrongCluster } from "./callErrors.ts"
export { foreignMember, type MemberReport, NoLeader } from "./NoLeader.ts"
export {
  defaultPdTimes,
  makePdConnection,
  type PdChannel,
  type PdConnection,
  type PdConnectionOptions,
  type PdLeader,
  type PdTimes
} from "./PdConnection.ts"
