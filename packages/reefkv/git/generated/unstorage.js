// Written by `bun run generate`.
import { load } from "../built.js"

const built = load("./src/unstorage.ts")
export default built.default
