import { virtualStore } from "../virtualStore.ts"
import { ways } from "./cells.ts"
import { testTable } from "./testTable.ts"

const openStore = async () => {
  const { clock, close, process } = await virtualStore()
  return { databases: [process()], ttlMs: 2_000, pass: (ms) => clock.pause(ms), [Symbol.asyncDispose]: close }
}

testTable("embedded", openStore, Object.keys(ways))
