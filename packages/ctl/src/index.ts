/** The command `ctl`, for `runProcess` or as a subcommand. */
export { ctl } from "./command.ts"
export { tlsFlags, tlsOf, tokenFlag } from "./connections.ts"
export { txnFirstLabel } from "./usualKind.ts"
