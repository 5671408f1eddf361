/**
 * Creates certificates. This is a separate entry point, because a process that only uses certificates need not load the
 * X.509 library.
 */
export { authorityDays, filesIn, makeCertificateSet } from "./certificateSet.ts"
export type { KeyPair } from "./makeCertificates.ts"
export const loadIssuer = () => import("./makeCertificates.ts")
