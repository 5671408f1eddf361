/** The code that the trials run: this checkout's, or that of the installed checkout in the variable `TEST_CHECKOUT`. */
import { join, resolve } from "node:path"
import { placeIn } from "../releases/placeIn.ts"

const checkout = resolve(process.env["TEST_CHECKOUT"] ?? join(import.meta.dir, "../../.."))
export const inCheckout = (path: string): string => placeIn(checkout, path)

export const { collection, connect, open, queue, unchecked }: typeof import("../../../packages/reefkv/src/index.ts") =
  await import(inCheckout("reefkv/src/index.ts"))
