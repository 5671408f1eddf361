/**
 * The entry point for the gRPC client. It is separate, so that a program with an embedded store does not load that
 * client.
 */

export { keyspaceForm } from "../keyForm/KeyForm.ts"
export { makePdClient } from "../pd/makePdClient.ts"
export * from "./networkClient.ts"
