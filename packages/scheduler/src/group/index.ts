/** The package's exports; see README.md. */

export { admitMember, admitNode } from "./admit.ts"
export { askPeers, checkRound, silenceText } from "./askPeers.ts"
export { GroupError, type GroupLinks, type Member, type Seat } from "./GroupLinks.ts"
export {
  type GroupMember,
  type GroupMemberOptions,
  type MemberError,
  makeGroupMember
} from "./GroupMember.ts"
export type { MemberStatus } from "./GroupView.ts"
export type { Term } from "./Leadership.ts"
export { listOf } from "./peerLists.ts"
export { refuseMemberDirectory } from "./records.ts"
