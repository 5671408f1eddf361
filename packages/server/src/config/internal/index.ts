export { emptyProblem, isRefusedAsEmpty } from "../emptyValues.ts"
export { planOfMemory } from "../memoryKeys.ts"
export * from "../runtimeSettings.ts"
export { singleStoreKeys } from "../storeKeys.ts"
