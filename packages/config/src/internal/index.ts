export { planOfMemory } from "../memoryKeys.ts"
export * from "../runtimeSettings.ts"
