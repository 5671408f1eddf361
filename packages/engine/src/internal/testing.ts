export { pick, type Random, randomFrom } from "../plain/randomKeys.ts"
export { openFilesIn } from "../testing/model/openFiles.ts"
export { type Overrides, overrideLimits } from "../testing/model/overrideLimits.ts"
export { type ModelEngine, type ModelOptions, runModel } from "../testing/model/runModel.ts"
