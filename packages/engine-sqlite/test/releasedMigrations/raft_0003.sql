-- The newest entries can be in a journal beside the file, which older programs do not read. `store_info` says which record
-- of the journal was the last one that the file has (`last_record`), and the row after the last one (`next_seq`).
PRAGMA user_version = 3;
