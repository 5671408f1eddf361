export { testEngine } from "../plain/testEngine.ts"
