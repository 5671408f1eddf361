export { CpuMeter, type ReadCpu } from "../raftstore/contract/CpuMeter.ts"
export { readRegionState } from "../raftstore/disk/records.ts"
export { resumeHalted } from "../raftstore/disk/resumeHalted.ts"
export { untilSilent } from "../raftstore/disk/startAlone.ts"
