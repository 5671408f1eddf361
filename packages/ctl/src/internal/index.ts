/** These names serve only our own packages. */
export { ctlWith } from "../command.ts"
export type { CellType, ExportOptions, ImportOptions, RowFiles, RowStore } from "../RowFiles.ts"
export { cellTypes } from "../RowFiles.ts"
