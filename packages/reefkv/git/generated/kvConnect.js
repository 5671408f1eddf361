// Written by `bun run generate`.
import { load } from "../built.js"

const built = load("./src/kvConnect.ts")
export const serveKvConnect = built.serveKvConnect
