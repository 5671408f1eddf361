/** Names for ReefKV's own packages. They are not offered to users, and can change in any release. */
export { attendBackup, OnBackupIncomplete } from "../backup/attendBackup.ts"
export { BackupSecrets, backupArchive } from "../backup/backupArchive.ts"
