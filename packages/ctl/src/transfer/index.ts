/** `ctl export --collection` and `ctl import --collection`. `ctl` is below this package, so a program hands them to it. */
import type { RowFiles } from "../RowFiles.ts"
import { exportRows } from "./exportRows.ts"
import { importRows } from "./importRows.ts"

export const rowFiles: RowFiles = { exportRows, importRows }
