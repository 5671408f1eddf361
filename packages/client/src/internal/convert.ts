export { type Conversion, convertDirectory, type Step, undoConversion } from "@reefkv/embedded/internal/convert"
