export { type Conversion, convertDirectory, type Step, undoConversion } from "../convert/convert.ts"
