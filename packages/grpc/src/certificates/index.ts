/**
 * Creates certificates. This is a separate entry point, because a process that only uses certificates need not load the
 * X.509 library.
 */
export { authorityDays, type CertificateSetOptions, filesIn, makeCertificateSet, type Pems } from "./certificateSet.ts"
export type { Issue, KeyPair } from "./makeCertificates.ts"
export const loadIssuer = () => import("./makeCertificates.ts")
