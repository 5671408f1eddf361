/** The package's exports; see README.md. */

export { GroupError, type GroupLinks, type Member, type Seat } from "./GroupLinks.ts"
export {
  admitMember,
  type GroupMember,
  type GroupMemberOptions,
  type MemberError,
  makeGroupMember
} from "./GroupMember.ts"
export type { GroupView, MemberStatus } from "./GroupView.ts"
export type { Term } from "./Leadership.ts"
export { refuseMemberDirectory } from "./records.ts"
