export { connectByAddress } from "./connectByAddress.ts"
export { type ConnectToStore, makeDeadlockLink } from "./DeadlockLink.ts"
export { deadlockBinding } from "./deadlockService.ts"
