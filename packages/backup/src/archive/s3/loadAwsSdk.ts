/** The build of the package `reefkv` replaces this module; see its scripts/packed/loadAwsSdk.js. */
export const loadAwsSdk = () => import("@aws-sdk/credential-provider-node")
