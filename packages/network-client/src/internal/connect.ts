/** The client over gRPC. It is an entry of its own, so that a program with an embedded store does not load it. */
export * from "../clients/networkClient.ts"
export { keyspaceForm } from "../keyForm/KeyForm.ts"
export { makePdClient } from "../pd/makePdClient.ts"
