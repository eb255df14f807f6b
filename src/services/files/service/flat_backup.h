// Flat buckets in a backup. Each key is saved as it was at some moment while the backup ran.
//
// The head of a bucket's directory has `is_flat_bucket`, and its FlatBucket in `small`. Its content is a record for
// each version, the byte 'v' and an ObjectVersion, with the version's bytes behind it in records as those of a file.
#pragma once

#include "front/service/service_backup.h"
#include "services/files/s3/store.h"

namespace asterism {

/// Takes the attributes about flat buckets out of a head, since a restore must not copy them.
void describe_flat_bucket(files::proto::Answer& head);
/// Writes the bucket's versions after the head. All pieces must be claimed.
Task<Status> save_flat_bucket(s3::Store& store, std::string path, flat::FlatBucket bucket, BackupWriter& out);

/// Checks a saved directory against the current one. Errors: invalid_argument if only one of them is a flat bucket, and
/// not even `replace` could merge them.
Task<Status> check_kind_of_bucket(s3::Store& store, std::string path, bool was_flat);
/// Errors: invalid_argument where the path is no bucket's; already_exists where a restore would mix two buckets.
Task<Status> check_flat_restore(s3::Store& store, std::string path);
/// Creates the bucket unless it exists, and returns its directory. Never turns off locks or versioning.
Task<Result<Names::Entry>> prepare_flat_restore(s3::Store& store, std::string path, flat::FlatBucket saved,
                                                bool replace);
/// Adds the versions that the bucket lacks. Removes no version, except an unlocked null version with `replace`.
Task<Status> restore_flat_versions(s3::Store& store, std::string path, bool replace, BackupReader& in);

/// Describes the objects that have versions with these pieces. Lists flat buckets until all are found or the deadline
/// has passed.
Task<std::vector<std::string>> find_objects_of(s3::Store& store, std::set<uint64_t> pieces, Instant deadline);

}  // namespace asterism
