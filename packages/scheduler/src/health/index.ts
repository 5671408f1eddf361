/** The verdict, for the group of schedulers and the servers. */
export { faultProblems, type Named, noticeProblems, unmeasuredProblems } from "../problems/faultProblems.ts"
export { foldProblems, unfoldProblems } from "../problems/foldProblems.ts"
export { findReplicaCountRisks, isFragile, isOnOneMachine } from "../problems/machineRisks.ts"
export type { Problem } from "../problems/Problem.ts"
export { type Fault, type Floors, runningFaultKinds, type Subject } from "./Fault.ts"
export { ownFaults } from "./judge.ts"
export type { Notice } from "./Notices.ts"
export { Verdict } from "./Verdict.ts"
