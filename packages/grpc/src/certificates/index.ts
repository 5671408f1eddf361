/** Makes certificates. Apart from the rest, because a process that only uses certificates does not need the library. */
export { authorityDays, type CertificateSetOptions, filesIn, makeCertificateSet, type Pems } from "./certificateSet.ts"
export type { Issue, KeyPair } from "./makeCertificates.ts"
export const loadIssuer = () => import("./makeCertificates.ts")
