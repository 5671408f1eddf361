export { engineKinds } from "@reefkv/engine/internal"
export {
  type Adjustment,
  ConfigProblems,
  decodeAndAdjust,
  decodeConfig,
  envName,
  exampleToml,
  keyName,
  type Table,
  type Values
} from "./decode.ts"

export { nodeKeys } from "./nodeKeys.ts"
export { schedulerKeys } from "./schedulerKeys.ts"
export { securityKeys } from "./securityKeys.ts"
export { storeKeys } from "./storeKeys.ts"
export { parseTomlFile } from "./toml.ts"
