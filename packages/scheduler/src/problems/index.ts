/** The entry `@reefkv/scheduler/health`: the verdict and its problems, for the group of schedulers and the servers. */

export { kindsOfBothSeverities, type Problem } from "../contract/Problem.ts"
export { type Fault, type Floors, runningFaultKinds, type Subject } from "../health/Fault.ts"
export { ownFaults } from "../health/judge.ts"
export type { Notice } from "../health/Notices.ts"
export { Verdict } from "../health/Verdict.ts"
export { faultProblems, type Named, noticeProblems, unmeasuredProblems } from "./faultProblems.ts"
export { foldProblems, unfoldProblems } from "./foldProblems.ts"
export { findReplicaCountRisks, isFragile, isOnOneMachine } from "./machineRisks.ts"
export { nameProblems } from "./nameProblems.ts"
